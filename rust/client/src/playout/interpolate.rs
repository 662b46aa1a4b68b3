//! Interpolation of property values.

use glam::{Mat3, Quat, Vec3};
use synced_protocol::value::{BodyState, Value};

/// The maximum cosine between two axes of a basis that is decomposed into rotation and scale.
const SKEW_MAX: f32 = 1e-3;
/// The maximum difference between the squared length of a rotation and 1.
const UNIT_ERROR_MAX: f32 = 1e-4;
/// A basis is interpolated axis by axis if no axis changes by more than this fraction of its
/// length.
const NEAR_MAX: f32 = 0.25;

/// Interpolates from `a` at `t` = 0 to `b` at `t` = 1, using slerp for rotations and linear
/// interpolation otherwise. Returns `None` if the types differ or cannot be interpolated.
///
/// The result is exactly `a` for `t` <= 0 and exactly `b` for `t` >= 1. A non-orthogonal basis is
/// interpolated axis by axis. A basis that changes handedness switches in one step, at `t` = 1.
#[must_use]
pub fn interpolate(a: &Value, b: &Value, t: f32) -> Option<Value> {
    let inner = between(a, b, t.clamp(0.0, 1.0))?;
    Some(if t <= 0.0 {
        a.clone()
    } else if t >= 1.0 {
        b.clone()
    } else {
        inner
    })
}

/// Returns the distance between two positions in meters, at 100 pixels per meter in 2D. Returns 0
/// if the values are not positions.
#[must_use]
pub fn distance(a: &Value, b: &Value) -> f32 {
    let pixels = |a: [f32; 2], b: [f32; 2]| 0.01 * (a[0] - b[0]).hypot(a[1] - b[1]);
    match (a, b) {
        (Value::Vector2(a), Value::Vector2(b)) => pixels(*a, *b),
        (Value::Transform2D([.., ax, ay]), Value::Transform2D([.., bx, by])) => {
            pixels([*ax, *ay], [*bx, *by])
        }
        (Value::Vector3(a), Value::Vector3(b)) => Vec3::from(*a).distance((*b).into()),
        (Value::Transform3D([.., ax, ay, az]), Value::Transform3D([.., bx, by, bz])) => {
            Vec3::new(*ax, *ay, *az).distance(Vec3::new(*bx, *by, *bz))
        }
        _ => 0.0,
    }
}

/// Whether the value is a position, a rotation or a transform.
#[must_use]
pub const fn is_spatial(value: &Value) -> bool {
    matches!(
        value,
        Value::Vector2(_)
            | Value::Vector3(_)
            | Value::Quaternion(_)
            | Value::Basis(_)
            | Value::Transform2D(_)
            | Value::Transform3D(_)
            | Value::Body(_)
    )
}

fn between(a: &Value, b: &Value, t: f32) -> Option<Value> {
    Some(match (a, b) {
        (Value::Float(a), Value::Float(b)) => Value::Float(a + (b - a) * f64::from(t)),
        (Value::Vector2(a), Value::Vector2(b)) => Value::Vector2(lerp(a, b, t)),
        (Value::Vector3(a), Value::Vector3(b)) => Value::Vector3(lerp(a, b, t)),
        (Value::Vector4(a), Value::Vector4(b)) => Value::Vector4(lerp(a, b, t)),
        (Value::Color(a), Value::Color(b)) => Value::Color(lerp(a, b, t)),
        (Value::Quaternion(a), Value::Quaternion(b)) => Value::Quaternion(slerp(a, b, t)?),
        (Value::Basis(a), Value::Basis(b)) => Value::Basis(mix_basis(a, b, t)),
        (Value::Transform2D(a), Value::Transform2D(b)) => Value::Transform2D(mix_2d(a, b, t)),
        (Value::Transform3D(a), Value::Transform3D(b)) => Value::Transform3D(mix_3d(a, b, t)),
        (Value::Body(a), Value::Body(b)) => Value::Body(BodyState {
            position: lerp(&a.position, &b.position, t),
            rotation: slerp(&a.rotation, &b.rotation, t)?,
            ..*a
        }),
        _ => return None,
    })
}

