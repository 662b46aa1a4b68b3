//! The header of a batch with more than one sample: prediction model and entropy codes.

use super::{interval::IntervalCode, model::PredictionModel, vector_code::VectorCode};
use crate::{
    bits::{BitReader, BitWriter},
    error::DecodeError,
};

/// The model that predicts the samples after the first, and the entropy codes for their residuals.
#[derive(Debug, Clone, Copy)]
pub(super) struct BatchCodes {
    pub(super) model: PredictionModel,
    pub(super) interval: IntervalCode,
    pub(super) linear: VectorCode,
    pub(super) angular: VectorCode,
    pub(super) position: VectorCode,
    pub(super) orientation: VectorCode,
}

impl BatchCodes {
    /// The codes for a batch with a single sample.
    pub(super) const NONE: Self = Self {
        model: PredictionModel::CONSTANT,
        interval: IntervalCode::NONE,
        linear: VectorCode::Zero,
        angular: VectorCode::Zero,
        position: VectorCode::Zero,
        orientation: VectorCode::Zero,
    };

    pub(super) fn put(&self, writer: &mut BitWriter<'_>) {
        self.model.put(writer);
        self.interval.put_self(writer);
        for field in [self.linear, self.angular, self.position, self.orientation] {
            field.put_self(writer);
        }
    }

    pub(super) fn take(reader: &mut BitReader<'_>) -> Result<Self, DecodeError> {
        Ok(Self {
            model: PredictionModel::take(reader)?,
            interval: IntervalCode::take_self(reader)?,
            linear: VectorCode::take_self(reader)?,
            angular: VectorCode::take_self(reader)?,
            position: VectorCode::take_self(reader)?,
            orientation: VectorCode::take_self(reader)?,
        })
    }
}
