//! Detects whether samples are missing after lost datagrams.

use synced_protocol::time::Micros;

/// Unless a sender is rate limited, this many of its datagrams can be lost in a row without harm.
/// The lost samples are either repeated or can be interpolated.
const COVERED_LOSSES: u64 = 2;

/// The recent intervals between the samples of one controller.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Continuity {
    /// The longest interval within a batch.
    interval: Micros,
    /// The interval between the newest samples of two consecutive datagrams.
    step: Micros,
}

/// The sample times of one batch.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct BatchTimes {
    first: Option<Micros>,
    last: Micros,
    longest_interval: Micros,
}

impl BatchTimes {
    pub(super) fn add(&mut self, at: Micros) {
        if self.first.is_some() {
            self.longest_interval = self.longest_interval.max(at.since(self.last));
        }
        self.first.get_or_insert(at);
        self.last = at;
    }
}

impl Continuity {
    /// Whether no sample is missing between `before`, the newest sample so far, and a new batch.
    /// `after_gap` is true if datagrams were lost before the batch.
    pub(super) fn connects(&mut self, before: Micros, times: &BatchTimes, after_gap: bool) -> bool {
        if times.longest_interval > Micros::ZERO {
            self.interval = times.longest_interval;
        }
        if !after_gap && times.last > before {
            self.step = times.last.since(before);
        }
        // Allow tolerances of 25% and 50%, because no source is perfectly regular.
        let covered = Micros(self.step.0 * (COVERED_LOSSES + 1) * 5 / 4);
        let room = covered.max(Micros(self.interval.0 * 3 / 2));
        times.first.is_some_and(|first| first <= before + room)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn times(all_ms: &[u64]) -> BatchTimes {
        let mut times = BatchTimes::default();
        for ms in all_ms {
            times.add(Micros::from_millis(*ms));
        }
        times
    }

    fn connects(continuity: &mut Continuity, before_ms: u64, all_ms: &[u64], gap: bool) -> bool {
        continuity.connects(Micros::from_millis(before_ms), &times(all_ms), gap)
    }

    #[test]
    fn a_batch_is_contiguous_if_no_sample_fits_in_the_gap() {
        let mut hand = Continuity::default();
        assert!(connects(&mut hand, 7, &[5, 6, 7, 8], true));
        assert!(connects(&mut hand, 8, &[9, 10], true));
        assert!(!connects(&mut hand, 10, &[12, 13], true));
    }

    #[test]
    fn single_sample_batches_tolerate_two_lost_datagrams_but_not_three() {
        let mut hand = Continuity::default();
        for ms in [4, 8, 12] {
            assert!(connects(&mut hand, ms - 4, &[ms], false));
        }
        assert!(connects(&mut hand, 12, &[20], true));
        assert!(connects(&mut hand, 20, &[32], true));
        assert!(!connects(&mut hand, 32, &[48], true));
    }
}
