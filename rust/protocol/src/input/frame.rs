//! A sample of a tracked controller.

use glam::{Quat, Vec3};

use crate::time::Micros;

/// The most samples in a batch.
pub const MAX_BATCH_FRAMES: usize = 64;
/// The maximum age of a batch's first sample when its datagram is sent.
pub const MAX_FRAME_AGE: Micros = Micros::from_secs(16);

/// A sample of a tracked controller, in the space of the tracked node's parent.
#[derive(Debug, Clone, Copy, PartialEq, Default)]
pub struct InputFrame {
    /// When the XR runtime measured it, in session time.
    pub sampled_at: Micros,
    /// Metres.
    pub position: Vec3,
    /// A unit quaternion.
    pub orientation: Quat,
    /// Metres per second.
    pub linear_velocity: Vec3,
    /// Radians per second: axis times rate.
    pub angular_velocity: Vec3,
    /// Buttons and axes.
    pub controls: Controls,
    /// Whether the pose is discontinuous with the sample before (recentred, tracking regained, teleported): receivers do
    /// not interpolate between them.
    pub is_jump: bool,
}

/// Buttons and axes of a controller.
#[derive(Debug, Clone, Copy, PartialEq, Default)]
pub struct Controls {
    /// One bit per button.
    pub buttons: u16,
    /// 0 to 1.
    pub trigger: f32,
    /// 0 to 1.
    pub grip: f32,
    /// Each -1 to 1.
    pub stick: [f32; 2],
}
