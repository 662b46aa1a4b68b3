//! A change of coordinates without scale.

use glam::{DQuat, DVec3, Quat, Vec3};
use godot::prelude::*;
use synced_physics::{BodyOffset, Velocities};
use synced_protocol::value::BodyState;

use crate::engine::math::{self, meters, pixels, vec3, vector3};

/// A rotation followed by a translation in meters. It has double precision, because it subtracts
/// kilometers to get millimeters. The identity is `None`, and returns values bit for bit.
#[derive(Debug, Default, Clone, Copy, PartialEq)]
pub(crate) struct Isometry(Option<(DQuat, DVec3)>);

impl Isometry {
    pub(crate) const IDENTITY: Self = Self(None);

    pub(super) fn new(rotation: Quat, origin: Vec3) -> Self {
        let moves = (rotation, origin) != (Quat::IDENTITY, Vec3::ZERO);
        let is_usable = moves && rotation.is_finite() && origin.is_finite();
        Self(is_usable.then(|| (rotation.as_dquat().normalize(), origin.as_dvec3())))
    }

    pub(crate) const fn is_identity(self) -> bool {
        self.0.is_none()
    }

    pub(crate) fn inverse(self) -> Self {
        Self(
            self.0
                .map(|(turn, origin)| (turn.inverse(), turn.inverse() * -origin)),
        )
    }

    /// The global movement that leads from the pose `before` to this one.
    pub(crate) fn since(self, before: Self) -> Self {
        let (turn, origin) = self.0.unwrap_or_default();
        let (back, offset) = before.inverse().0.unwrap_or_default();
        let between = if turn == back.inverse() {
            DQuat::IDENTITY
        } else {
            turn * back
        };
        Self((self != before).then_some((between, turn * offset + origin)))
    }

    /// `None` for a pure translation.
    pub(crate) fn rotation(self) -> Option<Quat> {
        Some(self.0?.0.as_quat()).filter(|rotation| *rotation != Quat::IDENTITY)
    }

    /// The rotation about the Z axis, in radians.
    pub(super) fn angle(self) -> f32 {
        self.rotation()
            .map_or(0.0, |rotation| 2.0 * rotation.z.atan2(rotation.w))
    }

    pub(crate) fn point(self, point: Vec3) -> Vec3 {
        self.0.map_or(point, |(turn, origin)| {
            (turn * point.as_dvec3() + origin).as_vec3()
        })
    }

    pub(crate) fn vector(self, vector: Vec3) -> Vec3 {
        self.rotation().map_or(vector, |rotation| rotation * vector)
    }

    pub(super) fn basis(self, basis: Basis) -> Basis {
        self.rotation().map_or(basis, |rotation| {
            math::transform(Vec3::ZERO, rotation).basis * basis
        })
    }

    pub(crate) fn orientation(self, orientation: Quat) -> Quat {
        self.rotation()
            .map_or(orientation, |rotation| rotation * orientation)
    }

    pub(crate) fn transform(self, from: Transform3D) -> Transform3D {
        Transform3D::new(
            self.basis(from.basis),
            vector3(self.point(vec3(from.origin))),
        )
    }

    /// The transform is in pixels.
    pub(crate) fn transform_2d(self, from: Transform2D) -> Transform2D {
        self.0.map_or(from, |_| Transform2D {
            origin: pixels(self.point(meters(from.origin).into())),
            ..from.rotated(self.angle())
        })
    }

    pub(crate) fn velocities(self, from: Velocities) -> Velocities {
        Velocities {
            linear: self.vector(from.linear),
            angular: self.vector(from.angular),
        }
    }

    pub(crate) fn state(self, from: BodyState) -> BodyState {
        self.0.map_or(from, |_| BodyState {
            position: self.point(from.position.into()).into(),
            rotation: self.orientation(Quat::from_array(from.rotation)).to_array(),
            linear_velocity: self.vector(from.linear_velocity.into()).into(),
            angular_velocity: self.vector(from.angular_velocity.into()).into(),
        })
    }

    pub(crate) fn offset(self, from: BodyOffset) -> BodyOffset {
        self.rotation().map_or(from, |turn| BodyOffset {
            distance: turn * from.distance,
            rotation: turn * from.rotation * turn.inverse(),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_step_of_the_root_keeps_shared_positions() {
        let before = Isometry::new(Quat::from_rotation_y(2.0), Vec3::X * 4_000.0);
        let after = Isometry::new(Quat::from_rotation_x(0.3), Vec3::Z * -30.0);
        let shared = Vec3::new(5_000.0, 1.0, 2.0);
        let moved = after.since(before).point(before.point(shared));
        assert!(after.inverse().point(moved).distance(shared) < 1e-3);
        assert!(after.since(after).is_identity());
    }
}
