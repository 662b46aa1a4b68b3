//! The quantization steps of each [`Precision`].

use glam::Vec3;

use super::{precision::Precision, quaternion::QuaternionGrid};

/// The quantization step sizes. The error of a decoded number is at most half a step. For a vector,
/// this applies to each component.
#[derive(Debug)]
pub(super) struct StepSizes {
    /// The resolution of time, in microseconds; a divisor of [`NOMINAL_INTERVAL_US`].
    pub(super) tick_us: u64,
    pub(super) position_m: f64,
    pub(super) linear_m_s: f64,
    pub(super) angular_rad_s: f64,
    pub(super) orientations: QuaternionGrid,
}

/// The interval between samples of a 1 kHz runtime.
pub(super) const NOMINAL_INTERVAL_US: u64 = 1_000;

/// The maximum magnitude of any number, in quantized units. This is about 55 km at the finest
/// precision.
const STEPS_MAX: f64 = 1e9;

static EXACT: StepSizes = StepSizes {
    tick_us: 1,
    position_m: 0.000_055,
    linear_m_s: 0.001,
    angular_rad_s: 0.002,
    orientations: Precision::Exact.orientations(),
};
static FINE: StepSizes = StepSizes {
    tick_us: 10,
    position_m: 0.000_11,
    linear_m_s: 0.01,
    angular_rad_s: 0.02,
    orientations: Precision::Fine.orientations(),
};
static COARSE: StepSizes = StepSizes {
    tick_us: 50,
    position_m: 0.001_1,
    linear_m_s: 0.05,
    angular_rad_s: 0.1,
    orientations: Precision::Coarse.orientations(),
};

impl StepSizes {
    pub(super) const fn of(precision: Precision) -> &'static Self {
        match precision {
            Precision::Exact => &EXACT,
            Precision::Fine => &FINE,
            Precision::Coarse => &COARSE,
        }
    }

    pub(super) const fn nominal_interval(&self) -> u32 {
        (NOMINAL_INTERVAL_US / self.tick_us) as u32
    }

    /// The change in position per tick at a linear velocity of 1, both in quantized units.
    pub(super) const fn position_per_linear(&self) -> f64 {
        self.linear_m_s * self.tick_us as f64 / (1e6 * self.position_m)
    }

    /// Half of the rotation per tick, in radians, at an angular velocity of one quantized unit.
    pub(super) const fn half_angle_per_angular(&self) -> f64 {
        self.angular_rad_s * self.tick_us as f64 / 2e6
    }
}

/// Converts a vector to quantized units, without rounding. NaN becomes zero.
pub(super) fn to_steps(vector: Vec3, step: f64) -> [f64; 3] {
    let per_metre = 1.0 / step;
    vector.to_array().map(|number| {
        let steps = f64::from(number) * per_metre;
        if steps.is_nan() {
            0.0
        } else {
            clamp_steps(steps)
        }
    })
}

pub(super) fn from_steps(steps: [f64; 3], step: f64) -> Vec3 {
    Vec3::from_array(steps.map(|number| (number * step) as f32))
}

/// Clamps a number to [`STEPS_MAX`] in both directions.
pub(super) const fn clamp_steps(steps: f64) -> f64 {
    steps.clamp(-STEPS_MAX, STEPS_MAX)
}
