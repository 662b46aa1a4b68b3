//! Filters duplicates out of a controller's samples.

use std::collections::VecDeque;

use synced_protocol::time::Micros;

use crate::playout::HISTORY;

/// The number of sample times remembered per controller, which is half a second at 1 kHz. Older
/// samples are dropped.
pub(super) const DEDUP_TIMES_MAX: usize = 512;

/// Remembers the times of the latest samples.
#[derive(Debug, Default)]
pub(super) struct SampleDedup {
    /// Sorted, without duplicates.
    times: VecDeque<Micros>,
}

/// The position of a sample relative to previously received samples.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum SampleOrder {
    Newest,
    /// The sample arrived after a newer sample.
    Late,
    /// The sample was already received, or is too old to check.
    Duplicate,
}

impl SampleDedup {
    pub(super) fn newest(&self) -> Option<Micros> {
        self.times.back().copied()
    }

    /// Adds the time of a sample.
    pub(super) fn insert(&mut self, time: Micros) -> SampleOrder {
        let index = self.times.partition_point(|known| *known < time);
        if self.times.get(index) == Some(&time) || self.is_too_old(time, index) {
            return SampleOrder::Duplicate;
        }
        let is_newest = index == self.times.len();
        // Remove the oldest time first, so that the capacity does not double.
        let is_full = self.times.len() == DEDUP_TIMES_MAX;
        if is_full {
            self.times.pop_front();
        }
        self.times.insert(index - usize::from(is_full), time);
        if is_newest {
            SampleOrder::Newest
        } else {
            SampleOrder::Late
        }
    }

    fn is_too_old(&self, time: Micros, index: usize) -> bool {
        let is_oldest_of_many = index == 0 && self.times.len() == DEDUP_TIMES_MAX;
        let newest = self.newest().unwrap_or(time);
        is_oldest_of_many || newest.since(time) > HISTORY
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::prelude::*;

    use super::*;

    #[test]
    fn a_sample_is_accepted_once_in_any_order() {
        let mut dedup = SampleDedup::default();
        let order = [5, 7, 5, 6, 6, 8].map(|time| dedup.insert(Micros(time)));
        assert_eq!(
            order,
            [
                SampleOrder::Newest,
                SampleOrder::Newest,
                SampleOrder::Duplicate,
                SampleOrder::Late,
                SampleOrder::Duplicate,
                SampleOrder::Newest
            ]
        );
    }

    #[test]
    fn samples_older_than_the_window_count_as_duplicates() {
        let mut dedup = SampleDedup::default();
        let count = DEDUP_TIMES_MAX as u64 + 10;
        (0..count).for_each(|time| assert_eq!(dedup.insert(Micros(time * 2)), SampleOrder::Newest));
        assert_eq!(dedup.times.len(), DEDUP_TIMES_MAX);
        assert_eq!(dedup.insert(Micros(19)), SampleOrder::Duplicate);
        assert_eq!(dedup.insert(Micros(23)), SampleOrder::Late);
        let mut few = SampleDedup::default();
        few.insert(Micros::from_secs(9));
        assert_eq!(
            few.insert(Micros::from_secs(9) - HISTORY),
            SampleOrder::Late
        );
        let too_old = Micros::from_secs(9) - HISTORY - Micros(1);
        assert_eq!(few.insert(too_old), SampleOrder::Duplicate);
    }

    proptest! {
        #[test]
        fn every_sample_in_the_window_is_accepted_exactly_once(
            times in prop::collection::vec(0..400_u64, 1..600),
        ) {
            let mut dedup = SampleDedup::default();
            let mut inserted = BTreeSet::new();
            for time in times {
                let is_new = dedup.insert(Micros(time)) != SampleOrder::Duplicate;
                prop_assert_eq!(is_new, inserted.insert(time));
            }
        }
    }
}