fn lerp<const N: usize>(a: &[f32; N], b: &[f32; N], t: f32) -> [f32; N] {
    std::array::from_fn(|index| a[index] + (b[index] - a[index]) * t)
}

fn slerp(a: &[f32; 4], b: &[f32; 4], t: f32) -> Option<[f32; 4]> {
    let unit = |raw: &[f32; 4]| {
        let quat = Quat::from_array(*raw);
        (quat.length_squared() > f32::EPSILON && quat.is_finite()).then(|| quat.normalize())
    };
    Some(unit(a)?.slerp(unit(b)?, t).normalize().to_array())
}

fn mix_basis(a: &[f32; 9], b: &[f32; 9], t: f32) -> [f32; 9] {
    if a == b {
        return *a;
    }
    if let Some(near) = mix_near(a, b, t) {
        return near;
    }
    let is_mirrored = |basis| Mat3::from_cols_array(basis).determinant() < 0.0;
    if is_mirrored(a) != is_mirrored(b) {
        // No rotation produces a mirror image. Interpolating would make a flipped sprite tumble.
        return *a;
    }
    let parts = RotationScale::of(a).zip(RotationScale::of(b));
    parts.map_or_else(|| lerp(a, b, t), |(a, b)| a.mix(&b, t).basis())
}

/// Interpolates between two similar orthogonal bases, such as those of successive frames. The
/// result is within half a degree of slerp and takes a third of the time. The axes stay exactly
/// orthogonal.
fn mix_near(a: &[f32; 9], b: &[f32; 9], t: f32) -> Option<[f32; 9]> {
    let [a, b] = [a, b].map(Mat3::from_cols_array);
    let lengths = [a, b].map(|basis| squared_lengths(&basis));
    let is_near = (b.x_axis - a.x_axis).length_squared() <= NEAR_MAX * NEAR_MAX * lengths[0].x
        && (b.y_axis - a.y_axis).length_squared() <= NEAR_MAX * NEAR_MAX * lengths[0].y
        && (b.z_axis - a.z_axis).length_squared() <= NEAR_MAX * NEAR_MAX * lengths[0].z;
    if !is_near || !is_orthogonal(&a, lengths[0]) || !is_orthogonal(&b, lengths[1]) {
        return None;
    }
    let [from, to] =
        lengths.map(|squared| Vec3::new(squared.x.sqrt(), squared.y.sqrt(), squared.z.sqrt()));
    let scale = from.lerp(to, t);
    let x = a.x_axis.lerp(b.x_axis, t).normalize();
    let y = a.y_axis.lerp(b.y_axis, t);
    let y = (y - x * x.dot(y)).normalize();
    let z = x.cross(y);
    let z = z * z.dot(a.z_axis).signum();
    Some(Mat3::from_cols(x * scale.x, y * scale.y, z * scale.z).to_cols_array())
}

fn squared_lengths(basis: &Mat3) -> Vec3 {
    Vec3::new(
        basis.x_axis.length_squared(),
        basis.y_axis.length_squared(),
        basis.z_axis.length_squared(),
    )
}

fn is_orthogonal(basis: &Mat3, squared_lengths: Vec3) -> bool {
    let Vec3 { x, y, z } = squared_lengths;
    let is_right = |cosine: f32, lengths: f32| cosine * cosine <= SKEW_MAX * SKEW_MAX * lengths;
    x * y * z > 0.0
        && is_right(basis.x_axis.dot(basis.y_axis), x * y)
        && is_right(basis.y_axis.dot(basis.z_axis), y * z)
        && is_right(basis.z_axis.dot(basis.x_axis), z * x)
}

fn mix_3d(a: &[f32; 12], b: &[f32; 12], t: f32) -> [f32; 12] {
    let mut mixed = lerp(a, b, t);
    if let (Some((a, _)), Some((b, _)), Some((basis, _))) = (
        a.split_first_chunk(),
        b.split_first_chunk(),
        mixed.split_first_chunk_mut::<9>(),
    ) {
        *basis = mix_basis(a, b, t);
    }
    mixed
}

/// A basis decomposed into rotation and scale.
#[derive(Debug, Clone, Copy)]
struct RotationScale {
    rotation: Quat,
    scale: Vec3,
}

