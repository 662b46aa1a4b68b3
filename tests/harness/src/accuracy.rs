//! The measure of accuracy in all benchmarks: how far a displayed thing is from where the real one
//! is at that moment. A comparison with the past would make delay free.

use glam::DVec3;

use crate::distribution::Distribution;

/// The true path is searched this far on each side of the expected age, in straight pieces. A hand
/// leaves such a piece by less than 0.1 mm.
const SEARCHED_MS: i32 = 100;
const PIECE_MS: u8 = 4;

/// One displayed position, compared with the true motion.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Deviation {
    /// The distance from the present position, in millimeters.
    pub error_mm: f64,
    /// The distance from the nearest point of the true path, in millimeters. It is zero for a
    /// position that is only late.
    pub overshoot_mm: f64,
    /// How long ago the thing passed that point, in milliseconds.
    pub age_ms: f64,
}

impl Deviation {
    /// Compares `shown` with `truth`, which returns the position of some milliseconds ago. Both are
    /// in meters. `expected_age_ms` must be within 100 ms of the age.
    #[must_use]
    pub fn of(shown: DVec3, expected_age_ms: f64, truth: impl Fn(f64) -> DVec3) -> Self {
        let (mut nearest, piece_ms) = ((f64::INFINITY, expected_age_ms), f64::from(PIECE_MS));
        let mut from = truth(expected_age_ms - f64::from(SEARCHED_MS));
        for offset_ms in (-SEARCHED_MS..SEARCHED_MS).step_by(PIECE_MS.into()) {
            let age_ms = expected_age_ms + f64::from(offset_ms);
            let way = truth(age_ms + piece_ms) - from;
            let share = (shown - from).dot(way) / way.length_squared().max(f64::MIN_POSITIVE);
            let share = share.clamp(0.0, 1.0);
            let distance = shown.distance(from + way * share);
            if distance < nearest.0 {
                nearest = (distance, age_ms + share * piece_ms);
            }
            from += way;
        }
        Self {
            error_mm: shown.distance(truth(0.0)) * 1e3,
            overshoot_mm: nearest.0 * 1e3,
            age_ms: nearest.1,
        }
    }
}

/// A summary of [`Deviation`]s. Without any, its numbers are NaN.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Accuracy {
    /// The mean distance from the present position, in millimeters.
    pub mean_mm: f64,
    /// The 99th percentile of that distance.
    pub p99_mm: f64,
    /// The 99th percentile of the distance from the true path, in millimeters.
    pub overshoot_mm: f64,
    /// The median age, in milliseconds.
    pub age_ms: f64,
}

impl FromIterator<Deviation> for Accuracy {
    fn from_iter<I: IntoIterator<Item = Deviation>>(deviations: I) -> Self {
        let all: Vec<_> = deviations.into_iter().collect();
        let of = |number: fn(&Deviation) -> f64| Distribution::from_iter(all.iter().map(number));
        let errors = of(|deviation| deviation.error_mm);
        Self {
            mean_mm: errors.mean(),
            p99_mm: errors.quantile(0.99),
            overshoot_mm: of(|deviation| deviation.overshoot_mm).quantile(0.99),
            age_ms: of(|deviation| deviation.age_ms).median(),
        }
    }
}

impl Accuracy {
    /// Returns the name, the unit and the value of each figure in a report.
    #[must_use]
    pub const fn figures(&self) -> [(&'static str, &'static str, f64); 4] {
        [
            ("error mean", "mm", self.mean_mm),
            ("error p99", "mm", self.p99_mm),
            ("overshoot p99", "mm", self.overshoot_mm),
            ("age p50", "ms", self.age_ms),
        ]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rounded(shown_mm: [f64; 3], truth: impl Fn(f64) -> DVec3) -> [f64; 3] {
        let deviation = Deviation::of(DVec3::from(shown_mm) / 1e3, 0.0, truth);
        [deviation.error_mm, deviation.overshoot_mm, deviation.age_ms].map(f64::round)
    }

    #[test]
    fn lateness_is_an_error_and_only_leaving_the_path_is_overshoot() {
        let moving = |age_ms: f64| DVec3::NEG_X * 2e-3 * age_ms;
        assert_eq!(rounded([-30.0, 0.0, 0.0], moving), [30.0, 0.0, 15.0]);
        assert_eq!(rounded([-30.0, 40.0, 0.0], moving), [50.0, 40.0, 15.0]);
        assert_eq!(rounded([10.0, 0.0, 0.0], moving), [10.0, 0.0, -5.0]);
        let stopped = |age_ms: f64| moving(age_ms.max(0.0));
        assert_eq!(rounded([10.0, 0.0, 0.0], stopped)[..2], [10.0, 10.0]);
    }
}
