//! Every limit and timeout of the transport. The relations between them are checked at compile
//! time.
//!
//! A player connection buffers at most the sum of [`STREAM_WINDOW_BYTES`],
//! [`DATAGRAM_RECEIVE_BUFFER_BYTES`], [`SEND_QUEUE_BYTES_MAX`], [`SEND_WINDOW_BYTES`] and one
//! frame. A connection between servers uses the `PEER_` limits, and buffers a queue and a frame for
//! each of its two streams.

use std::{ops::RangeInclusive, time::Duration};

use synced_protocol::limits::{
    MAX_DATAGRAM_BYTES, MAX_FRAME_BYTES, MAX_PEER_FRAME_BYTES, MAX_SERVERS, MAX_WORLD_BYTES,
};
use synced_protocol::{rate_limit::RateLimit, time::Micros};

/// The default maximum number of connections per server, including handshakes in progress.
pub const CONNECTIONS_MAX: usize = 1024;
/// The number of connections that every network may use. Beyond this, a network must leave at least
/// as many slots free as it uses.
pub const NETWORK_CONNECTIONS_MIN: usize = 64;
/// The rate limit for new connections from one IPv4 address or IPv6 /48. A handshake and a
/// join cost the server far more than they cost the client.
pub const SITE_HANDSHAKES: RateLimit = RateLimit::new(10, 128);
/// The budget of handshakes of each port. Once a sixteenth of its burst is used, clients must pass
/// address validation.
pub const PORT_HANDSHAKES: RateLimit = RateLimit::new(100, 1_024);
/// While a port's budget is used up, a handshake or migration counts this many times against its
/// site. A site's burst then still suffices for thirty players.
pub const BUSY_PORT_FACTOR: usize = 4;
/// The rate of handshake packets that a port reads from anyone. Beyond it, the next two limits
/// apply.
pub const PORT_HANDSHAKE_PACKETS: RateLimit = RateLimit::new(500, 256);
/// The rate limit for further handshake packets from one address and port.
pub const SENDER_HANDSHAKE_PACKETS: RateLimit = RateLimit::new(2, 16);
/// The rate limit for further handshake packets from one site. It is high, because forged packets
/// can use it up.
pub const SITE_HANDSHAKE_PACKETS: RateLimit = RateLimit::new(2_000, 256);
/// The maximum number of senders, and of sites, whose handshake packets a port counts.
pub const HANDSHAKE_SENDERS_MAX: usize = 4_096;
/// The most CRYPTO frames of one handshake. QUIC sorts those that arrive with gaps again and again.
/// A game sends fewer than ten, and a browser that scrambles its hello a few dozen.
pub const HANDSHAKE_FRAMES_MAX: u64 = 128;
/// The maximum number of concurrent handshakes per port. A further one displaces the oldest of the
/// site that has the most.
pub const HANDSHAKES_MAX: usize = 256;
/// The number of concurrent handshakes at which new clients must pass address validation.
pub const HANDSHAKES_UNVALIDATED_MAX: usize = 64;
/// The timeout of a handshake at the server.
pub const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(5);
/// How many bytes a server buffers for one incoming connection before it is accepted.
pub const INCOMING_BUFFER_BYTES: u64 = 16 * 1024;
/// How many bytes a server buffers for all incoming connections before they are accepted.
pub const INCOMING_BUFFERS_BYTES: u64 = 1024 * 1024;

