//! Estimates the drift between the server's clock and the local clock.

use synced_protocol::time::Micros;

/// The interval at which the offset is recorded. Each record is called a mark.
const MARK_INTERVAL: Micros = Micros::from_secs(8);
/// The number of marks to keep. Over a minute, offsets accurate to 0.5 ms give the rate to about 15
/// ppm.
const MARKS: usize = 8;
/// The shortest span from which a rate is computed.
const SPAN_MIN: Micros = Micros::from_secs(24);
/// The maximum drift of a computer's clock, in parts per million.
const PPM_MAX: i64 = 500;

/// Computes the drift rate from earlier offsets.
#[derive(Debug, Default)]
pub(super) struct DriftEstimator {
    /// Pairs of local time and offset in microseconds, oldest first.
    marks: [Option<(Micros, i64)>; MARKS],
    rate: DriftRate,
}

/// The rate at which the offset grows, in parts per million.
#[derive(Debug, Default, Clone, Copy)]
pub(super) struct DriftRate {
    ppm: i64,
}

impl DriftEstimator {
    /// Adds the current offset.
    pub(super) fn learn(&mut self, now: Micros, offset_us: i64) {
        let newest = self.marks.iter().flatten().next_back();
        if newest.is_some_and(|(at, _)| now.since(*at) < MARK_INTERVAL) {
            return;
        }
        if self.marks.iter().all(Option::is_some) {
            self.marks.rotate_left(1);
            self.marks[MARKS - 1] = None;
        }
        if let Some(free) = self.marks.iter_mut().find(|mark| mark.is_none()) {
            *free = Some((now, offset_us));
        }
        self.rate = self.measure(now, offset_us);
    }

    pub(super) const fn rate(&self) -> DriftRate {
        self.rate
    }

    fn measure(&self, now: Micros, offset_us: i64) -> DriftRate {
        let oldest = self.marks.iter().flatten().next();
        let Some((at, before_us)) = oldest.filter(|(at, _)| now.since(*at) >= SPAN_MIN) else {
            return DriftRate::default();
        };
        let span_us = i128::from(now.since(*at).0);
        let grown = (i128::from(offset_us) - i128::from(*before_us)) * 1_000_000 / span_us;
        let ppm = i64::try_from(grown).unwrap_or_default();
        DriftRate {
            ppm: ppm.clamp(-PPM_MAX, PPM_MAX),
        }
    }
}

impl DriftRate {
    /// Returns the growth of the offset over `span`, in microseconds.
    pub(super) fn growth_us(self, span: Micros) -> i64 {
        let span_us = i64::try_from(span.0).unwrap_or(i64::MAX);
        span_us.saturating_mul(self.ppm) / 1_000_000
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_drift_rate_converges_and_tracks_changes() {
        let mut drift = DriftEstimator::default();
        let mut offset_us = 5_000_000;
        let mut rates = Vec::new();
        for second in 0..200 {
            offset_us += if second < 100 { 80 } else { -40 };
            drift.learn(Micros::from_secs(second), offset_us);
            rates.push(drift.rate().growth_us(Micros::from_secs(1)));
        }
        assert_eq!((rates[23], rates[24], rates[99]), (0, 80, 80));
        assert_eq!(rates[199], -40);
    }

    #[test]
    fn the_drift_rate_is_clamped() {
        let mut drift = DriftEstimator::default();
        for second in 0..100 {
            let offset_us = if second % 2 == 0 { i64::MIN } else { i64::MAX };
            drift.learn(Micros::from_secs(second), offset_us);
            let growth = drift.rate().growth_us(Micros::from_secs(1));
            assert!(growth.abs() <= PPM_MAX);
        }
    }
}
