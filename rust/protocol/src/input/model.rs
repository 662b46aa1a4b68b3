//! The prediction models of a batch.

use crate::{
    bits::{BitReader, BitWriter},
    error::DecodeError,
};

/// Predicts a position or an orientation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(super) enum PoseModel {
    /// Assumes no change.
    #[default]
    Constant,
    /// Assumes that the previous change continues.
    Extrapolated,
    /// Integrates the velocity.
    DeadReckoned,
}

/// Predicts a velocity.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(super) enum VelocityModel {
    /// Assumes no change.
    #[default]
    Constant,
    /// Assumes that the previous change continues.
    Extrapolated,
}

/// The prediction model for each component of a sample.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(super) struct PredictionModel {
    pub(super) position: PoseModel,
    pub(super) orientation: PoseModel,
    pub(super) linear: VelocityModel,
    pub(super) angular: VelocityModel,
}

impl PredictionModel {
    pub(super) const CONSTANT: Self = Self {
        position: PoseModel::Constant,
        orientation: PoseModel::Constant,
        linear: VelocityModel::Constant,
        angular: VelocityModel::Constant,
    };

    pub(super) fn put(self, writer: &mut BitWriter<'_>) {
        writer.put(self.position as u32, 2);
        writer.put(self.orientation as u32, 2);
        writer.put(self.linear as u32, 1);
        writer.put(self.angular as u32, 1);
    }

    pub(super) fn take(reader: &mut BitReader<'_>) -> Result<Self, DecodeError> {
        Ok(Self {
            position: PoseModel::from_code(reader.take(2)?)?,
            orientation: PoseModel::from_code(reader.take(2)?)?,
            linear: VelocityModel::from_code(reader.take(1)?),
            angular: VelocityModel::from_code(reader.take(1)?),
        })
    }
}

impl PoseModel {
    const fn from_code(code: u32) -> Result<Self, DecodeError> {
        match code {
            0 => Ok(Self::Constant),
            1 => Ok(Self::Extrapolated),
            2 => Ok(Self::DeadReckoned),
            _ => Err(DecodeError::OutOfRange { what: "model" }),
        }
    }
}

impl VelocityModel {
    const fn from_code(code: u32) -> Self {
        match code {
            0 => Self::Constant,
            _ => Self::Extrapolated,
        }
    }
}
