//! The rotations of a hand tracker's joints. Those of the players' trackers are also kept here,
//! because reading them back from the engine takes two calls per joint.

use std::{array, cell::RefCell, collections::BTreeMap};

use glam::Quat;
use godot::{
    classes::{
        XrHandTracker,
        xr_hand_tracker::{HandJoint, HandJointFlags},
    },
    obj::{EngineBitfield, EngineEnum},
    prelude::*,
};
use synced_capture::details::{HAND_JOINTS, Hand};

use crate::engine::math;

/// The rotation of each tracked joint. All are in the same space, which can be any.
pub(crate) type HandShape = [Option<Quat>; HAND_JOINTS];

thread_local! {
    static SHAPES: RefCell<BTreeMap<InstanceId, [Quat; HAND_JOINTS]>> = RefCell::default();
}

/// Returns `None` if the tracker has no data. It may be a player's, or one that the game has made.
pub(crate) fn hand_shape(tracker: &Gd<XrHandTracker>) -> Option<HandShape> {
    let id = tracker.instance_id_unchecked();
    let kept = SHAPES.with_borrow(|shapes| Some(shapes.get(&id)?.map(Some)));
    kept.or_else(|| tracker.get_has_tracking_data().then(|| read(tracker)))
}

pub(super) fn keep(tracker: InstanceId, hand: &Hand) {
    let rotations = hand.joints.map(|joint| joint.orientation);
    SHAPES.with_borrow_mut(|shapes| shapes.insert(tracker, rotations));
}

pub(super) fn forget(tracker: InstanceId) {
    SHAPES.with_borrow_mut(|shapes| shapes.remove(&tracker));
}

fn read(tracker: &Gd<XrHandTracker>) -> HandShape {
    array::from_fn(|index| {
        let joint = HandJoint::from_ord(index as i32);
        let flags = tracker.get_hand_joint_flags(joint);
        let is_valid = flags.is_set(HandJointFlags::ORIENTATION_VALID);
        is_valid.then(|| math::rotation(tracker.get_hand_joint_transform(joint).basis))
    })
}
