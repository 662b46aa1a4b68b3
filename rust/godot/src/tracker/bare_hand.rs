//! Reads a hand without a controller from Godot's hand tracker.

use godot::{
    classes::{XrHandTracker, XrPositionalTracker, xr_hand_tracker::HandTrackingSource},
    prelude::*,
};
use synced_capture::{
    Gestures, Joints, TrackerTarget,
    details::{WRIST, compose, grip_to_wrist, relative},
};
use synced_client::playout::VelocityEstimator;
use synced_protocol::{
    input::{Controls, InputFrame, Pose},
    time::Micros,
};

use super::xr_details::{self, HandReader};

/// A tracked controller has been put down if it is this far from its hand, in meters. It is picked
/// up again at the second distance.
const PUT_DOWN_M: f32 = 0.3;
const PICKED_UP_M: f32 = 0.15;

/// How long a hand that is out of sight keeps its grip and its buttons.
pub(super) const HOLD_MAX: Micros = Micros::from_secs(3);

/// The gestures and the motion of one hand.
#[derive(Debug)]
pub(super) struct BareHand {
    reader: HandReader,
    is_left: bool,
    head: StringName,
    head_pose: StringName,
    gestures: Gestures,
    motion: VelocityEstimator,
    aim: Option<Pose>,
    seen_at: Micros,
}

/// A tracked hand in one frame, which may yet hold a controller.
pub(super) struct TrackedHand {
    tracker: Gd<XrHandTracker>,
    /// The grip pose of an imaginary controller in the hand, in the game's units.
    grip: Pose,
    area: Pose,
    scale: f32,
    /// Whether the runtime says that it sees the hand itself. Many runtimes do not tell.
    is_unobstructed: bool,
}

impl TrackedHand {
    /// Whether the hand has left the controller that is tracked at `controller`.
    pub(super) fn has_put_down(&self, controller: &InputFrame, was_bare: bool) -> bool {
        let distance = self.grip.position.distance(controller.position) / self.scale;
        self.is_unobstructed && distance > if was_bare { PICKED_UP_M } else { PUT_DOWN_M }
    }
}

impl BareHand {
    /// Returns `None` for the head.
    pub(super) fn new(target: TrackerTarget) -> Option<Self> {
        let is_left = target == TrackerTarget::LeftHand;
        Some(Self {
            reader: HandReader::new(target)?,
            is_left,
            head: TrackerTarget::Head.xr_name().into(),
            head_pose: "default".into(),
            gestures: Gestures::new(is_left),
            motion: VelocityEstimator::default(),
            aim: None,
            seen_at: Micros::ZERO,
        })
    }

    /// Returns the hand, unless it is not tracked or only inferred from a controller.
    pub(super) fn find(&self) -> Option<TrackedHand> {
        let tracker = self.reader.tracker()?;
        let source = tracker.get_hand_tracking_source();
        if source == HandTrackingSource::CONTROLLER {
            return None;
        }
        let (area, scale) = xr_details::play_area();
        let wrist = HandReader::located_joint(&tracker, WRIST, area)?;
        let grip = compose(
            wrist,
            relative(grip_to_wrist(self.is_left), Pose::default()),
        );
        Some(TrackedHand {
            tracker,
            grip: scaled(grip, scale),
            area,
            scale,
            is_unobstructed: source == HandTrackingSource::UNOBSTRUCTED,
        })
    }

    /// Reads the gestures and the pointing ray. Call it once in each frame in which the hand is
    /// bare.
    pub(super) fn controls(&mut self, hand: &TrackedHand, now: Micros) -> Controls {
        let joint = |index| HandReader::located_joint(&hand.tracker, index, hand.area);
        let joints: Joints = std::array::from_fn(joint);
        let head = xr_details::find::<XrPositionalTracker>(&self.head)
            .and_then(|head| head.get_pose(&self.head_pose))
            .and_then(|pose| xr_details::placed(hand.area, pose.get_transform()));
        self.seen_at = now;
        let aim = self.gestures.aim(&joints, head);
        self.aim = aim.map(|aim| scaled(aim, hand.scale));
        self.gestures.update(now, &joints, head)
    }

    /// Returns the sample of an imaginary controller in the hand.
    pub(super) fn sample(&mut self, hand: &TrackedHand, now: Micros, is_jump: bool) -> InputFrame {
        let controls = self.controls(hand, now);
        self.motion.complete(InputFrame {
            sampled_at: now,
            position: hand.grip.position,
            orientation: hand.grip.orientation,
            controls,
            is_jump,
            ..InputFrame::default()
        })
    }

    /// The pointing ray in the last frame in which the hand was bare, in the space of its samples.
    pub(super) const fn aim(&self) -> Option<Pose> {
        self.aim
    }

    /// Returns the gestures that last while the hand is out of sight.
    pub(super) fn lose(&mut self, now: Micros) -> Controls {
        if now.since(self.seen_at) > HOLD_MAX {
            self.open();
        }
        self.gestures.lose();
        self.gestures.controls()
    }

    /// Ends all gestures.
    pub(super) fn open(&mut self) {
        self.gestures = Gestures::new(self.is_left);
    }
}

fn scaled(pose: Pose, scale: f32) -> Pose {
    Pose {
        position: pose.position * scale,
        ..pose
    }
}
