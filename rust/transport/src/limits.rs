//! Every limit and timeout of the transport. The relations between them are checked at compile time.
//!
//! A peer can make this process buffer at most the sum of [`STREAM_WINDOW_BYTES`], [`DATAGRAM_RECEIVE_BUFFER_BYTES`],
//! [`SEND_QUEUE_BYTES_MAX`], [`SEND_WINDOW_BYTES`] and one frame. For another server the `PEER_` limits apply, with a queue and a
//! frame for each of its two streams.

use std::{ops::RangeInclusive, time::Duration};

use synced_protocol::limits::{
    MAX_DATAGRAM_BYTES, MAX_FRAME_BYTES, MAX_PEER_FRAME_BYTES, MAX_SERVERS, MAX_WORLD_BYTES,
};
use synced_protocol::{rate_limit::RateLimit, time::Micros};

/// The default maximum of connections of one server, including those in their handshake.
pub const CONNECTIONS_MAX: usize = 1024;
/// As many connections a network may always have; more only if it leaves as many to all others.
pub const NETWORK_CONNECTIONS_MIN: usize = 64;
/// The rate of new connections of players from one IPv4 address or IPv6 /48; further ones are
/// refused. A handshake and a join cost the server far more than they cost the client.
pub const SITE_HANDSHAKES: RateLimit = RateLimit::new(10, 128);
/// The most addresses whose rate of connections is counted before they are validated.
pub const SITES_UNVALIDATED_MAX: usize = 4_096;
/// The maximum of concurrent handshakes of one server; others are refused.
pub const HANDSHAKES_MAX: usize = 256;
/// From this number of concurrent handshakes on, clients must validate their address first.
pub const HANDSHAKES_UNVALIDATED_MAX: usize = 64;
/// The timeout of a handshake at the server.
pub const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(5);
/// How many bytes a server buffers for one incoming connection before it is accepted.
pub const INCOMING_BUFFER_BYTES: u64 = 16 * 1024;
/// How many bytes a server buffers for all incoming connections before they are accepted.
pub const INCOMING_BUFFERS_BYTES: u64 = 1024 * 1024;

/// The flow control window of a player's stream, in bytes.
pub const STREAM_WINDOW_BYTES: u32 = 256 * 1024;
/// How many bytes of the stream QUIC keeps until they are acknowledged.
pub const SEND_WINDOW_BYTES: u64 = 512 * 1024;
/// How many bytes of frames may be queued for a slow peer before it is disconnected: a whole world for a player who joins, and what
/// changes meanwhile.
pub const SEND_QUEUE_BYTES_MAX: usize = MAX_WORLD_BYTES + 4 * 1024 * 1024;
/// How long a peer may accept nothing while frames are queued, before it is disconnected.
pub const SEND_STALL_TIMEOUT: Duration = Duration::from_secs(5);
/// How many bytes of datagrams may be queued for sending; beyond this the oldest are dropped.
pub const DATAGRAM_SEND_BUFFER_BYTES: usize = 16 * 1024;
/// How many bytes of one peer's datagrams may be queued for reading; beyond this the oldest are dropped.
pub const DATAGRAM_RECEIVE_BUFFER_BYTES: usize = 256 * 1024;
/// The fixed congestion window of a connection, in bytes; see [`crate`].
pub const CONGESTION_WINDOW_BYTES: u64 = 256 * 1024;
/// The requested size of a socket's send buffer and of its receive buffer, in bytes; the system may grant less.
pub const SOCKET_BUFFER_BYTES: usize = 4 * 1024 * 1024;

/// How many frames and other events of all connections may be queued for the logic; beyond this readers wait, and flow control
/// makes the peers wait.
pub const CONNECTION_EVENTS_MAX: usize = 64;
/// How many datagrams of all connections may be queued for the logic; beyond this they wait in the buffer of their connection.
pub const DATAGRAMS_MAX: usize = 1024;

/// How many outputs of the logic are performed before connections may send and receive again.
pub const OUTPUTS_MAX: usize = 1024;

