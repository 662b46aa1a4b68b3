//! Predicts the next sample, identically in encoder and decoder.
//!
//! Predictions are in quantized units but are not rounded. If the residual is zero, the prediction
//! itself is the decoded sample. An accurate prediction therefore costs no bits, even if the sample
//! lies between two grid points.
//!
//! The arithmetic is part of the protocol: additions, multiplications, divisions and square roots
//! of 64-bit floats, which give the same bits on every machine.

use super::{
    model::{PoseModel, PredictionModel, VelocityModel},
    motion::Motion,
    rotation::{apply_rotation, normalized, rotation_from_half_angle},
    step_sizes::{StepSizes, clamp_steps},
    vector_predictor::{Correction, Elapsed, VectorPredictor, add_scaled, scaled, sum},
};

/// A vector of a sample.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum MotionVector {
    Linear,
    Angular,
    Position,
}

/// Provides the residual for each prediction: first the velocities, then the position, then the
/// orientation.
pub(super) trait ResidualSource {
    type Error;
    fn vector(
        &mut self,
        vector: MotionVector,
        predicted: [f64; 3],
    ) -> Result<[i32; 3], Self::Error>;
    fn orientation(&mut self, predicted: [f64; 4]) -> Result<[i32; 3], Self::Error>;
}

/// The state after the last sample.
#[derive(Debug)]
pub(super) struct Predictor {
    model: PredictionModel,
    units: UnitScales,
    linear: VectorPredictor,
    angular: VectorPredictor,
    position: VectorPredictor,
    orientation: [f64; 4],
    /// The rotation rate in quantized units per tick. Zero unless the model is extrapolated.
    rotation_rate: [f64; 3],
}

#[derive(Debug)]
struct UnitScales {
    half_position_per_linear: f64,
    quarter_angle_per_angular: f64,
    turn_per_step: f64,
}

/// Dead reckoning continues from halfway between the prediction and the sample, which halves the
/// effect of sensor noise and rounding.
const DEAD_RECKONING_GAIN: f64 = 0.5;

impl Predictor {
    pub(super) fn new(scale: &StepSizes, model: PredictionModel, first: &Motion) -> Self {
        Self {
            model,
            units: UnitScales {
                half_position_per_linear: 0.5 * scale.position_per_linear(),
                quarter_angle_per_angular: 0.5 * scale.half_angle_per_angular(),
                turn_per_step: 1.0 / f64::from(scale.orientations.steps),
            },
            linear: VectorPredictor::at(first.linear),
            angular: VectorPredictor::at(first.angular),
            position: VectorPredictor::at(first.position),
            orientation: first.orientation,
            rotation_rate: [0.0; 3],
        }
    }

    /// Restarts at a keyframe.
    pub(super) fn reset_to(&mut self, motion: &Motion) {
        self.linear = VectorPredictor::at(motion.linear);
        self.angular = VectorPredictor::at(motion.angular);
        self.position = VectorPredictor::at(motion.position);
        self.orientation = motion.orientation;
        self.rotation_rate = [0.0; 3];
    }

    /// Predicts and corrects the next sample, `ticks` later. After an error,
    /// [reset](Self::reset_to) the predictor.
    #[inline]
    pub(super) fn advance<R: ResidualSource>(
        &mut self,
        ticks: u32,
        residuals: &mut R,
    ) -> Result<Motion, R::Error> {
        let elapsed = Elapsed::of(ticks);
        let before = (self.linear.value, self.angular.value);
        let predicted = self.linear.predicted(elapsed);
        let residual = residuals.vector(MotionVector::Linear, predicted)?;
        self.linear =
            correct_velocity(self.linear, predicted, residual, elapsed, self.model.linear);

        let predicted = self.angular.predicted(elapsed);
        let residual = residuals.vector(MotionVector::Angular, predicted)?;
        self.angular = correct_velocity(
            self.angular,
            predicted,
            residual,
            elapsed,
            self.model.angular,
        );

        let predicted = self.predicted_position(before.0, elapsed);
        let residual = residuals.vector(MotionVector::Position, predicted)?;
        let position = self.correct_position(predicted, residual, elapsed);

        let predicted = self.predicted_orientation(before.1, elapsed);
        let residual = residuals.orientation(predicted)?;
        let orientation = self.correct_orientation(predicted, residual, elapsed);
        Ok(Motion {
            position,
            orientation,
            linear: self.linear.value,
            angular: self.angular.value,
        })
    }

    #[inline]
    fn predicted_position(&self, linear_before: [f64; 3], elapsed: Elapsed) -> [f64; 3] {
        if self.model.position != PoseModel::DeadReckoned {
            return self.position.predicted(elapsed);
        }
        let velocity_sum = sum(linear_before, self.linear.value);
        let share = self.units.half_position_per_linear * elapsed.ticks;
        add_scaled(self.position.value, velocity_sum, share)
    }

    #[inline]
    fn correct_position(
        &mut self,
        predicted: [f64; 3],
        residual: [i32; 3],
        elapsed: Elapsed,
    ) -> [f64; 3] {
        let model = self.model.position;
        let correction = Correction {
            predicted,
            residual: residual.map(f64::from),
            gain: model.gain(),
        };
        self.position =
            self.position
                .corrected(correction, elapsed, model == PoseModel::Extrapolated);
        sum(correction.predicted, correction.residual).map(clamp_steps)
    }

    #[inline]
    fn predicted_orientation(&self, angular_before: [f64; 3], elapsed: Elapsed) -> [f64; 4] {
        let half_angle = match self.model.orientation {
            PoseModel::Constant => return self.orientation,
            PoseModel::Extrapolated => {
                scaled(self.rotation_rate, self.units.turn_per_step * elapsed.ticks)
            }
            PoseModel::DeadReckoned => {
                let velocity_sum = sum(angular_before, self.angular.value);
                scaled(
                    velocity_sum,
                    self.units.quarter_angle_per_angular * elapsed.ticks,
                )
            }
        };
        apply_rotation(self.orientation, rotation_from_half_angle(half_angle))
    }

    #[inline]
    fn correct_orientation(
        &mut self,
        predicted: [f64; 4],
        residual: [i32; 3],
        elapsed: Elapsed,
    ) -> [f64; 4] {
        let model = self.model.orientation;
        let residual = residual.map(f64::from);
        if model == PoseModel::Extrapolated {
            self.rotation_rate = add_scaled(self.rotation_rate, residual, elapsed.per_tick);
        }
        let rotation = scaled(residual, self.units.turn_per_step);
        let orientation = normalized(apply_rotation(predicted, rotation));
        self.orientation = match model {
            PoseModel::Constant | PoseModel::Extrapolated => orientation,
            PoseModel::DeadReckoned => normalized(apply_rotation(
                predicted,
                scaled(rotation, DEAD_RECKONING_GAIN),
            )),
        };
        orientation
    }
}

#[inline]
fn correct_velocity(
    state: VectorPredictor,
    predicted: [f64; 3],
    residual: [i32; 3],
    elapsed: Elapsed,
    model: VelocityModel,
) -> VectorPredictor {
    let correction = Correction {
        predicted,
        residual: residual.map(f64::from),
        gain: 1.0,
    };
    state.corrected(correction, elapsed, model == VelocityModel::Extrapolated)
}

impl PoseModel {
    const fn gain(self) -> f64 {
        match self {
            Self::Constant | Self::Extrapolated => 1.0,
            Self::DeadReckoned => DEAD_RECKONING_GAIN,
        }
    }
}
