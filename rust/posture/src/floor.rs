//! Keeps joints above the floor.

use glam::{Quat, Vec3};

use crate::{
    math::{arc, flat, other_side},
    proportions::joint_circle,
};

/// The height of a knee, an elbow or a shoulder that rests on the floor.
pub(crate) const JOINT_HEIGHT: f32 = 0.065;
/// The height of the spine, the skull's base and the hip joints when they rest on the floor.
pub(crate) const TRUNK_HEIGHT: f32 = 0.12;

/// The least rotation after which a bone rises by at least `rise`, as far as its length allows.
pub(crate) fn raise(bone: Vec3, rise: f32) -> Quat {
    raise_toward(bone, rise, bone)
}

/// Like [`raise`], with the horizontal direction that the bone takes.
pub(crate) fn raise_toward(bone: Vec3, rise: f32, direction: Vec3) -> Quat {
    if bone.y >= rise {
        return Quat::IDENTITY;
    }
    let level = flat(direction).normalize_or(Vec3::Z) * other_side(bone.length(), rise);
    arc(bone, level.with_y(rise))
}

/// The pole of a limb that spans `offset` from `root`, and bends toward the unit vector `bend`.
///
/// The middle joint lies on a circle around the limb's axis, and moves along it to clear the floor,
/// on the side of `escape`.
pub(crate) fn pole(
    root: Vec3,
    offset: Vec3,
    [upper, lower]: [f32; 2],
    mut bend: Vec3,
    escape: Vec3,
) -> Vec3 {
    let (center, radius) = joint_circle(offset, [upper, lower]);
    let (center, axis) = (root + center, offset.normalize());
    let up = Vec3::Y.reject_from_normalized(axis).normalize_or_zero();
    if center.y + bend.y * radius < JOINT_HEIGHT && up.y * radius > 1e-3 {
        let rise = ((JOINT_HEIGHT - center.y) / (up.y * radius)).clamp(-1.0, 1.0);
        let across = axis.cross(up);
        bend = up * rise + across * other_side(1.0, rise).copysign(across.dot(escape));
    }
    center + bend * (upper + lower)
}
