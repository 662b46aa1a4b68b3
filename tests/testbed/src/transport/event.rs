//! The events that the transport schedules for itself, and the inputs that result from them.

use bytes::Bytes;
use synced_protocol::{
    id::ServerId,
    link::{CloseCode, ConnectionId, Event, Target},
    peer::PeerEvent,
    time::Micros,
};

use crate::host::{HostId, Path};

/// An input of a server or client.
#[derive(Debug)]
pub enum Input {
    /// An event of a connection between servers, of the disk, or of the admin interface.
    Peer(PeerEvent),
    /// An event of a connection between a player and a server, or a timer.
    Player(Event),
}

/// An input and its receiver, if a network event results in one.
pub type Delivery = Option<(HostId, Input)>;

/// How bytes travel over a connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ConnectionLane {
    /// Reliable and ordered.
    Frame,
    /// Reliable and ordered, independent of frames.
    Bulk,
    /// Unreliable and unordered.
    Datagram,
}

impl ConnectionLane {
    /// Returns the event for `bytes` that arrived on this lane from another server.
    #[must_use]
    pub const fn peer_event(self, server: ServerId, bytes: Bytes) -> PeerEvent {
        match self {
            Self::Frame => PeerEvent::Frame { server, bytes },
            Self::Bulk => PeerEvent::Bulk { server, bytes },
            Self::Datagram => PeerEvent::Datagram { server, bytes },
        }
    }

    pub(super) const fn event(self, connection: ConnectionId, bytes: Bytes) -> Event {
        match self {
            Self::Frame | Self::Bulk => Event::Frame { connection, bytes },
            Self::Datagram => Event::Datagram { connection, bytes },
        }
    }
}

/// One end of a connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct End {
    /// The index of the connection, which is unique in a run.
    pub connection: u32,
    /// The end that has opened the connection is side 0, and the other end is side 1.
    pub(super) side: usize,
}

impl End {
    pub(super) const fn other(self) -> Self {
        Self {
            side: 1 - self.side,
            ..self
        }
    }
}

/// A process's name for one of its connections.
#[derive(Debug, Clone, Copy)]
pub struct Owner {
    pub(super) host: HostId,
    /// The number of the host's process. A later process ignores the events of an earlier one.
    pub(super) generation: u32,
    /// Unused between servers.
    pub(super) id: ConnectionId,
}

/// An event that a driver returns to its transport when it is due.
#[derive(Debug)]
pub enum NetworkEvent {
    /// Bytes arrive at this end.
    Deliver(End, ConnectionLane, Bytes),
    /// The handshake is complete at this end.
    Connected(End),
    /// The connection has timed out at this end, or the other end has reset it.
    TimedOut(End),
    /// This end learns that the other end has closed the connection.
    Closed(End, CloseCode),
    /// The host that closed a player's connection has finished closing it.
    CloseDone(Owner, CloseCode),
    /// The path was blocked at the given time, and an idle timeout has passed since.
    PathIdle(Path, Micros),
    /// A server tries to connect to a peer, after this many failed attempts.
    Dial(Path, u32),
    /// A player tries to connect to a server.
    Connect(ConnectAttempt),
}

/// A player's attempt to connect to a server.
#[derive(Debug)]
pub struct ConnectAttempt {
    pub(super) owner: Owner,
    pub(super) to: Target,
    pub(super) deadline: Micros,
}
