//! Measures packet loss on the live lane, from gaps in the sequence numbers.

use std::collections::VecDeque;

use synced_protocol::{
    live::Loss,
    time::Micros,
    voice::{Frame, FrameLoss},
};

use crate::config::{LOSS_REPORT_AGE_MAX, LOSS_SAMPLES_MIN, LOSS_WINDOW, REORDERING_MAX};

/// The size of the window of sequence numbers. It is a power of two, so that the window survives a
/// wraparound.
const SEQUENCES: usize = 4_096;
const WORD_BITS: usize = u64::BITS as usize;

/// The packet loss of one connection, in both directions.
#[derive(Debug)]
pub(super) struct LossMeters {
    trackers: UplinkLossMeter,
    /// Datagrams of values have sequence numbers of their own.
    values: UplinkLossMeter,
    speech: FrameLoss,
    /// The downlink loss that the client reported last, and the local time of the report.
    report: Option<(Loss, Micros)>,
    /// Until this time, the client may count datagrams that were omitted as lost.
    report_invalid_until: Micros,
}

impl LossMeters {
    pub(super) fn new() -> Self {
        Self {
            trackers: UplinkLossMeter::new(),
            values: UplinkLossMeter::new(),
            speech: FrameLoss::default(),
            report: None,
            report_invalid_until: Micros::ZERO,
        }
    }

    pub(super) fn on_trackers(&mut self, now: Micros, sequence: u32) {
        self.trackers.on_arrival(now, sequence);
    }

    pub(super) fn on_values(&mut self, now: Micros, sequence: u32) {
        self.values.on_arrival(now, sequence);
    }

    pub(super) fn on_speech(&mut self, now: Micros, frame: &Frame) {
        self.speech.record(now, frame);
    }

    pub(super) const fn on_report(&mut self, now: Micros, loss: Loss) {
        self.report = Some((loss, now));
    }

    /// Records that the server has omitted datagrams, which leaves gaps in the client's sequence.
    pub(super) fn on_omission(&mut self, now: Micros) {
        self.report_invalid_until = now + LOSS_WINDOW + LOSS_REPORT_AGE_MAX;
    }

    /// Returns the highest loss of the client's kinds of datagrams.
    pub(super) fn uplink(&self, now: Micros) -> Loss {
        let live = self.trackers.loss(now).max(self.values.loss(now));
        live.max(self.speech.loss(now).unwrap_or_default())
    }

    /// Returns the loss that the client has reported, unless the report is old or counts omissions.
    pub(super) fn downlink(&self, now: Micros) -> Option<Loss> {
        let (loss, at) = self.report?;
        let is_valid = now >= self.report_invalid_until && now.since(at) <= LOSS_REPORT_AGE_MAX;
        is_valid.then_some(loss)
    }
}

/// Measures the loss of the datagrams that one player sends.
#[derive(Debug)]
struct UplinkLossMeter {
    /// A ring buffer with one bit for each of the newest [`SEQUENCES`] sequence numbers.
    arrived: Box<[u64; SEQUENCES / WORD_BITS]>,
    newest: u32,
    /// Checkpoints of the newest sequence number with its time, oldest first. There is at most one
    /// per [`REORDERING_MAX`].
    marks: VecDeque<(Micros, u32)>,
}

impl UplinkLossMeter {
    fn new() -> Self {
        Self {
            arrived: Box::new([0; SEQUENCES / WORD_BITS]),
            newest: 0,
            marks: VecDeque::new(),
        }
    }

    fn on_arrival(&mut self, now: Micros, sequence: u32) {
        if self.marks.is_empty() {
            self.newest = sequence.wrapping_sub(1);
        }
        let ahead = sequence.wrapping_sub(self.newest).cast_signed();
        if ahead > 0 {
            let passed = (ahead as usize).min(SEQUENCES) as u32;
            (0..passed).for_each(|back| self.clear(sequence.wrapping_sub(back)));
            self.mark(now);
            self.newest = sequence;
        }
        if ahead > -(SEQUENCES as i32) {
            self.set(sequence);
        }
    }

    /// Returns the loss during the last [`LOSS_WINDOW`], ignoring datagrams that may still arrive.
    /// Returns `NONE` if there are too few datagrams.
    fn loss(&self, now: Micros) -> Loss {
        let oldest = now - LOSS_WINDOW;
        let from = self.marks.iter().find(|(at, _)| *at >= oldest);
        let settled = |(at, _): &&(Micros, u32)| now.since(*at) >= REORDERING_MAX;
        let to = self.marks.iter().rev().find(settled);
        let (Some((_, from)), Some((_, to))) = (from, to) else {
            return Loss::NONE;
        };
        let sent = to.wrapping_sub(*from).cast_signed();
        let sent = u32::try_from(sent).unwrap_or(0).min(SEQUENCES as u32 / 2);
        if sent < LOSS_SAMPLES_MIN {
            return Loss::NONE;
        }
        let lost = (0..sent).filter(|back| !self.has(to.wrapping_sub(*back)));
        Loss::of(lost.count() as u64, sent.into())
    }

    /// Adds a checkpoint for the newest sequence number so far.
    fn mark(&mut self, now: Micros) {
        let last = self.marks.back();
        if last.is_some_and(|(at, _)| now.since(*at) < REORDERING_MAX) {
            return;
        }
        self.marks.push_back((now, self.newest));
        let oldest = now - LOSS_WINDOW;
        while self.marks.front().is_some_and(|(at, _)| *at < oldest) {
            self.marks.pop_front();
        }
    }

