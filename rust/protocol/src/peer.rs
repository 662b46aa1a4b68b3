//! The sans-I/O interface between a clustered server's logic and its driver: messages between
//! servers, disk writes and admin requests.
//!
//! This extends [`link`](crate::link), which covers client connections. A driver passes each event
//! to the logic, drains [`Logic::poll_output`] and [`PeerLogic::poll_peer_output`], then sleeps
//! until [`Logic::poll_deadline`] or the next event.

use bytes::Bytes;

use crate::{
    id::{GroupId, ServerId},
    link::Logic,
    store::{StoreWrite, StoredGroup, WriteId},
    time::Micros,
};

pub use crate::store::PeerAddress;

/// The id of an admin request. The driver chooses it and never reuses it within a process.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct RequestId(pub u64);

/// An event that the driver passes to the logic, in addition to [`Event`](crate::link::Event).
#[derive(Debug, Clone)]
pub enum PeerEvent {
    /// A connection to a server was established and authenticated. It replaces any earlier
    /// connection, whose in-flight messages may be lost.
    Up {
        /// The server that can now be reached.
        server: ServerId,
    },
    /// The connection to a server was closed.
    Down {
        /// The server that can no longer be reached.
        server: ServerId,
    },
    /// A server's machine has answered a recent packet with "port unreachable", so the server has
    /// probably crashed. The notice may be late or false, and the connection stays open.
    PortClosed {
        /// The server that the packet was sent to.
        server: ServerId,
    },
    /// A frame from the ordered lane of the connection.
    Frame {
        /// The authenticated server that has sent the frame.
        server: ServerId,
        /// The frame, at most [`MAX_PEER_FRAME_BYTES`](crate::limits::MAX_PEER_FRAME_BYTES).
        bytes: Bytes,
    },
    /// A frame from the bulk lane, which is ordered independently and has a lower priority.
    Bulk {
        /// The authenticated server that has sent the frame.
        server: ServerId,
        /// The frame, at most [`MAX_PEER_FRAME_BYTES`](crate::limits::MAX_PEER_FRAME_BYTES).
        bytes: Bytes,
    },
    /// A datagram, which may be lost, duplicated or reordered.
    Datagram {
        /// The authenticated server that has sent the datagram.
        server: ServerId,
        /// At most [`MAX_DATAGRAM_BYTES`](crate::limits::MAX_DATAGRAM_BYTES).
        bytes: Bytes,
    },
    /// An admin request. The logic must answer with exactly one [`PeerOutput::Respond`].
    Request {
        /// The id that the response must repeat.
        request: RequestId,
        /// The request, as JSON.
        bytes: Bytes,
    },
    /// All writes up to and including `write` are complete.
    Stored {
        /// The last completed write.
        write: WriteId,
    },
    /// A [load](crate::store::Lifecycle::Load) has finished.
    Loaded {
        /// The group that was read from the disk.
        group: GroupId,
        /// The group's state, or the reason why it cannot be read. Other groups are unaffected.
        stored: Result<StoredGroup, String>,
    },
    /// A write failed. No later write will be attempted.
    StoreFailed {
        /// A description of the error, including the file name.
        reason: String,
    },
}

/// An action that the logic requests, in addition to [`Output`](crate::link::Output).
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum PeerOutput {
    /// Maintain connections to these servers, and to no others.
    Connect {
        /// All other servers of the cluster.
        peers: Vec<PeerAddress>,
    },
    /// Send a frame on the ordered lane. It is dropped if the peer is not connected.
    Frame {
        /// The server that the frame is for.
        server: ServerId,
        /// At most [`MAX_PEER_FRAME_BYTES`](crate::limits::MAX_PEER_FRAME_BYTES).
        bytes: Bytes,
    },
    /// Send a frame on the bulk lane. It is dropped if the peer is not connected.
    Bulk {
        /// The server that the frame is for.
        server: ServerId,
        /// The frame, at most [`MAX_PEER_FRAME_BYTES`](crate::limits::MAX_PEER_FRAME_BYTES).
        bytes: Bytes,
    },
    /// Send a datagram. It is dropped if the send buffer is full.
    Datagram {
        /// The server that the datagram is for.
        server: ServerId,
        /// At most [`MAX_DATAGRAM_BYTES`](crate::limits::MAX_DATAGRAM_BYTES).
        bytes: Bytes,
    },
    /// Respond to an admin request.
    Respond {
        /// The id from the [`PeerEvent::Request`] that is answered.
        request: RequestId,
        /// The response, as JSON.
        bytes: Bytes,
    },
    /// Write to the disk, in order.
    Store(StoreWrite),
}

/// The sans-I/O state machine of one server in a cluster.
pub trait PeerLogic: Logic {
    /// Handles an event at local time `now`.
    fn handle_peer(&mut self, now: Micros, event: PeerEvent);

    /// Returns the next pending action, if any. A write is returned before the messages that depend
    /// on it, but is only complete after [`PeerEvent::Stored`].
    fn poll_peer_output(&mut self) -> Option<PeerOutput>;
}