impl RotationScale {
    fn of(basis: &[f32; 9]) -> Option<Self> {
        let matrix = Mat3::from_cols_array(basis);
        let mirror = if matrix.determinant() < 0.0 {
            -1.0
        } else {
            1.0
        };
        let scale = mirror
            * Vec3::new(
                matrix.x_axis.length(),
                matrix.y_axis.length(),
                matrix.z_axis.length(),
            );
        let axes = Mat3::from_cols(
            matrix.x_axis / scale.x,
            matrix.y_axis / scale.y,
            matrix.z_axis / scale.z,
        );
        let cosines = Vec3::new(
            axes.x_axis.dot(axes.y_axis),
            axes.y_axis.dot(axes.z_axis),
            axes.z_axis.dot(axes.x_axis),
        );
        // A very short axis may not normalize exactly, because its length is rounded.
        let is_unit = |axis: Vec3| (axis.length_squared() - 1.0).abs() <= UNIT_ERROR_MAX;
        let are_units = is_unit(axes.x_axis) && is_unit(axes.y_axis) && is_unit(axes.z_axis);
        let right_angled = are_units && cosines.abs().max_element() <= SKEW_MAX;
        right_angled.then(|| Self {
            rotation: Quat::from_mat3(&axes).normalize(),
            scale,
        })
    }

    fn mix(&self, other: &Self, t: f32) -> Self {
        Self {
            rotation: self.rotation.slerp(other.rotation, t).normalize(),
            scale: self.scale.lerp(other.scale, t),
        }
    }

    fn basis(&self) -> [f32; 9] {
        let axes = Mat3::from_quat(self.rotation);
        let scaled = Mat3::from_cols(
            axes.x_axis * self.scale.x,
            axes.y_axis * self.scale.y,
            axes.z_axis * self.scale.z,
        );
        scaled.to_cols_array()
    }
}

/// The x axis rotates along the shortest path and the y axis keeps its relative angle, as in Godot.
fn mix_2d(a: &[f32; 6], b: &[f32; 6], t: f32) -> [f32; 6] {
    let [a_polar, b_polar] = [a, b].map(|[xx, xy, yx, yy, ..]| Axes2::of([*xx, *xy], [*yx, *yy]));
    let is_flipped = a_polar.to_y * b_polar.to_y < 0.0;
    let [x, y] = if is_flipped {
        [[a[0], a[1]], [a[2], a[3]]]
    } else {
        a_polar.mix(&b_polar, t).axes()
    };
    let origin = lerp(&[a[4], a[5]], &[b[4], b[5]], t);
    [x[0], x[1], y[0], y[1], origin[0], origin[1]]
}

/// Two axes in polar coordinates: the angle of the x axis, the angle from x to y, and both lengths.
#[derive(Debug, Clone, Copy)]
struct Axes2 {
    angle: f32,
    to_y: f32,
    lengths: [f32; 2],
}

impl Axes2 {
    fn of(x: [f32; 2], y: [f32; 2]) -> Self {
        let angle = x[1].atan2(x[0]);
        Self {
            angle,
            to_y: wrapped(y[1].atan2(y[0]) - angle),
            lengths: [x, y].map(|axis| axis[0].hypot(axis[1])),
        }
    }

    fn mix(&self, other: &Self, t: f32) -> Self {
        Self {
            angle: self.angle + wrapped(other.angle - self.angle) * t,
            to_y: self.to_y + (other.to_y - self.to_y) * t,
            lengths: lerp(&self.lengths, &other.lengths, t),
        }
    }

    fn axes(&self) -> [[f32; 2]; 2] {
        let axis = |angle: f32, length: f32| [angle.cos() * length, angle.sin() * length];
        [
            axis(self.angle, self.lengths[0]),
            axis(self.angle + self.to_y, self.lengths[1]),
        ]
    }
}

