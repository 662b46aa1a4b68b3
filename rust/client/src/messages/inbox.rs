//! The complete messages that wait for the game.

use std::collections::VecDeque;

use bytes::BytesMut;
use synced_protocol::{
    id::PlayerId,
    messaging::{Channel, Delivery},
};

use super::message::ReceivedMessage;
use crate::limits::MESSAGES_UNREAD_BYTES_MAX;

/// Short messages share buffers of this size.
const BUFFER_BYTES: usize = 16 * 1024;

/// The bytes of a complete message.
#[derive(Debug)]
pub(super) enum Content<'a> {
    Borrowed(&'a [u8]),
    Owned(Vec<u8>),
}

#[derive(Debug, Default)]
pub(super) struct Inbox {
    messages: VecDeque<ReceivedMessage>,
    memory_bytes: usize,
    buffer: BytesMut,
}

impl Inbox {
    pub(super) const fn is_full(&self) -> bool {
        self.memory_bytes >= MESSAGES_UNREAD_BYTES_MAX
    }

    pub(super) fn push(
        &mut self,
        from: PlayerId,
        channel: Channel,
        delivery: Delivery,
        content: Content<'_>,
    ) {
        let bytes = match content {
            Content::Owned(bytes) => bytes.into_boxed_slice().into(),
            // A slice of the datagram would keep the transport's much larger buffer alive.
            Content::Borrowed(bytes) => {
                if self.buffer.capacity() < bytes.len() {
                    self.buffer.reserve(BUFFER_BYTES);
                }
                self.buffer.extend_from_slice(bytes);
                self.buffer.split().freeze()
            }
        };
        let message = ReceivedMessage {
            from,
            channel,
            delivery,
            bytes,
        };
        self.memory_bytes += message.memory_bytes();
        self.messages.push_back(message);
    }

    pub(super) fn pop(&mut self) -> Option<ReceivedMessage> {
        let message = self.messages.pop_front()?;
        self.memory_bytes -= message.memory_bytes();
        Some(message)
    }
}
