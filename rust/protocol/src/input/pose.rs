//! Position and orientation.

use std::ops::Mul;

use glam::{Quat, Vec3};

/// A position and an orientation.
#[derive(Debug, Clone, Copy, PartialEq, Default)]
pub struct Pose {
    /// The position in meters.
    pub position: Vec3,
    /// A unit quaternion.
    pub orientation: Quat,
}

impl Pose {
    /// Returns the pose that undoes this one.
    #[must_use]
    pub fn inverse(self) -> Self {
        let orientation = self.orientation.conjugate();
        Self {
            position: orientation * -self.position,
            orientation,
        }
    }
}

/// Converts a pose from the frame on the left.
impl Mul for Pose {
    type Output = Self;

    fn mul(self, local: Self) -> Self {
        Self {
            position: self.position + self.orientation * local.position,
            orientation: (self.orientation * local.orientation).normalize(),
        }
    }
}