/// The rate limit for the migrations and path probes of one connection. Each makes the server send
/// a full packet to an address that may be forged.
pub const CONNECTION_MIGRATIONS: RateLimit = RateLimit::new(2, 8);
/// The same for all connections that one site has opened.
pub const SITE_MIGRATIONS: RateLimit = RateLimit::new(10, 128);
/// The budget of migrations of each port.
pub const PORT_MIGRATIONS: RateLimit = RateLimit::new(100, 1_024);
/// The time that QUIC may spend on the packets of one site's players, in microseconds.
pub const SITE_PACKET_WORK: RateLimit = RateLimit::new(200_000, 100_000);
/// A step with more CPU time than this may include a pause of a virtual machine.
pub const LONG_STEP: Duration = Duration::from_millis(10);
/// One such step per interval costs its site only [`LONG_STEP`].
pub const LONG_STEP_INTERVAL: Micros = Micros::from_secs(10);
/// The most that one step is charged on systems without a thread's CPU time, where every stall
/// counts.
pub const CHARGED_CLOCK_TIME_MAX: Duration = Duration::from_millis(1);
/// One site's share of the thread for TCP, and of each one for HTTP/3, in microseconds.
pub const SITE_PORT_WORK: RateLimit = RateLimit::new(500_000, 15_000);

/// The flow control window of a player's stream, in bytes.
pub const STREAM_WINDOW_BYTES: u32 = 288 * 1024;
/// The maximum number of unacknowledged stream bytes that QUIC buffers.
pub const SEND_WINDOW_BYTES: u64 = 512 * 1024;
/// The capacity of a player connection's send queue. If the queue overflows, the connection is
/// closed. The queue holds the changes that build a whole world.
pub const SEND_QUEUE_BYTES_MAX: usize = MAX_WORLD_BYTES + 4 * 1024 * 1024;
/// How long a client may accept no queued data before it is disconnected.
pub const SEND_STALL_TIMEOUT: Duration = Duration::from_secs(5);
/// The size of a connection's datagram send buffer. On overflow, the oldest datagrams are dropped.
pub const DATAGRAM_SEND_BUFFER_BYTES: usize = 64 * 1024;
/// The size of a connection's datagram receive buffer. On overflow, the oldest datagrams are
/// dropped.
pub const DATAGRAM_RECEIVE_BUFFER_BYTES: usize = 256 * 1024;
/// The largest congestion window of a player connection, in bytes.
pub const CONGESTION_WINDOW_BYTES: u64 = 256 * 1024;
/// The congestion window of a player connection that has sent little and met no limit, in bytes.
pub const INITIAL_WINDOW_BYTES: u64 = 64 * 1024;
/// The shortest time over which congestion control measures a path.
pub const CONGESTION_ROUND_MIN: Micros = Micros::from_millis(100);
/// The lowest capacity that congestion control assumes, in bytes per second.
pub const BANDWIDTH_MIN: u32 = 16_000;
/// Datagrams up to this size, such as pings and pongs, are never dropped because of congestion.
pub const URGENT_DATAGRAM_BYTES_MAX: usize = 48;
/// How long either side of a player connection may hold back an acknowledgement.
pub const MAX_ACK_DELAY: Duration = Duration::from_millis(20);
/// The shortest time over which a server measures its load.
pub const LOAD_INTERVAL: Micros = Micros::from_millis(100);
/// The requested size of a socket's send buffer and of its receive buffer, in bytes; the system may
/// grant less.
pub const SOCKET_BUFFER_BYTES: usize = 4 * 1024 * 1024;
/// How long an endpoint waits before it retries a socket whose send buffer was full.
pub const SOCKET_RETRY_INTERVAL: Duration = Duration::from_millis(1);

/// The number of received packets after which an endpoint stops reading for this turn.
pub const PACKETS_RECEIVED_PER_TURN: usize = 256;
/// A turn that is this late follows a stall.
pub const STALL_MIN: Micros = Micros::from_millis(100);
/// Such a turn reads up to this many packets, because they renew the idle timeouts.
pub const PACKETS_RECEIVED_AFTER_STALL: usize = 8_192;
/// The number of sent packets after which a connection waits for the next turn.
pub const PACKETS_SENT_PER_TURN: usize = 64;
/// The number of ICMP errors that one turn reads, so that a flood of them delays nothing.
pub const ICMP_ERRORS_PER_TURN: usize = 32;
/// After this many ICMP errors within a second, a socket ignores all errors for a second.
pub const ICMP_ERRORS_PER_SECOND: usize = 1_024;
/// An ICMP error counts only if it quotes one of this many last packets of a connection.
pub const QUOTED_PACKETS_MAX: usize = 64;
/// That packet must not be older than this.
pub const QUOTED_PACKET_AGE_MAX: Duration = Duration::from_secs(1);
/// The number of frames per turn that the connections of an endpoint share, with at least one each.
/// Further frames wait in QUIC, whose flow control slows the senders down.
pub const FRAMES_PER_TURN: usize = 64;
/// The number of datagrams per turn that the connections of an endpoint share. Further datagrams
/// wait in their connection's receive buffer.
pub const DATAGRAMS_PER_TURN: usize = 1024;
/// The number of writes at which the driver ends a batch.
pub const DISK_BATCH_WRITES: usize = 1024;
/// The size of log entries at which the driver ends a batch of writes, in bytes.
pub const DISK_BATCH_BYTES: usize = 128 * 1024;

