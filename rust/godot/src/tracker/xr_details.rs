//! Reads this player's fingers, body, face and gaze from Godot's trackers.

use std::array;

use godot::{
    classes::{
        XrBodyTracker, XrFaceTracker, XrHandTracker, XrPositionalTracker, XrServer, XrTracker,
        xr_body_tracker::{Joint, JointFlags},
        xr_face_tracker::BlendShapeEntry,
        xr_hand_tracker::{HandJoint, HandJointFlags},
    },
    obj::{EngineBitfield, EngineEnum},
    prelude::*,
};
use synced_capture::{
    TrackerTarget,
    details::{
        BODY_JOINTS, Body, DetailWriter, Details, Face, HIPS_AND_FEET, Hand, compose, relative,
    },
    openxr::is_plausible_position,
};
use synced_client::TrackerFeed;
use synced_protocol::{
    input::{InputFrame, Pose},
    time::Micros,
};

use super::openxr;
use crate::engine::math;

/// How often trackers are looked for while there are no details.
const SEARCH_INTERVAL: Micros = Micros::from_millis(100);
/// The roles of strapped-on trackers, in the order of [`HIPS_AND_FEET`].
const ROLES: [&str; 3] = ["waist", "left_foot", "right_foot"];
/// The names that action maps give to the pose of such a tracker, or of the eyes.
const POSES: [&str; 4] = ["default", "grip", "eye_gaze_pose", "eye_pose"];

/// Reads and sends the details of one tracker.
#[derive(Debug)]
pub(super) struct DetailCapture {
    reader: Reader,
    details: Details,
    writer: DetailWriter,
    read_at: Micros,
}

#[derive(Debug)]
enum Reader {
    Hand(HandReader),
    Head(HeadReader),
}

impl DetailCapture {
    pub(super) fn new(target: TrackerTarget) -> Self {
        Self {
            reader: HandReader::new(target)
                .map_or_else(|| Reader::Head(HeadReader::new()), Reader::Hand),
            details: Details::NONE,
            writer: DetailWriter::new(target),
            read_at: Micros::ZERO,
        }
    }

    pub(super) fn connect(&mut self, feed: &mut TrackerFeed) {
        self.writer.connect(feed);
    }

    pub(super) const fn details(&self) -> &Details {
        &self.details
    }

    /// Takes the details of a frame in which the tracked node is at `root`.
    pub(super) fn capture(&mut self, now: Micros, root: &InputFrame) {
        if now < self.read_at {
            return;
        }
        let (area, scale) = play_area();
        let root = Pose {
            position: root.position / scale,
            orientation: root.orientation,
        };
        let none = Details {
            scale,
            revision: self.details.revision,
            ..Details::NONE
        };
        let mut details = none;
        match &self.reader {
            _ if openxr::is_lost() => {}
            Reader::Hand(reader) => details.hand = reader.read(relative(root, area)),
            Reader::Head(reader) => {
                details.body = reader.body(area);
                // Plugins register a face even if the headset or the player does not allow it.
                let had_face = self.details.face.is_some();
                details.face = reader
                    .face()
                    .filter(|face| had_face || face.iter().any(|weight| *weight > 0.0));
                let eyes = reader.pose(&reader.eyes, relative(root, area));
                details.gaze = eyes.map(|eyes| eyes.orientation);
            }
        }
        if details == none {
            self.read_at = now + SEARCH_INTERVAL;
        }
        details.revision += u64::from(details != self.details);
        self.details = details;
        self.writer.write(now, &details);
    }
}

/// Reads one of this player's hand trackers.
#[derive(Debug)]
pub(super) struct HandReader {
    name: StringName,
    is_left: bool,
}

impl HandReader {
    /// Returns `None` for the head.
    pub(super) fn new(target: TrackerTarget) -> Option<Self> {
        let name = match target {
            TrackerTarget::LeftHand => "/user/hand_tracker/left",
            TrackerTarget::RightHand => "/user/hand_tracker/right",
            TrackerTarget::Head => return None,
        };
        Some(Self {
            name: name.into(),
            is_left: target == TrackerTarget::LeftHand,
        })
    }

    /// Returns the hand's tracker, if it has data.
    pub(super) fn tracker(&self) -> Option<Gd<XrHandTracker>> {
        let tracker = find::<XrHandTracker>(&self.name)?;
        (tracker.get_has_tracking_data() && !openxr::is_lost()).then_some(tracker)
    }

