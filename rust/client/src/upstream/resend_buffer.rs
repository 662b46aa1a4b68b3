//! The samples of a tracker to send: previous batches that are repeated, then new ones.

use std::slice::SliceIndex;

use synced_protocol::input::InputFrame;

use super::{last_jump::LastJump, noise::ErrorBounds, thinning::mark_between};
use crate::limits::{REDUNDANCY_MAX, TRACKER_BACKLOG_MAX};

/// The maximum number of buffered batches. Each datagram adds a new batch and repeats the oldest
/// batch for the last time.
const BATCHES_MAX: usize = REDUNDANCY_MAX as usize + 1;

/// The number of refinement passes. A sample that one loss pattern needs may slightly worsen the
/// curve for another pattern.
const PASSES: usize = 2;

/// The recent samples of one tracker, sent and unsent.
#[derive(Debug)]
pub(super) struct ResendBuffer {
    frames: Vec<InputFrame>,
    /// The newest sample that is no longer repeated. Receivers have it unless they lost more
    /// datagrams than the redundancy covers.
    anchor: Option<InputFrame>,
    /// Batches that are still repeated, the oldest first; `frames` begins with their samples.
    sent: [SentBatch; BATCHES_MAX],
    count: usize,
    last_jump: LastJump,
    /// The samples for the next datagram.
    selected: Vec<InputFrame>,
    kept: Vec<bool>,
}

/// Samples that were first sent together.
#[derive(Debug, Clone, Copy, Default)]
struct SentBatch {
    samples: usize,
    /// The number of datagrams that included the batch or could have included it.
    times_sent: u8,
}

/// Options for the next datagram.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct SendOptions {
    /// The number of previous batches to repeat.
    pub(super) redundancy: u8,
    /// The maximum number of new samples.
    pub(super) new: usize,
    /// The error bounds within which repeated samples may be omitted, or `None` to repeat all
    /// samples.
    pub(super) thinning: Option<ErrorBounds>,
}

impl Default for ResendBuffer {
    fn default() -> Self {
        Self {
            frames: Vec::with_capacity(2 * TRACKER_BACKLOG_MAX),
            anchor: None,
            sent: [SentBatch::default(); BATCHES_MAX],
            count: 0,
            last_jump: LastJump::default(),
            selected: Vec::with_capacity(2 * TRACKER_BACKLOG_MAX),
            kept: Vec::with_capacity(2 * TRACKER_BACKLOG_MAX),
        }
    }
}

impl ResendBuffer {
    pub(super) const fn is_empty(&self) -> bool {
        self.frames.is_empty()
    }

    /// Whether there are batches to repeat.
    pub(super) const fn can_resend(&self) -> bool {
        self.count > 0
    }

    /// Adds new samples. Returns the number of unsent samples that had to be dropped.
    pub(super) fn push(&mut self, new: &[InputFrame]) -> usize {
        new.iter().for_each(|frame| self.last_jump.observe(frame));
        self.frames.extend_from_slice(new);
        let from = self.sent_count();
        let too_many = (self.frames.len() - from).saturating_sub(TRACKER_BACKLOG_MAX);
        self.frames.drain(from..from + too_many);
        too_many
    }

    /// The samples that were not sent yet.
    pub(super) fn unsent(&self) -> &[InputFrame] {
        &self.frames[self.sent_count()..]
    }

    /// Selects repeated and new samples for the next datagram. Also returns the number of repeated
    /// samples.
    ///
    /// If a receiver missed some of the repeated batches, it can interpolate from its last sample
    /// to the first new sample. Repeated samples that lie on that curve are omitted.
    pub(super) fn select(&mut self, options: SendOptions) -> (&[InputFrame], usize) {
        let skipped = self.count.saturating_sub(usize::from(options.redundancy));
        let start = self.sample_count(..skipped);
        let repeated = self.sent_count();
        let end = self.frames.len().min(repeated + options.new);
        self.selected.clear();
        let before = start.checked_sub(1).map(|index| self.frames[index]);
        if let (Some(bounds), Some(anchor)) = (options.thinning, before.or(self.anchor)) {
            let first_new = end.min(repeated + 1);
            self.selected.push(anchor);
            self.selected
                .extend_from_slice(&self.frames[start..first_new]);
            self.thin_repeated(skipped, bounds);
            self.selected
                .extend_from_slice(&self.frames[first_new..end]);
        } else {
            self.selected.extend_from_slice(&self.frames[start..end]);
        }
        self.last_jump.add_to(&mut self.selected);
        let repeated = self.selected.len() - (end - repeated);
        (&self.selected, repeated)
    }

