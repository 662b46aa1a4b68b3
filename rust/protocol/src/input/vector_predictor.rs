//! Predicts a vector from sample to sample.

use super::step_sizes::clamp_steps;

/// The state after the last sample.
#[derive(Debug, Clone, Copy)]
pub(super) struct VectorPredictor {
    pub(super) value: [f64; 3],
    /// The change per tick. Zero unless the model is extrapolated.
    rate: [f64; 3],
}

/// The time between two samples.
#[derive(Debug, Clone, Copy)]
pub(super) struct Elapsed {
    pub(super) ticks: f64,
    /// The reciprocal of `ticks`, or 1 if `ticks` is zero.
    pub(super) per_tick: f64,
}

impl Elapsed {
    pub(super) fn of(ticks: u32) -> Self {
        Self {
            ticks: f64::from(ticks),
            per_tick: 1.0 / f64::from(ticks.max(1)),
        }
    }
}

impl VectorPredictor {
    pub(super) const fn at(value: [f64; 3]) -> Self {
        Self {
            value,
            rate: [0.0; 3],
        }
    }

    /// Extrapolates the value.
    #[inline]
    pub(super) fn predicted(&self, elapsed: Elapsed) -> [f64; 3] {
        add_scaled(self.value, self.rate, elapsed.ticks)
    }

    /// Returns the state after a correction. With extrapolation, the new rate is the rate that
    /// would have predicted the sample exactly.
    #[inline]
    pub(super) fn corrected(
        self,
        correction: Correction,
        elapsed: Elapsed,
        extrapolates: bool,
    ) -> Self {
        let rate = if extrapolates {
            add_scaled(self.rate, correction.residual, elapsed.per_tick)
        } else {
            self.rate
        };
        Self {
            value: add_scaled(correction.predicted, correction.residual, correction.gain)
                .map(clamp_steps),
            rate,
        }
    }
}

/// A prediction, its residual, and the fraction of the residual to apply.
#[derive(Debug, Clone, Copy)]
pub(super) struct Correction {
    pub(super) predicted: [f64; 3],
    pub(super) residual: [f64; 3],
    pub(super) gain: f64,
}

/// `a + b * factor`.
#[inline]
pub(super) fn add_scaled(a: [f64; 3], b: [f64; 3], factor: f64) -> [f64; 3] {
    [
        a[0] + b[0] * factor,
        a[1] + b[1] * factor,
        a[2] + b[2] * factor,
    ]
}

#[inline]
pub(super) fn sum(a: [f64; 3], b: [f64; 3]) -> [f64; 3] {
    [a[0] + b[0], a[1] + b[1], a[2] + b[2]]
}

#[inline]
pub(super) fn scaled(vector: [f64; 3], by: f64) -> [f64; 3] {
    vector.map(|number| number * by)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn corrected(
        state: VectorPredictor,
        residual: f64,
        gain: f64,
        extrapolates: bool,
    ) -> VectorPredictor {
        let elapsed = Elapsed::of(4);
        let correction = Correction {
            predicted: state.predicted(elapsed),
            residual: [residual, 0.0, 0.0],
            gain,
        };
        state.corrected(correction, elapsed, extrapolates)
    }

    #[test]
    fn only_an_extrapolated_value_keeps_changing() {
        let start = VectorPredictor::at([1.0, 2.0, 3.0]);
        let constant = corrected(start, 8.0, 1.0, false);
        assert_eq!(constant.predicted(Elapsed::of(100)), [9.0, 2.0, 3.0]);
        let extrapolated = corrected(start, 8.0, 1.0, true);
        assert_eq!(extrapolated.predicted(Elapsed::of(4)), [17.0, 2.0, 3.0]);
        assert_eq!(
            corrected(extrapolated, 0.0, 1.0, true).value,
            [17.0, 2.0, 3.0]
        );
    }

    #[test]
    fn half_the_gain_applies_half_the_residual() {
        let start = VectorPredictor::at([0.0; 3]);
        assert_eq!(corrected(start, 3.0, 0.5, false).value, [1.5, 0.0, 0.0]);
    }

    #[test]
    fn the_rate_stays_finite_when_no_time_has_elapsed() {
        let elapsed = Elapsed::of(0);
        let correction = Correction {
            predicted: [0.0; 3],
            residual: [2.0; 3],
            gain: 1.0,
        };
        let state = VectorPredictor::at([0.0; 3]).corrected(correction, elapsed, true);
        assert_eq!(state.predicted(elapsed), [2.0; 3]);
        assert_eq!(state.predicted(Elapsed::of(1)), [4.0; 3]);
    }
}
