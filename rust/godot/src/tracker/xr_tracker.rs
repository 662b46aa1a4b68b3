//! Samples Godot's own XR trackers, which are updated once per frame.

use glam::Vec3;
use godot::{
    classes::{Node, XrCamera3D, XrNode3D, XrPose, XrPositionalTracker, XrServer},
    prelude::*,
};
use synced_capture::{
    SampleWriter, TrackerTarget, VelocityCheck, buttons::BUTTONS, details::relative,
    openxr::HandPose,
};
use synced_protocol::{
    input::{Controls, InputFrame, Pose},
    time::Micros,
};

use super::{
    bare_hand::{BareHand, HOLD_MAX, TrackedHand},
    openxr, xr_details,
};
use crate::engine::math::{self, vec3};

/// Pose names in order of preference: the first for hands, the second for the head.
const POSES: [&str; 2] = ["grip", "default"];
/// For this long, a controller whose pose is invalid is not replaced by its hand's joints.
const INVALID_MAX: Micros = Micros::from_millis(120);
/// The interaction profile of a controller that the runtime has put aside. Godot then stops
/// updating its poses, but does not invalidate them.
const NO_PROFILE: &str = "/interaction_profiles/none";
/// The profiles through which runtimes present a bare hand as a controller.
const HAND_PROFILES: [&str; 3] = [
    "/interaction_profiles/khr/simple_controller",
    "/interaction_profiles/ext/hand_interaction_ext",
    "/interaction_profiles/microsoft/hand_interaction",
];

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
pub(crate) struct XrTrackerReader {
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
    aim_pose: StringName,
    /// The last interaction profile, and what it stands for.
    profile: (GString, Profile),
    /// `None` for the head.
    hand: Option<BareHand>,
    /// Whether the hand's joints may stand in for a missing controller.
    may_follow_joints: bool,
    /// The origin of the last frame's sample.
    followed: Option<Followed>,
    /// Whether the last sample has a position. Godot puts a device without one at the origin.
    has_position: bool,
    velocities: VelocityCheck,
    /// The controls of the last sample, and its time.
    held: (Controls, Micros),
    /// Whether the last sample came from a bare hand.
    was_bare: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Followed {
    /// The controller's pose with this index.
    Pose(usize),
    /// Many runtimes give a bare hand joints, but no grip pose.
    Joints,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Profile {
    None,
    Hand,
    Controller,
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
        let reader = match &moving {
            Some(node) => Self::with_poses(target, vec![node.get_pose_name()]),
            None => Self::without_root(target),
        };
        Self {
            moves_by_itself: moving.is_some() || is_camera,
            may_follow_joints: moving.is_none(),
            ..reader
        }
    }

    pub(crate) fn without_root(target: TrackerTarget) -> Self {
        Self::with_poses(target, POSES.map(StringName::from).to_vec())
    }

    fn with_poses(target: TrackerTarget, poses: Vec<StringName>) -> Self {
        let named = poses.iter().map(StringName::to_string);
        Self {
            target,
            tracker: StringName::from(target.xr_name()),
            hand_poses: named.filter_map(|name| HandPose::named(&name)).collect(),
            poses,
            moves_by_itself: false,
            inputs: (target != TrackerTarget::Head).then(Inputs::new),
            aim_pose: HandPose::Aim.name().into(),
            profile: (GString::new(), Profile::Controller),
            hand: BareHand::new(target),
            may_follow_joints: true,
            followed: None,
            has_position: false,
            velocities: VelocityCheck::default(),
            held: (Controls::default(), Micros::ZERO),
            was_bare: false,
        }
    }

    pub(super) const fn target(&self) -> TrackerTarget {
        self.target
    }

    /// The first of the root's candidate poses that can be sampled from the OpenXR session.
    pub(super) fn available_pose(&self) -> Option<HandPose> {
        let mut poses = self.hand_poses.iter().copied();
        poses.find(|pose| !self.follows_joints() && openxr::can_sample(self.target, *pose))
    }

    /// The pose for the root, given Godot's tracker `sample`, which is predicted for display time.
    pub(super) fn root_pose(&self, sample: Option<InputFrame>) -> RootPose {
        let sample = sample.filter(|_| !self.moves_by_itself);
        sample.map_or(RootPose::Unchanged, RootPose::At)
    }

    /// Whether the device was tracked in the last frame, even if its pose was invalid.
    pub(super) const fn is_tracked(&self) -> bool {
        self.followed.is_some()
    }

    /// Whether the last sample came from the joints of a hand.
    pub(super) fn follows_joints(&self) -> bool {
        self.followed == Some(Followed::Joints)
    }

    /// Whether the OpenXR thread should have found the same pose as the last sample.
    pub(super) fn is_comparable(&self) -> bool {
        self.has_position && !self.follows_joints()
    }

    /// The buttons and axes. A controller's also work while it is not tracked, and a bare hand
    /// keeps its last ones for a moment.
    pub(super) fn controls(&self, now: Micros) -> Controls {
        let (controls, sampled_at) = self.held;
        if now == sampled_at || (self.was_bare && now.since(sampled_at) <= HOLD_MAX) {
            return controls;
        }
        let is_connected = self.profile.1 != Profile::None && !openxr::is_lost();
        let tracker = xr_details::find::<XrPositionalTracker>(&self.tracker);
        let both = self.inputs.as_ref().zip(tracker).filter(|_| is_connected);
        both.map_or_else(Controls::default, |(inputs, tracker)| inputs.read(&tracker))
    }

    /// The controller's state as Godot last received it from the XR runtime, relative to the root's
    /// parent. `None` while it is not tracked. Regained tracking is a jump.
    pub(super) fn sample(&mut self, now: Micros) -> Option<InputFrame> {
        let hand = self.hand.as_ref().and_then(BareHand::find);
        self.sample_with(now, hand)
    }

    /// Like [`Self::sample`], but returns only the controls, and only those of a bare hand.
    pub(crate) fn bare_controls(&mut self, now: Micros) -> Option<Controls> {
        let hand = self.hand.as_ref()?.find()?;
        let controls = self.sample_with(now, Some(hand))?.controls;
        self.was_bare.then_some(controls)
    }

    /// The pose for pointing, in the space of the samples.
    pub(crate) fn aim(&self) -> Option<Pose> {
        let hand = self.hand.as_ref()?;
        if self.follows_joints() {
            return hand.aim();
        }
        let tracker = xr_details::find::<XrPositionalTracker>(&self.tracker)?;
        let aim = tracked(&tracker, &self.aim_pose)?.get_adjusted_transform();
        aim.is_finite().then(|| math::pose(aim))
    }

    /// Writes this frame's sample, and the aim pose that belongs to it.
    pub(super) fn write(&self, sample: InputFrame, writer: &mut SampleWriter) {
        writer.sample(sample);
        if self.velocities.is_replacing() && !self.follows_joints() {
            writer.count_wrong_velocity();
        }
        if let Some(aim) = self.aim() {
            let grip = Pose {
                position: sample.position,
                orientation: sample.orientation,
            };
            writer.aim(relative(grip, aim));
        }
    }

    fn sample_with(&mut self, now: Micros, found: Option<TrackedHand>) -> Option<InputFrame> {
        let before = self.followed.take();
        let mut sample = self.sample_controller(now, before);
        let is_invalid = sample.is_none() && self.is_tracked();
        if is_invalid && now.since(self.held.1) <= INVALID_MAX {
            return None;
        }
        if let Some(hand) = &mut self.hand {
            let was_bare = before == Some(Followed::Joints);
            let has_left = |found: &TrackedHand| {
                sample.is_none_or(|controller| found.has_put_down(&controller, was_bare))
            };
            match found {
                Some(found) if self.may_follow_joints && has_left(&found) => {
                    self.followed = Some(Followed::Joints);
                    sample = Some(hand.sample(&found, now, !was_bare));
                }
                _ if self.profile.1 == Profile::Hand => {
                    let gestures = match found {
                        Some(found) => hand.controls(&found, now),
                        None => hand.lose(now),
                    };
                    sample = sample.map(|sample| with_gestures(sample, gestures));
                }
                _ if sample.is_some() => hand.open(),
                _ => _ = hand.lose(now),
            }
        }
        self.held = (sample?.controls, now);
        self.was_bare = self.follows_joints() || self.profile.1 == Profile::Hand;
        sample
    }

    fn sample_controller(&mut self, now: Micros, before: Option<Followed>) -> Option<InputFrame> {
        let tracker = xr_details::find::<XrPositionalTracker>(&self.tracker)?;
        if openxr::is_lost() || self.read_profile(&tracker) == Profile::None {
            return None;
        }
        let mut poses = self.poses.iter().enumerate();
        let (index, pose) = poses.find_map(|(at, name)| Some((at, tracked(&tracker, name)?)))?;
        let Some(measured) = xr_details::placed(Pose::default(), pose.get_transform()) else {
            // Receivers interpolate over an invalid pose, so the next one is no jump.
            self.followed = before.filter(|before| *before != Followed::Joints);
            return None;
        };
        self.followed = Some(Followed::Pose(index));
        self.has_position = measured.position != Vec3::ZERO;
        let mut frame = InputFrame {
            sampled_at: now,
            position: measured.position,
            orientation: measured.orientation,
            controls: (self.inputs.as_ref())
                .map_or_else(Controls::default, |inputs| inputs.read(&tracker)),
            is_jump: self.followed != before,
            ..InputFrame::default()
        };
        let [linear, angular] = [pose.get_linear_velocity(), pose.get_angular_velocity()].map(vec3);
        // Godot reports zero for a source without velocities. Receivers then interpolate linearly.
        if [linear, angular] != [Vec3::ZERO; 2] {
            frame = self.velocities.complete(frame, Some(linear), Some(angular));
        }
        // Godot applies the reference frame and world scale only to the transform, so apply them to
        // the velocities here.
        let server = XrServer::singleton();
        let rotation = math::pose(server.get_reference_frame()).orientation;
        let adjusted = math::pose(pose.get_adjusted_transform());
        Some(InputFrame {
            position: adjusted.position,
            orientation: adjusted.orientation,
            linear_velocity: rotation * frame.linear_velocity * server.get_world_scale() as f32,
            angular_velocity: rotation * frame.angular_velocity,
            ..frame
        })
    }

    fn read_profile(&mut self, tracker: &Gd<XrPositionalTracker>) -> Profile {
        let name = tracker.get_tracker_profile();
        if name != self.profile.0 {
            let profile = match name.to_string().as_str() {
                NO_PROFILE => Profile::None,
                name if HAND_PROFILES.contains(&name) => Profile::Hand,
                _ => Profile::Controller,
            };
            self.profile = (name, profile);
        }
        self.profile.1
    }
}

fn tracked(tracker: &Gd<XrPositionalTracker>, pose: &StringName) -> Option<Gd<XrPose>> {
    let pose = tracker.get_pose(pose)?;
    pose.get_has_tracking_data().then_some(pose)
}

/// Adds gestures to the controls that the runtime has derived from the same hand.
fn with_gestures(mut sample: InputFrame, gestures: Controls) -> InputFrame {
    let controls = &mut sample.controls;
    controls.buttons |= gestures.buttons;
    controls.trigger = controls.trigger.max(gestures.trigger);
    controls.grip = controls.grip.max(gestures.grip);
    sample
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
