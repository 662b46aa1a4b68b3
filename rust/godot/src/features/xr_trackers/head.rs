//! The trackers whose data travels with a player's head: the body, the face and the eyes.

use godot::{
    classes::{
        XrBodyTracker, XrFaceTracker, XrPositionalTracker,
        xr_body_tracker::{BodyFlags, Joint, JointFlags},
    },
    obj::{EngineBitfield, EngineEnum},
    prelude::*,
};
use synced_capture::details::{
    BODY_JOINTS, Body, Details, FACE_SHAPES, Face, HIPS_AND_FEET, Hand, WRIST, compose, relative,
};
use synced_protocol::{
    id::{NodeId, PlayerId},
    input::Pose,
};

use super::output::{DEFAULT_POSE, Motion, Output};
use crate::{
    engine::{math, raw},
    tracker::Tracker,
};

/// The hands' indices in [`BODY_JOINTS`]. In Godot, the joints of a hand tracker follow each.
const HANDS: [usize; 2] = [22, 23];

/// Each tracker is registered with its first data. The body and the eyes then stay while tracking
/// is lost, like a device's, because every registration makes modifiers search their bones.
#[derive(Debug, Default)]
pub(super) struct HeadTrackers {
    /// The node and the revision of the details that are shown.
    made_from: Option<(NodeId, u64)>,
    body: Option<Box<BodyTracker>>,
    face: Option<(Gd<XrFaceTracker>, PackedFloat32Array)>,
    /// Whether the face has ended. It stays for a neutral frame, or modifiers would freeze it.
    is_face_over: bool,
    eyes: Option<(Gd<XrPositionalTracker>, Option<Pose>)>,
}

#[derive(Debug)]
struct BodyTracker {
    tracker: Gd<XrBodyTracker>,
    shown: Body,
    /// The wrists and the hands from which the fingers were last set.
    fingers: [Option<(Pose, Hand)>; 2],
}

impl HeadTrackers {
    pub(super) fn update(
        &mut self,
        player: PlayerId,
        node: NodeId,
        source: &Tracker,
        output: &mut Output,
    ) {
        let details = source.details();
        let made_from = Some((node, details.revision));
        let is_new = std::mem::replace(&mut self.made_from, made_from) != made_from
            || output.has_viewer_changed();
        if is_new || self.is_face_over {
            self.update_face(player, details.face.as_ref(), output);
        }
        if details.body.is_some() && self.body.is_none() {
            let tracker = output.add(XrBodyTracker::new_gd(), player, "body");
            self.body = Some(Box::new(BodyTracker {
                tracker,
                shown: Body::EMPTY,
                fingers: [None; 2],
            }));
        }
        if is_new && let Some(body) = &mut self.body {
            body.update(details, output);
        }
        if details.gaze.is_some() && self.eyes.is_none() {
            self.eyes = Some((
                output.add(XrPositionalTracker::new_gd(), player, "eyes"),
                None,
            ));
        }
        if let Some((tracker, shown)) = &mut self.eyes {
            let pose = details
                .gaze
                .zip(source.displayed())
                .map(|(gaze, head)| Pose {
                    position: head.position,
                    orientation: head.orientation * gaze,
                });
            if std::mem::replace(shown, pose) != pose || is_new {
                output.set_pose(
                    tracker.clone(),
                    DEFAULT_POSE,
                    pose.map(|pose| Motion::still(pose, 1.0)),
                );
            }
        }
    }

    fn update_face(&mut self, player: PlayerId, face: Option<&Face>, output: &mut Output) {
        if face.is_some() && self.face.is_none() {
            let tracker = output.add(XrFaceTracker::new_gd(), player, "face");
            self.face = Some((tracker, PackedFloat32Array::from(&[0.0; FACE_SHAPES][..])));
        }
        if std::mem::take(&mut self.is_face_over) && face.is_none() {
            output.remove(self.face.take().map(|(tracker, _)| tracker));
        }
        if let Some((tracker, weights)) = &mut self.face {
            weights
                .as_mut_slice()
                .copy_from_slice(face.unwrap_or(&[0.0; FACE_SHAPES]));
            tracker.set_blend_shapes(&*weights);
            self.is_face_over = face.is_none();
        }
    }