/// The idle timeout: a connection is closed when nothing was received for this long.
pub const IDLE_TIMEOUT: Duration = Duration::from_secs(3);
/// The keep-alive interval of an idle client.
pub const KEEP_ALIVE_INTERVAL: Duration = Duration::from_millis(500);
/// How long a closing connection may take to deliver its queued data.
pub const CLOSE_FLUSH_TIMEOUT: Duration = Duration::from_secs(2);
/// How long an endpoint waits for its peers to learn that their connections are closed.
pub const DRAIN_TIMEOUT: Duration = Duration::from_millis(500);
/// How long the end of an endpoint waits for its threads that may block, as a DNS lookup does.
pub const BLOCKING_TIMEOUT: Duration = Duration::from_secs(2);
/// The default timeout of connecting, for clients.
pub const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// How long a client waits before it also tries the next address: the Connection Attempt Delay of RFC 8305.
pub const CONNECTION_ATTEMPT_DELAY: Duration = Duration::from_millis(100);
/// The maximum of servers in one address.
pub const SERVERS_MAX: usize = MAX_SERVERS;
/// The maximum of addresses that a client tries for one DNS name.
pub const ADDRESSES_MAX: usize = 8;
/// The minimum interval of wake-ups of a logic whose deadline stays in the past.
pub const WAKE_INTERVAL_MIN: Micros = Micros(200);
/// How often the statistics of a connection are added to those of its endpoint.
pub const STATS_INTERVAL: Duration = Duration::from_millis(250);

/// How many bytes the network conditioner holds in each direction of a socket; further packets are
/// dropped.
pub const CONDITIONER_QUEUE_BYTES_MAX: usize = 4 * 1024 * 1024;
/// How long a packet may wait for the conditioner's bandwidth limit; further packets are dropped,
/// as by a router.
pub const CONDITIONER_BACKLOG_MAX: Micros = Micros::from_millis(250);
/// How often the conditioner reads from a socket before other tasks may run.
pub const CONDITIONER_READS_MAX: usize = 64;

/// The supported versions of the protocol between servers: the current one and, from the second on, the one before, so that a
/// cluster can be upgraded server by server.
pub const PEER_VERSIONS: RangeInclusive<u16> = 1..=1;
/// The maximum of incoming connections at a server's port for peers and operators, including those in their handshake.
pub const PEER_CONNECTIONS_MAX: usize = 64;
/// From this number of concurrent handshakes on, clients of this port must validate their address first.
pub const PEER_HANDSHAKES_UNVALIDATED_MAX: usize = 16;
/// The maximum number of unfinished handshakes from loopback addresses at the peer port. A new
/// handshake aborts the oldest, so that another local user cannot lock the operator out.
pub const PEER_LOOPBACK_HANDSHAKES_MAX: usize = 32;
/// The maximum of concurrent streams: the two of a server, or the requests of an operator.
pub const PEER_STREAMS_MAX: u32 = 2;
/// The timeout of each part of the handshake at the accepting server, and of opening the streams.
pub const PEER_HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(1);
/// How long another server may take to respond to a connection attempt, and then to complete the handshake. Without any response
/// both end after [`PEER_IDLE_TIMEOUT`].
pub const PEER_CONNECT_TIMEOUT: Duration = Duration::from_millis(500);
/// The idle timeout between servers. Longer than the stalls that were measured on virtual machines (160 ms), which would otherwise
/// cost every server all of its connections.
pub const PEER_IDLE_TIMEOUT: Duration = Duration::from_millis(200);
/// The keep-alive interval between servers.
pub const PEER_KEEP_ALIVE_INTERVAL: Duration = Duration::from_millis(50);
/// After a connection that lasted this long a server reconnects without delay, however it ended; after a shorter one only if it
/// timed out.
pub const PEER_STABLE_TIME_MIN: Duration = Duration::from_secs(1);
/// The interval of connection attempts while another server does not respond.
pub const PEER_RECONNECT_INTERVAL: Duration = Duration::from_millis(50);
/// The interval of additional attempts at the last known address of a server that was connected a moment ago, so that a path that
/// works again is noticed soon.
pub const PEER_FAST_RECONNECT_INTERVAL: Duration = Duration::from_millis(5);
/// How long these additional attempts go on.
pub const PEER_FAST_RECONNECT_PERIOD: Duration = Duration::from_secs(5);
/// The timeout of each additional attempt. Servers that take longer respond to the others.
pub const PEER_FAST_RECONNECT_TIMEOUT: Duration = Duration::from_millis(20);
/// The first reconnect delay after another server has refused; it doubles each time.
pub const PEER_BACKOFF_MIN: Duration = Duration::from_millis(10);
/// The maximum reconnect delay after another server has refused.
pub const PEER_BACKOFF_MAX: Duration = Duration::from_millis(500);
/// The flow control window of each stream between servers, in bytes.
pub const PEER_STREAM_WINDOW_BYTES: u32 = 1024 * 1024;
/// How many bytes of frames for another server QUIC keeps until they are acknowledged.
pub const PEER_SEND_WINDOW_BYTES: u64 = 2 * 1024 * 1024;
/// The fixed congestion window between servers, in bytes.
pub const PEER_CONGESTION_WINDOW_BYTES: u64 = 512 * 1024;
/// How many bytes of datagrams may be queued for another server; beyond this the oldest are dropped. A new follower is sent many
/// live values at once.
pub const PEER_DATAGRAM_SEND_BUFFER_BYTES: usize = 128 * 1024;
/// How many bytes of frames may be queued on one stream for a slow server, before it is disconnected.
pub const PEER_QUEUE_BYTES_MAX: usize = 32 * 1024 * 1024;
/// How long a server may accept nothing while frames are queued, before it is disconnected.
pub const PEER_STALL_TIMEOUT: Duration = Duration::from_secs(2);
/// How long a closing connection between servers may take to deliver its queued data.
pub const PEER_FLUSH_TIMEOUT: Duration = Duration::from_millis(500);
/// How many bulk frames of all servers may be queued for the logic; beyond this they wait in the buffer of their connection.
pub const PEER_BULK_FRAMES_MAX: usize = 8;
/// The maximum size of an operator's request, in bytes.
pub const OPERATOR_REQUEST_BYTES_MAX: usize = 64 * 1024;
/// The maximum size of the response to an operator, in bytes.
pub const OPERATOR_RESPONSE_BYTES_MAX: usize = 4 * 1024 * 1024;
/// The timeout of an operator's request and its response.
pub const OPERATOR_TIMEOUT: Duration = Duration::from_secs(30);
/// The maximum number of distinct reasons that are logged per minute for one unreachable peer.
pub const PEER_FAILURES_LOGGED_MAX: usize = 8;