/// The idle timeout: a connection is closed when nothing was received for this long.
pub const IDLE_TIMEOUT: Duration = Duration::from_secs(3);
/// The keep-alive interval of an idle client.
pub const KEEP_ALIVE_INTERVAL: Duration = Duration::from_millis(500);
/// How long a client with its own thread keeps its connections alive while its logic is busy, for
/// example with a large world. After that, the logic is taken to hang.
pub const CLIENT_BUSY_TIME_MAX: Duration = Duration::from_secs(30);
/// How long a closing connection may take to deliver its queued data.
pub const CLOSE_FLUSH_TIMEOUT: Duration = Duration::from_secs(2);
/// How long an endpoint waits for its close packets to be delivered.
pub const DRAIN_TIMEOUT: Duration = Duration::from_millis(500);
/// How long an endpoint waits at shutdown for blocking tasks, such as DNS lookups.
pub const BLOCKING_TIMEOUT: Duration = Duration::from_secs(2);
/// A client's default connect timeout.
pub const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// How long a client waits before it also tries the next address: the Connection Attempt Delay of
/// RFC 8305.
pub const CONNECTION_ATTEMPT_DELAY: Duration = Duration::from_millis(100);
/// The maximum number of servers in one address.
pub const SERVERS_MAX: usize = MAX_SERVERS;
/// The maximum number of addresses that a client tries for one DNS name.
pub const ADDRESSES_MAX: usize = 8;
/// The minimum interval between wake-ups of a logic whose deadline stays in the past.
pub const WAKE_INTERVAL_MIN: Micros = Micros(200);
/// How often a connection's statistics are added to its endpoint's counters.
pub const STATS_INTERVAL: Duration = Duration::from_millis(250);
/// How often a server's logic receives the statistics of each player's connection.
pub const PATH_STATS_INTERVAL: Duration = Duration::from_secs(1);

