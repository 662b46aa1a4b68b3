//! A sample of a tracked controller.

use glam::{Quat, Vec3};

use crate::time::Micros;

/// The maximum number of samples in a batch.
pub const MAX_BATCH_FRAMES: usize = 64;
/// The maximum age of a batch's first sample when its datagram is sent.
pub const MAX_FRAME_AGE: Micros = Micros::from_secs(16);

/// A sample of a tracked controller, in the space of the tracked node's parent.
#[derive(Debug, Clone, Copy, PartialEq, Default)]
pub struct InputFrame {
    /// The time at which the XR runtime measured the sample, in session time.
    pub sampled_at: Micros,
    /// The position in meters.
    pub position: Vec3,
    /// A unit quaternion.
    pub orientation: Quat,
    /// The linear velocity in meters per second.
    pub linear_velocity: Vec3,
    /// The angular velocity in radians per second, as the rotation axis scaled by the rate.
    pub angular_velocity: Vec3,
    /// Buttons and axes.
    pub controls: Controls,
    /// Whether the pose is discontinuous with the previous sample, such as after recentering,
    /// regained tracking or a teleport. Receivers do not interpolate across a jump.
    pub is_jump: bool,
}

/// Buttons and axes of a controller.
#[derive(Debug, Clone, Copy, PartialEq, Default)]
pub struct Controls {
    /// One bit per button.
    pub buttons: u16,
    /// The trigger value, from 0 to 1.
    pub trigger: f32,
    /// The grip value, from 0 to 1.
    pub grip: f32,
    /// The thumbstick axes, each from -1 to 1.
    pub stick: [f32; 2],
}
