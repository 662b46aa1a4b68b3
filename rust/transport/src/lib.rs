//! QUIC transport: connections between clients and servers, and between the servers of a cluster.
//!
//! This crate drives a [`Logic`](synced_protocol::link::Logic) over UDP sockets. The transport
//! treats all payloads as opaque bytes, and the logic needs no sockets, clocks or threads.
//!
//! ```text
//! socket -> ConnectionManager -> events -> logic -> outputs -> ConnectionManager -> socket
//!           (quinn-proto)                    ^                                      (one batch)
//!                               Waker, StopSignal (any thread)
//! ```
//!
//! One loop drives the logic and all its connections. In each turn, it reads a batch of packets,
//! passes their events to the logic (datagrams first), performs all outputs, sends their packets
//! together, and sleeps until a deadline or the next packet. An endpoint uses a single thread,
//! because waking another core takes longer than processing a QUIC packet.
//!
//! # A server and its client
//! ```no_run
//! use synced_transport::{
//!     ClientEndpoint, ClientEndpointConfig, ServerEndpoint, ServerEndpointConfig, ServerIdentity,
//!     TransportError, Waker,
//! };
//! # use synced_protocol::{link::{Event, Logic, Output}, time::Micros};
//! # struct Server;
//! # struct Client;
//! # macro_rules! logic { ($name:ty) => { impl Logic for $name {
//! #     fn handle(&mut self, _: Micros, _: Event) {}
//! #     fn poll_output(&mut self) -> Option<Output> { None }
//! #     fn poll_deadline(&self) -> Option<Micros> { None }
//! #     fn is_finished(&self) -> bool { false }
//! # } } }
//! # logic!(Server);
//! # logic!(Client);
//! # fn example() -> Result<(), TransportError> {
//! let listen = ([0, 0, 0, 0], synced_transport::DEFAULT_PORT).into();
//! let config = ServerEndpointConfig::new(listen, ServerIdentity::self_signed()?);
//! let endpoint = ServerEndpoint::bind(config)?;
//! println!("clients pin #sha256={}", endpoint.fingerprint());
//! let server = endpoint.spawn(Server, Waker::new())?;
//!
//! let waker = Waker::new(); // other threads wake the client with a clone
//! let address = "localhost".parse().expect("an address");
//! let client = ClientEndpoint::new(ClientEndpointConfig::new(address))?;
//! let client = client.spawn(Client, waker.clone())?;
//!
//! let client: Client = client.join()?;
//! let server: Server = server.join()?;
//! # Ok(())
//! # }
//! ```
//!
//! # A cluster server
//! [`ClusterEndpoint`] drives a [`PeerLogic`](synced_protocol::peer::PeerLogic), which serves
//! players, peers (the other servers of its cluster) and operators, and writes to a [`Disk`]. Peers
//! and operators use a second port and must present a certificate from the cluster's authority; see
//! [`cluster`]. Connections for HTTP are handed to another thread (see [`http`]), which passes the
//! operator's requests to the logic with a [`RequestSender`].
//!
//! A cluster server also uses a single thread. Peers are served before players, because replies to
//! players depend on the peers. Elections need millisecond ticks, so deadlines use the system's
//! timer, which has a resolution of tens of microseconds. Queued events are delivered before an
//! expired deadline.
//!
//! # Guarantees for a logic
//! - A connection begins with one `Connected` and ends with one `Closed`. A failed connection
//!   attempt produces only `Closed`. Closing an attempt aborts it immediately. Any number of
//!   attempts may be in progress.
//! - Frames arrive complete, in order and exactly once. Frames that the peer sent before closing
//!   arrive before `Closed`.
//! - After `Output::Close`, the connection's only further event is `Closed`. Frames that are
//!   already queued are delivered first, within
//!   [`CLOSE_FLUSH_TIMEOUT`](limits::CLOSE_FLUSH_TIMEOUT).
//! - Sending never blocks. A peer is disconnected with `TooSlow` if its send queue exceeds
//!   [`SEND_QUEUE_BYTES_MAX`](limits::SEND_QUEUE_BYTES_MAX), and a client also if it accepts no
//!   data for [`SEND_STALL_TIMEOUT`](limits::SEND_STALL_TIMEOUT). When the datagram send buffer is
//!   full, the oldest datagrams are dropped.
//!
//! For connections between the servers of a cluster:
//! - `Up` and `Down` alternate for each server. Both sides accept the connection before either side
//!   receives `Up`. After losing a connection, a server reconnects immediately, and retries every
//!   [`PEER_RECONNECT_INTERVAL`](limits::PEER_RECONNECT_INTERVAL) until the peer responds. Most
//!   network partitions are short, so during the first
//!   [`PEER_FAST_RECONNECT_PERIOD`](limits::PEER_FAST_RECONNECT_PERIOD) the server also retries
//!   every [`PEER_FAST_RECONNECT_INTERVAL`](limits::PEER_FAST_RECONNECT_INTERVAL).
//! - Each of the two streams is ordered independently, and the bulk stream has a lower priority. If
//!   frames cannot be delivered, `Down` follows: within
//!   [`PEER_IDLE_TIMEOUT`](limits::PEER_IDLE_TIMEOUT) if the peer is unreachable, within
//!   [`PEER_STALL_TIMEOUT`](limits::PEER_STALL_TIMEOUT) if the peer accepts no data, and
//!   immediately if a send queue exceeds [`PEER_QUEUE_BYTES_MAX`](limits::PEER_QUEUE_BYTES_MAX).
//! - A write that the disk completes immediately is reported as `Stored` before the next output is
//!   polled. No writes are made after `StoreFailed`.
//! - A server that is removed from the peer list still receives its queued frames. Servers that are
//!   not in the list are refused.
//!
//! # Wire format
//! Players use TLS 1.3 with the ALPN protocol `synced`. Resumption and 0-RTT are disabled. The
//! client opens the only stream. Each frame is prefixed with its length (u32, little-endian). No
//! UDP payload exceeds [`MAX_UDP_PAYLOAD_BYTES`](synced_protocol::limits::MAX_UDP_PAYLOAD_BYTES).
//! A client that knows the server by a fingerprint also offers `synced-pinned`, and then receives
//! the service's own certificate instead of a public one.
//!
//! Where UDP is blocked, the same packets travel as binary WebSocket messages over TLS, one packet
//! per message. The client requests `/synced/PORT`, with the server's UDP port; see [`TcpRoute`].
//! A hosting game and its guests can also exchange them through a [`Carrier`].
//!
//! Peers use `synced-peer/3` with two streams. The first byte of a stream, in each direction, is
//! its type: 1 for the ordered stream and 2 for the bulk stream. Length-prefixed frames follow.
//! Operators use `h3`, and so do servers for the requests that they forward.
//!
//! # Congestion control
//! A player connection follows queueing delay and heavy loss, and tolerates random loss and jitter.
//! Once its path has shown a limit, the logic receives the rate that is left for datagrams as
//! [`Measurement::Bandwidth`](synced_protocol::link::Measurement::Bandwidth). Datagrams beyond the
//! congestion window are dropped, so that frames do not wait behind them. A server's logic also
//! receives the load of its thread. Connections between servers have a fixed window.