/// How long a client tries UDP alone before it also opens a tunnel over TCP.
pub const UDP_HEAD_START: Duration = Duration::from_millis(250);
/// How long a client may receive nothing before it looks for another path to its server.
pub const PATH_SILENCE_MAX: Duration = Duration::from_secs(1);
/// The interval at which a client without a working path tests UDP.
pub const UDP_PROBE_INTERVAL_MIN: Duration = Duration::from_millis(100);
/// The longest interval at which a client in a tunnel tests UDP.
pub const UDP_PROBE_INTERVAL_MAX: Duration = Duration::from_secs(30);
/// How often a connection leaves a working tunnel for UDP. Some networks pass the first packets of
/// a flow and then block it, and each such attempt interrupts the game.
pub const UDP_RETURNS_MAX: u32 = 3;
/// How long a client waits before it tries a TCP port again.
pub const TUNNEL_RETRY_INTERVAL: Duration = Duration::from_secs(1);
/// The default maximum number of TCP connections per server. Each needs a file descriptor, of which
/// a process often has only 1024, or 256 on macOS.
pub const TUNNELS_MAX: usize = 128;
/// A full TCP port displaces tunnels that are in use only from a site that has more than this many.
pub const SITE_TUNNELS_KEPT: usize = 32;
/// The most bytes that a TCP connection may bring beyond those of complete messages, counted below
/// TLS. This covers the handshake, the HTTP request and a whole TLS record.
pub const TUNNEL_OVERHEAD_BYTES_MAX: usize = 48 * 1024;
/// The number of received bytes after which a TCP connection lets the others run.
pub const TCP_BYTES_PER_TURN: usize = 4 * 1024;
/// What a tunnel's message adds to [`SITE_PORT_WORK`], for its time on the server's thread.
pub const TUNNEL_MESSAGE_WORK: Duration = Duration::from_micros(10);
/// How long a server waits after it has failed to accept a TCP connection.
pub const TCP_ACCEPT_RETRY_INTERVAL: Duration = Duration::from_millis(100);
/// The maximum size of the HTTP request or response that opens a tunnel, in bytes.
pub const TUNNEL_HEAD_BYTES_MAX: usize = 8 * 1024;
/// A tunnel is closed when it has received no packet, or could send nothing, for this long.
pub const TUNNEL_IDLE_TIMEOUT: Duration = Duration::from_secs(5);
/// A server closes a tunnel that no established connection has used for this long.
pub const TUNNEL_UNUSED_TIMEOUT: Duration = Duration::from_secs(10);
/// How long a packet may wait for a tunnel before it is dropped.
pub const TUNNEL_PACKET_AGE_MAX: Duration = Duration::from_millis(100);
/// The maximum number of packets that wait for one tunnel: a whole congestion window.
pub const TUNNEL_QUEUE_PACKETS_MAX: usize = 256;
/// The maximum number of packets from tunnels that wait for QUIC, per endpoint.
pub const TUNNEL_INBOX_PACKETS_MAX: usize = 256;
/// How many unsent bytes of a tunnel the system should accept, where that can be set.
pub const TUNNEL_UNSENT_BYTES_MAX: u32 = 4 * 1024;
/// The shortest interval between the pings that detect a stalled tunnel.
pub const TUNNEL_PING_INTERVAL: Duration = Duration::from_millis(100);
/// The rate limit for a tunnel's messages that are not packets, such as pings and pongs.
pub const TUNNEL_CONTROL_MESSAGES: RateLimit = RateLimit::new(50, 100);

/// The maximum size of a carrier's message, in bytes. Epic's relays accept 1170, and a carrier over
/// UDP adds headers of its own.
pub const CARRIER_MESSAGE_BYTES_MAX: usize = 1_100;
/// The maximum number of half packets from one peer that wait for their other half.
pub const CARRIER_HALVES_MAX: usize = 64;
/// The maximum number of packets between a carrier and its endpoint, in each direction.
pub const CARRIER_QUEUE_PACKETS_MAX: usize = 16_384;
/// The maximum number of messages that a carrier accepts from one peer in one turn.
pub const CARRIER_PEER_MESSAGES_MAX: usize = 2_048;
/// How long a peer of a carrier may be silent while this game runs.
pub const CARRIER_SILENCE_MAX: Micros = Micros::from_secs(3);
/// A longer pause between two turns of a carrier counts as this much silence.
pub const CARRIER_TURN_MAX: Micros = Micros::from_millis(250);
/// The idle and stall timeout over a carrier, which is also silent while this game loads a level.
pub const CARRIER_IDLE_TIMEOUT: Duration = Duration::from_secs(30);
/// A carrier has stalled if half of the window is in use, and unacknowledged for this long.
pub const CARRIER_STALL_MIN: Duration = Duration::from_millis(400);
/// The congestion window during and just after such a stall, which a stream cannot fill.
pub const CARRIER_STALL_WINDOW_BYTES: u64 = CONGESTION_WINDOW_BYTES + SEND_WINDOW_BYTES;
/// How long a host keeps its carrier open after the session, for guests that have not left it.
pub const CARRIER_LINGER_MAX: Micros = Micros::from_secs(2);