const _: () = assert!(MAX_PEER_FRAME_BYTES < PEER_STREAM_WINDOW_BYTES as usize);
const _: () = assert!(MAX_PEER_FRAME_BYTES < PEER_QUEUE_BYTES_MAX);
const _: () = assert!(PEER_DATAGRAM_SEND_BUFFER_BYTES as u64 <= PEER_CONGESTION_WINDOW_BYTES);
const _: () = assert!(MAX_SERVERS * 2 <= PEER_CONNECTIONS_MAX);
const _: () = assert!(PEER_HANDSHAKES_UNVALIDATED_MAX < PEER_CONNECTIONS_MAX);
const _: () = assert!(PEER_LOOPBACK_HANDSHAKES_MAX < PEER_CONNECTIONS_MAX);
const _: () = assert!(3 * PEER_KEEP_ALIVE_INTERVAL.as_millis() < PEER_IDLE_TIMEOUT.as_millis());
const _: () =
    assert!(PEER_FAST_RECONNECT_INTERVAL.as_millis() < PEER_RECONNECT_INTERVAL.as_millis());
// One server causes at most this many concurrent handshakes if all responses to it are lost, so others need no address validation.
const _: () = assert!(
    PEER_FAST_RECONNECT_TIMEOUT.as_millis() / PEER_FAST_RECONNECT_INTERVAL.as_millis()
        + PEER_IDLE_TIMEOUT.as_millis() / PEER_RECONNECT_INTERVAL.as_millis()
        < PEER_HANDSHAKES_UNVALIDATED_MAX as u128
);
const _: () = assert!(PEER_BACKOFF_MIN.as_millis() < PEER_BACKOFF_MAX.as_millis());
const _: () = assert!(MAX_FRAME_BYTES < STREAM_WINDOW_BYTES as usize);
const _: () = assert!(MAX_FRAME_BYTES < SEND_QUEUE_BYTES_MAX);
const _: () = assert!(4 * MAX_DATAGRAM_BYTES < DATAGRAM_SEND_BUFFER_BYTES);
const _: () = assert!(DATAGRAM_SEND_BUFFER_BYTES < DATAGRAM_RECEIVE_BUFFER_BYTES);
const _: () = assert!(HANDSHAKES_UNVALIDATED_MAX < HANDSHAKES_MAX);
const _: () = assert!(HANDSHAKES_MAX <= CONNECTIONS_MAX);
const _: () = assert!(NETWORK_CONNECTIONS_MIN <= PEER_CONNECTIONS_MAX);
const _: () = assert!(CONNECTION_EVENTS_MAX * MAX_FRAME_BYTES <= SEND_QUEUE_BYTES_MAX);
const _: () = assert!(3 * KEEP_ALIVE_INTERVAL.as_millis() < IDLE_TIMEOUT.as_millis());
const _: () = assert!(CONNECTION_ATTEMPT_DELAY.as_millis() < CONNECT_TIMEOUT.as_millis());
