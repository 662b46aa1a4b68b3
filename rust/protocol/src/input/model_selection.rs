//! Chooses the prediction models for a batch by comparing their errors on the unquantized samples.

use super::{
    model::{PoseModel, PredictionModel, VelocityModel},
    motion::Motion,
    rotation::{rotation_between, rotation_from_half_angle},
    step_sizes::StepSizes,
    vector_predictor::{add_scaled, scaled, sum},
};

/// The error of each model, summed over a batch.
#[derive(Debug)]
pub(super) struct ModelSelector {
    half_position_per_linear: f64,
    quarter_angle_per_angular: f64,
    rotation_steps: f64,
    before: Option<Motion>,
    last_delta: Option<MotionDelta>,
    position: PredictionErrors,
    orientation: PredictionErrors,
    linear: PredictionErrors,
    angular: PredictionErrors,
}

/// The change between two samples, in quantized units.
#[derive(Debug)]
struct MotionDelta {
    ticks: f64,
    position: [f64; 3],
    rotation: [f64; 3],
    linear: [f64; 3],
    angular: [f64; 3],
}

/// The error of each model in quantized units, summed over the axes.
#[derive(Debug, Default)]
struct PredictionErrors {
    constant: f64,
    extrapolated: f64,
    dead_reckoned: f64,
}

/// The expected additional error of extrapolation per axis. Extrapolation depends on two quantized
/// samples, while the constant model depends on one.
const EXTRAPOLATION_PENALTY: f64 = 0.3;

impl ModelSelector {
    pub(super) fn new(scale: &StepSizes) -> Self {
        Self {
            half_position_per_linear: 0.5 * scale.position_per_linear(),
            quarter_angle_per_angular: 0.5 * scale.half_angle_per_angular(),
            rotation_steps: f64::from(scale.orientations.steps),
            before: None,
            last_delta: None,
            position: PredictionErrors::default(),
            orientation: PredictionErrors::default(),
            linear: PredictionErrors::default(),
            angular: PredictionErrors::default(),
        }
    }

    /// Starts a new sequence, because the next sample is not predicted.
    pub(super) fn restart(&mut self) {
        self.before = None;
        self.last_delta = None;
    }

    /// Adds the next sample, `ticks` after the last one.
    pub(super) fn add(&mut self, motion: Motion, ticks: u32) {
        if let Some(before) = self.before {
            let delta = self.delta(&before, &motion, f64::from(ticks));
            self.add_extrapolated(&delta);
            self.add_dead_reckoned(&before, &motion, &delta);
            self.last_delta = Some(delta);
        }
        self.before = Some(motion);
    }

    /// Returns the models with the smallest errors. Ties go to the first model.
    pub(super) fn best(&self) -> PredictionModel {
        PredictionModel {
            position: self.position.best_pose(),
            orientation: self.orientation.best_pose(),
            linear: self.linear.best_velocity(),
            angular: self.angular.best_velocity(),
        }
    }

    fn delta(&self, before: &Motion, motion: &Motion, ticks: f64) -> MotionDelta {
        let rotation = rotation_between(before.orientation, motion.orientation);
        MotionDelta {
            ticks,
            position: difference(motion.position, before.position),
            rotation: scaled(rotation, self.rotation_steps),
            linear: difference(motion.linear, before.linear),
            angular: difference(motion.angular, before.angular),
        }
    }

    fn add_extrapolated(&mut self, delta: &MotionDelta) {
        let Some(last) = &self.last_delta else {
            self.position.add_extrapolated(delta.position, [0.0; 3]);
            self.orientation.add_extrapolated(delta.rotation, [0.0; 3]);
            self.linear.add_extrapolated(delta.linear, [0.0; 3]);
            self.angular.add_extrapolated(delta.angular, [0.0; 3]);
            return;
        };
        let ratio = delta.ticks / last.ticks.max(1.0);
        self.position
            .add_extrapolated(delta.position, scaled(last.position, ratio));
        self.orientation
            .add_extrapolated(delta.rotation, scaled(last.rotation, ratio));
        self.linear
            .add_extrapolated(delta.linear, scaled(last.linear, ratio));
        self.angular
            .add_extrapolated(delta.angular, scaled(last.angular, ratio));
    }

