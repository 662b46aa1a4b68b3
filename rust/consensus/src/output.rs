//! The actions that consensus requests from its driver: send, store and connect.

use bytes::Bytes;
use synced_protocol::{
    id::ServerId,
    limits::{MAX_DATAGRAM_BYTES, MAX_FRAME_BYTES, MAX_PEER_FRAME_BYTES},
    peer::PeerAddress,
    store::StoreWrite,
};

/// Bytes that the driver may add in front of each message.
const ENVELOPE_BYTES: usize = 16;
/// Maximum size of a message on [`PeerLane::Frame`] and [`PeerLane::Bulk`], in bytes.
pub const MAX_MESSAGE_BYTES: usize = MAX_PEER_FRAME_BYTES - ENVELOPE_BYTES;
/// The size up to which messages share a frame. It is the limit of releases before format 24.
pub(crate) const FILLED_BYTES_MAX: usize = 256 * 1024 - ENVELOPE_BYTES;
/// Maximum size of a message on [`PeerLane::Datagram`], in bytes.
pub const MAX_HEARTBEAT_BYTES: usize = MAX_DATAGRAM_BYTES - ENVELOPE_BYTES;

// An entry of maximum size fits into one message, with its metadata.
const _: () = assert!(MAX_FRAME_BYTES + 1024 <= MAX_MESSAGE_BYTES);

/// An action for the driver.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RaftOutput {
    /// Send a message to a server. It is dropped if the server is not connected.
    Send {
        /// The server that the message is for.
        to: ServerId,
        /// The lane to send it on.
        lane: PeerLane,
        /// At most [`MAX_MESSAGE_BYTES`], or [`MAX_HEARTBEAT_BYTES`] for a datagram.
        bytes: Bytes,
    },
    /// Write to disk, in order, then call [`Consensus::stored`](crate::Consensus::stored).
    Store(StoreWrite),
    /// Keep connections to these servers, and to no others.
    Connect {
        /// All other current and future members.
        peers: Vec<PeerAddress>,
    },
}

/// How a message travels to a peer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum PeerLane {
    /// Reliable and ordered; sent before bulk data.
    Frame,
    /// Reliable and ordered within its own stream; sent after frames.
    Bulk,
    /// Unreliable: may be lost, duplicated or reordered.
    Datagram,
}
