//! An arm or a leg, which Godot's `TwoBoneIK3D` bends.

use std::f32::consts::{FRAC_PI_2, PI};

use glam::{Mat3, Quat, Vec3};
use godot::{
    classes::{Skeleton3D, TwoBoneIk3d},
    prelude::*,
};

use super::bone::{Bone, FACING, SIDES, to_skeleton};
use crate::engine::math::{self, quaternion, vec3};

/// The share of a small twist of the hand that the forearm follows, so that the wrist keeps its
/// volume.
const FOREARM_TWIST: f32 = 0.7;

#[derive(Debug)]
pub(super) struct Limb {
    bones: [Bone; 3],
    /// The local rests of the middle and the end bone.
    rests: [Transform3D; 2],
    /// The middle bone's local rotation in a straight limb. It bends toward its +Z axis.
    straight: Quat,
    twist: f32,
    target: Gd<Node3D>,
    pole: Gd<Node3D>,
    /// The end bone's rotation in the skeleton.
    end: Quat,
}

impl Limb {
    pub(super) fn arm(skeleton: &Gd<Skeleton3D>, ik: &mut Gd<TwoBoneIk3d>, side: usize) -> Self {
        let names = ["UpperArm", "LowerArm", "Hand"];
        Self {
            twist: FOREARM_TWIST,
            ..Self::new(skeleton, ik, side, names, [-FRAC_PI_2, FRAC_PI_2][side])
        }
    }

    pub(super) fn leg(skeleton: &Gd<Skeleton3D>, ik: &mut Gd<TwoBoneIk3d>, side: usize) -> Self {
        Self::new(skeleton, ik, side, ["UpperLeg", "LowerLeg", "Foot"], PI)
    }

    fn new(
        skeleton: &Gd<Skeleton3D>,
        ik: &mut Gd<TwoBoneIk3d>,
        side: usize,
        names: [&str; 3],
        roll: f32,
    ) -> Self {
        let bones = names.map(|name| Bone::find(skeleton, &format!("{}{name}", SIDES[side])));
        let [(target, target_path), (pole, pole_path)] = [(); 2].map(|()| {
            let mut marker = Node3D::new_alloc();
            // With physics interpolation, the modifier would read a visible node a frame late.
            marker.hide();
            ik.add_child(&marker);
            let path = ik.get_path_to(&marker);
            (marker, path)
        });
        let chain = ik.get_setting_count();
        ik.set_setting_count(chain + 1);
        ik.set_root_bone(chain, bones[0].index);
        ik.set_middle_bone(chain, bones[1].index);
        ik.set_end_bone(chain, bones[2].index);
        ik.set_target_node(chain, &target_path);
        ik.set_pole_node(chain, &pole_path);
        Self {
            bones,
            rests: [1, 2].map(|joint| skeleton.get_bone_rest(bones[joint].index)),
            straight: Quat::from_rotation_y(roll),
            twist: 0.0,
            target,
            pole,
            end: Quat::IDENTITY,
        }
    }

    pub(super) fn joints(&self) -> [Vec3; 3] {
        self.bones.map(|bone| bone.position)
    }

    pub(super) const fn end_bone(&self) -> &Bone {
        &self.bones[2]
    }

    /// Scales the rests, from which the modifier takes the lengths.
    pub(super) fn resize_rests(&self, skeleton: &mut Gd<Skeleton3D>, factor: f32) {
        for (bone, rest) in self.bones[1..].iter().zip(&self.rests) {
            skeleton.set_bone_rest(
                bone.index,
                Transform3D::new(rest.basis, rest.origin * factor),
            );
        }
    }

    pub(super) fn resize_pose(&self, skeleton: &mut Gd<Skeleton3D>, factor: f32) {
        for (bone, rest) in self.bones[1..].iter().zip(&self.rests) {
            skeleton.set_bone_pose_position(bone.index, rest.origin * factor);
        }
    }

    /// Replaces the longer offsets, which the modifier needs, with a scale, which also resizes the
    /// mesh. Otherwise the joints would open. The end bone keeps its size.
    pub(super) fn resize_mesh(&self, skeleton: &mut Gd<Skeleton3D>, factor: f32) {
        self.resize_pose(skeleton, 1.0);
        skeleton.set_bone_pose_scale(self.bones[0].index, Vector3::splat(factor));
        skeleton.set_bone_pose_scale(self.bones[2].index, Vector3::splat(factor.recip()));
    }

    /// Points the straight limb at its target, with the elbow or knee toward the pole. The modifier
    /// keeps that roll, so the joint bends like a hinge. All arguments are in the play area.
    pub(super) fn aim(
        &mut self,
        skeleton: &mut Gd<Skeleton3D>,
        parent: Quat,
        goal: &synced_posture::Limb,
        end: Quat,
        scale: f32,
    ) {
        let target = to_skeleton(goal.target.position, scale);
        let pole = to_skeleton(goal.pole, scale);
        self.target.set_position(target);
        self.pole.set_position(pole);
        self.end = FACING * end;
        let root = skeleton.get_bone_global_pose(self.bones[0].index).origin;
        let along = vec3(target - root).normalize_or_zero();
        if let Some(hinge) = along.cross(vec3(root - pole)).try_normalize() {
            let middle = Quat::from_mat3(&Mat3::from_cols(hinge, along, hinge.cross(along)));
            self.bones[0].orient(
                skeleton,
                FACING * parent,
                middle * self.straight.conjugate(),
            );
            skeleton.set_bone_pose_rotation(self.bones[1].index, quaternion(self.straight));
        }
    }

    /// Turns the hand or foot, after the modifier has placed it.
    pub(super) fn finish(&self, skeleton: &mut Gd<Skeleton3D>) {
        let index = self.bones[1].index;
        let mut middle = math::rotation(skeleton.get_bone_global_pose(index).basis);
        if self.twist > 0.0 {
            let bend = middle.conjugate() * self.end * self.straight;
            // The sine of the twist, which unlike the angle does not jump at half a turn.
            let roll = Quat::from_rotation_y(self.twist * 2.0 * bend.y * bend.w);
            let local = skeleton.get_bone_pose_rotation(index);
            skeleton.set_bone_pose_rotation(index, local * quaternion(roll));
            middle *= roll;
        }
        self.bones[2].orient(skeleton, middle, self.end);
    }
}
