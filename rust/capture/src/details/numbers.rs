//! Arithmetic on poses, and their conversion to and from integers.

use glam::{IVec3, Quat, Vec3};
use synced_protocol::input::{Detail, Pose};

/// The step of a joint's rotation. Three rounded components err by at most 0.87 steps.
pub(super) const DEGREE: f32 = 1.0_f32.to_radians();

/// Converts a pose from the space of `parent` to the space that `parent` is in.
pub fn compose(parent: Pose, pose: Pose) -> Pose {
    Pose {
        position: parent.position + parent.orientation * pose.position,
        orientation: parent.orientation * pose.orientation,
    }
}

/// Expresses `pose` relative to `from`.
pub fn relative(from: Pose, pose: Pose) -> Pose {
    let back = from.orientation.inverse();
    Pose {
        position: back * (pose.position - from.position),
        orientation: (back * pose.orientation).normalize(),
    }
}

pub(super) fn blend(a: Pose, b: Pose, weight: f32) -> Pose {
    Pose {
        position: a.position.lerp(b.position, weight),
        orientation: a.orientation.lerp(b.orientation, weight),
    }
}

/// Rounds a vector to steps, within the range of a detail's numbers. NaN becomes zero.
pub(super) fn steps(vector: Vec3, step: f32) -> IVec3 {
    let limit = IVec3::splat(16_000);
    (vector / step).round().as_ivec3().clamp(-limit, limit)
}

pub(super) fn rotation_steps(rotation: Quat, step: f32) -> IVec3 {
    let shortest = if rotation.w < 0.0 {
        -rotation
    } else {
        rotation
    };
    steps(shortest.to_scaled_axis(), step)
}

pub(super) fn rotation(steps: IVec3, step: f32) -> Quat {
    Quat::from_scaled_axis(steps.as_vec3() * step)
}

/// Returns a number of a detail, or zero if it has too few.
pub(super) fn number(detail: &Detail, index: usize) -> i32 {
    detail
        .numbers()
        .get(index)
        .map_or(0, |number| (*number).into())
}

/// Returns three numbers that are `stride` apart.
pub(super) fn vector(detail: &Detail, (first, stride): (usize, usize)) -> IVec3 {
    IVec3::from_array([0, 1, 2].map(|axis| number(detail, first + axis * stride)))
}

/// Stores what [`vector`] returns.
pub(super) fn put(numbers: &mut [i32], (first, stride): (usize, usize), vector: IVec3) {
    for axis in 0..3 {
        numbers[first + axis * stride] = vector[axis];
    }
}
