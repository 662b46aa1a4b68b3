//! The ground truth: the true pose of a hand at any time.

use glam::DVec3;
use synced_testbed::motion::{HandState, Motion};

use crate::{Failure, Outcome};

/// The step of the search for the start of a motion, in microseconds.
const STEP_USEC: f64 = 1_000.0;
/// The approximate number of samples compared at each step.
const COARSE_SAMPLES: usize = 50;
/// The number of bisections, which narrow a step to less than a microsecond.
const HALVINGS: u32 = 12;
/// The maximum RMS error of a fit, in meters. Allows for sensor noise and the rounding in a trace.
const RESIDUAL_M_MAX: f64 = 1e-3;

/// A motion and its start time.
#[derive(Debug, Clone)]
pub struct GroundTruth {
    motion: Motion,
    begun_usec: f64,
}

impl GroundTruth {
    /// Creates the ground truth of a motion that began at `begun_usec`, in Unix time.
    #[must_use]
    pub const fn new(motion: Motion, begun_usec: f64) -> Self {
        Self { motion, begun_usec }
    }

    /// Finds the start time between `first_usec` and `last_usec` that best fits the samples.
    ///
    /// # Errors
    /// Fails if the samples do not match the motion.
    pub fn fit(
        motion: Motion,
        samples: &[(f64, DVec3)],
        first_usec: f64,
        last_usec: f64,
    ) -> Outcome<Self> {
        let off = |begun_usec: f64, stride: usize| {
            let looked_at = samples.iter().step_by(stride);
            let count = looked_at.len().max(1);
            let squares = looked_at.map(|(at, position)| {
                let truth = motion.at((at - begun_usec) / 1e6);
                truth.position.distance_squared(*position)
            });
            squares.sum::<f64>() / count as f64
        };
        let best_of = |candidates: &mut dyn Iterator<Item = f64>, stride: usize| {
            let judged = candidates.map(|begun_usec| (begun_usec, off(begun_usec, stride)));
            judged
                .min_by(|a, b| a.1.total_cmp(&b.1))
                .map_or(first_usec, |best| best.0)
        };
        let steps = ((last_usec - first_usec) / STEP_USEC).ceil() as u32;
        let mut all = (0..=steps).map(|step| first_usec + f64::from(step) * STEP_USEC);
        let mut best = best_of(&mut all, (samples.len() / COARSE_SAMPLES).max(1));
        let mut step = STEP_USEC / 2.0;
        for _ in 0..HALVINGS {
            best = best_of(&mut [best - step, best, best + step].into_iter(), 1);
            step /= 2.0;
        }
        let residual = off(best, 1).sqrt();
        if samples.is_empty() || residual > RESIDUAL_M_MAX {
            let count = samples.len();
            return Err(Failure::new(format!(
                "{count} samples do not match the motion: the best fit is off by {residual:.4} m"
            )));
        }
        Ok(Self::new(motion, best))
    }

    /// Delays the start of the motion by `usec` microseconds.
    #[must_use]
    pub fn later(self, usec: f64) -> Self {
        Self {
            begun_usec: self.begun_usec + usec,
            ..self
        }
    }

    /// Returns the true state at a Unix time in microseconds.
    #[must_use]
    pub fn at(&self, usec: f64) -> HandState {
        self.motion.at((usec - self.begun_usec) / 1e6)
    }

    /// Converts seconds since the start of the motion to Unix time in microseconds.
    #[must_use]
    pub fn time_of(&self, seconds: f64) -> f64 {
        self.begun_usec + seconds * 1e6
    }

    /// The motion.
    #[must_use]
    pub const fn motion(&self) -> &Motion {
        &self.motion
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use synced_testbed::motion::{LEFT_HOME, RIGHT_HOME};

    const BEGUN: f64 = 1.7e15;

    fn samples(motion: &Motion) -> Vec<(f64, DVec3)> {
        let seconds = (0..1_000).map(|step| 0.8 + f64::from(step) * 1e-3);
        seconds
            .map(|t| (BEGUN + t * 1e6, motion.sensed_at(t).position))
            .collect()
    }

    #[test]
    fn the_start_of_a_motion_is_found_to_the_microsecond() {
        let motion = Motion::programme(RIGHT_HOME, 5.0, 1);
        for (first, last) in [
            (-2_700_000.0, 300.0),
            (-700_000.0, 700_000.0),
            (0.0, 900_000.0),
        ] {
            let (first, last) = (BEGUN + first, BEGUN + last);
            let found = GroundTruth::fit(motion.clone(), &samples(&motion), first, last).unwrap();
            let off = found.time_of(0.0) - BEGUN;
            assert!(off.abs() < 2.0, "{off} us");
        }
    }

    #[test]
    fn samples_of_another_motion_do_not_fit() {
        let (one, other) = (
            Motion::circles(RIGHT_HOME, 2.0),
            Motion::circles(LEFT_HOME, 2.0),
        );
        let (first, last) = (BEGUN - 1e6, BEGUN + 1e6);
        assert!(GroundTruth::fit(one.clone(), &samples(&other), first, last).is_err());
        assert!(GroundTruth::fit(one, &[], first, last).is_err());
    }
}