/// Wraps an angle to the range from -pi to pi.
fn wrapped(angle: f32) -> f32 {
    use std::f32::consts::{PI, TAU};
    (angle + PI).rem_euclid(TAU) - PI
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn numbers<const N: usize>() -> impl Strategy<Value = [f32; N]> {
        prop::collection::vec(-100.0_f32..100.0, N)
            .prop_map(|numbers| std::array::from_fn(|index| numbers[index]))
    }

    fn rotation() -> impl Strategy<Value = Quat> {
        numbers::<3>().prop_map(|axis| Quat::from_scaled_axis(Vec3::from_array(axis)))
    }

    fn pair() -> impl Strategy<Value = (Value, Value)> {
        prop_oneof![
            (any::<f32>(), any::<f32>())
                .prop_filter("finite", |(a, b)| a.is_finite() && b.is_finite())
                .prop_map(|(a, b)| (Value::Float(a.into()), Value::Float(b.into()))),
            (numbers(), numbers()).prop_map(|(a, b)| (Value::Vector2(a), Value::Vector2(b))),
            (numbers(), numbers()).prop_map(|(a, b)| (Value::Vector3(a), Value::Vector3(b))),
            (numbers(), numbers()).prop_map(|(a, b)| (Value::Vector4(a), Value::Vector4(b))),
            (numbers(), numbers()).prop_map(|(a, b)| (Value::Color(a), Value::Color(b))),
            (rotation(), rotation()).prop_map(|(a, b)| {
                (
                    Value::Quaternion(a.to_array()),
                    Value::Quaternion(b.to_array()),
                )
            }),
            (numbers(), numbers()).prop_map(|(a, b)| (Value::Basis(a), Value::Basis(b))),
            (numbers(), numbers())
                .prop_map(|(a, b)| (Value::Transform2D(a), Value::Transform2D(b))),
            (numbers(), numbers())
                .prop_map(|(a, b)| (Value::Transform3D(a), Value::Transform3D(b))),
        ]
    }

    proptest! {
        #[test]
        fn interpolation_is_exact_at_and_beyond_both_ends((a, b) in pair(), t in 0.0_f32..1.0) {
            prop_assert_eq!(interpolate(&a, &b, -t), Some(a.clone()));
            prop_assert_eq!(interpolate(&a, &b, 1.0 + t), Some(b.clone()));
            prop_assert!(interpolate(&a, &b, t).is_some());
        }

        #[test]
        fn quaternions_stay_normalized_and_take_the_shortest_path(
            a in rotation(),
            b in rotation(),
            t in 0.0_f32..1.0,
        ) {
            let [from, to] = [a, b].map(|quat| Value::Quaternion(quat.to_array()));
            let Some(Value::Quaternion(mixed)) = interpolate(&from, &to, t) else { panic!() };
            let mixed = Quat::from_array(mixed);
            prop_assert!(mixed.is_normalized());
            let way = a.angle_between(mixed) + mixed.angle_between(b);
            prop_assert!((way - a.angle_between(b)).abs() < 5e-3, "{way}");
        }

        #[test]
        fn rotation_and_scale_are_interpolated_separately(
            a in rotation(),
            b in rotation(),
            sizes in [0.125_f32..10.0, 0.125..10.0],
            mirrored: bool,
            t in 0.0_f32..1.0,
        ) {
            let sign = if mirrored { -1.0 } else { 1.0 };
            let basis = |rotation, size: f32| RotationScale {
                rotation,
                scale: sign * Vec3::new(size, 2.0 * size, size),
            };
            let [from, to] =
                [basis(a, sizes[0]), basis(b, sizes[1])].map(|parts| Value::Basis(parts.basis()));
            let Some(Value::Basis(mixed)) = interpolate(&from, &to, t) else { panic!() };
            let size = sizes[0] + (sizes[1] - sizes[0]) * t;
            let columns = Mat3::from_cols_array(&mixed);
            prop_assert!((columns.x_axis.length() - size).abs() < 1e-2 * size);
            prop_assert!((columns.y_axis.length() - 2.0 * size).abs() < 1e-2 * size);
            prop_assert!(columns.determinant() * sign > 0.0);
        }

        #[test]
        fn the_fast_path_for_similar_bases_matches_slerp(
            a in rotation(),
            axis in numbers::<3>(),
            delta in 0.0_f32..0.24,
            size in 0.125_f32..10.0,
            mirrored: bool,
            t in 0.0_f32..1.0,
        ) {
            let sign = if mirrored { -1.0 } else { 1.0 };
            let delta = Quat::from_scaled_axis(delta * Vec3::from_array(axis).normalize_or_zero());
            let scale = sign * Vec3::new(size, 2.0 * size, size);
            let from = RotationScale { rotation: a, scale };
            let to = RotationScale { rotation: delta * a, scale: 1.005 * scale };
            let near = mix_near(&from.basis(), &to.basis(), t);
            prop_assert!(near.is_some());
            let near = Mat3::from_cols_array(&near.unwrap_or_default());
            let exact = Mat3::from_cols_array(&from.mix(&to, t).basis());
            for (near, exact) in [
                (near.x_axis, exact.x_axis),
                (near.y_axis, exact.y_axis),
                (near.z_axis, exact.z_axis),
            ] {
                prop_assert!((near.length() - exact.length()).abs() < 1e-4 * exact.length());
                prop_assert!(near.distance(exact) < 0.009 * exact.length());
            }
            let axes = [near.x_axis, near.y_axis, near.z_axis].map(Vec3::normalize);
            prop_assert!(axes[0].dot(axes[1]).abs().max(axes[1].dot(axes[2]).abs()) < 1e-6);
        }
    }

    #[test]
    fn halfway_through_90_degrees_is_45_degrees() {
        let from = Value::Transform2D([2.0, 0.0, 0.0, 2.0, 0.0, 0.0]);
        let to = Value::Transform2D([0.0, 4.0, -4.0, 0.0, 10.0, 0.0]);
        let Some(Value::Transform2D(mixed)) = interpolate(&from, &to, 0.5) else {
            panic!()
        };
        let eighth = 3.0 * std::f32::consts::FRAC_1_SQRT_2;
        for (actual, expected) in mixed
            .into_iter()
            .zip([eighth, eighth, -eighth, eighth, 5.0, 0.0])
        {
            assert!((actual - expected).abs() < 1e-5, "{mixed:?}");
        }
    }

    #[test]
    fn a_flip_happens_in_one_step_while_the_position_is_interpolated() {
        let flat = |x: f32, at: f32| Value::Transform2D([x, 0.0, 0.0, 1.0, at, 0.0]);
        let solid = |x: f32, at: f32| {
            Value::Transform3D([x, 0.0, 0.0, 0.0, 1.0, 0.0, 0.0, 0.0, 1.0, at, 0.0, 0.0])
        };
        for value in [flat, solid] {
            let halfway = interpolate(&value(1.0, 0.0), &value(-1.0, 2.0), 0.5);
            assert_eq!(halfway, Some(value(1.0, 1.0)));
        }
    }

    #[test]
    fn other_types_and_two_different_types_are_not_interpolated() {
        let pairs = [
            (Value::Int(1), Value::Int(3)),
            (Value::Bool(false), Value::Bool(true)),
            (Value::Float(1.0), Value::Int(3)),
            (
                Value::Quaternion([0.0; 4]),
                Value::Quaternion([0.0, 0.0, 0.0, 1.0]),
            ),
        ];
        for (a, b) in pairs {
            assert_eq!(interpolate(&a, &b, 0.5), None, "{a:?} to {b:?}");
        }
    }

    #[test]
    fn a_near_zero_axis_is_interpolated_component_by_component() {
        let flat = |length| Value::Basis([1.0, 0.0, 0.0, 0.0, 0.0, length, 0.0, -1e10, 0.0]);
        let halfway = interpolate(&flat(2e-22), &flat(4e-22), 0.5);
        let Some(Value::Basis(halfway)) = halfway else {
            panic!("{halfway:?}")
        };
        assert!((halfway[5] - 3e-22).abs() < 1e-24, "{halfway:?}");
    }

    #[test]
    fn a_sheared_basis_is_interpolated_component_by_component() {
        let flat = Value::Basis([0.0; 9]);
        let sheared = Value::Basis([1.0, 0.0, 0.0, 1.0, 1.0, 0.0, 0.0, 0.0, 1.0]);
        let halfway = Value::Basis([0.5, 0.0, 0.0, 0.5, 0.5, 0.0, 0.0, 0.0, 0.5]);
        assert_eq!(interpolate(&flat, &sheared, 0.5), Some(halfway));
    }
}