mod address;
mod carrier;
pub mod clock;
pub mod cluster;
mod conditioner;
mod congestion;
mod connection;
mod disk;
mod driver;
mod endpoint;
mod error;
pub mod http;
pub mod lan;
pub mod limits;
pub mod lockstep;
mod peers;
mod players;
pub mod process_usage;
mod random;
mod sanitize;
mod socket;
mod stats;
pub mod stopwatch;
#[cfg(test)]
mod testing;
mod timer;
mod tls;
mod tunnel;
mod wake_flag;
pub mod work;
pub mod worker;

pub use address::{
    error::{AddressError, DEFAULT_PORT},
    host_port::HostPort,
    ip_range::IpRange,
    pasted::link_in,
    reachable_ip::{listens_publicly, reachable_ip},
    server_address::ServerAddress,
    tcp_route::TcpRoute,
};
pub use carrier::{
    alias::CARRIER_HOST_NAME,
    exchange::{Carrier, CarrierRole},
    path::{CARRIER_HOST_ID, CarrierPath, CarrierStatus},
};
pub use conditioner::{conditions::NetworkConditions, control::NetworkConditioner, link::Link};
pub use disk::{Disk, DiskReports, WriteOutcome};
pub use driver::{
    signals::{StopSignal, Waker},
    thread::{ClientThread, DriverHandle},
};
pub use endpoint::{
    client::ClientEndpoint,
    cluster::ClusterEndpoint,
    server::{ServerEndpoint, ServerEndpointConfig},
};
pub use error::TransportError;
pub use peers::{config::PeerEndpointConfig, requests::RequestSender};
pub use players::client_config::{ClientEndpointConfig, UdpHistory};
pub use random::random_bytes;
pub use socket::{
    bound::is_port_taken,
    simulated::{PacketNetwork, PacketSocket},
};
pub use stats::{TransportCounters, TransportStats};
pub use tls::{
    crypto::crypto_provider,
    files::read_text,
    fingerprint::{Fingerprint, InvalidFingerprint},
    first_contact::FirstContact,
    identity::{CERTIFICATE_FILE, KEY_FILE, ServerIdentity},
    trust::Trust,
};
pub use tunnel::server::config::TcpConfig;
