//! Poses, headings and smoothing.

use std::f32::consts::TAU;

use glam::{Quat, Vec3};

/// The sign of X on the left and on the right side of the body.
pub(crate) const SIDES: [f32; 2] = [-1.0, 1.0];

/// A position and a rotation.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct Pose {
    /// The position.
    pub position: Vec3,
    /// The rotation, as a unit quaternion.
    pub rotation: Quat,
}

impl Pose {
    /// At the origin, and not rotated.
    pub const IDENTITY: Self = Self::new(Vec3::ZERO, Quat::IDENTITY);

    /// Creates a pose.
    #[must_use]
    pub const fn new(position: Vec3, rotation: Quat) -> Self {
        Self { position, rotation }
    }

    pub(crate) fn transform(self, point: Vec3) -> Vec3 {
        self.position + self.rotation * point
    }

    pub(crate) fn relative_to(self, frame: Self) -> Self {
        let inverse = frame.rotation.inverse();
        Self::new(
            inverse * (self.position - frame.position),
            inverse * self.rotation,
        )
    }

    pub(crate) fn scaled(self, factor: f32) -> Self {
        Self::new(self.position * factor, self.rotation)
    }

    pub(crate) fn lerp(self, to: Self, share: f32) -> Self {
        Self::new(
            self.position.lerp(to.position, share),
            self.rotation.lerp(to.rotation, share),
        )
    }
}

/// Projects onto the floor.
pub(crate) fn flat(vector: Vec3) -> Vec3 {
    vector.with_y(0.0)
}

/// The horizontal direction that a body part faces, also while it points straight up or down.
pub(crate) fn facing(rotation: Quat) -> Vec3 {
    let by_side = Vec3::Y.cross(rotation * Vec3::X);
    (by_side + 0.5 * flat(rotation * Vec3::NEG_Z)).normalize_or(Vec3::NEG_Z)
}

/// The angle around +Y from -Z to a direction.
pub(crate) fn yaw_of(direction: Vec3) -> f32 {
    (-direction.x).atan2(-direction.z)
}

/// The same angle between -π and π.
pub(crate) fn wrap(angle: f32) -> f32 {
    angle - TAU * (angle / TAU).round()
}

/// Rises linearly from 0 at `from` to 1 at `to`, and is constant beyond them.
pub(crate) fn ramp(value: f32, [from, to]: [f32; 2]) -> f32 {
    ((value - from) / (to - from)).clamp(0.0, 1.0)
}

/// Eases a share in and out.
pub(crate) fn ease(share: f32) -> f32 {
    share * share * (3.0 - 2.0 * share)
}

/// The share of its distance that a value with the time constant `seconds` covers in `delta`.
pub(crate) fn follow(delta: f32, seconds: f32) -> f32 {
    1.0 - (-delta / seconds).exp()
}

/// Covers a share of the distance to `goal`, and arrives there once the rest is invisible.
pub(crate) fn settle(value: f32, goal: f32, share: f32) -> f32 {
    let rest = (value - goal) * (1.0 - share);
    if rest.abs() < 1e-3 { goal } else { goal + rest }
}

/// The other side of a right triangle, or 0 if there is none.
pub(crate) fn other_side(hypotenuse: f32, side: f32) -> f32 {
    (hypotenuse * hypotenuse - side * side).max(0.0).sqrt()
}

/// The shortest rotation between two vectors of any length.
pub(crate) fn arc(from: Vec3, to: Vec3) -> Quat {
    match (from.try_normalize(), to.try_normalize()) {
        (Some(from), Some(to)) => Quat::from_rotation_arc(from, to),
        _ => Quat::IDENTITY,
    }
}

/// The rotation for a rotation vector. One that has decayed to subnormal numbers has no exact axis.
pub(crate) fn rotation_by(vector: Vec3) -> Quat {
    if vector.length_squared().is_normal() {
        Quat::from_scaled_axis(vector)
    } else {
        Quat::IDENTITY
    }
}