    fn read(&self, space: Pose) -> Option<Hand> {
        let tracker = self.tracker()?;
        let valid = HandJointFlags::ORIENTATION_VALID;
        let joints = array::from_fn(|joint| Self::joint(&tracker, joint, space, valid));
        let radius = |joint| tracker.get_hand_joint_radius(HandJoint::from_ord(joint as i32));
        Hand::measured(self.is_left, &joints, array::from_fn(radius))
    }

    /// Returns a joint in `space`, if its position is known.
    pub(super) fn located_joint(
        tracker: &Gd<XrHandTracker>,
        index: usize,
        space: Pose,
    ) -> Option<Pose> {
        Self::joint(tracker, index, space, HandJointFlags::POSITION_VALID)
    }

    fn joint(
        tracker: &Gd<XrHandTracker>,
        index: usize,
        space: Pose,
        required: HandJointFlags,
    ) -> Option<Pose> {
        let joint = HandJoint::from_ord(index as i32);
        let is_valid = tracker.get_hand_joint_flags(joint).is_set(required);
        placed(
            space,
            is_valid.then(|| tracker.get_hand_joint_transform(joint))?,
        )
    }
}

/// The names of the trackers whose data travels with the head.
#[derive(Debug)]
struct HeadReader {
    body: StringName,
    face: StringName,
    eyes: StringName,
    roles: [StringName; ROLES.len()],
    poses: [StringName; POSES.len()],
}

impl HeadReader {
    fn new() -> Self {
        Self {
            body: "/user/body_tracker".into(),
            face: "/user/face_tracker".into(),
            eyes: "/user/eyes_ext".into(),
            roles: ROLES.map(|role| {
                format!("/user/vive_tracker_htcx/role/{role}")
                    .as_str()
                    .into()
            }),
            poses: POSES.map(StringName::from),
        }
    }

    fn body(&self, area: Pose) -> Option<Body> {
        let mut body = Body::EMPTY;
        if let Some(tracker) = find::<XrBodyTracker>(&self.body)
            && tracker.get_has_tracking_data()
        {
            body.joints = BODY_JOINTS.map(Joint::from_ord).map(|joint| {
                let flags = tracker.get_joint_flags(joint);
                let is_valid = flags.is_set(JointFlags::ORIENTATION_VALID)
                    && flags.is_set(JointFlags::POSITION_VALID);
                placed(area, is_valid.then(|| tracker.get_joint_transform(joint))?)
            });
        }
        for (index, joint) in HIPS_AND_FEET.into_iter().enumerate() {
            if body.joints[joint].is_none() {
                body.joints[joint] = self.pose(&self.roles[index], area);
                body.is_strapped[index] = body.joints[joint].is_some();
            }
        }
        body.joints.iter().any(Option::is_some).then_some(body)
    }

    fn face(&self) -> Option<Face> {
        let tracker = find::<XrFaceTracker>(&self.face)?;
        Some(array::from_fn(|shape| {
            let weight = tracker.get_blend_shape(BlendShapeEntry::from_ord(shape as i32));
            if weight > 0.0 { weight.min(1.0) } else { 0.0 }
        }))
    }

    fn pose(&self, name: &StringName, space: Pose) -> Option<Pose> {
        let tracker = find::<XrPositionalTracker>(name)?;
        let mut poses = self.poses.iter().filter_map(|name| tracker.get_pose(name));
        placed(
            space,
            poses
                .find(|pose| pose.get_has_tracking_data())?
                .get_transform(),
        )
    }
}

pub(super) fn find<T: Inherits<XrTracker>>(name: &StringName) -> Option<Gd<T>> {
    XrServer::singleton().get_tracker(name)?.try_cast().ok()
}

/// Returns the reference frame in meters, and the world scale.
pub(super) fn play_area() -> (Pose, f32) {
    let server = XrServer::singleton();
    let (mut frame, scale) = (
        math::pose(server.get_reference_frame()),
        server.get_world_scale() as f32,
    );
    frame.position /= scale;
    (frame, scale)
}

/// Returns a device's pose in `space`, unless its numbers are invalid.
pub(super) fn placed(space: Pose, transform: Transform3D) -> Option<Pose> {
    (transform.is_finite() && is_plausible_position(math::vec3(transform.origin)))
        .then(|| compose(space, math::pose(transform)))
}
