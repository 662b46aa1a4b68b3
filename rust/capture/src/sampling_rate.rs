//! The sampling rate of this player's controller, computed on demand.

use synced_protocol::time::Micros;

use super::controller_history::ControllerHistory;

/// The time over which the rate is measured.
const WINDOW: Micros = Micros::from_secs(1);

/// One controller's sampling rate over the last second.
#[derive(Debug, Clone, Copy, PartialEq, Default)]
pub struct SamplingRate {
    /// Samples per second.
    pub hz: f64,
    /// The 99th percentile of the interval between samples.
    pub interval_p99: Micros,
}

impl SamplingRate {
    /// Measures samples that are stamped in local time.
    pub fn of(history: &ControllerHistory, now: Micros) -> Self {
        let times: Vec<_> = history
            .range(now - WINDOW, now)
            .map(|frame| frame.sampled_at)
            .collect();
        let mut intervals: Vec<_> = times.windows(2).map(|pair| pair[1] - pair[0]).collect();
        intervals.sort_unstable();
        let index = (intervals.len() * 99).div_ceil(100).saturating_sub(1);
        Self {
            hz: times.len() as f64 / WINDOW.as_secs_f64(),
            interval_p99: intervals.get(index).copied().unwrap_or_default(),
        }
    }
}

#[cfg(test)]
mod tests {
    use synced_protocol::input::InputFrame;

    use super::*;

    fn sampled(times_us: impl Iterator<Item = u64>) -> SamplingRate {
        let mut track = ControllerHistory::default();
        for at in times_us {
            track.insert(InputFrame {
                sampled_at: Micros(at),
                ..InputFrame::default()
            });
        }
        SamplingRate::of(&track, Micros::from_secs(10))
    }

    #[test]
    fn one_sample_per_millisecond_measures_as_1_khz() {
        let report = sampled((0..2_000).map(|index| 8_000_500 + index * 1_000));
        assert_eq!((report.hz, report.interval_p99), (1_000.0, Micros(1_000)));
    }

    #[test]
    fn one_late_sample_in_fifty_shows_in_the_p99() {
        let report = sampled((0..100).map(|index| 9_500_000 + index * 1_000 + index / 50 * 7_000));
        assert_eq!(report.interval_p99, Micros(8_000));
    }

    #[test]
    fn the_rate_is_unknown_without_samples() {
        assert_eq!(sampled(0..0), SamplingRate::default());
    }
}
