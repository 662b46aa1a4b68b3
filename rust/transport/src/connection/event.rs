//! The events that a connection manager reports to its owner.

use std::net::SocketAddr;

use bytes::Bytes;
use quinn_proto::{ConnectionError, ConnectionHandle};
use synced_protocol::link::{CloseCode, PathStats};

/// An event of a connection. Until the owner gives the connection an id of type `I`, a handle
/// names it.
#[derive(Debug)]
pub(crate) enum ConnectionEvent<I> {
    Handshake(ConnectionHandle, HandshakeEvent),
    /// An incoming connection has failed with its first packet.
    Rejected(Box<Failure>),
    Served(I, ServedEvent),
}

impl<I> ConnectionEvent<I> {
    pub(super) const fn handle(&self) -> Option<ConnectionHandle> {
        match self {
            Self::Handshake(handle, _) => Some(*handle),
            _ => None,
        }
    }
}

#[derive(Debug)]
pub(crate) enum HandshakeEvent {
    /// The server has answered an outgoing connection.
    Responded,
    /// TLS is complete, and the remote side accepts datagrams.
    Secured,
    /// Both sides have accepted the streams of a peer connection.
    Opened,
    Failed(Box<Failure>),
}

/// An event of a connection that the logic knows.
#[derive(Debug)]
pub(crate) enum ServedEvent {
    Datagram(Bytes),
    Frame(Bytes),
    Bulk(Bytes),
    /// The rate for datagrams has changed, in bytes per second.
    Bandwidth(Option<u32>),
    /// The recent statistics of an accepted connection.
    Path(PathStats),
    /// The size of the frames that wait on an accepted connection has changed, in bytes.
    Unsent(usize),
    /// The remote machine has reported that the port of a recent packet is closed.
    PortClosed,
    /// The connection has ended. This event follows all of the connection's frames.
    Closed(Box<ConnectionEnd>),
}

/// A connection that has ended before it was served.
#[derive(Debug)]
pub(crate) struct Failure {
    pub(crate) remote: SocketAddr,
    pub(crate) end: ConnectionEnd,
}

/// The reason why a connection ended.
#[derive(Debug, Clone)]
pub(crate) enum ConnectionEnd {
    /// This side closed the connection.
    Local(CloseCode),
    /// The remote side violated the protocol. The text says what it did, such as "sent a datagram".
    Violation(String),
    /// The remote side closed the connection, or QUIC failed.
    Lost(ConnectionError),
}
