//! Converts and compares the values of pose and velocity properties.

use std::f32::consts::{PI, TAU};

use glam::{Quat, Vec3, Vec4};
use godot::prelude::*;

use super::isometry::Isometry;
use crate::engine::math::{self, meters, pixels, vec3, vector3};

/// What a value stands for, where its type does not tell.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum Quantity {
    /// A transform, a position, a basis or a quaternion.
    Pose,
    /// Euler angles or a 2D angle, and the radians per unit.
    Angles(EulerOrder, f32),
    Velocity,
}

impl Quantity {
    /// Applies `by` to a value. A value of any other type is returned as it is.
    pub(crate) fn convert(self, value: &Variant, by: Isometry) -> Variant {
        use VariantType as T;
        let apply = |vector| {
            if self == Self::Pose {
                by.point(vector)
            } else {
                by.vector(vector)
            }
        };
        match (self, value.get_type()) {
            _ if by.is_identity() || (self != Self::Pose && by.rotation().is_none()) => {
                value.clone()
            }
            (Self::Angles(order, unit), T::VECTOR3) => {
                let basis = by.basis(Basis::from_euler(order, value.to::<Vector3>() * unit));
                (basis.get_euler_with(order) / unit).to_variant()
            }
            (Self::Angles(_, unit), T::FLOAT | T::INT) => {
                let angle = number(value) * unit + by.angle();
                (((angle + PI).rem_euclid(TAU) - PI) / unit).to_variant()
            }
            (_, T::VECTOR3) => vector3(apply(vec3(value.to()))).to_variant(),
            (_, T::VECTOR2) => pixels(apply(meters(value.to()).into())).to_variant(),
            (_, T::TRANSFORM3D) => by.transform(value.to()).to_variant(),
            (_, T::TRANSFORM2D) => by.transform_2d(value.to()).to_variant(),
            (_, T::BASIS) => by.basis(value.to()).to_variant(),
            (_, T::QUATERNION) => math::quaternion(by.orientation(quat(value))).to_variant(),
            _ => value.clone(),
        }
    }

    /// The difference between two values in meters, where a rotation counts as the movement of a
    /// point at one meter. It is infinite if they cannot be compared.
    pub(crate) fn distance(self, one: &Variant, other: &Variant) -> f32 {
        self.columns(one)
            .zip(self.columns(other))
            .map_or(f32::INFINITY, |(one, other)| {
                one.into_iter().zip(other).map(|(a, b)| a.distance(b)).sum()
            })
    }

    /// The length of a value's translation, in meters.
    pub(super) fn magnitude(self, value: &Variant) -> f32 {
        self.columns(value)
            .map_or(0.0, |[.., origin]| origin.length())
    }

    fn columns(self, value: &Variant) -> Option<[Vec3; 4]> {
        use VariantType as T;
        let of = |basis: Basis, origin| {
            [
                vec3(basis.col_a()),
                vec3(basis.col_b()),
                vec3(basis.col_c()),
                origin,
            ]
        };
        let turned = |rotation: Quat| {
            [
                rotation * Vec3::X,
                rotation * Vec3::Y,
                rotation * Vec3::Z,
                Vec3::ZERO,
            ]
        };
        Some(match (self, value.get_type()) {
            (Self::Angles(order, unit), T::VECTOR3) => of(
                Basis::from_euler(order, value.to::<Vector3>() * unit),
                Vec3::ZERO,
            ),
            (Self::Angles(_, unit), T::FLOAT | T::INT) => {
                turned(Quat::from_rotation_z(number(value) * unit))
            }
            (_, T::FLOAT | T::INT) => of(Basis::IDENTITY, Vec3::X * number(value)),
            (_, T::VECTOR3) => of(Basis::IDENTITY, vec3(value.to())),
            (_, T::VECTOR2) => of(Basis::IDENTITY, meters(value.to()).into()),
            (_, T::TRANSFORM3D) => {
                let Transform3D { basis, origin } = value.to();
                of(basis, vec3(origin))
            }
            (_, T::TRANSFORM2D) => {
                let Transform2D { a, b, origin } = value.to();
                [[a.x, a.y, 0.0], [b.x, b.y, 0.0], [0.0; 3], meters(origin)].map(Vec3::from)
            }
            (_, T::BASIS) => of(value.to(), Vec3::ZERO),
            (_, T::QUATERNION) => turned(quat(value)),
            _ => return None,
        })
    }
}

fn number(value: &Variant) -> f32 {
    let number = value.try_to_relaxed::<f32>().ok();
    number
        .filter(|number| number.is_finite())
        .unwrap_or_default()
}

/// Another player may send a quaternion of any length.
fn quat(value: &Variant) -> Quat {
    let Quaternion { x, y, z, w } = value.to();
    Quat::from_vec4(Vec4::new(x, y, z, w).normalize_or(Vec4::W))
}
