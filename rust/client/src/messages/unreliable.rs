//! Reassembles the unreliable messages from one player, and drops ordered ones that are late.

use std::collections::{BTreeMap, VecDeque};

use synced_protocol::{
    messaging::{Channel, Fragment, UnreliableChunk},
    time::Micros,
};

use super::inbox::Content;

/// The number of split messages that can be incomplete at once. A further one displaces the oldest.
const INCOMPLETE_MAX: usize = 8;
/// How long the chunks of a message wait for the others.
const INCOMPLETE_TIME: Micros = Micros::from_secs(1);
/// The memory of a chunk without its bytes.
const OVERHEAD_BYTES: usize = 64;

#[derive(Debug, Default)]
pub(super) struct UnreliableReceiver {
    /// The number of the newest ordered message on each channel.
    newest: BTreeMap<Channel, u32>,
    incomplete: VecDeque<Incomplete>,
}

#[derive(Debug)]
struct Incomplete {
    message: u32,
    last: u8,
    begun_at: Micros,
    chunks: BTreeMap<u8, Box<[u8]>>,
    memory_bytes: usize,
}

impl UnreliableReceiver {
    pub(super) fn memory_bytes(&self) -> usize {
        self.incomplete
            .iter()
            .map(|partial| partial.memory_bytes)
            .sum()
    }

    pub(super) fn deadline(&self) -> Option<Micros> {
        Some(self.incomplete.front()?.begun_at + INCOMPLETE_TIME)
    }

    pub(super) fn expire(&mut self, now: Micros) {
        self.incomplete
            .retain(|partial| now.since(partial.begun_at) < INCOMPLETE_TIME);
    }

    /// Takes a chunk, and returns the message that it completes.
    pub(super) fn receive<'a>(
        &mut self,
        now: Micros,
        chunk: &UnreliableChunk<'a>,
    ) -> Option<Content<'a>> {
        let content = match chunk.fragment.last {
            0 => Content::Borrowed(chunk.bytes),
            _ => Content::Owned(self.assemble(now, chunk.fragment, chunk.bytes)?),
        };
        if chunk.is_ordered {
            let number = chunk.fragment.message;
            let newest = self
                .newest
                .entry(chunk.channel)
                .or_insert(number.wrapping_sub(1));
            if number.wrapping_sub(*newest).cast_signed() <= 0 {
                return None;
            }
            *newest = number;
        }
        Some(content)
    }

    fn assemble(&mut self, now: Micros, fragment: Fragment, bytes: &[u8]) -> Option<Vec<u8>> {
        let Fragment {
            message,
            index,
            last,
            ..
        } = fragment;
        let found = self
            .incomplete
            .iter()
            .position(|partial| (partial.message, partial.last) == (message, last));
        let position = found.unwrap_or_else(|| {
            if self.incomplete.len() == INCOMPLETE_MAX {
                self.incomplete.pop_front();
            }
            self.incomplete.push_back(Incomplete {
                message,
                last,
                begun_at: now,
                chunks: BTreeMap::new(),
                memory_bytes: 0,
            });
            self.incomplete.len() - 1
        });
        let incomplete = &mut self.incomplete[position];
        incomplete.chunks.entry(index).or_insert_with(|| {
            incomplete.memory_bytes += OVERHEAD_BYTES + bytes.len();
            bytes.into()
        });
        if incomplete.chunks.len() <= usize::from(last) {
            return None;
        }
        let complete = self.incomplete.remove(position)?;
        let mut whole = Vec::with_capacity(complete.memory_bytes);
        complete
            .chunks
            .values()
            .for_each(|chunk| whole.extend_from_slice(chunk));
        Some(whole)
    }
}
