//! Applies a solved posture to a skeleton.

use godot::{
    classes::{Skeleton3D, TwoBoneIk3d},
    prelude::*,
};
use synced_posture::{Posture, Proportions, Solution, Tracking};

use super::{
    bone::{Bone, FACING, to_skeleton},
    limb::Limb,
};

/// A smaller change of the calibrated arm length is not applied. It amounts to about a millimeter.
const ARM_SCALE_STEP: f32 = 0.002;

/// A model's body. Its nodes are the skeleton's ancestor and children, and share its lifetime.
#[derive(Debug)]
pub(crate) struct Figure {
    posture: Posture,
    skeleton: Gd<Skeleton3D>,
    /// Gives the model its size.
    stand: Gd<Node3D>,
    ik: Gd<TwoBoneIk3d>,
    hips: Bone,
    spine: [Bone; 3],
    neck: Bone,
    head: Bone,
    shoulders: [Bone; 2],
    toes: [Bone; 2],
    arms: [Limb; 2],
    legs: [Limb; 2],
    scale: f32,
    arm_scale: f32,
}

impl Figure {
    /// Adds four chains to `ik`. Returns `None` if the skeleton's proportions are degenerate.
    pub(crate) fn new(
        skeleton: Gd<Skeleton3D>,
        stand: Gd<Node3D>,
        mut ik: Gd<TwoBoneIk3d>,
    ) -> Option<Self> {
        // Otherwise the modifier measures the bones in every frame.
        ik.set_mutable_bone_axes(false);
        let find = |name| Bone::find(&skeleton, name);
        let [hips, neck, head] = ["Hips", "Neck", "Head"].map(find);
        let spine = ["Spine", "Chest", "UpperChest"].map(find);
        let [eyes, shoulders, toes] =
            ["Eye", "Shoulder", "Toes"].map(|name| Bone::pair(&skeleton, name));
        let arms = [0, 1].map(|side| Limb::arm(&skeleton, &mut ik, side));
        let legs = [0, 1].map(|side| Limb::leg(&skeleton, &mut ik, side));
        let posture = Posture::new(&Proportions {
            eyes: eyes[0].position.midpoint(eyes[1].position),
            hips: hips.position,
            spine: spine.map(|bone| bone.position),
            neck: neck.position,
            head: head.position,
            shoulders: shoulders.map(|bone| bone.position),
            arms: arms.each_ref().map(Limb::joints),
            legs: legs.each_ref().map(Limb::joints),
            toes: toes.map(|bone| bone.position),
        })?;
        Some(Self {
            posture,
            skeleton,
            stand,
            ik,
            hips,
            spine,
            neck,
            head,
            shoulders,
            toes,
            arms,
            legs,
            scale: 1.0,
            arm_scale: 1.0,
        })
    }

    pub(crate) const fn posture(&mut self) -> &mut Posture {
        &mut self.posture
    }

    /// Makes the skeleton run its modifiers, after all `_process()` calls of this frame.
    pub(crate) fn request_update(&mut self, delta: f64) {
        self.skeleton.advance(delta);
    }

    /// Poses the torso, and sets the goals of the limbs.
    pub(crate) fn pose(&mut self, tracking: &Tracking, delta: f32) {
        if !self.ik.is_instance_valid() || !self.stand.is_instance_valid() {
            return;
        }
        let solved = self.posture.solve(tracking, delta);
        self.resize(&solved);
        let skeleton = &mut self.skeleton;
        let position = to_skeleton(solved.hips.position, self.scale);
        skeleton.set_bone_pose_position(self.hips.index, position);
        let hips = self.hips.turn(skeleton, FACING, solved.hips.rotation);
        let mut chest = hips;
        for (bone, by) in self.spine.iter().zip(solved.spine) {
            chest = bone.turn(skeleton, chest, by);
        }
        let neck = self.neck.turn(skeleton, chest, solved.neck);
        self.head.turn(skeleton, neck, solved.head);
        for side in 0..2 {
            let (arm, leg) = (&solved.arms[side], &solved.legs[side]);
            let shoulder = self.shoulders[side].turn(skeleton, chest, solved.shoulders[side]);
            self.arms[side].resize_pose(skeleton, self.arm_scale);
            self.arms[side].aim(skeleton, shoulder, arm, arm.target.rotation, self.scale);
            let foot = leg.target.rotation * self.legs[side].end_bone().rotation;
            self.legs[side].aim(skeleton, hips, leg, foot, self.scale);
            self.toes[side].turn(skeleton, foot, solved.toes[side]);
        }
    }

    /// Completes the pose after the limbs have been bent.
    pub(crate) fn finish(&mut self, shows_hands: bool) {
        for limb in self.arms.iter().chain(&self.legs) {
            limb.finish(&mut self.skeleton);
        }
        for arm in &self.arms {
            arm.resize_mesh(&mut self.skeleton, self.arm_scale);
            if !shows_hands {
                arm.end_bone().hide(&mut self.skeleton);
            }
        }
    }

    fn resize(&mut self, solved: &Solution) {
        if solved.scale != self.scale {
            self.scale = solved.scale;
            self.stand.set_scale(Vector3::splat(self.scale));
        }
        if (solved.arm_scale - self.arm_scale).abs() > ARM_SCALE_STEP {
            self.arm_scale = solved.arm_scale;
            for arm in &self.arms {
                arm.resize_rests(&mut self.skeleton, self.arm_scale);
            }
            self.ik.reset();
        }
    }
}
