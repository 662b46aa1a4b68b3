//! Applies a solved posture to a skeleton.

use godot::{
    classes::{Skeleton3D, XrHandTracker},
    prelude::*,
};
use synced_posture::{Posture, Proportions, Tracking};

use super::{
    bone::{Bone, FACING},
    fingers::Fingers,
    limb::{Goal, Limb},
};
use crate::engine::math;

/// A model's body. It shares the lifetime of its skeleton.
#[derive(Debug)]
pub(crate) struct Figure {
    posture: Posture,
    skeleton: Gd<Skeleton3D>,
    /// Gives the model its size.
    stand: Gd<Node3D>,
    hips: Bone,
    spine: [Bone; 3],
    neck: Bone,
    head: Bone,
    shoulders: [Bone; 2],
    toes: [Bone; 2],
    arms: [Limb; 2],
    legs: [Limb; 2],
    fingers: [Fingers; 2],
    scale: f32,
}

impl Figure {
    /// Returns `None` if the skeleton's proportions are degenerate.
    pub(crate) fn new(skeleton: Gd<Skeleton3D>, stand: Gd<Node3D>) -> Option<Self> {
        let find = |name| Bone::find(&skeleton, name);
        let [hips, neck, head] = ["Hips", "Neck", "Head"].map(find);
        let spine = ["Spine", "Chest", "UpperChest"].map(find);
        let [eyes, shoulders, toes] =
            ["Eye", "Shoulder", "Toes"].map(|name| Bone::pair(&skeleton, name));
        let arms = [0, 1].map(|side| Limb::arm(&skeleton, side));
        let legs = [0, 1].map(|side| Limb::leg(&skeleton, side));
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
            fingers: [0, 1].map(|side| Fingers::new(&skeleton, side)),
            skeleton,
            stand,
            hips,
            spine,
            neck,
            head,
            shoulders,
            toes,
            arms,
            legs,
            scale: 1.0,
        })
    }

    pub(crate) const fn posture(&mut self) -> &mut Posture {
        &mut self.posture
    }

    /// Makes the skeleton run its modifiers, after all `_process()` calls of this frame.
    pub(crate) fn request_update(&mut self, delta: f64) {
        self.skeleton.advance(delta);
    }

    /// Poses everything but the fingers and the face.
    pub(crate) fn pose(&mut self, tracking: &Tracking, delta: f32) {
        if !self.stand.is_instance_valid() {
            return;
        }
        let solved = self.posture.solve(tracking, delta);
        if solved.scale != self.scale {
            self.scale = solved.scale;
            self.stand.set_scale(Vector3::splat(self.scale));
        }
        let goal = |limb: &synced_posture::Limb, end, stretch| Goal {
            target: limb.target.position / solved.scale,
            pole: limb.pole / solved.scale,
            end,
            stretch,
        };
        let skeleton = &mut self.skeleton;
        let position = math::vector3(FACING * solved.hips.position / solved.scale);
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
            let hand = goal(arm, arm.target.rotation, solved.arm_scale);
            self.arms[side].reach(skeleton, shoulder, &hand);
            let foot = leg.target.rotation * self.legs[side].end_bone().rotation;
            self.legs[side].reach(skeleton, hips, &goal(leg, foot, 1.0));
            self.toes[side].turn(skeleton, foot, solved.toes[side]);
        }
    }

    pub(crate) fn pose_fingers(&mut self, side: usize, tracker: Option<&Gd<XrHandTracker>>) {
        self.fingers[side].pose(&self.skeleton, tracker);
    }

    pub(crate) fn hide_hands(&mut self) {
        for arm in &self.arms {
            arm.end_bone().hide(&mut self.skeleton);
        }
    }
}
