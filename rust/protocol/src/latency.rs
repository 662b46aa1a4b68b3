//! Latency histograms and their summaries.

use hdrhistogram::Histogram;
use serde::{Deserialize, Serialize};

use crate::time::Micros;

/// The longest latency that is recorded, in microseconds.
pub const MAX_LATENCY_US: u64 = 60_000_000;

/// A histogram of latencies in microseconds, with `DIGITS` significant digits (at most 5).
///
/// The default precision is 1%, which needs few enough buckets to be summarized every second. The
/// histogram is serialized as pairs of value and count.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(from = "Vec<(u64, u64)>", into = "Vec<(u64, u64)>")]
pub struct LatencyHistogram<const DIGITS: u8 = 2>(Histogram<u64>);

/// Percentiles of a latency, in microseconds.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct LatencySummary {
    /// The number of measurements.
    pub count: u64,
    /// The arithmetic mean of the recorded latencies.
    #[serde(default)]
    pub mean_us: u64,
    /// The latency that half of the samples do not exceed.
    pub p50_us: u64,
    /// The 99th percentile.
    pub p99_us: u64,
    /// The highest recorded latency.
    pub max_us: u64,
}

impl<const DIGITS: u8> Default for LatencyHistogram<DIGITS> {
    #[expect(clippy::expect_used, reason = "the bounds are checked at compile time")]
    fn default() -> Self {
        const { assert!(DIGITS <= 5 && MAX_LATENCY_US >= 2) };
        Self(Histogram::new_with_max(MAX_LATENCY_US, DIGITS).expect("valid bounds"))
    }
}

impl<const DIGITS: u8> LatencyHistogram<DIGITS> {
    /// Records a latency, clamped to [`MAX_LATENCY_US`].
    pub fn record(&mut self, latency: Micros) {
        self.0.saturating_record(latency.0);
    }

    /// Adds all values of another histogram.
    pub fn merge(&mut self, other: &Self) {
        // Fails only if the bounds differ, and all histograms of one type have the same bounds.
        let _ = self.0.add(&other.0);
    }

    /// Returns the values that were recorded after `earlier` was copied from this histogram.
    #[must_use]
    pub fn since(&self, earlier: &Self) -> Self {
        let mut recent = self.clone();
        // Fails only if `earlier` has values that this histogram lacks.
        let _ = recent.0.subtract(&earlier.0);
        recent
    }

    /// Returns the number of recorded values.
    #[must_use]
    pub fn count(&self) -> u64 {
        self.0.len()
    }

    /// Returns the mean in milliseconds.
    #[must_use]
    pub fn mean_ms(&self) -> f64 {
        self.0.mean() / 1e3
    }

    /// Returns a quantile (0 to 1) in milliseconds. For example, 0.99 is the 99th percentile.
    #[must_use]
    pub fn quantile_ms(&self, quantile: f64) -> f64 {
        self.0.value_at_quantile(quantile) as f64 / 1e3
    }

    /// Summarizes the recorded values. All fields are zero if the histogram is empty.
    #[must_use]
    pub fn summary(&self) -> LatencySummary {
        let quantile = |q| self.0.value_at_quantile(q).min(MAX_LATENCY_US);
        LatencySummary {
            count: self.count(),
            mean_us: self.0.mean().round() as u64,
            p50_us: quantile(0.5),
            p99_us: quantile(0.99),
            max_us: quantile(1.0),
        }
    }
}

impl<const DIGITS: u8> From<Vec<(u64, u64)>> for LatencyHistogram<DIGITS> {
    fn from(pairs: Vec<(u64, u64)>) -> Self {
        let mut histogram = Self::default();
        for (value, count) in pairs {
            histogram.0.saturating_record_n(value, count);
        }
        histogram
    }
}

impl<const DIGITS: u8> From<LatencyHistogram<DIGITS>> for Vec<(u64, u64)> {
    fn from(histogram: LatencyHistogram<DIGITS>) -> Self {
        let recorded = histogram.0.iter_recorded();
        recorded
            .map(|step| (step.value_iterated_to(), step.count_at_value()))
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_summary_is_exact_to_one_percent() {
        let mut histogram = LatencyHistogram::<2>::default();
        (1..=1_000).for_each(|us| histogram.record(Micros(us * 10)));
        let summary = histogram.summary();
        let near = |found: u64, wanted: u64| found.abs_diff(wanted) <= wanted / 100;
        assert_eq!(summary.count, 1_000);
        assert!(near(summary.mean_us, 5_005), "{summary:?}");
        assert!(near(summary.p50_us, 5_000), "{summary:?}");
        assert!(near(summary.p99_us, 9_900), "{summary:?}");
        assert!(near(summary.max_us, 10_000), "{summary:?}");
    }

    #[test]
    fn a_histogram_can_be_serialized_and_merged() {
        let [mut low, mut high] = [(); 2].map(|()| LatencyHistogram::<3>::default());
        (1..=50).for_each(|ms| low.record(Micros::from_millis(ms)));
        (51..=100).for_each(|ms| high.record(Micros::from_millis(ms)));
        low.merge(&Vec::from(high).into());
        assert_eq!(low.count(), 100);
        assert!((low.mean_ms() - 50.5).abs() < 0.1);
        assert!((low.quantile_ms(0.5) - 50.0).abs() < 0.1);
        assert!((low.quantile_ms(0.99) - 99.0).abs() < 0.1);
    }

    #[test]
    fn a_bucket_counts_past_32_bits() {
        let mut histogram = LatencyHistogram::<2>::from(vec![(100, u32::MAX.into())]);
        histogram.record(Micros(100));
        assert_eq!(Vec::from(histogram), [(100, 1 << 32)]);
    }

    #[test]
    fn a_latency_past_the_maximum_is_clamped() {
        let mut histogram = LatencyHistogram::<2>::default();
        histogram.record(Micros::from_secs(3_600));
        assert_eq!(histogram.summary().max_us, MAX_LATENCY_US);
    }

    #[test]
    fn the_summary_of_an_empty_histogram_is_zero() {
        assert_eq!(
            LatencyHistogram::<2>::default().summary(),
            LatencySummary::default()
        );
    }
}
