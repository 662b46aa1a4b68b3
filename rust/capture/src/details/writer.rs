//! Decides when this player's details are sent.

use rtrb::{Producer, RingBuffer};
use synced_client::TrackerFeed;
use synced_protocol::{
    input::{Detail, DetailKind},
    time::Micros,
};

use super::{
    numbers,
    state::{Details, FACE_STEPS, GAZE_STEP, SCALE_STEPS},
};
use crate::target::TrackerTarget;

/// The bytes per second of each kind at most, with the headers of its blocks.
const BUDGETS: [u64; DetailKind::COUNT] = [200, 100, 1_800, 5_000, 2_500, 600];
pub(super) const BLOCK_HEADER_BYTES: usize = 13;
/// The shortest mean interval, and how much of a frame's lateness is made up for.
const INTERVAL_MIN: Micros = Micros::from_millis(20);
const CATCH_UP_MAX: Micros = Micros::from_millis(12);
/// How often the last change is repeated at once, in case it is lost.
const REPEATS: u8 = 2;
/// An unchanged detail is repeated at this interval, for new receivers.
const REFRESH_INTERVAL: Micros = Micros::from_secs(1);
const RING: usize = 16;

/// Passes one tracker's changed details to the network thread, each kind within its budget.
#[derive(Debug)]
pub struct DetailWriter {
    is_left: bool,
    network: Producer<Detail>,
    streams: [Option<Stream>; DetailKind::COUNT],
}

#[derive(Debug)]
struct Stream {
    sent: Detail,
    due_at: Micros,
    repeats: u8,
}

impl DetailWriter {
    /// Creates a writer that sends nothing until it is [connected](Self::connect).
    pub fn new(target: TrackerTarget) -> Self {
        Self {
            is_left: target == TrackerTarget::LeftHand,
            network: RingBuffer::new(0).0,
            streams: Default::default(),
        }
    }

    /// Sends further details through `feed`.
    pub fn connect(&mut self, feed: &mut TrackerFeed) {
        (self.network, feed.details) = RingBuffer::new(RING);
    }

    /// Sends what is due at the local time `now`.
    pub fn write(&mut self, now: Micros, details: &Details) {
        for (kind, slot) in DetailKind::ALL.into_iter().zip(&mut self.streams) {
            if self.network.is_abandoned() || slot.as_ref().is_some_and(|last| now < last.due_at) {
                continue;
            }
            let end = || slot.as_ref().map(|_| Detail::new(kind, now, []));
            let Some(detail) = quantize(kind, now, details, self.is_left).or_else(end) else {
                continue;
            };
            let repeats = match slot
                .as_ref()
                .filter(|last| last.sent.numbers() == detail.numbers())
            {
                None => REPEATS,
                Some(same) if same.repeats > 0 => same.repeats - 1,
                Some(same) if now.since(same.sent.sampled_at()) >= REFRESH_INTERVAL => 0,
                Some(_) => continue,
            };
            if self.network.push(detail).is_ok() {
                let bytes = (BLOCK_HEADER_BYTES + detail.encoded_len()) as u64;
                let interval = Micros(bytes * 1_000_000 / BUDGETS[kind as usize]).max(INTERVAL_MIN);
                let from = slot
                    .as_ref()
                    .map_or(now, |last| last.due_at.max(now - CATCH_UP_MAX));
                let goes_on = repeats > 0 || !detail.numbers().is_empty();
                *slot = goes_on.then_some(Stream {
                    sent: detail,
                    due_at: from + interval,
                    repeats,
                });
            }
        }
    }
}

fn quantize(kind: DetailKind, now: Micros, details: &Details, is_left: bool) -> Option<Detail> {
    let hand = details.hand.as_ref();
    Some(match kind {
        DetailKind::Scale if details.scale == 1.0 => return None,
        DetailKind::Scale => Detail::new(
            kind,
            now,
            [(details.scale.ln() * SCALE_STEPS).round() as i32],
        ),
        DetailKind::Bones => Detail::new(kind, now, hand?.bone_numbers(is_left)),
        DetailKind::Fingers => Detail::new(kind, now, hand?.finger_numbers(is_left)),
        DetailKind::Body => Detail::new(kind, now, details.body.as_ref()?.numbers()),
        DetailKind::Face => Detail::new(
            kind,
            now,
            details
                .face?
                .map(|weight| (weight * FACE_STEPS).round() as i32),
        ),
        DetailKind::Gaze => Detail::new(
            kind,
            now,
            numbers::rotation_steps(details.gaze?, GAZE_STEP).to_array(),
        ),
    })
}
