//! Converts between `glam` and Godot math types.

use glam::{Mat3, Quat, Vec3};
use godot::prelude::*;
use synced_protocol::input::Pose;

/// The scale at which Godot's default 2D gravity, 980 pixels per second squared, equals 9.8 m/s².
pub(crate) const METERS_PER_PIXEL: f32 = 0.01;

pub(super) fn meters(pixels: Vector2) -> [f32; 3] {
    let meters = pixels * METERS_PER_PIXEL;
    [meters.x, meters.y, 0.0]
}

pub(super) fn pixels(meters: Vec3) -> Vector2 {
    Vector2::new(meters.x, meters.y) / METERS_PER_PIXEL
}

pub(crate) const fn vec3(v: Vector3) -> Vec3 {
    Vec3::new(v.x, v.y, v.z)
}

pub(crate) const fn vector3(v: Vec3) -> Vector3 {
    Vector3::new(v.x, v.y, v.z)
}

pub(crate) fn quaternion(orientation: Quat) -> Quaternion {
    let [x, y, z, w] = orientation.to_array();
    Quaternion::new(x, y, z, w)
}

pub(crate) fn transform(position: Vec3, orientation: Quat) -> Transform3D {
    let basis = Basis::from_quaternion(quaternion(orientation));
    Transform3D::new(basis, vector3(position))
}

/// A transform's position and orientation, without its scale.
pub(crate) fn pose(transform: Transform3D) -> Pose {
    Pose {
        position: vec3(transform.origin),
        orientation: rotation(transform.basis),
    }
}

/// The rotation of a basis, without its scale. A basis with zero scale, which games use to hide
/// nodes, yields the identity.
pub(crate) fn rotation(basis: Basis) -> Quat {
    let x = vec3(basis.col_a()).normalize_or_zero();
    let y = vec3(basis.col_b());
    let y = (y - x * x.dot(y)).normalize_or_zero();
    // Of two parallel axes, rounding leaves a remainder that points anywhere.
    if ![x, y, x.cross(y)].into_iter().all(Vec3::is_normalized) {
        return Quat::IDENTITY;
    }
    Quat::from_mat3(&Mat3::from_cols(x, y, x.cross(y)))
}

/// Rotates a basis, keeping its scale. A zero scale becomes one, because physics engines reject it.
pub(crate) fn rotated(basis: Basis, by: Quat) -> Basis {
    let rotation = transform(Vec3::ZERO, by).basis;
    if basis.determinant() == 0.0 {
        return rotation;
    }
    rotation * basis
}

/// A transform without its scale.
pub(crate) fn unscaled(from: Transform3D) -> Transform3D {
    transform(vec3(from.origin), rotation(from.basis))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rotation_ignores_the_scale() {
        let rotated = Quat::from_rotation_y(0.7);
        let basis = transform(Vec3::ZERO, rotated).basis;
        for size in [1.0, 1e-3, 1e3] {
            let scaled = basis.scaled(Vector3::new(size, 2.0 * size, size));
            assert!(rotation(scaled).angle_between(rotated) < 1e-3, "{size}");
        }
        assert_eq!(rotation(basis.scaled(Vector3::ZERO)), Quat::IDENTITY);
    }
}
