//! Rotation vectors: an axis times an angle, in radians.
//!
//! The left Jacobian of SO(3) maps the derivative of a curve of rotation vectors to its angular
//! velocity, and its inverse maps back (Sola, Deray and Atchuthan, "A micro Lie theory for state
//! estimation in robotics", equations 145 and 146).

use glam::{Quat, Vec3};

/// Below this angle, in radians, Taylor series replace quotients of small numbers.
const SMALL_RAD: f32 = 1e-2;

/// The logarithm: the shortest rotation vector of a rotation.
#[must_use]
pub fn log(rotation: Quat) -> Vec3 {
    let rotation = if rotation.w < 0.0 {
        -rotation
    } else {
        rotation
    };
    let axis = rotation.xyz();
    let sine = axis.length();
    if sine <= f32::EPSILON {
        return 2.0 * axis;
    }
    axis * (2.0 * sine.atan2(rotation.w) / sine)
}

/// The exponential: the rotation of a rotation vector.
#[must_use]
pub fn exp(rotation_vector: Vec3) -> Quat {
    // The axis cannot be recovered if the squared length is subnormal.
    if rotation_vector.length_squared() < f32::MIN_POSITIVE {
        return Quat::IDENTITY;
    }
    Quat::from_scaled_axis(rotation_vector)
}

/// Returns the rotation vector from one orientation to another, along the shortest path.
#[must_use]
pub fn rotation_vector_between(from: Quat, to: Quat) -> Vec3 {
    log(to * from.conjugate())
}

/// The angle between two orientations.
#[must_use]
pub fn angle_between(a: Quat, b: Quat) -> f32 {
    rotation_vector_between(a, b).length()
}

/// Returns the angular velocity of a changing `rotation_vector` whose derivative is `rate`.
pub(super) fn angular_velocity(rotation_vector: Vec3, rate: Vec3) -> Vec3 {
    let squared = rotation_vector.length_squared();
    let angle = squared.sqrt();
    let (first, second) = if angle < SMALL_RAD {
        (0.5 - squared / 24.0, 1.0 / 6.0 - squared / 120.0)
    } else {
        let (sine, cosine) = angle.sin_cos();
        ((1.0 - cosine) / squared, (angle - sine) / (squared * angle))
    };
    let once = rotation_vector.cross(rate);
    rate + first * once + second * rotation_vector.cross(once)
}

/// The inverse of [`angular_velocity`], for rotations below a full turn.
pub(super) fn rate(rotation_vector: Vec3, angular_velocity: Vec3) -> Vec3 {
    let squared = rotation_vector.length_squared();
    let angle = squared.sqrt();
    let second = if angle < SMALL_RAD {
        1.0 / 12.0 + squared / 720.0
    } else {
        1.0 / squared - 1.0 / (2.0 * angle * (angle / 2.0).tan())
    };
    let once = rotation_vector.cross(angular_velocity);
    angular_velocity - 0.5 * once + second * rotation_vector.cross(once)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn vector(max: f32) -> impl Strategy<Value = Vec3> {
        [-1.0_f32..1.0, -1.0_f32..1.0, -1.0_f32..1.0]
            .prop_map(move |raw| Vec3::from_array(raw) * max / 3.0_f32.sqrt())
    }

    proptest! {
        #[test]
        fn log_is_the_inverse_of_exp_below_half_a_turn(rotation_vector in vector(3.1)) {
            prop_assert!(log(exp(rotation_vector)).distance(rotation_vector) < 2e-5);
            prop_assert!(log(-exp(rotation_vector)).distance(rotation_vector) < 2e-5);
        }

        #[test]
        fn rate_is_the_inverse_of_angular_velocity(
            rotation_vector in vector(3.1),
            velocity in vector(50.0),
        ) {
            let back = angular_velocity(rotation_vector, rate(rotation_vector, velocity));
            prop_assert!(back.distance(velocity) < 1e-3, "{back} for {velocity}");
        }

        #[test]
        fn the_angular_velocity_is_the_derivative_of_the_rotation(
            rotation_vector in vector(3.0),
            rate in vector(2.0),
        ) {
            let step = 1e-2_f32;
            let ahead =
                exp(rotation_vector + rate * step) * exp(rotation_vector - rate * step).conjugate();
            let measured = log(ahead) / (2.0 * step);
            let found = angular_velocity(rotation_vector, rate);
            prop_assert!(found.distance(measured) < 2e-3, "{found} for {measured}");
        }
    }

    #[test]
    fn tiny_rotations_are_not_rounded_to_zero() {
        let rotation_vector = Vec3::new(0.0, 3e-8, 0.0);
        assert!(log(exp(rotation_vector)).distance(rotation_vector) < 1e-10);
        assert_eq!(log(Quat::IDENTITY), Vec3::ZERO);
    }
}
