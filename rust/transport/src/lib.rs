//! QUIC transport: connections between clients and servers, and between the servers of a cluster.
//!
//! This crate drives a [`Logic`](synced_protocol::link::Logic) over UDP sockets. The transport does not look into the bytes that it
//! carries, and the logic needs no sockets, clocks or threads.
//!
//! ```text
//! ServerEndpoint::bind -+
//!                       +-> Driver: one task, owns the logic  <-- Waker, StopSignal, from any thread
//! ClientEndpoint::new --+     ^ |
//!            events, datagrams| | frames (SendQueue), datagrams
//!                             | v
//!                       ConnectionTask: one per connection, over quinn
//! ```
//!
//! In each iteration of its event loop the driver passes all events to the logic, datagrams first, performs all outputs, and sleeps
//! until the logic's deadline or the next event. An endpoint has one thread: a switch to another core would take longer than all that
//! QUIC does with a packet.
//!
//! # A server and its client
//! ```no_run
//! use synced_transport::{
//!     ClientEndpoint, ClientEndpointConfig, ServerEndpoint, ServerEndpointConfig, ServerIdentity, TransportError, Waker,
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
//! let endpoint = ServerEndpoint::bind(ServerEndpointConfig::new(listen, ServerIdentity::self_signed()?))?;
//! println!("clients pin #sha256={}", endpoint.fingerprint());
//! let server = endpoint.spawn(Server, Waker::new())?;
//!
//! let waker = Waker::new(); // other threads wake the client with a clone
//! let address = "localhost".parse().expect("an address");
//! let client = ClientEndpoint::new(ClientEndpointConfig::new(address))?.spawn(Client, waker.clone())?;
//!
//! let client: Client = client.join()?;
//! let server: Server = server.join()?;
//! # Ok(())
//! # }
//! ```
//!
//! # A server of a cluster
//! [`ClusterEndpoint`] drives a [`PeerLogic`](synced_protocol::peer::PeerLogic), which has connections with the other servers of its
//! cluster, a [`Disk`] and operators as well as players. Peers and operators use a second port, where everyone presents a certificate of
//! the cluster's authority, see [`cluster`]; an operator's tool sends requests with [`operator::ask`]. All of this is one thread too, so
//! that the leader responds without a switch to another core. Peers are served before players, who wait for them. Deadlines use the
//! system's timer, which is precise to some ten microseconds, since elections depend on ticks of a millisecond. Events that are there by
//! then are passed on before the deadline is.
//!
//! # Guarantees for a logic
//! - A connection begins with one `Connected` and ends with one `Closed`. A failed attempt to connect only has a `Closed`; an attempt that
//!   the logic closes is aborted immediately. Any number of attempts may be in progress.
//! - Frames arrive complete, in order and once. Those that the peer sent before it closed arrive before `Closed`.
//! - After `Output::Close` the only event of the connection is `Closed`. Frames from before are delivered first, within
//!   [`CLOSE_FLUSH_TIMEOUT`](limits::CLOSE_FLUSH_TIMEOUT).
//! - Sending never blocks. A peer is disconnected with `TooSlow` when more than [`SEND_QUEUE_BYTES_MAX`](limits::SEND_QUEUE_BYTES_MAX) are
//!   queued for it, or when it accepts nothing for [`SEND_STALL_TIMEOUT`](limits::SEND_STALL_TIMEOUT). Datagrams replace the oldest queued
//!   ones when the send buffer is full.
//!
//! For the peers of a server in a cluster:
//! - `Up` and `Down` alternate for each server. Both sides have accepted the connection before either gets `Up`.
//!   After a lost connection a server reconnects immediately, and tries every
//!   [`PEER_RECONNECT_INTERVAL`](limits::PEER_RECONNECT_INTERVAL) while there is no response. For the first
//!   [`PEER_FAST_RECONNECT_PERIOD`](limits::PEER_FAST_RECONNECT_PERIOD) it also tries every
//!   [`PEER_FAST_RECONNECT_INTERVAL`](limits::PEER_FAST_RECONNECT_INTERVAL), since most network partitions last seconds, not hours.
//! - Each of the two streams is in order by itself; the bulk stream has a lower priority. Frames are delivered, or `Down` follows: within
//!   [`PEER_IDLE_TIMEOUT`](limits::PEER_IDLE_TIMEOUT) when the other server is gone, within
//!   [`PEER_STALL_TIMEOUT`](limits::PEER_STALL_TIMEOUT) when it accepts nothing, immediately when more than
//!   [`PEER_QUEUE_BYTES_MAX`](limits::PEER_QUEUE_BYTES_MAX) are queued.
//! - A write that the disk completes immediately is reported as `Stored` before the next output is taken. After `StoreFailed` nothing is
//!   written.
//! - A server that is removed from the list still gets the frames from before. Servers that are not in the list are refused.
//!
//! # On the wire
//! TLS 1.3 with the ALPN protocol `synced`, without resumption and 0-RTT. The client opens the only stream. Each frame follows its length
//! (u32, little-endian). No UDP payload is larger than [`MAX_UDP_PAYLOAD_BYTES`](synced_protocol::limits::MAX_UDP_PAYLOAD_BYTES).
//!
//! Servers use `synced-peer/1` among themselves, with two streams: the first byte of each, in both directions, is its type, 1 for the
//! ordered and 2 for the bulk stream; then frames follow as above. Operators use `synced-operator/1`: each stream has one request and its
//! response.
//!
//! The congestion window is fixed, since one that shrinks on loss delays live data by hundreds of milliseconds. This is not congestion
//! control: the logic must limit its own rate, and lower it when [`TransportStats`] shows loss.

mod address;
pub mod clock;
pub mod cluster;
mod conditioner;
mod connection;
mod disk;
mod driver;
mod endpoint;
mod error;
pub mod limits;
pub mod operator;
mod peers;
mod players;
pub mod process_usage;
mod sanitize;
mod socket;
mod stats;
#[cfg(test)]
mod testing;
mod timer;
mod tls;

pub use address::{
    error::{AddressError, DEFAULT_PORT},
    host_port::HostPort,
    reachable_ip::reachable_ip,
    server_address::ServerAddress,
};
pub use conditioner::{conditions::NetworkConditions, control::NetworkConditioner};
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
pub use peers::config::PeerEndpointConfig;
pub use players::client_config::ClientEndpointConfig;
pub use socket::simulated::{PacketNetwork, PacketSocket};
pub use stats::{TransportCounters, TransportStats};
pub use tls::{
    crypto::crypto_provider,
    fingerprint::{Fingerprint, InvalidFingerprint},
    identity::{CERTIFICATE_FILE, KEY_FILE, ServerIdentity},
    served_certificate::ServedCertificate,
    trust::Trust,
};