    /// Gives a tracked body the fingers of the left (0) or the right (1) hand.
    pub(super) fn attach_fingers(&mut self, side: usize, hand: &Hand) {
        if let Some(body) = &mut self.body {
            body.attach_fingers(side, hand);
        }
    }

    pub(super) fn remove(mut self, output: &mut Output) {
        if let Some(body) = &mut self.body {
            body.tracker.set_has_tracking_data(false);
        }
        output.remove(self.body.map(|body| body.tracker));
        output.remove(self.face.map(|(tracker, _)| tracker));
        output.remove(self.eyes.map(|(tracker, _)| tracker));
    }
}

impl BodyTracker {
    fn update(&mut self, details: &Details, output: &mut Output) {
        let body = details.body.as_ref().unwrap_or(&Body::EMPTY);
        self.tracker.set_has_tracking_data(details.body.is_some());
        for (index, (pose, before)) in body.joints.iter().zip(&self.shown.joints).enumerate() {
            if pose != before {
                let joint = Joint::from_ord(BODY_JOINTS[index]);
                let is_strapped =
                    (0..3).any(|strap| body.is_strapped[strap] && HIPS_AND_FEET[strap] == index);
                self.tracker
                    .set_joint_flags(joint, flags(pose.is_some(), is_strapped));
                if let Some(pose) = pose {
                    self.tracker.set_joint_transform(
                        joint,
                        math::transform(pose.position, pose.orientation),
                    );
                }
            }
        }
        self.shown = *body;
        let part = |joint: usize, flag: BodyFlags| body.joints[joint].map_or(0, |_| flag.ord());
        self.tracker.set_body_flags(BodyFlags::from_ord(
            part(HIPS_AND_FEET[0], BodyFlags::UPPER_BODY_SUPPORTED)
                | part(HIPS_AND_FEET[1], BodyFlags::LOWER_BODY_SUPPORTED)
                | part(HANDS[0], BodyFlags::HANDS_SUPPORTED),
        ));
        for (name, joint) in [0].into_iter().chain(HIPS_AND_FEET).enumerate() {
            let motion = body.joints[joint].map(|pose| Motion::still(pose, details.scale));
            output.set_pose(self.tracker.clone().upcast(), name, motion);
        }
    }

    fn attach_fingers(&mut self, side: usize, hand: &Hand) {
        let (wrist, shown) = (self.shown.joints[HANDS[side]], &mut self.fingers[side]);
        if shown.as_ref().map(|(wrist, hand)| (*wrist, hand)) == wrist.map(|wrist| (wrist, hand)) {
            return;
        }
        let root = compose(
            wrist.unwrap_or_default(),
            relative(hand.joints[WRIST], Pose::default()),
        );
        let first = BODY_JOINTS[HANDS[side]] + 1;
        raw::set_body_joints(&self.tracker, first, &hand.transforms(root));
        if shown.is_some() != wrist.is_some() {
            for joint in (first..).take(hand.joints.len()).map(Joint::from_ord) {
                self.tracker
                    .set_joint_flags(joint, flags(wrist.is_some(), false));
            }
        }
        *shown = wrist.map(|wrist| (wrist, *hand));
    }
}

/// The orientation of a strapped-on tracker is not that of a bone, so modifiers must not use it.
fn flags(is_tracked: bool, is_strapped: bool) -> JointFlags {
    let position = JointFlags::POSITION_VALID | JointFlags::POSITION_TRACKED;
    match (is_tracked, is_strapped) {
        (false, _) => JointFlags::from_ord(0),
        (true, true) => position,
        (true, false) => position | JointFlags::ORIENTATION_VALID | JointFlags::ORIENTATION_TRACKED,
    }
}
