//! Orders and reassembles the reliable messages from one player.

use std::{
    collections::{BTreeMap, VecDeque},
    mem,
};

use synced_protocol::{
    limits::MAX_MESSAGE_BYTES,
    messaging::{Channel, ChunkAck, ReliableChunk, WINDOW_CHUNKS},
    time::Micros,
};

use super::inbox::Content;
use crate::limits::MESSAGE_ACK_DELAY;

/// How long an acknowledgement waits when the sender needs it to go on.
const URGENT_ACK_DELAY: Micros = Micros::from_millis(2);
/// An acknowledgement is urgent once it covers this many bytes.
const URGENT_ACK_BYTES: usize = 4 * 1024;

#[derive(Debug, Default)]
pub(super) struct ReliableReceiver {
    /// The number of the first chunk that is missing.
    next: u16,
    /// The chunks from `next` on.
    slots: VecDeque<Slot>,
    waiting_bytes: usize,
    /// The incomplete message of each channel, or `None` while the rest of one is discarded.
    incomplete: BTreeMap<Channel, Option<Vec<u8>>>,
    incomplete_bytes: usize,
    has_dropped: bool,
    ack_at: Option<Micros>,
    unacknowledged_bytes: usize,
}

#[derive(Debug, Default)]
struct Slot {
    state: State,
    /// The distance to the chunk that waits for this one, or 0.
    successor: u16,
}

#[derive(Debug, Default)]
enum State {
    #[default]
    Missing,
    Waiting(ReliableChunk<Box<[u8]>>),
    Used,
}

impl ReliableReceiver {
    /// The memory of all chunks that are not part of a complete message yet, in bytes.
    pub(super) fn memory_bytes(&self) -> usize {
        self.slots.capacity() * size_of::<Slot>() + self.waiting_bytes + self.incomplete_bytes
    }

    pub(super) const fn incomplete_bytes(&self) -> usize {
        self.incomplete_bytes
    }

    /// Takes a chunk, and passes each message that it completes to `deliver`. Unless `may_wait` is
    /// set, a chunk that is out of order is ignored, and the sender repeats it.
    pub(super) fn receive(
        &mut self,
        now: Micros,
        chunk: &ReliableChunk<&[u8]>,
        may_wait: bool,
        mut deliver: impl FnMut(Channel, Content<'_>),
    ) {
        let mut index = usize::from(chunk.number.wrapping_sub(self.next));
        self.unacknowledged_bytes += chunk.bytes.len() + size_of::<Slot>();
        let is_urgent =
            index > 0 || !self.slots.is_empty() || self.unacknowledged_bytes >= URGENT_ACK_BYTES;
        let at = now
            + if is_urgent {
                URGENT_ACK_DELAY
            } else {
                MESSAGE_ACK_DELAY
            };
        self.ack_at = Some(self.ack_at.map_or(at, |earlier| earlier.min(at)));
        if index >= if may_wait { WINDOW_CHUNKS } else { 1 } {
            return;
        }
        if self.slots.len() <= index {
            self.slots.resize_with(index + 1, Slot::default);
        }
        if !matches!(self.slots[index].state, State::Missing) {
            return;
        }
        if let Some(previous) = index
            .checked_sub(chunk.after.into())
            .filter(|_| chunk.after > 0)
            && !matches!(self.slots[previous].state, State::Used)
        {
            self.slots[previous].successor = chunk.after;
            self.slots[index].state = State::Waiting(chunk.with_bytes(chunk.bytes.into()));
            self.waiting_bytes += chunk.bytes.len();
            return;
        }
        self.slots[index].state = State::Used;
        self.append(chunk, &mut deliver);
        while self.slots[index].successor > 0 {
            index += usize::from(self.slots[index].successor);
            if let State::Waiting(next) = mem::replace(&mut self.slots[index].state, State::Used) {
                self.waiting_bytes -= next.bytes.len();
                // With chunks of other channels, one packet could complete the messages of all
                // channels, far beyond the limit of the inbox.
                if next.channel == chunk.channel {
                    self.append(&next.with_bytes(&next.bytes), &mut deliver);
                }
            }
        }
        while self
            .slots
            .pop_front_if(|slot| matches!(slot.state, State::Used))
            .is_some()
        {
            self.next = self.next.wrapping_add(1);
        }
    }

    fn append(
        &mut self,
        chunk: &ReliableChunk<&[u8]>,
        deliver: &mut impl FnMut(Channel, Content<'_>),
    ) {
        let earlier = self.incomplete.remove(&chunk.channel);
        if earlier.is_none() && !chunk.has_more {
            return deliver(chunk.channel, Content::Borrowed(chunk.bytes));
        }
        let mut message = earlier.unwrap_or(Some(Vec::new()));
        self.incomplete_bytes -= message.as_ref().map_or(0, Vec::capacity);
        let is_oversized =
            |bytes: &mut Vec<u8>| bytes.len() + chunk.bytes.len() > MAX_MESSAGE_BYTES;
        self.has_dropped |= message.take_if(is_oversized).is_some();
        if let Some(bytes) = &mut message {
            bytes.extend_from_slice(chunk.bytes);
        }
        if chunk.has_more {
            self.incomplete_bytes += message.as_ref().map_or(0, Vec::capacity);
            self.incomplete.insert(chunk.channel, message);
        } else if let Some(bytes) = message {
            deliver(chunk.channel, Content::Owned(bytes));
        }
    }

    /// Drops the incomplete messages, including their later chunks.
    pub(super) fn drop_incomplete(&mut self) {
        self.has_dropped |= mem::take(&mut self.incomplete_bytes) > 0;
        self.incomplete
            .values_mut()
            .for_each(|message| *message = None);
    }

    /// Returns whether a message was dropped since the last call.
    pub(super) fn take_dropped(&mut self) -> bool {
        mem::take(&mut self.has_dropped)
    }

    /// When an acknowledgement must be sent, if one is due at all.
    pub(super) const fn ack_at(&self) -> Option<Micros> {
        self.ack_at
    }

    /// Returns the pending acknowledgement, with its bits in `buffer`.
    pub(super) fn take_ack<'a>(
        &mut self,
        epoch: u8,
        buffer: &'a mut [u8; WINDOW_CHUNKS / 8],
    ) -> Option<ChunkAck<'a>> {
        self.ack_at.take()?;
        self.unacknowledged_bytes = 0;
        let arrived = &mut buffer[..self.slots.len().div_ceil(8)];
        arrived.fill(0);
        for (index, slot) in self.slots.iter().enumerate() {
            arrived[index / 8] |= u8::from(!matches!(slot.state, State::Missing)) << (index % 8);
        }
        Some(ChunkAck {
            epoch,
            next: self.next,
            arrived,
        })
    }
}