    /// Omits repeated samples that a receiver can interpolate after missing the last batch, the
    /// last two batches, and so on. Receivers already have the first sample.
    fn thin_repeated(&mut self, skipped: usize, bounds: ErrorBounds) {
        self.kept.clear();
        self.kept.resize(self.selected.len(), false);
        if let Some(last) = self.kept.last_mut() {
            *last = true;
        }
        for _ in 0..PASSES {
            let mut before = self.sample_count(skipped..self.count);
            for batch in self.sent[skipped..self.count].iter().rev() {
                before -= batch.samples;
                let was_kept = std::mem::replace(&mut self.kept[before], true);
                mark_between(&self.selected[before..], bounds, &mut self.kept[before..]);
                self.kept[before] = was_kept;
            }
        }
        self.kept[0] = false;
        let mut kept = self.kept.iter();
        self.selected
            .retain(|_| kept.next().is_none_or(|kept| *kept));
    }

    /// Records that the samples from [`Self::select`] with the same options were sent. Drops
    /// batches that were not included or have been repeated often enough.
    pub(super) fn mark_sent(&mut self, options: SendOptions) {
        let redundancy = options.redundancy;
        self.forget(self.count.saturating_sub(usize::from(redundancy)));
        for batch in &mut self.sent[..self.count] {
            batch.times_sent += 1;
        }
        let samples = self.unsent().len().min(options.new);
        if samples > 0 {
            self.forget((self.count + 1).saturating_sub(BATCHES_MAX));
            self.sent[self.count] = SentBatch {
                samples,
                times_sent: 1,
            };
            self.count += 1;
        }
        let sent = self.sent[..self.count].iter();
        self.forget(
            sent.take_while(|batch| batch.times_sent > redundancy)
                .count(),
        );
    }

    /// Drops all samples.
    pub(super) fn clear(&mut self) {
        self.frames.clear();
        self.anchor = None;
        self.count = 0;
    }

    fn forget(&mut self, batches: usize) {
        let samples = self.sample_count(..batches);
        self.anchor = self.frames.drain(..samples).next_back().or(self.anchor);
        self.sent.copy_within(batches..self.count, 0);
        self.count -= batches;
    }

    fn sent_count(&self) -> usize {
        self.sample_count(..self.count)
    }

