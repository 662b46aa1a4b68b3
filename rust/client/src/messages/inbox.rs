//! The complete messages that wait for the game.

use std::collections::{BTreeMap, VecDeque};

use bytes::BytesMut;
use synced_protocol::{
    bytes_io::reserve_shared,
    id::PlayerId,
    limits::MAX_PLAYERS,
    messaging::{Channel, Delivery},
};

use super::message::{MessageQueue, ReceivedMessage};
use crate::limits::MESSAGES_UNREAD_BYTES_MAX;

/// What each sender may still have waiting once half of the memory is used.
const SHARE_BYTES: usize = MESSAGES_UNREAD_BYTES_MAX / 4 / MAX_PLAYERS;

/// The bytes of a complete message.
#[derive(Debug)]
pub(super) enum Content<'a> {
    Borrowed(&'a [u8]),
    Owned(Vec<u8>),
}

/// Senders take turns, so a flood that the game cannot keep up with delays mainly its own sender.
#[derive(Debug, Default)]
pub(super) struct Inbox {
    senders: BTreeMap<PlayerId, Sender>,
    /// The senders who have a message, the next one first.
    turns: VecDeque<PlayerId>,
    memory_bytes: usize,
}

#[derive(Debug, Default)]
struct Sender {
    messages: MessageQueue,
    /// Not shared, or messages that wait long would keep those of other senders in memory.
    buffer: BytesMut,
}

impl Inbox {
    /// Whether further messages from a player must be refused.
    pub(super) fn is_full_for(&self, from: PlayerId) -> bool {
        let has_used_share = |sender: &Sender| sender.messages.memory_bytes() >= SHARE_BYTES;
        self.memory_bytes >= MESSAGES_UNREAD_BYTES_MAX
            || self.memory_bytes >= MESSAGES_UNREAD_BYTES_MAX / 2
                && self.senders.get(&from).is_some_and(has_used_share)
    }

    pub(super) fn push(
        &mut self,
        from: PlayerId,
        channel: Channel,
        delivery: Delivery,
        content: Content<'_>,
    ) {
        let Sender { messages, buffer } = self.senders.entry(from).or_default();
        let bytes = match content {
            Content::Owned(bytes) => bytes.into_boxed_slice().into(),
            // A slice of the datagram would keep the transport's much larger buffer alive.
            Content::Borrowed(bytes) => {
                reserve_shared(buffer, bytes.len());
                buffer.extend_from_slice(bytes);
                buffer.split().freeze()
            }
        };
        let message = ReceivedMessage {
            from,
            channel,
            delivery,
            bytes,
        };
        if messages.is_empty() {
            self.turns.push_back(from);
        }
        self.memory_bytes += message.memory_bytes();
        messages.push(message);
    }

    pub(super) fn pop(&mut self) -> Option<ReceivedMessage> {
        let from = self.turns.pop_front()?;
        let messages = &mut self.senders.get_mut(&from)?.messages;
        let message = messages.pop()?;
        if !messages.is_empty() {
            self.turns.push_back(from);
        }
        self.memory_bytes -= message.memory_bytes();
        Some(message)
    }

    /// Frees the memory of the senders who have no message.
    pub(super) fn forget_idle(&mut self) {
        self.senders.retain(|_, sender| !sender.messages.is_empty());
    }
}
