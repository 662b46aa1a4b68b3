//! The events that connection tasks send to the driver.

use std::sync::{Arc, atomic::AtomicBool};

use bytes::Bytes;
use quinn::{Connection, ConnectionError, Endpoint, RecvStream, SendStream};
use synced_protocol::link::{CloseCode, PathStats};

use super::slots::ConnectionSlot;

/// An event on a connection whose id has type `I`. `C` is the type of the events that are specific
/// to players or to peers.
#[derive(Debug)]
pub(crate) enum ConnectionEvent<I, C> {
    /// Boxed to keep the frequent variants small.
    Established(I, Box<EstablishedConnection>),
    Datagram(ConnectionKey<I>, Bytes),
    Frame(ConnectionKey<I>, Bytes),
    Bulk(ConnectionKey<I>, Bytes),
    /// The rate for datagrams has changed, in bytes per second.
    Bandwidth(ConnectionKey<I>, Option<u32>),
    /// The recent statistics of an accepted connection.
    Path(ConnectionKey<I>, PathStats),
    /// The size of the frames that wait on an accepted connection has changed, in bytes.
    Unsent(ConnectionKey<I>, usize),
    /// The connection has ended. This event follows all of the connection's frames.
    Closed(ConnectionKey<I>, ConnectionEnd),
    Custom(C),
}

/// Identifies one connection, even if a later connection has the same id.
#[derive(Debug, Clone, Copy)]
pub(crate) struct ConnectionKey<I> {
    pub(crate) id: I,
    pub(crate) serial: u64,
}

/// A connection that has completed its handshake.
#[derive(Debug)]
pub(crate) struct EstablishedConnection {
    pub(crate) connection: Connection,
    /// The ordered and the bulk stream, if the handshake opened them. Otherwise the connection's
    /// task opens a single stream.
    pub(crate) streams: Option<[BidiStream; 2]>,
    /// The endpoint, if no other connection uses it.
    pub(crate) endpoint: Option<Endpoint>,
    /// Counts an incoming connection against the server's connection limit.
    pub(crate) slot: Option<ConnectionSlot>,
    /// Set while a client's connection runs over TCP. `None` if it never can.
    pub(crate) is_tunneled: Option<Arc<AtomicBool>>,
}

pub(crate) type BidiStream = (SendStream, RecvStream);

/// The reason why an established connection ended.
#[derive(Debug)]
pub(crate) enum ConnectionEnd {
    /// This side closed the connection.
    Local(CloseCode),
    /// The remote side violated the protocol. The text says what it did, such as "sent a datagram".
    Violation(String),
    /// The remote side closed the connection, or QUIC failed.
    Lost(ConnectionError),
}
