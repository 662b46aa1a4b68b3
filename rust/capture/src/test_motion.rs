//! A known motion for the unit tests.

use std::f32::consts::{FRAC_PI_2, TAU};

use glam::{Quat, Vec3};
use synced_protocol::{input::InputFrame, time::Micros};

/// A controller that points down, circles at 1.26 m/s, and swings about the vertical axis.
pub(crate) fn swing(ms: u64) -> InputFrame {
    let phase = TAU * (ms % 2_000) as f32 / 1e3;
    let ((sin, cos), (yaw, yaw_rate)) = (phase.sin_cos(), (1.5 * phase).sin_cos());
    InputFrame {
        sampled_at: Micros::from_millis(ms),
        position: Vec3::new(0.2 * cos, 1.2, 0.2 * sin),
        orientation: Quat::from_rotation_y(yaw) * Quat::from_rotation_x(FRAC_PI_2),
        linear_velocity: Vec3::new(-sin, 0.0, cos) * 0.2 * TAU,
        angular_velocity: Vec3::Y * yaw_rate * 1.5 * TAU,
        ..InputFrame::default()
    }
}

/// A repeatable, irregular vector with components from -1 to 1.
pub(crate) fn noise(seed: u64) -> Vec3 {
    Vec3::from_array([12.989, 78.233, 37.719].map(|rate| (seed as f64 * rate).sin() as f32))
}
