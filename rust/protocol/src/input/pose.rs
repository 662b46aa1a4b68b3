//! Position and orientation.

use glam::{Quat, Vec3};

/// A position and an orientation.
#[derive(Debug, Clone, Copy, PartialEq, Default)]
pub struct Pose {
    /// The position in meters.
    pub position: Vec3,
    /// A unit quaternion.
    pub orientation: Quat,
}
