//! A lock-free histogram of durations, written by one thread and readable by any other.

use std::sync::atomic::{AtomicU32, Ordering::Relaxed};

use synced_protocol::{latency::LatencySummary, time::Micros};

/// The number of buckets per doubling, which gives a precision of 3 %.
const STEPS: usize = 1 << STEPS_LOG2;
const STEPS_LOG2: u32 = 5;
/// Durations from 2^19 microseconds (about half a second) share the last bucket.
const MAX_LOG2: u32 = 19;
const BUCKETS: usize = STEPS * (MAX_LOG2 - STEPS_LOG2 + 1) as usize;

/// Counts recorded durations.
#[derive(Debug)]
pub(crate) struct AtomicHistogram {
    buckets: Box<[AtomicU32; BUCKETS]>,
}

/// A copy of a histogram's counts.
#[derive(Debug, Clone)]
pub(crate) struct HistogramSnapshot(Box<[u32; BUCKETS]>);

impl Default for AtomicHistogram {
    fn default() -> Self {
        Self {
            buckets: Box::new([const { AtomicU32::new(0) }; BUCKETS]),
        }
    }
}

impl Default for HistogramSnapshot {
    fn default() -> Self {
        Self(Box::new([0; BUCKETS]))
    }
}

impl AtomicHistogram {
    /// Records one duration.
    pub(crate) fn record(&self, span: Micros) {
        self.buckets[bucket(span)].fetch_add(1, Relaxed);
    }

    pub(crate) fn snapshot(&self) -> HistogramSnapshot {
        HistogramSnapshot(Box::new(std::array::from_fn(|bucket| {
            self.buckets[bucket].load(Relaxed)
        })))
    }
}

impl HistogramSnapshot {
    /// The counts added since `earlier`.
    pub(crate) fn since(&self, earlier: &Self) -> Self {
        Self(Box::new(std::array::from_fn(|bucket| {
            self.0[bucket].wrapping_sub(earlier.0[bucket])
        })))
    }

    pub(crate) fn summary(&self) -> LatencySummary {
        let count = self.0.iter().map(|count| u64::from(*count)).sum();
        LatencySummary {
            count,
            mean_us: self.sum().checked_div(count).unwrap_or_default(),
            p50_us: self.quantile(count.div_ceil(2)),
            p99_us: self.quantile((count * 99).div_ceil(100)),
            max_us: self.quantile(count),
        }
    }

    fn sum(&self) -> u64 {
        let buckets = (0..).zip(self.0.iter());
        buckets
            .map(|(bucket, count)| u64::from(*count) * upper_end(bucket))
            .sum()
    }

    /// The `rank`-th shortest recorded duration, or zero if there are none.
    fn quantile(&self, rank: u64) -> u64 {
        let mut seen = 0;
        let found = self.0.iter().position(|count| {
            seen += u64::from(*count);
            seen >= rank.max(1)
        });
        found.map_or(0, upper_end)
    }
}

/// The first buckets are one microsecond wide. After them there are [`STEPS`] buckets per doubling.
fn bucket(span: Micros) -> usize {
    let us = span.0.min((1 << MAX_LOG2) - 1);
    let doublings = us.checked_ilog2().unwrap_or(0).saturating_sub(STEPS_LOG2);
    STEPS * doublings as usize + (us >> doublings) as usize
}

/// The longest duration that falls into a bucket.
const fn upper_end(bucket: usize) -> u64 {
    let doublings = (bucket / STEPS).saturating_sub(1);
    let step = bucket - STEPS * doublings;
    ((step as u64 + 1) << doublings) - 1
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_duration_is_precise_to_four_percent() {
        for us in (0..2_000).chain((2_000..(1 << MAX_LOG2)).step_by(97)) {
            let found = upper_end(bucket(Micros(us)));
            assert!(
                us <= found && found <= us + us / 25,
                "{us} is counted as {found}"
            );
        }
    }

    #[test]
    fn a_duration_above_the_range_falls_into_the_last_bucket() {
        assert_eq!(bucket(Micros(u64::MAX)), BUCKETS - 1);
        assert_eq!(upper_end(BUCKETS - 1), (1 << MAX_LOG2) - 1);
    }

    #[test]
    fn a_snapshot_difference_covers_only_later_records() {
        let histogram = AtomicHistogram::default();
        histogram.record(Micros(400_000));
        let earlier = histogram.snapshot();
        (0..99).for_each(|_| histogram.record(Micros(10)));
        histogram.record(Micros(20));
        let summary = histogram.snapshot().since(&earlier).summary();
        let expected = LatencySummary {
            count: 100,
            mean_us: 10,
            p50_us: 10,
            p99_us: 10,
            max_us: 20,
        };
        assert_eq!(summary, expected);
    }

    #[test]
    fn an_empty_histogram_is_all_zero() {
        assert_eq!(
            AtomicHistogram::default().snapshot().summary(),
            LatencySummary::default()
        );
    }
}
