//! Quantization presets.

use super::quaternion::QuaternionGrid;
use crate::{error::DecodeError, time::Micros};

/// A preset of error bounds. Each batch records the preset it uses.
///
/// The bounds hold within 32 m of the origin; further away, 32-bit coordinates are less precise.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Hash)]
pub enum Precision {
    /// 0.05 mm and 0.01 degrees: for recordings and measurements.
    Exact,
    /// 0.1 mm and 0.04 degrees: below the noise of any tracker.
    #[default]
    Fine,
    /// 1 mm and 0.2 degrees: for many players and little bandwidth.
    Coarse,
}

impl Precision {
    /// The maximum error of a decoded position, in meters.
    #[must_use]
    pub const fn position_error_m_max(self) -> f32 {
        match self {
            Self::Exact => 0.05e-3,
            Self::Fine => 0.1e-3,
            Self::Coarse => 1e-3,
        }
    }

    /// The maximum error of a decoded orientation, in radians.
    #[must_use]
    pub const fn orientation_error_rad_max(self) -> f32 {
        match self {
            Self::Exact => 0.01_f32.to_radians(),
            Self::Fine => 0.04_f32.to_radians(),
            Self::Coarse => 0.2_f32.to_radians(),
        }
    }

    /// The maximum error of a decoded linear velocity, in meters per second.
    #[must_use]
    pub const fn linear_velocity_error_m_s_max(self) -> f32 {
        match self {
            Self::Exact => 0.001,
            Self::Fine => 0.01,
            Self::Coarse => 0.05,
        }
    }

    /// The maximum error of a decoded angular velocity, in radians per second.
    #[must_use]
    pub const fn angular_velocity_error_rad_s_max(self) -> f32 {
        2.0 * self.linear_velocity_error_m_s_max()
    }

    /// The maximum error of a decoded time. A sample has the same time in every datagram that
    /// repeats it.
    #[must_use]
    pub const fn time_error_max(self) -> Micros {
        match self {
            Self::Exact => Micros::ZERO,
            Self::Fine => Micros(5),
            Self::Coarse => Micros(25),
        }
    }

    /// The quantization of orientations.
    pub(crate) const fn orientations(self) -> QuaternionGrid {
        match self {
            Self::Exact => QuaternionGrid { steps: 10_000 },
            Self::Fine => QuaternionGrid { steps: 2_500 },
            Self::Coarse => QuaternionGrid { steps: 500 },
        }
    }

    pub(crate) const fn code(self) -> u32 {
        match self {
            Self::Exact => 0,
            Self::Fine => 1,
            Self::Coarse => 2,
        }
    }

    pub(crate) const fn from_code(code: u32) -> Result<Self, DecodeError> {
        match code {
            0 => Ok(Self::Exact),
            1 => Ok(Self::Fine),
            2 => Ok(Self::Coarse),
            _ => Err(DecodeError::OutOfRange { what: "precision" }),
        }
    }
}