    fn add_dead_reckoned(&mut self, before: &Motion, motion: &Motion, delta: &MotionDelta) {
        let displacement = sum(before.linear, motion.linear);
        let displacement = scaled(displacement, self.half_position_per_linear * delta.ticks);
        self.position.dead_reckoned += magnitude(difference(delta.position, displacement));
        let rotation = sum(before.angular, motion.angular);
        let rotation = rotation_from_half_angle(scaled(
            rotation,
            self.quarter_angle_per_angular * delta.ticks,
        ));
        let rotation = scaled(rotation, self.rotation_steps);
        self.orientation.dead_reckoned += magnitude(difference(delta.rotation, rotation));
    }
}

impl PredictionErrors {
    fn add_extrapolated(&mut self, delta: [f64; 3], last: [f64; 3]) {
        self.constant += magnitude(delta);
        self.extrapolated += magnitude(difference(delta, last)) + 3.0 * EXTRAPOLATION_PENALTY;
    }

    fn best_pose(&self) -> PoseModel {
        if self.constant <= self.extrapolated && self.constant <= self.dead_reckoned {
            PoseModel::Constant
        } else if self.dead_reckoned <= self.extrapolated {
            PoseModel::DeadReckoned
        } else {
            PoseModel::Extrapolated
        }
    }

    fn best_velocity(&self) -> VelocityModel {
        if self.constant <= self.extrapolated {
            VelocityModel::Constant
        } else {
            VelocityModel::Extrapolated
        }
    }
}

fn difference(a: [f64; 3], b: [f64; 3]) -> [f64; 3] {
    add_scaled(a, b, -1.0)
}

fn magnitude(vector: [f64; 3]) -> f64 {
    vector[0].abs() + vector[1].abs() + vector[2].abs()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::input::Precision;

    /// Returns the best model for ten samples at 1 ms intervals. Positions and velocities are given
    /// in quantized units.
    fn best(position: impl Fn(f64) -> f64, linear: impl Fn(f64) -> f64) -> PredictionModel {
        let scale = StepSizes::of(Precision::Fine);
        let mut selector = ModelSelector::new(scale);
        for index in 0..10 {
            let index = f64::from(index);
            let motion = Motion {
                position: [position(index), 0.0, 0.0],
                orientation: [0.0, 0.0, 0.0, 1.0],
                linear: [linear(index), 0.0, 0.0],
                angular: [0.0; 3],
            };
            selector.add(motion, scale.nominal_interval());
        }
        selector.best()
    }

    /// The quantized linear velocity that moves the position by one quantized unit per millisecond.
    const VELOCITY_PER_STEP: f64 = 11.0;

    #[test]
    fn a_constant_pose_uses_the_constant_model() {
        assert_eq!(best(|_| 5.0, |_| 0.0), PredictionModel::CONSTANT);
    }

    #[test]
    fn a_pose_that_follows_its_velocity_is_dead_reckoned() {
        let model = best(
            |t| 20.0 * t + t * t,
            |t| VELOCITY_PER_STEP * (20.0 + 2.0 * t),
        );
        assert_eq!(model.position, PoseModel::DeadReckoned);
        assert_eq!(model.linear, VelocityModel::Extrapolated);
    }

    #[test]
    fn a_steady_motion_without_velocities_is_extrapolated() {
        let model = best(|t| 20.0 * t, |_| 0.0);
        assert_eq!(model.position, PoseModel::Extrapolated);
        assert_eq!(model.linear, VelocityModel::Constant);
    }

    #[test]
    fn a_tremor_uses_the_constant_model() {
        let tremor = |t: f64| if t % 2.0 == 0.0 { 3.0 } else { -3.0 };
        let model = best(tremor, tremor);
        assert_eq!(model.position, PoseModel::Constant);
        assert_eq!(model.linear, VelocityModel::Constant);
    }

    #[test]
    fn jumps_do_not_influence_the_choice() {
        let scale = StepSizes::of(Precision::Fine);
        let mut selector = ModelSelector::new(scale);
        for index in 0..10 {
            let motion = Motion {
                position: [f64::from(index) * 1e6, 0.0, 0.0],
                orientation: [0.0, 0.0, 0.0, 1.0],
                linear: [0.0; 3],
                angular: [0.0; 3],
            };
            selector.restart();
            selector.add(motion, scale.nominal_interval());
        }
        assert_eq!(selector.best(), PredictionModel::CONSTANT);
    }
}
