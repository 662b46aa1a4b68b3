//! Keeps the last frames of one speaker, without decoding them.

use std::collections::VecDeque;

use synced_protocol::{
    time::Micros,
    voice::{FRAME_DURATION, Frame, Payload},
};

use crate::reports::{EVIDENCE_SPAN, Evidence, evidence_offset};

/// The frames of the whole span at the highest rate that a speaker is allowed.
const FRAMES_MAX: usize = (EVIDENCE_SPAN.0 / FRAME_DURATION.0) as usize * 9 / 8;
/// A frame is placed by its sequence number, unless that is this many frames from its arrival.
const JITTER_FRAMES_MAX: usize = 25;
const FRAMES_PER_PIECE: usize = 300;

#[derive(Debug, Default)]
pub(super) struct SpeechHistory(VecDeque<Arrival>);

#[derive(Debug)]
struct Arrival {
    at: Micros,
    sequence: u16,
    payload: Payload,
}

impl SpeechHistory {
    pub(super) fn push(&mut self, at: Micros, frame: &Frame) {
        while self.0.len() == FRAMES_MAX
            || self
                .0
                .front()
                .is_some_and(|oldest| at.since(oldest.at) > EVIDENCE_SPAN)
        {
            self.0.pop_front();
        }
        self.0.reserve_exact(FRAMES_MAX - self.0.len());
        self.0.push_back(Arrival {
            at,
            sequence: frame.sequence,
            payload: frame.payload,
        });
    }

    /// Puts the frames in the order of their capture. False numbers cannot hide a frame.
    pub(super) fn evidence(&self, until: Micros) -> Vec<Evidence> {
        let (mut slots, mut previous) = (Vec::<&[u8]>::new(), None::<(u16, usize)>);
        for frame in &self.0 {
            let Some(offset) = evidence_offset(frame.at, until) else {
                continue;
            };
            let arrived = (offset.0 / FRAME_DURATION.0) as usize;
            let numbered = previous.and_then(|(sequence, slot)| {
                slot.checked_add_signed(frame.sequence.wrapping_sub(sequence).cast_signed().into())
            });
            let slot = numbered
                .filter(|slot| slot.abs_diff(arrived) <= JITTER_FRAMES_MAX)
                .filter(|slot| slots.get(*slot).is_none_or(|packet| packet.is_empty()))
                .unwrap_or(arrived.max(slots.len()));
            slots.resize(slots.len().max(slot + 1), &[]);
            slots[slot] = &frame.payload;
            previous = Some((frame.sequence, slot));
        }
        let pieces = slots.chunks(FRAMES_PER_PIECE).map(|packets| {
            let mut bytes = Vec::new();
            for packet in packets {
                bytes.push(packet.len() as u8);
                bytes.extend_from_slice(packet);
            }
            bytes.shrink_to_fit();
            Evidence::Speech(bytes)
        });
        pieces.collect()
    }

    pub(super) fn bytes(&self) -> usize {
        self.0.capacity() * size_of::<Arrival>()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn frames_are_reordered_and_neither_a_repeated_nor_a_distant_number_hides_one() {
        let mut history = SpeechHistory::default();
        for (byte, sequence) in (1..).zip([u16::MAX, 1, 0, 3, 3, 9_000]) {
            let frame = Frame {
                sequence,
                time: Micros::ZERO,
                loudness: 0,
                is_last: false,
                payload: Payload::new(&[byte]).unwrap(),
            };
            history.push(FRAME_DURATION, &frame);
        }
        let expected = vec![0, 1, 1, 1, 3, 1, 2, 0, 1, 4, 1, 5, 1, 6];
        assert_eq!(
            history.evidence(EVIDENCE_SPAN),
            [Evidence::Speech(expected)]
        );
        assert_eq!(history.evidence(EVIDENCE_SPAN + EVIDENCE_SPAN), []);
    }
}
