//! The fingers of a hand, which follow an `XRHandTracker`.

use godot::{
    classes::{Skeleton3D, XrHandTracker},
    prelude::*,
};
use synced_capture::details::{HAND_JOINTS, PALM};

use super::bone::SIDES;
use crate::{
    engine::{math, raw},
    features::xr_trackers::hand_shape,
};

/// The bones of a tracker's joints, without their side.
const BONES: [&str; HAND_JOINTS] = [
    "Palm",
    "Hand",
    "ThumbMetacarpal",
    "ThumbProximal",
    "ThumbDistal",
    "ThumbTip",
    "IndexMetacarpal",
    "IndexProximal",
    "IndexIntermediate",
    "IndexDistal",
    "IndexTip",
    "MiddleMetacarpal",
    "MiddleProximal",
    "MiddleIntermediate",
    "MiddleDistal",
    "MiddleTip",
    "RingMetacarpal",
    "RingProximal",
    "RingIntermediate",
    "RingDistal",
    "RingTip",
    "LittleMetacarpal",
    "LittleProximal",
    "LittleIntermediate",
    "LittleDistal",
    "LittleTip",
];

#[derive(Debug)]
pub(super) struct Fingers {
    joints: Vec<Joint>,
    /// The bones and their local rotations. They last while the tracker has no data.
    rotations: Vec<(i32, Quaternion)>,
}

/// A joint below the wrist.
#[derive(Debug)]
struct Joint {
    index: usize,
    /// The joint of the bone's parent. Only a thumb is a child of its metacarpal.
    parent: usize,
    bone: i32,
}

impl Fingers {
    pub(super) fn new(skeleton: &Gd<Skeleton3D>, side: usize) -> Self {
        let bones = BONES.map(|name| skeleton.find_bone(&format!("{}{name}", SIDES[side])));
        let joints = bones.iter().enumerate().filter_map(|(index, &bone)| {
            let above = (bone >= 0).then(|| skeleton.get_bone_parent(bone))?;
            Some(Joint {
                index,
                parent: bones.iter().position(|other| *other == above)?,
                bone,
            })
        });
        Self {
            joints: joints.collect(),
            rotations: Vec::with_capacity(HAND_JOINTS),
        }
    }

    pub(super) fn pose(&mut self, skeleton: &Gd<Skeleton3D>, tracker: Option<&Gd<XrHandTracker>>) {
        let Some(tracker) = tracker else {
            self.rotations.clear();
            return;
        };
        if let Some(shape) = hand_shape(tracker) {
            let joints = self.joints.iter().filter(|_| shape[PALM].is_some());
            self.rotations.clear();
            self.rotations.extend(joints.filter_map(|joint| {
                let local = shape[joint.parent]?.conjugate() * shape[joint.index]?;
                Some((joint.bone, math::quaternion(local)))
            }));
        }
        raw::set_bone_rotations(skeleton, &self.rotations);
    }
}