/// How many bytes the network conditioner holds in each direction of a socket; further packets are
/// dropped.
pub const CONDITIONER_QUEUE_BYTES_MAX: usize = 4 * 1024 * 1024;
/// The maximum queueing delay at the conditioner's bandwidth limit. Further packets are dropped, as
/// in a router.
pub const CONDITIONER_BACKLOG_MAX: Micros = Micros::from_millis(250);
/// How many times the conditioner reads from a socket before it yields to other tasks.
pub const CONDITIONER_READS_MAX: usize = 64;

/// The supported versions of the peer protocol: the current version and its predecessor, if any.
/// This allows a rolling upgrade of a cluster.
pub const PEER_VERSIONS: RangeInclusive<u16> = 3..=3;
/// The maximum number of incoming connections from peers and operators, including handshakes in
/// progress.
pub const PEER_CONNECTIONS_MAX: usize = 160;
/// The number of concurrent handshakes at which new peers and operators must pass address
/// validation.
pub const PEER_HANDSHAKES_UNVALIDATED_MAX: usize = 16;
/// The maximum number of unfinished handshakes from localhost at the peer port. A new
/// handshake aborts the oldest, so that another local user cannot lock the operator out.
pub const PEER_LOOPBACK_HANDSHAKES_MAX: usize = 32;
/// The maximum number of concurrent streams of a peer.
pub const PEER_STREAMS_MAX: u32 = 2;
/// The timeout for accepting a peer's TLS handshake. The same timeout applies again to opening the
/// streams.
pub const PEER_HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(1);
/// The timeout for a peer's first response to a connection attempt. The same timeout applies again
/// to completing the handshake. If no packets arrive at all, [`PEER_IDLE_TIMEOUT`] expires first.
pub const PEER_CONNECT_TIMEOUT: Duration = Duration::from_millis(500);
/// The idle timeout between servers. It exceeds the stalls measured on virtual machines (160 ms),
/// which would otherwise close all peer connections.
pub const PEER_IDLE_TIMEOUT: Duration = Duration::from_millis(200);
/// The keep-alive interval between servers.
pub const PEER_KEEP_ALIVE_INTERVAL: Duration = Duration::from_millis(50);
/// A server reconnects without delay if the lost connection lasted at least this long, or if it
/// timed out.
pub const PEER_STABLE_TIME_MIN: Duration = Duration::from_secs(1);
/// The interval between connection attempts while a peer does not respond.
pub const PEER_RECONNECT_INTERVAL: Duration = Duration::from_millis(50);
/// The interval between fast reconnect attempts. These extra attempts go to the last address of a
/// recently connected peer, to detect quickly that the network has recovered.
pub const PEER_FAST_RECONNECT_INTERVAL: Duration = Duration::from_millis(5);
/// How long fast reconnect attempts continue.
pub const PEER_FAST_RECONNECT_PERIOD: Duration = Duration::from_secs(5);
/// The timeout of a fast reconnect attempt. Peers with a higher latency are reached by the regular
/// attempts.
pub const PEER_FAST_RECONNECT_TIMEOUT: Duration = Duration::from_millis(20);
/// The initial reconnect delay after a peer refuses a connection. The delay doubles with each
/// refusal.
pub const PEER_BACKOFF_MIN: Duration = Duration::from_millis(10);
/// The maximum reconnect delay after a peer refuses a connection.
pub const PEER_BACKOFF_MAX: Duration = Duration::from_millis(500);
/// The flow control window of each stream between servers, in bytes.
pub const PEER_STREAM_WINDOW_BYTES: u32 = 1024 * 1024;
/// The maximum number of unacknowledged stream bytes that QUIC buffers for a peer.
pub const PEER_SEND_WINDOW_BYTES: u64 = 2 * 1024 * 1024;
/// The fixed congestion window between servers, in bytes.
pub const PEER_CONGESTION_WINDOW_BYTES: u64 = 512 * 1024;
/// The size of the datagram send buffer for a peer. On overflow, the oldest datagrams are dropped.
/// The buffer is large because a new follower receives many live values at once.
pub const PEER_DATAGRAM_SEND_BUFFER_BYTES: usize = 128 * 1024;
/// The capacity of each send queue for a peer. If a queue overflows, the connection is closed.
pub const PEER_QUEUE_BYTES_MAX: usize = 32 * 1024 * 1024;
/// How long another server may accept no queued data before it is disconnected.
pub const PEER_STALL_TIMEOUT: Duration = Duration::from_secs(2);
/// How long a closing connection between servers may take to deliver its queued data.
pub const PEER_FLUSH_TIMEOUT: Duration = Duration::from_millis(500);
/// The number of bulk frames per turn that all peers share.
pub const PEER_BULK_FRAMES_PER_TURN: usize = 8;
/// The maximum number of distinct reasons that are logged per minute for one unreachable peer.
pub const PEER_FAILURES_LOGGED_MAX: usize = 8;

