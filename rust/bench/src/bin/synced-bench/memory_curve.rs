//! The memory of a process over time, and its trend.

use serde::Serialize;
use synced_bench::slope;

#[derive(Debug, Clone, Default, Serialize)]
pub(crate) struct MemoryCurve {
    /// The name of the process.
    pub(crate) name: String,
    /// Pairs of seconds since the start and resident bytes.
    pub(crate) samples: Vec<(f64, u64)>,
}

/// The trend in the second half of the run, after one-time allocations.
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub(crate) struct Trend {
    /// The slope of the least-squares line.
    pub(crate) bytes_per_s: f64,
    /// How much that line rises in the second half.
    pub(crate) growth_bytes: f64,
    /// The mean in the second half.
    pub(crate) mean_bytes: f64,
}

impl MemoryCurve {
    pub(crate) fn new(name: String) -> Self {
        Self {
            name,
            samples: Vec::new(),
        }
    }

    /// `None` for fewer than two samples in the second half.
    pub(crate) fn trend(&self) -> Option<Trend> {
        let (first, last) = (self.samples.first()?.0, self.samples.last()?.0);
        let half = f64::midpoint(first, last);
        let second = self.samples.iter().filter(|(at_s, _)| *at_s >= half);
        let points: Vec<_> = second.map(|(at_s, bytes)| (*at_s, *bytes as f64)).collect();
        let bytes_per_s = slope(&points)?;
        let sum: f64 = points.iter().map(|point| point.1).sum();
        Some(Trend {
            bytes_per_s,
            growth_bytes: bytes_per_s * (last - half),
            mean_bytes: sum / points.len() as f64,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn curve(bytes: impl Fn(u32) -> f64) -> MemoryCurve {
        let samples = (0..=100).map(|second| (f64::from(second), bytes(second) as u64));
        MemoryCurve {
            name: String::new(),
            samples: samples.collect(),
        }
    }

    #[test]
    fn only_the_second_half_counts_for_the_trend() {
        let trend = curve(|second| {
            if second < 50 {
                f64::from(second) * 1e6
            } else {
                5e7 + f64::from(second) * 10.0
            }
        })
        .trend()
        .unwrap();
        assert!((trend.bytes_per_s - 10.0).abs() < 1e-6);
        assert!((trend.growth_bytes - 500.0).abs() < 1e-3);
        assert!((trend.mean_bytes - 50_000_750.0).abs() < 1.0);
    }

    #[test]
    fn memory_that_goes_up_and_down_has_almost_no_trend() {
        let saw = curve(|second| 1e6 + f64::from(second % 10) * 1e5);
        let trend = saw.trend().unwrap();
        assert!(trend.growth_bytes.abs() < 9e5 / 5.0, "{trend:?}");
    }

    #[test]
    fn too_few_samples_give_no_trend() {
        let mut curve = MemoryCurve::new("x".to_owned());
        assert_eq!(curve.trend(), None);
        curve.samples.push((1.0, 5));
        assert_eq!(curve.trend(), None);
        curve.samples.push((2.0, 5));
        curve.samples.push((3.0, 5));
        assert_eq!(curve.trend().unwrap().bytes_per_s, 0.0);
    }
}
