//! Messages as the game sends and receives them.

use bytes::Bytes;
use synced_protocol::{
    id::PlayerId,
    messaging::{Channel, Delivery, Recipients},
};

/// A message for other players.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OutgoingMessage {
    /// The receivers. Those who are not in the room are ignored.
    pub to: Recipients,
    /// The channel.
    pub channel: Channel,
    /// The guarantee.
    pub delivery: Delivery,
    /// At most [`Delivery::max_bytes`]. A larger message is dropped.
    pub bytes: Bytes,
}

/// A message from another player.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReceivedMessage {
    /// The sender, which the server has verified.
    pub from: PlayerId,
    /// The channel.
    pub channel: Channel,
    /// The guarantee that the sender chose.
    pub delivery: Delivery,
    /// The content.
    pub bytes: Bytes,
}

impl ReceivedMessage {
    /// The memory that the message takes in a queue, in bytes.
    pub(crate) const fn memory_bytes(&self) -> usize {
        2 * size_of::<Self>() + self.bytes.len()
    }
}