/// The maximum number of the operator's requests that are queued for the logic.
pub const REQUESTS_QUEUED_MAX: usize = 16;
/// The maximum number of concurrent requests on a connection for HTTP/3.
pub const HTTP_REQUESTS_MAX: u32 = 16;
/// The maximum number of packets that a port keeps of a handshake until it knows the protocol.
pub const HELLO_PACKETS_MAX: usize = 16;
/// The maximum number of received packets that wait for HTTP/3, per port.
pub const HTTP_PACKETS_MAX: usize = 512;
/// The number of unidirectional streams that HTTP/3 needs (RFC 9114 section 6.2).
pub const HTTP_CONTROL_STREAMS: u32 = 3;
/// The idle timeout of HTTP/3 on the port for players. Browsers send a keep-alive packet every 15
/// seconds.
pub const HTTP_IDLE_TIMEOUT: Duration = Duration::from_secs(30);
/// The idle timeout of HTTP/3 on the peer port, which lets a request survive a stall.
pub const PEER_HTTP_IDLE_TIMEOUT: Duration = Duration::from_secs(5);

const _: () = assert!(MAX_PEER_FRAME_BYTES < PEER_STREAM_WINDOW_BYTES as usize);
const _: () = assert!(MAX_PEER_FRAME_BYTES < PEER_QUEUE_BYTES_MAX);
const _: () = assert!(PEER_DATAGRAM_SEND_BUFFER_BYTES as u64 <= PEER_CONGESTION_WINDOW_BYTES);
const _: () = assert!(MAX_SERVERS * 2 <= PEER_CONNECTIONS_MAX);
const _: () = assert!(PEER_HANDSHAKES_UNVALIDATED_MAX < PEER_CONNECTIONS_MAX);
const _: () = assert!(PEER_LOOPBACK_HANDSHAKES_MAX < PEER_CONNECTIONS_MAX);
const _: () = assert!(3 * PEER_KEEP_ALIVE_INTERVAL.as_millis() < PEER_IDLE_TIMEOUT.as_millis());
const _: () =
    assert!(PEER_FAST_RECONNECT_INTERVAL.as_millis() < PEER_RECONNECT_INTERVAL.as_millis());
// A server that receives no responses keeps starting handshakes. They must stay below the number at
// which other servers have to pass address validation.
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
const _: () = assert!(FRAMES_PER_TURN * MAX_FRAME_BYTES <= SEND_QUEUE_BYTES_MAX);
const _: () = assert!(3 * KEEP_ALIVE_INTERVAL.as_millis() < IDLE_TIMEOUT.as_millis());
const _: () = assert!(2 * KEEP_ALIVE_INTERVAL.as_millis() <= PATH_SILENCE_MAX.as_millis());
const _: () = assert!(2 * PATH_SILENCE_MAX.as_millis() < IDLE_TIMEOUT.as_millis());
const _: () = assert!(IDLE_TIMEOUT.as_millis() < TUNNEL_IDLE_TIMEOUT.as_millis());
const _: () = assert!(
    HANDSHAKE_TIMEOUT.as_secs() + 2 * PATH_STATS_INTERVAL.as_secs()
        < TUNNEL_UNUSED_TIMEOUT.as_secs()
);
const _: () = assert!(CONNECTION_ATTEMPT_DELAY.as_millis() < CONNECT_TIMEOUT.as_millis());
