//! Converts samples to and from quantized units, without rounding.

use glam::DQuat;

use super::{
    controls::QuantizedControls,
    frame::{InputFrame, MAX_FRAME_AGE},
    rotation::valid_or_identity,
    step_sizes::{StepSizes, from_steps, to_steps},
};
use crate::time::Micros;

/// The pose and velocities of a controller, in quantized units.
#[derive(Debug, Clone, Copy)]
pub(super) struct Motion {
    pub(super) position: [f64; 3],
    pub(super) orientation: [f64; 4],
    pub(super) linear: [f64; 3],
    pub(super) angular: [f64; 3],
}

impl Motion {
    pub(super) fn of(frame: &InputFrame, scale: &StepSizes) -> Self {
        Self {
            position: to_steps(frame.position, scale.position_m),
            orientation: valid_or_identity(frame.orientation),
            linear: to_steps(frame.linear_velocity, scale.linear_m_s),
            angular: to_steps(frame.angular_velocity, scale.angular_rad_s),
        }
    }

    pub(super) fn frame(
        &self,
        sampled_at: Micros,
        controls: QuantizedControls,
        is_jump: bool,
        scale: &StepSizes,
    ) -> InputFrame {
        InputFrame {
            sampled_at,
            position: from_steps(self.position, scale.position_m),
            orientation: DQuat::from_array(self.orientation).as_quat(),
            linear_velocity: from_steps(self.linear, scale.linear_m_s),
            angular_velocity: from_steps(self.angular, scale.angular_rad_s),
            controls: controls.controls(),
            is_jump,
        }
    }
}

/// Returns the last tick at or before `time`.
pub(super) const fn tick_before(time: Micros, scale: &StepSizes) -> u64 {
    time.0 / scale.tick_us
}

/// Returns the tick nearest to a sample's time, clamped between the maximum age and the datagram's
/// send time.
pub(super) fn tick_of(frame: &InputFrame, sent_at: Micros, scale: &StepSizes) -> u64 {
    let newest = tick_before(sent_at, scale);
    let oldest = newest.saturating_sub(max_age_ticks(scale));
    let nearest = frame.sampled_at.0.saturating_add(scale.tick_us / 2) / scale.tick_us;
    nearest.clamp(oldest, newest)
}

pub(super) const fn max_age_ticks(scale: &StepSizes) -> u64 {
    MAX_FRAME_AGE.0 / scale.tick_us
}
