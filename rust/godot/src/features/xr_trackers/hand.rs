//! A player's `XRHandTracker`.

use godot::{
    classes::{
        XrHandTracker, XrPositionalTracker,
        xr_hand_tracker::{HandJoint, HandJointFlags, HandTrackingSource},
        xr_positional_tracker::TrackerHand,
    },
    obj::EngineEnum,
    prelude::*,
};
use synced_capture::details::{HAND_JOINTS, Hand, PALM, compose};
use synced_protocol::{
    id::{NodeId, PlayerId},
    input::Pose,
};

use super::{
    output::{DEFAULT_POSE, Motion, Output},
    shape,
};
use crate::{engine::raw, tracker::Tracker};

#[derive(Debug)]
pub(super) struct HandTracker {
    tracker: Gd<XrHandTracker>,
    /// The same tracker, cast only once.
    positional: Gd<XrPositionalTracker>,
    is_left: bool,
    hand: Hand,
    /// What `hand` was made from: a node, the revision of its details, the grip and the trigger.
    made_from: Option<(NodeId, u64, f32, f32)>,
    /// The pose of the tracked node, in meters.
    root: Pose,
}

impl HandTracker {
    pub(super) fn new(player: PlayerId, is_left: bool, output: &mut Output) -> Self {
        let (part, side) = if is_left {
            ("left_hand", TrackerHand::LEFT)
        } else {
            ("right_hand", TrackerHand::RIGHT)
        };
        let mut tracker = output.add(XrHandTracker::new_gd(), player, part);
        tracker.set_tracker_hand(side);
        tracker.set_has_tracking_data(true);
        let flags = HandJointFlags::ORIENTATION_VALID
            | HandJointFlags::ORIENTATION_TRACKED
            | HandJointFlags::POSITION_VALID
            | HandJointFlags::POSITION_TRACKED;
        all_joints().for_each(|joint| tracker.set_hand_joint_flags(joint, flags));
        Self {
            positional: tracker.clone().upcast(),
            tracker,
            is_left,
            hand: Hand::holding(is_left, 0.0, 0.0),
            made_from: None,
            root: Pose::default(),
        }
    }

    pub(super) const fn joints(&self) -> &Hand {
        &self.hand
    }

    pub(super) fn update(&mut self, node: NodeId, source: &Tracker, output: &mut Output) {
        let Some(frame) = source.displayed() else {
            return;
        };
        let (details, controls) = (source.details(), &source.latest().controls);
        let root = Pose {
            position: frame.position / details.scale,
            orientation: frame.orientation,
        };
        let made_from = Some((node, details.revision, controls.grip, controls.trigger));
        if made_from != self.made_from {
            let (hand, kind) = match details.hand {
                Some(hand) => (hand, HandTrackingSource::UNOBSTRUCTED),
                None => (
                    Hand::holding(self.is_left, controls.grip, controls.trigger),
                    HandTrackingSource::CONTROLLER,
                ),
            };
            self.tracker.set_hand_tracking_source(kind);
            if self.made_from.is_none() || hand.radii != self.hand.radii {
                for (joint, radius) in all_joints().zip(hand.radii) {
                    self.tracker.set_hand_joint_radius(joint, radius);
                }
            }
            shape::keep(self.tracker.instance_id(), &hand);
            (self.hand, self.made_from) = (hand, made_from);
        } else if root == self.root && !output.has_viewer_changed() {
            return;
        }
        self.root = root;
        raw::set_hand_joints(&self.tracker, &self.hand.transforms(root));
        let motion = Motion {
            pose: compose(root, self.hand.joints[PALM]),
            scale: details.scale,
            linear_velocity: frame.linear_velocity / details.scale,
            angular_velocity: frame.angular_velocity,
        };
        output.set_pose(self.positional.clone(), DEFAULT_POSE, Some(motion));
    }

    pub(super) fn remove(mut self, output: &mut Output) {
        shape::forget(self.tracker.instance_id());
        self.tracker.set_has_tracking_data(false);
        output.remove(Some(self.tracker));
    }
}

fn all_joints() -> impl Iterator<Item = HandJoint> {
    (0..HAND_JOINTS as i32).map(HandJoint::from_ord)
}