    fn sample_count(&self, batches: impl SliceIndex<[SentBatch], Output = [SentBatch]>) -> usize {
        self.sent[batches].iter().map(|batch| batch.samples).sum()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use glam::{Quat, Vec3};
    use proptest::prelude::*;
    use synced_protocol::{input::Precision, time::Micros};

    use super::{super::thinning::relative_error, *};
    use crate::playout::Curve;

    fn frames(times: std::ops::Range<u64>) -> Vec<InputFrame> {
        times
            .map(|time| InputFrame {
                sampled_at: Micros(time),
                ..InputFrame::default()
            })
            .collect()
    }

    const fn all(redundancy: u8, new: usize) -> SendOptions {
        SendOptions {
            redundancy,
            new,
            thinning: None,
        }
    }

    /// The first and last times in a datagram, and how many of its samples are repeated.
    fn send(buffer: &mut ResendBuffer, redundancy: u8, new: usize) -> (u64, u64, usize) {
        let options = all(redundancy, new);
        let (frames, repeated) = buffer.select(options);
        let [first, .., last] = frames else { panic!() };
        let sent = (first.sampled_at.0, last.sampled_at.0, repeated);
        buffer.mark_sent(options);
        sent
    }

    #[test]
    fn each_batch_is_repeated_even_after_the_last_new_sample() {
        let mut buffer = ResendBuffer::default();
        let mut sent = Vec::new();
        for batch in 0..4 {
            assert_eq!(buffer.push(&frames(batch * 4..batch * 4 + 4)), 0);
            sent.push(send(&mut buffer, 2, 20));
        }
        assert_eq!(sent, [(0, 3, 0), (0, 7, 4), (0, 11, 8), (4, 15, 8)]);
        assert_eq!(send(&mut buffer, 2, 20), (8, 15, 8));
        assert_eq!(send(&mut buffer, 2, 20), (12, 15, 4));
        assert!(buffer.is_empty() && !buffer.can_resend());
    }

    #[test]
    fn excess_samples_go_into_additional_batches() {
        let mut buffer = ResendBuffer::default();
        buffer.push(&frames(0..10));
        let sent = [0; 4].map(|_| send(&mut buffer, 1, 4));
        assert_eq!(sent, [(0, 3, 0), (0, 7, 4), (4, 9, 4), (8, 9, 2)]);
        assert!(buffer.is_empty());
    }

    #[test]
    fn a_redundancy_change_applies_to_buffered_batches() {
        let mut buffer = ResendBuffer::default();
        for batch in 0..4 {
            buffer.push(&frames(batch * 4..batch * 4 + 4));
            send(&mut buffer, 8, 20);
        }
        buffer.push(&frames(16..20));
        assert_eq!(send(&mut buffer, 1, 20), (12, 19, 4));
        buffer.push(&frames(20..24));
        assert_eq!(send(&mut buffer, 8, 20), (16, 23, 4));
        buffer.push(&frames(24..28));
        assert_eq!(send(&mut buffer, 0, 20), (24, 27, 0));
        assert!(buffer.is_empty());
    }

    #[test]
    fn the_maximum_redundancy_needs_no_further_allocation() {
        let mut buffer = ResendBuffer::default();
        let room = buffer.frames.capacity();
        for batch in 0..100 {
            buffer.push(&frames(batch * 4..batch * 4 + 4));
            send(&mut buffer, REDUNDANCY_MAX, 20);
            assert!(buffer.count <= BATCHES_MAX);
        }
        assert_eq!(
            buffer.select(all(REDUNDANCY_MAX, 0)).1,
            4 * usize::from(REDUNDANCY_MAX)
        );
        assert_eq!(buffer.frames.capacity(), room);
    }

    #[test]
    fn a_full_backlog_drops_only_the_oldest_unsent_samples() {
        let mut buffer = ResendBuffer::default();
        buffer.push(&frames(0..4));
        send(&mut buffer, 2, 20);
        let last = 4 + TRACKER_BACKLOG_MAX as u64 + 7;
        assert_eq!(buffer.push(&frames(4..last)), 7);
        assert_eq!(buffer.unsent()[0].sampled_at, Micros(11));
        let (next, repeated) = buffer.select(all(2, 1));
        assert_eq!((next[0].sampled_at, repeated), (Micros(0), 4));
    }

    /// A swinging hand with a little noise and some hits.
    fn hand(count: usize, noise_m: f32, hit_every: usize) -> Vec<InputFrame> {
        let mut height = 0.0;
        let frames = (0..count).map(|index| {
            let t = index as f32 * 1e-3;
            let rises = (index / hit_every) % 2 == 1;
            let speed = if rises { 1.5 } else { 0.0 };
            height += speed * 1e-3;
            let wobble = (index as f32 * 2.4).sin() * noise_m;
            InputFrame {
                sampled_at: Micros::from_secs(1) + Micros::from_millis(index as u64),
                position: Vec3::new(0.4 * (6.0 * t).sin() + wobble, height, wobble),
                linear_velocity: Vec3::new(2.4 * (6.0 * t).cos(), speed, 0.0),
                orientation: Quat::from_rotation_y((4.0 * t).sin()),
                angular_velocity: Vec3::Y * 4.0 * (4.0 * t).cos(),
                ..InputFrame::default()
            }
        });
        frames.collect()
    }

    /// The largest interpolation error, relative to the maximum.
    fn worst_error(frames: &[InputFrame], received: &[InputFrame], bounds: ErrorBounds) -> f32 {
        let drawn = |at: Micros| {
            let after = received.partition_point(|frame| frame.sampled_at <= at);
            match received.get(after) {
                Some(next) => Curve::between(&received[after - 1], next).at(at),
                None => received[after - 1],
            }
        };
        let errors = frames
            .iter()
            .map(|frame| relative_error(&drawn(frame.sampled_at), frame, bounds));
        errors.fold(0.0, f32::max)
    }

    proptest! {
        #[test]
        fn samples_stay_within_the_precision_if_redundancy_covers_the_loss(
            noise_m in prop_oneof![Just(0.0_f32), 0.0_f32..5e-4],
            hit_every in 7..200_usize,
            per_batch in 1..12_usize,
            redundancy in 1..=REDUNDANCY_MAX, lost_at in 1..60_usize, lost in 1..=8_usize,
        ) {
            let bounds = ErrorBounds::of(Precision::Fine);
            let frames = hand(60 * per_batch, noise_m, hit_every);
            let options = SendOptions { redundancy, new: 64, thinning: Some(bounds) };
            let lost = lost_at..lost_at + lost.min(redundancy.into());
            let mut buffer = ResendBuffer::default();
            let mut received = BTreeMap::new();
            let mut take = |buffer: &mut ResendBuffer, datagram: usize| {
                let (sent, _) = buffer.select(options);
                if !lost.contains(&datagram) {
                    received.extend(sent.iter().map(|frame| (frame.sampled_at, *frame)));
                }
                buffer.mark_sent(options);
            };
            for (datagram, batch) in frames.chunks(per_batch).enumerate() {
                buffer.push(batch);
                take(&mut buffer, datagram);
            }
            (60..70).for_each(|datagram| take(&mut buffer, datagram));
            let received: Vec<_> = received.into_values().collect();
            let worst = worst_error(&frames, &received, bounds);
            // Each datagram selects its repeated samples independently, so a curve may combine
            // samples from two selections. In ten thousand cases, its error was up to a third
            // larger than that of either selection.
            prop_assert!(worst <= 1.5, "{worst}");
        }
    }
}
