//! Messages as the game sends and receives them.

use std::collections::VecDeque;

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
    /// The channel that the receivers get the message on.
    pub channel: Channel,
    /// Whether the message may be lost or overtaken.
    pub delivery: Delivery,
    /// At most [`Delivery::max_bytes`]. A larger message is dropped.
    pub bytes: Bytes,
}

/// A message from another player.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReceivedMessage {
    /// The sender, which the server has verified.
    pub from: PlayerId,
    /// The channel that the sender has chosen.
    pub channel: Channel,
    /// The guarantee that the sender chose.
    pub delivery: Delivery,
    /// The whole message, as the sender has passed it in.
    pub bytes: Bytes,
}

impl ReceivedMessage {
    /// The memory that the message takes in a queue, in bytes.
    pub(crate) const fn memory_bytes(&self) -> usize {
        2 * size_of::<Self>() + self.bytes.len()
    }
}

/// Received messages in order, with the memory that they take.
#[derive(Debug, Default)]
pub struct MessageQueue {
    messages: VecDeque<ReceivedMessage>,
    memory_bytes: usize,
}

impl MessageQueue {
    /// The queue keeps the space for this many messages.
    const KEPT_CAPACITY: usize = 256;

    /// The memory of all messages, in bytes.
    #[must_use]
    pub const fn memory_bytes(&self) -> usize {
        self.memory_bytes
    }

    /// The number of messages.
    #[must_use]
    pub fn len(&self) -> usize {
        self.messages.len()
    }

    /// Whether there is no message.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.messages.is_empty()
    }

    /// Appends a message.
    pub fn push(&mut self, message: ReceivedMessage) {
        self.memory_bytes += message.memory_bytes();
        self.messages.push_back(message);
    }

    /// Removes the oldest message.
    pub fn pop(&mut self) -> Option<ReceivedMessage> {
        let message = self.messages.pop_front()?;
        self.memory_bytes -= message.memory_bytes();
        // Otherwise senders who flood one after another would each keep a large queue.
        let length = self.messages.len().max(Self::KEPT_CAPACITY);
        if self.messages.capacity() > 4 * length {
            self.messages.shrink_to(2 * length);
        }
        Some(message)
    }
}
