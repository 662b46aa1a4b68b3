//! Messages: opaque bytes from one player to others, outside the log.
//!
//! Clients split messages into [chunks](Chunk), and acknowledge and repeat them end to end. Servers
//! only forward [packets](Packet) of chunks. [`wire`](crate::wire#messages) specifies the format.

mod chunk;
mod packet;

pub use chunk::{Chunk, ChunkAck, Fragment, ReliableChunk, UnreliableChunk};
pub use packet::{Address, Packet, PacketWriter, Packets, forwarded_header};

use crate::{
    id::PlayerId,
    limits::{MAX_MESSAGE_BYTES, MAX_UNRELIABLE_MESSAGE_BYTES},
    rate_limit::RateLimit,
};

pub(crate) const KIND_MESSAGES: u8 = 11;
pub(crate) const KIND_FORWARDED: u8 = 12;

/// The maximum number of a message's bytes in one chunk.
pub const CHUNK_BYTES: usize = 1_024;
/// The maximum distance from a sender's oldest unacknowledged chunk to its next one.
pub const WINDOW_CHUNKS: usize = 1_024;
/// The maximum number of players that one packet lists.
pub const MAX_PACKET_RECEIVERS: usize = 8;
/// The limit on the [cost] of one player's packets. Clients keep to it, and servers allow twice as
/// much.
pub const QUOTA: RateLimit = RateLimit::new(1 << 20, 128 << 10);

/// Returns what a packet costs against [`QUOTA`], in bytes. The host pays a quarter, because it
/// sends the game's state to everyone.
#[must_use]
pub const fn cost(packet_bytes: usize, receivers: usize, is_host: bool) -> usize {
    full_cost(packet_bytes, receivers) / if is_host { 4 } else { 1 }
}

/// The [`cost`] of a packet without the host's discount.
#[must_use]
pub const fn full_cost(packet_bytes: usize, receivers: usize) -> usize {
    let receivers = if receivers == 0 { 1 } else { receivers };
    // A short packet is hardly cheaper to forward than a long one.
    (packet_bytes + 128) * receivers
}

/// What a receiver can expect of a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Delivery {
    /// The message arrives once, after the sender's earlier reliable messages on its channel.
    Reliable,
    /// The message arrives whole or not at all, in any order.
    Unreliable,
    /// Like `Unreliable`, but it is dropped if a later one on its channel has arrived.
    UnreliableOrdered,
}

impl Delivery {
    /// The maximum size of a message, in bytes.
    #[must_use]
    pub const fn max_bytes(self) -> usize {
        match self {
            Self::Reliable => MAX_MESSAGE_BYTES,
            Self::Unreliable | Self::UnreliableOrdered => MAX_UNRELIABLE_MESSAGE_BYTES,
        }
    }
}

/// The part of the receiving game that handles a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Service {
    /// The game's scripts.
    Script = 0,
    /// Unreliable remote calls.
    Call = 1,
    /// Godot's own multiplayer.
    Peer = 2,
    /// Notices of touches.
    Touch = 3,
}

/// A sequence of messages. A lost message delays only those on the same channel.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Channel {
    /// The owner of the channel.
    pub service: Service,
    /// The channel's number within the service.
    pub number: u8,
}

/// The receivers of a message. The sender is never one of them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Recipients {
    /// All other players of the room.
    Others,
    /// One player.
    One(PlayerId),
    /// These players.
    Listed(Vec<PlayerId>),
}
