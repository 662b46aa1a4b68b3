//! Puts received frames in order.

use std::collections::VecDeque;

use synced_protocol::{
    time::Micros,
    voice::{Frame, Payload},
};

/// The most frames that wait: 1.28 s. A further frame replaces the oldest.
const MAX_FRAMES: usize = 64;
/// Capture times further in the past are clamped.
const MAX_AGE: Micros = Micros::from_secs(60);
/// A frame with an old sequence number comes from a restarted sender if it was captured this much
/// later than the newest frame. The times of duplicates differ slightly as clocks are adjusted.
const RESTART_AFTER: Micros = Micros::from_millis(40);
/// Separates a restarted sender's indices from the previous ones, whatever their order of arrival.
const RESTART_GAP: u32 = 1 << 16;

/// A frame that waits to be played.
#[derive(Clone, Copy)]
pub(super) struct Entry {
    /// The sequence number, extended so that it neither wraps nor restarts.
    pub(super) index: i64,
    /// The capture time, never after `received_at`.
    pub(super) time: Micros,
    pub(super) received_at: Micros,
    pub(super) is_last: bool,
    pub(super) payload: Payload,
}

#[derive(Clone, Copy)]
struct Newest {
    sequence: u16,
    index: i64,
    time: Micros,
    /// Bit `n` is set if the frame `n` before this one has been received.
    seen: u128,
}

pub(super) struct Queue {
    /// Sorted by index, and all at or after `next`.
    entries: VecDeque<Entry>,
    /// The index of the first frame that has been neither played nor given up.
    next: i64,
    newest: Option<Newest>,
}

impl Queue {
    pub(super) fn new() -> Self {
        Self {
            entries: VecDeque::with_capacity(MAX_FRAMES + 1),
            next: i64::MIN / 2,
            newest: None,
        }
    }

    /// Stores a frame, unless its turn has passed. Returns its capture time, or `None` for a
    /// duplicate.
    pub(super) fn insert(&mut self, frame: &Frame, received_at: Micros) -> Option<Micros> {
        let time = frame.time.clamp(received_at - MAX_AGE, received_at);
        let index = self.index(frame.sequence, time)?;
        if index >= self.next
            && let Err(position) = self
                .entries
                .binary_search_by_key(&index, |entry| entry.index)
        {
            let Frame {
                is_last, payload, ..
            } = *frame;
            self.entries.insert(
                position,
                Entry {
                    index,
                    time,
                    received_at,
                    is_last,
                    payload,
                },
            );
            if self.entries.len() > MAX_FRAMES {
                self.pop();
            }
        }
        Some(time)
    }

    pub(super) fn get(&self, position: usize) -> Option<&Entry> {
        self.entries.get(position)
    }

    /// The number of frames that are missing before the first one that waits.
    pub(super) fn missing(&self) -> Option<i64> {
        self.entries.front().map(|entry| entry.index - self.next)
    }

    /// Gives up at most this many missing frames.
    pub(super) fn give_up(&mut self, frames: i64) {
        self.next += self.missing().unwrap_or(0).min(frames);
    }

    /// Removes the first frame, and gives up those before it.
    pub(super) fn pop(&mut self) {
        if let Some(entry) = self.entries.pop_front() {
            self.next = entry.index + 1;
        }
    }

    /// Returns `None` for a duplicate, and for a frame that is too old to tell.
    fn index(&mut self, sequence: u16, time: Micros) -> Option<i64> {
        let (mut index, mut seen) = (0, 1);
        if let Some(newest) = &mut self.newest {
            let ahead = sequence.wrapping_sub(newest.sequence).cast_signed();
            if ahead <= 0 && time <= newest.time + RESTART_AFTER {
                let bit = 1u128.unbounded_shl(ahead.unsigned_abs().into()) & !newest.seen;
                newest.seen |= bit;
                return (bit != 0).then_some(newest.index + i64::from(ahead));
            }
            let step = if ahead > 0 {
                ahead.unsigned_abs().into()
            } else {
                RESTART_GAP
            };
            index = newest.index + i64::from(step);
            seen |= newest.seen.unbounded_shl(step);
        }
        self.newest = Some(Newest {
            sequence,
            index,
            time,
            seen,
        });
        Some(index)
    }
}
