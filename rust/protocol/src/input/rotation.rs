//! Rotations as Gibbs vectors, in arithmetic that gives the same bits on every machine.
//!
//! A Gibbs vector is the axis times the tangent of half the angle, which avoids computing sines.
//! The angle between two orientations is at most twice the distance between their Gibbs vectors.

use glam::Quat;

/// Rotates `orientation`, of any length, by the Gibbs vector `rotation` in the parent's space. The
/// result is not normalized.
#[inline]
pub(super) fn apply_rotation(orientation: [f64; 4], rotation: [f64; 3]) -> [f64; 4] {
    let [x, y, z, w] = orientation;
    let [a, b, c] = rotation;
    [
        x + a * w + b * z - c * y,
        y + b * w + c * x - a * z,
        z + c * w + a * y - b * x,
        w - a * x - b * y - c * z,
    ]
}

/// Returns the Gibbs vector from one orientation to another. It is infinite for a 180° rotation.
#[inline]
pub(super) fn rotation_between(from: [f64; 4], to: [f64; 4]) -> [f64; 3] {
    let [a, b, c, d] = from;
    let [x, y, z, w] = to;
    let one_over = 1.0 / (w * d + x * a + y * b + z * c);
    [
        (x * d - w * a - y * c + z * b) * one_over,
        (y * d - w * b - z * a + x * c) * one_over,
        (z * d - w * c - x * b + y * a) * one_over,
    ]
}

/// Converts an axis scaled by the half angle to a Gibbs vector, using a third-order approximation.
/// Accurate to 1e-5 for half angles below 0.1 radians.
#[inline]
pub(super) fn rotation_from_half_angle(half_angle: [f64; 3]) -> [f64; 3] {
    let [a, b, c] = half_angle;
    let longer = 1.0 + (a * a + b * b + c * c) / 3.0;
    [a * longer, b * longer, c * longer]
}

/// Replaces an invalid orientation by the identity.
pub(super) fn valid_or_identity(orientation: Quat) -> [f64; 4] {
    if orientation.is_finite() && orientation.to_array() != [0.0; 4] {
        orientation.to_array().map(f64::from)
    } else {
        [0.0, 0.0, 0.0, 1.0]
    }
}

#[inline]
pub(super) fn normalized(quaternion: [f64; 4]) -> [f64; 4] {
    let [x, y, z, w] = quaternion;
    let one_over = 1.0 / (x * x + y * y + z * z + w * w).sqrt();
    [x * one_over, y * one_over, z * one_over, w * one_over]
}

#[cfg(test)]
mod tests {
    use glam::{DQuat, DVec3};
    use proptest::prelude::*;

    use super::*;

    fn any_rotation() -> impl Strategy<Value = DQuat> {
        prop::array::uniform4(-1.0..1.0_f64)
            .prop_filter("not zero", |raw| raw.iter().any(|c| c.abs() > 1e-3))
            .prop_map(|raw| DQuat::from_array(raw).normalize())
    }

    fn radians_between(a: DQuat, b: DQuat) -> f64 {
        2.0 * (a.inverse() * b).xyz().length().asin()
    }

    proptest! {
        #[test]
        fn rotating_by_the_difference_gives_the_other_orientation(
            from in any_rotation(),
            to in any_rotation(),
        ) {
            prop_assume!(from.dot(to).abs() > 1e-6);
            let rotation = rotation_between(from.to_array(), to.to_array());
            let there = normalized(apply_rotation(from.to_array(), rotation));
            prop_assert!(radians_between(DQuat::from_array(there), to) < 1e-9);
        }

        #[test]
        fn rotations_below_a_fifth_of_a_radian_are_accurate_to_five_decimals(
            from in any_rotation(),
            axis in prop::array::uniform3(-1.0..1.0_f64),
            angle in 0.0..0.2_f64,
        ) {
            let axis = DVec3::from_array(axis);
            prop_assume!(axis.length() > 1e-3);
            let angles = axis.normalize() * angle;
            let there = normalized(
                apply_rotation(from.to_array(), rotation_from_half_angle((angles / 2.0).to_array()))
            );
            let wanted = DQuat::from_scaled_axis(angles) * from;
            prop_assert!(radians_between(DQuat::from_array(there), wanted) < 1e-5);
        }

        #[test]
        fn angles_are_at_most_twice_the_distance_of_gibbs_vectors(
            from in any_rotation(),
            rotation in prop::array::uniform3(-2.0..2.0_f64),
            off in prop::array::uniform3(-0.01..0.01_f64),
        ) {
            let near = std::array::from_fn(|axis| rotation[axis] + off[axis]);
            let [a, b] = [rotation, near].map(
                |rotation| normalized(apply_rotation(from.to_array(), rotation))
            );
            let apart = radians_between(DQuat::from_array(a), DQuat::from_array(b));
            prop_assert!(apart <= 2.0 * DVec3::from_array(off).length() + 1e-9);
        }
    }

    #[test]
    fn an_invalid_orientation_becomes_the_identity() {
        for raw in [[0.0; 4], [f32::NAN; 4], [f32::INFINITY, 0.0, 0.0, 1.0]] {
            assert_eq!(
                valid_or_identity(Quat::from_array(raw)),
                [0.0, 0.0, 0.0, 1.0]
            );
        }
    }
}
