//! An arm or a leg: two bones with a hinge between them, and a hand or a foot.

use std::f32::consts::{FRAC_PI_2, PI};

use glam::{Mat3, Quat, Vec2, Vec3};
use godot::{classes::Skeleton3D, prelude::*};

use super::bone::{Bone, FACING, SIDES};
use crate::engine::math::vec3;

/// The share of a small twist of the hand that the forearm follows, so that the wrist keeps its
/// volume.
const FOREARM_TWIST: f32 = 0.7;

/// Each bone has its +Y axis toward the next one.
#[derive(Debug)]
pub(super) struct Limb {
    bones: [Bone; 3],
    lengths: [f32; 2],
    /// The middle bone's local rotation in a straight limb. It bends toward its +Z axis.
    straight: Quat,
    twist: f32,
}

/// What a limb reaches for, in the model's units and with the axes of the play area.
#[derive(Debug, Clone, Copy)]
pub(super) struct Goal {
    pub target: Vec3,
    /// The point toward which the elbow or the knee bends.
    pub pole: Vec3,
    /// The rotation of the hand or the foot.
    pub end: Quat,
    /// The factor on the lengths of both bones.
    pub stretch: f32,
}

impl Limb {
    pub(super) fn arm(skeleton: &Gd<Skeleton3D>, side: usize) -> Self {
        let names = ["UpperArm", "LowerArm", "Hand"];
        Self {
            twist: FOREARM_TWIST,
            ..Self::new(skeleton, side, names, [-FRAC_PI_2, FRAC_PI_2][side])
        }
    }

    pub(super) fn leg(skeleton: &Gd<Skeleton3D>, side: usize) -> Self {
        Self::new(skeleton, side, ["UpperLeg", "LowerLeg", "Foot"], PI)
    }

    fn new(skeleton: &Gd<Skeleton3D>, side: usize, names: [&str; 3], roll: f32) -> Self {
        let bones = names.map(|name| Bone::find(skeleton, &format!("{}{name}", SIDES[side])));
        Self {
            bones,
            lengths: [0, 1].map(|bone| bones[bone].position.distance(bones[bone + 1].position)),
            straight: Quat::from_rotation_y(roll),
            twist: 0.0,
        }
    }

    pub(super) fn joints(&self) -> [Vec3; 3] {
        self.bones.map(|bone| bone.position)
    }

    pub(super) const fn end_bone(&self) -> &Bone {
        &self.bones[2]
    }

    /// Poses the limb below a bone whose rotation in the play area is `parent`.
    pub(super) fn reach(&self, skeleton: &mut Gd<Skeleton3D>, parent: Quat, goal: &Goal) {
        let root = FACING * vec3(skeleton.get_bone_global_pose(self.bones[0].index).origin);
        let lengths = self.lengths.map(|length| length * goal.stretch);
        let [upper, lower] = bend(goal.target - root, goal.pole - root, lengths);
        let upper = upper * self.straight.conjugate();
        let wrist = lower.conjugate() * goal.end * self.straight;
        // The sine of the twist, which unlike the angle does not jump at half a turn.
        let lower = lower * Quat::from_rotation_y(self.twist * 2.0 * wrist.y * wrist.w);
        self.bones[0].orient(skeleton, parent, upper);
        self.bones[1].orient(skeleton, upper, lower);
        self.bones[2].orient(skeleton, lower, goal.end);
        // Unlike longer offsets, a scale also resizes the mesh. The end bone keeps its size.
        if goal.stretch != 1.0 {
            skeleton.set_bone_pose_scale(self.bones[0].index, Vector3::splat(goal.stretch));
            skeleton.set_bone_pose_scale(self.bones[2].index, Vector3::splat(goal.stretch.recip()));
        }
    }
}

/// The rotations of two bones that lead from the origin toward `target`, with their joint toward
/// `pole`. Both have the joint's axis as +X.
fn bend(target: Vec3, pole: Vec3, [upper, lower]: [f32; 2]) -> [Quat; 2] {
    let along = target.normalize_or(Vec3::NEG_Y);
    let hinge = pole.cross(along).reject_from_normalized(along);
    let hinge = (hinge.try_normalize()).unwrap_or_else(|| along.any_orthonormal_vector());
    let plane = Quat::from_mat3(&Mat3::from_cols(hinge, along, hinge.cross(along)));
    let distance = target.length().max(f32::EPSILON).min(upper + lower);
    // The joint's position along the line to the target, and beside it.
    let ahead = (distance * distance + upper * upper - lower * lower) / (2.0 * distance);
    let ahead = ahead.clamp(-upper, upper);
    let aside = (upper * upper - ahead * ahead).sqrt();
    [Vec2::new(ahead, -aside), Vec2::new(distance - ahead, aside)]
        .map(|bone| plane * Quat::from_rotation_x(bone.to_angle()))
}

#[cfg(test)]
mod tests {
    use super::*;

    const LENGTHS: [f32; 2] = [0.3, 0.25];

    /// The positions of the joint and the end.
    fn points(target: Vec3, pole: Vec3) -> [Vec3; 2] {
        let [upper, lower] = bend(target, pole, LENGTHS);
        assert!(upper.is_normalized() && lower.is_normalized());
        assert!((upper * Vec3::X).abs_diff_eq(lower * Vec3::X, 1e-5));
        let joint = upper * Vec3::Y * LENGTHS[0];
        [joint, joint + lower * Vec3::Y * LENGTHS[1]]
    }

    #[test]
    fn a_limb_reaches_its_target_with_the_joint_toward_the_pole() {
        for distance in [0.06, 0.2, 0.4, 0.54] {
            let target = Vec3::new(0.6, 0.0, -0.8) * distance;
            let [joint, end] = points(target, Vec3::NEG_Y + target);
            assert!(end.abs_diff_eq(target, 1e-4), "{distance}: {end}");
            assert!(joint.y < 0.0, "{distance}: {joint}");
        }
    }

    #[test]
    fn a_limb_gets_as_near_as_it_can_to_any_target_with_any_pole() {
        for (distance, reached) in [(0.0, 0.05), (0.01, 0.05), (0.3, 0.3), (9.0, 0.55)] {
            let target = Vec3::NEG_Y * distance;
            for pole in [Vec3::ZERO, target, Vec3::X] {
                let [_, end] = points(target, pole);
                assert!(end.abs_diff_eq(Vec3::NEG_Y * reached, 1e-3), "{end}");
            }
        }
    }
}
