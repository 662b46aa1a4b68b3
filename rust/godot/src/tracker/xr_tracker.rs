//! Samples Godot's own XR trackers, which are updated once per frame.

use godot::{
    classes::{Node, XrCamera3D, XrNode3D, XrPositionalTracker, XrServer},
    prelude::*,
};
use synced_capture::{TrackerTarget, buttons::BUTTONS, openxr::HandPose};
use synced_client::playout::VelocityEstimator;
use synced_protocol::{
    input::{Controls, InputFrame, Pose},
    time::Micros,
};

use super::{openxr, xr_details::HandReader};
use crate::engine::math::{self, vec3};

/// Pose names in order of preference: the first for hands, the second for the head.
const POSES: [&str; 2] = ["grip", "default"];
/// The pose to apply to a node's root.
#[derive(Debug)]
pub(super) enum RootPose {
    /// Leave the root where it is.
    Unchanged,
    /// Move the root to the newest sample.
    Newest,
    At(InputFrame),
}

/// Reads a controller's tracker from Godot's `XRServer`.
#[derive(Debug)]
pub(super) struct XrTrackerReader {
    target: TrackerTarget,
    tracker: StringName,
    /// The poses that the root can follow, in order of preference.
    poses: Vec<StringName>,
    /// The subset of `poses` that can be sampled at 1 kHz.
    hand_poses: Vec<HandPose>,
    /// Whether the root follows its tracker by itself, as an `XRNode3D` does.
    moves_by_itself: bool,
    /// `None` for the head, because Godot prints a warning if its inputs are read.
    inputs: Option<Inputs>,
    /// The index of the pose that was tracked in the last frame.
    tracked: Option<usize>,
    /// Stands in for a missing controller. Many runtimes give a bare hand joints, but no grip pose.
    hand: Option<HandReader>,
    /// The motion of that hand, while it is followed.
    bare_hand: Option<Box<VelocityEstimator>>,
}

/// The names of a hand's buttons and axes.
#[derive(Debug)]
struct Inputs {
    buttons: [StringName; BUTTONS.len()],
    trigger: StringName,
    grip: StringName,
    stick: StringName,
}

impl XrTrackerReader {
    /// If the root follows its tracker by itself, as an `XRNode3D` does, uses the pose that the
    /// root is set to.
    pub(super) fn new(target: TrackerTarget, root: &Gd<Node>) -> Self {
        let moving = root.clone().try_cast::<XrNode3D>().ok();
        let is_camera = root.clone().try_cast::<XrCamera3D>().is_ok();
        let poses = match &moving {
            Some(node) => vec![node.get_pose_name()],
            None => POSES.map(StringName::from).to_vec(),
        };
        let named = poses.iter().map(StringName::to_string);
        Self {
            target,
            tracker: StringName::from(target.xr_name()),
            hand_poses: named.filter_map(|name| HandPose::named(&name)).collect(),
            poses,
            moves_by_itself: moving.is_some() || is_camera,
            inputs: (target != TrackerTarget::Head).then(Inputs::new),
            tracked: None,
            hand: HandReader::new(target).filter(|_| moving.is_none()),
            bare_hand: None,
        }
    }

    pub(super) const fn target(&self) -> TrackerTarget {
        self.target
    }

    /// The first of the root's candidate poses that can be sampled from the OpenXR session.
    pub(super) fn available_pose(&self) -> Option<HandPose> {
        let mut poses = self.hand_poses.iter().copied();
        poses.find(|pose| !self.is_bare_hand() && openxr::can_sample(self.target, *pose))
    }

    /// The pose for the root, given Godot's tracker `sample`, which is predicted for display time.
    pub(super) fn root_pose(&self, sample: Option<InputFrame>) -> RootPose {
        let sample = sample.filter(|_| !self.moves_by_itself);
        sample.map_or(RootPose::Unchanged, RootPose::At)
    }

    /// Whether the last call of [`Self::sample`] returned a sample.
    pub(super) const fn is_tracked(&self) -> bool {
        self.tracked.is_some() || self.is_bare_hand()
    }

    /// Whether the first sample will come from a bare hand.
    pub(super) fn has_only_joints(&mut self) -> bool {
        self.sample(Micros::ZERO);
        self.tracked = None;
        self.bare_hand.take().is_some()
    }

    /// Whether the last sample came from the joints of a hand without a controller pose.
    pub(super) const fn is_bare_hand(&self) -> bool {
        self.bare_hand.is_some()
    }

    /// The controller's state as Godot last received it from the XR runtime, relative to the root's
    /// parent. `None` while it is not tracked. Regained tracking is a jump.
    pub(super) fn sample(&mut self, now: Micros) -> Option<InputFrame> {
        let motion = self.bare_hand.take();
        self.sample_controller(now).or_else(|| {
            let Pose {
                position,
                orientation,
            } = self.hand.as_ref()?.bare_grip()?;
            let frame = InputFrame {
                sampled_at: now,
                position,
                orientation,
                is_jump: motion.is_none(),
                ..InputFrame::default()
            };
            Some(
                self.bare_hand
                    .insert(motion.unwrap_or_default())
                    .complete(frame),
            )
        })
    }

    fn sample_controller(&mut self, now: Micros) -> Option<InputFrame> {
        let tracked_before = self.tracked.take();
        if openxr::is_lost() {
            return None;
        }
        let server = XrServer::singleton();
        let tracker = server.get_tracker(&self.tracker)?;
        let tracker = tracker.try_cast::<XrPositionalTracker>().ok()?;
        let (index, pose) = self.poses.iter().enumerate().find_map(|(index, name)| {
            let pose = tracker.get_pose(name)?;
            pose.get_has_tracking_data().then_some((index, pose))
        })?;
        self.tracked = Some(index);
        let Pose {
            position,
            orientation,
        } = math::pose(pose.get_adjusted_transform());
        // Godot applies the reference frame and world scale only to the transform, so apply them to
        // the velocities here.
        let rotation = math::pose(server.get_reference_frame()).orientation;
        let scale = server.get_world_scale() as f32;
        Some(InputFrame {
            sampled_at: now,
            position,
            orientation,
            linear_velocity: rotation * vec3(pose.get_linear_velocity()) * scale,
            angular_velocity: rotation * vec3(pose.get_angular_velocity()),
            controls: self
                .inputs
                .as_ref()
                .map_or_else(Controls::default, |inputs| inputs.read(&tracker)),
            is_jump: self.tracked != tracked_before,
        })
    }
}

impl Inputs {
    fn new() -> Self {
        Self {
            buttons: BUTTONS.map(StringName::from),
            trigger: StringName::from("trigger"),
            grip: StringName::from("grip"),
            stick: StringName::from("primary"),
        }
    }

    fn read(&self, tracker: &Gd<XrPositionalTracker>) -> Controls {
        let axis = |name| tracker.get_input(name).try_to::<f32>().unwrap_or(0.0);
        let is_down = |name| tracker.get_input(name).try_to::<bool>().unwrap_or(false);
        let stick = tracker.get_input(&self.stick).try_to::<Vector2>();
        let stick = stick.unwrap_or(Vector2::ZERO);
        let pressed = self.buttons.iter().enumerate();
        let pressed = pressed.filter(|(_, name)| is_down(*name));
        Controls {
            buttons: pressed.fold(0, |buttons, (bit, _)| buttons | 1 << bit),
            trigger: axis(&self.trigger),
            grip: axis(&self.grip),
            stick: [stick.x, stick.y],
        }
    }
}