    fn set(&mut self, sequence: u32) {
        let (word, bit) = bit_of(sequence);
        self.arrived[word] |= bit;
    }

    fn clear(&mut self, sequence: u32) {
        let (word, bit) = bit_of(sequence);
        self.arrived[word] &= !bit;
    }

    fn has(&self, sequence: u32) -> bool {
        let (word, bit) = bit_of(sequence);
        self.arrived[word] & bit != 0
    }
}

const fn bit_of(sequence: u32) -> (usize, u64) {
    let index = sequence as usize % SEQUENCES;
    (index / WORD_BITS, 1 << (index % WORD_BITS))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const T0: Micros = Micros::from_secs(100);
    /// 250 datagrams per second.
    const INTERVAL: Micros = Micros::from_millis(4);

    fn sent_at(index: u32) -> Micros {
        T0 + Micros(INTERVAL.0 * u64::from(index))
    }

    /// The loss measured after `count` datagrams, each of which arrives after its delay or never.
    fn measured(first: u32, count: u32, delay: impl Fn(u32) -> Option<Micros>) -> Loss {
        let mut arriving: Vec<_> = (0..count)
            .filter_map(|index| Some((sent_at(index) + delay(index)?, index)))
            .collect();
        arriving.sort();
        let mut meter = UplinkLossMeter::new();
        for (at, index) in arriving {
            meter.on_arrival(at, first.wrapping_add(index));
        }
        meter.loss(sent_at(count))
    }

    #[test]
    fn reordered_datagrams_are_not_lost() {
        let jitter = |index: u32| {
            Some(Micros(
                u64::from(index.wrapping_mul(2_654_435_761)) % 40_000,
            ))
        };
        assert_eq!(measured(0, 2_000, jitter), Loss::NONE);
    }

    #[test]
    fn each_gap_counts_once_even_when_sequence_numbers_wrap() {
        let every_tenth = |index: u32| (!index.is_multiple_of(10)).then_some(Micros::ZERO);
        for first in [0, u32::MAX - 1_000, 1 << 31] {
            let Loss(loss) = measured(first, 2_000, every_tenth);
            assert!(loss.abs_diff(1_000) <= 20, "{loss}");
        }
    }

    #[test]
    fn losses_before_the_window_and_pauses_do_not_count() {
        let early = |index: u32| (index > 900).then_some(Micros::ZERO);
        assert_eq!(measured(0, 901 + 1_100, early), Loss::NONE);
        let mut meter = UplinkLossMeter::new();
        (0..500).for_each(|index| meter.on_arrival(sent_at(2 * index), 2 * index));
        assert_ne!(meter.loss(sent_at(1_000)), Loss::NONE);
        assert_eq!(meter.loss(sent_at(1_000) + LOSS_WINDOW), Loss::NONE);
    }

    #[test]
    fn too_few_datagrams_give_no_loss() {
        let half = |index: u32| index.is_multiple_of(2).then_some(Micros::ZERO);
        assert_eq!(measured(0, LOSS_SAMPLES_MIN, half), Loss::NONE);
        assert_ne!(measured(0, 4 * LOSS_SAMPLES_MIN + 64, half), Loss::NONE);
    }

    #[test]
    fn the_measurement_recovers_from_any_jump_in_sequence_numbers() {
        for jump in [4_000, 5_000, 1 << 20, i32::MAX as u32] {
            let mut meter = UplinkLossMeter::new();
            (0..500).for_each(|index| meter.on_arrival(sent_at(index), index));
            let after = |index: u32| arrival_after(index, jump);
            (500..3_000).for_each(|index| {
                let (at, sequence) = after(index);
                meter.on_arrival(at, sequence);
            });
            assert_eq!(meter.loss(sent_at(3_000)), Loss::NONE, "{jump}");
        }
    }

    fn arrival_after(index: u32, jump: u32) -> (Micros, u32) {
        (sent_at(index), index.wrapping_add(jump))
    }

    proptest! {
        #[test]
        fn loss_is_measured_despite_reordering(
            lost in 0..60_u32, seeds in prop::collection::vec(any::<u32>(), 1_500),
        ) {
            let gone = |index: u32| seeds[index as usize] % 100 < lost;
            let delay = |index: u32| Micros(u64::from(seeds[index as usize] / 100) % 100_000);
            let Loss(found) = measured(7, 1_500, |index| (!gone(index)).then(|| delay(index)));
            let window = 500..1_400;
            let share = window.clone().filter(|index| gone(*index)).count() * 10_000 / window.len();
            prop_assert!(usize::from(found).abs_diff(share) <= 300, "{found} of {share}");
        }

        #[test]
        fn any_sequence_numbers_give_a_valid_loss(
            numbers in prop::collection::vec((any::<u32>(), 0..500_000_u64), 0..200)
        ) {
            let (mut meter, mut now) = (UplinkLossMeter::new(), T0);
            for (sequence, pause) in numbers {
                now = now + Micros(pause);
                meter.on_arrival(now, sequence);
                prop_assert!(meter.loss(now) <= Loss::ALL);
            }
        }
    }
}
