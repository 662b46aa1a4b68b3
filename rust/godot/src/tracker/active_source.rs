//! The source from which this player's samples are currently captured.

use godot::{
    classes::{FileAccess, Node, Node3D},
    prelude::*,
};
use synced_capture::{
    CaptureThread, SampleReader, SampleWriter, Synthetic, TracePlayback, TrackerSource,
    TrackerTarget, sample_rings,
};
use synced_client::TrackerFeed;
use synced_protocol::input::InputFrame;

use super::{
    device::{DeviceEvent, DeviceHand, Side, Viewer},
    follower_jump::FollowerJump,
    openxr::OpenXrSubscription,
    root_motion::{self, NodeMotion},
    xr_tracker::{RootPose, XrTrackerReader},
};
use crate::engine::tick_stamp::FrameTime;

/// The current source of this player's samples, and the thread that samples it.
#[derive(Debug, Default)]
pub(super) enum ActiveSource {
    /// No source, because the node belongs to another player or is not in a session.
    #[default]
    Off,
    /// Once per frame, the main thread samples Godot's XR tracker or, if allowed, the root's own
    /// movement.
    EachFrame {
        tracker: XrTrackerReader,
        /// `None` if the root's own movement must not be sampled.
        motion: Option<Box<NodeMotion>>,
        writer: SampleWriter,
    },
    /// The main thread samples the node that represents the controller for this player, once per
    /// frame.
    Seen {
        tracker: XrTrackerReader,
        node: Gd<Node3D>,
        motion: Box<NodeMotion>,
        jump: FollowerJump,
        writer: SampleWriter,
    },
    /// The main thread takes one sample per input event.
    EachEvent(Box<DeviceHand>, SampleWriter),
    /// A dedicated thread samples this controller.
    Thread(CaptureThread),
    /// The shared OpenXR thread samples this controller.
    OpenXr(XrTrackerReader, OpenXrSubscription),
}

/// A started source and the readers of its ring buffers.
pub(super) struct StartedCapture {
    pub source: ActiveSource,
    pub network: TrackerFeed,
    pub reader: SampleReader,
}

impl ActiveSource {
    /// # Errors
    /// Returns a message if the trace cannot be opened or the capture thread cannot be started.
    pub(super) fn start(
        target: TrackerTarget,
        source: &TrackerSource,
        root: &Gd<Node>,
        seen: Option<&Gd<Node3D>>,
    ) -> Result<StartedCapture, String> {
        let (writer, network, reader) = sample_rings();
        let source = match (source, seen) {
            (TrackerSource::Auto, Some(node)) => Self::Seen {
                tracker: XrTrackerReader::new(target, root),
                node: node.clone(),
                motion: Box::default(),
                jump: FollowerJump::default(),
                writer,
            },
            (TrackerSource::Auto | TrackerSource::Xr, _) => {
                let may_follow_root = *source == TrackerSource::Auto;
                return Ok(follow(XrTrackerReader::new(target, root), may_follow_root));
            }
            (TrackerSource::Gamepad, _) => {
                Self::EachEvent(Box::new(DeviceHand::gamepad(side(target))), writer)
            }
            (TrackerSource::Mouse, _) => {
                Self::EachEvent(Box::new(DeviceHand::mouse(side(target))), writer)
            }
            (TrackerSource::Synthetic, _) => {
                Self::Thread(CaptureThread::start(Synthetic::new(target), writer)?)
            }
            (TrackerSource::Trace(path), _) => {
                let bytes = FileAccess::get_file_as_bytes(path.as_str()).to_vec();
                Self::Thread(CaptureThread::start(
                    TracePlayback::from_bytes(path, bytes)?,
                    writer,
                )?)
            }
        };
        Ok(StartedCapture {
            source,
            network,
            reader,
        })
    }

    /// The node that represents the controller for this player, if it is the source.
    pub(super) const fn seen(&self) -> Option<&Gd<Node3D>> {
        match self {
            Self::Seen { node, .. } => Some(node),
            _ => None,
        }
    }

    /// Whether the source must be restarted, because it has ended or a better source is available.
    pub(super) fn is_outdated(&self) -> bool {
        match self {
            Self::OpenXr(tracker, subscription) => {
                !subscription.is_alive() || tracker.is_bare_hand()
            }
            Self::EachFrame { tracker, .. } => tracker.available_pose().is_some(),
            Self::Off | Self::Seen { .. } | Self::EachEvent(..) | Self::Thread(_) => false,
        }
    }

    /// Takes this frame's samples, unless the source has its own thread. Returns the pose for the
    /// root, and whether Godot's tracker has jumped. `is_jump` declares a jump in this frame.
    pub(super) fn frame(
        &mut self,
        root: &Gd<Node>,
        events: &[DeviceEvent],
        time: FrameTime,
        is_jump: bool,
    ) -> (RootPose, bool) {
        let mut from_xr = None;
        let pose = match self {
            Self::Off => RootPose::Unchanged,
            Self::EachFrame {
                tracker,
                motion,
                writer,
            } => {
                let was_tracked = tracker.is_tracked();
                from_xr = tracker.sample(time.now);
                let from_root = || {
                    let pose = root_motion::own_pose(&root.clone().try_cast().ok()?);
                    motion.as_mut()?.sample(pose, time, is_jump || was_tracked)
                };
                if let Some(sample) = from_xr.or_else(from_root) {
                    writer.sample(sample);
                }
                tracker.root_pose(from_xr)
            }
            Self::Seen {
                tracker,
                node,
                motion,
                jump,
                writer,
            } => {
                from_xr = tracker.sample(time.now);
                let input = from_xr.unwrap_or_default();
                let (controls, is_regained) = (input.controls, input.is_jump);
                // XR Tools detaches the nodes that it moves in physics ticks.
                let is_jump = jump.follow(is_jump || is_regained, node.is_set_as_top_level());
                let sample = motion.sample(root_motion::seen_pose(root, node), time, is_jump);
                if let Some(sample) = sample {
                    writer.sample(InputFrame { controls, ..sample });
                }
                tracker.root_pose(sample.filter(|_| *root != node.clone().upcast()))
            }
            Self::EachEvent(hand, writer) => {
                if is_jump {
                    hand.jump();
                }
                if let Ok(root) = root.clone().try_cast::<Node3D>() {
                    hand.frame(events, Viewer::of(&root), time.now, |sample| {
                        writer.sample(sample);
                    });
                }
                RootPose::Newest
            }
            Self::Thread(capture) => {
                capture.update();
                RootPose::Newest
            }
            Self::OpenXr(tracker, subscription) => {
                from_xr = tracker.sample(time.now);
                if let Some(sample) = &from_xr {
                    subscription.set_controls(sample.controls);
                }
                tracker.root_pose(from_xr)
            }
        };
        (pose, from_xr.is_some_and(|sample| sample.is_jump))
    }

    /// The number of samples that this controller's dedicated thread has skipped.
    pub(super) fn skipped(&self) -> u64 {
        match self {
            Self::Thread(capture) => capture.skipped(),
            _ => 0,
        }
    }

    /// The counters of this controller's dedicated thread.
    pub(super) fn thread_report(&self) -> Option<serde_json::Value> {
        match self {
            Self::Thread(capture) => Some(capture.report()),
            _ => None,
        }
    }
}

/// Follows an XR tracker: at 1 kHz while the OpenXR session can be sampled, otherwise once per
/// frame.
fn follow(mut tracker: XrTrackerReader, may_follow_root: bool) -> StartedCapture {
    if let Some(pose) = tracker
        .available_pose()
        .filter(|_| !tracker.has_only_joints())
    {
        let (writer, network, reader) = sample_rings();
        if let Some(subscription) = OpenXrSubscription::new(tracker.target(), pose, writer) {
            return StartedCapture {
                source: ActiveSource::OpenXr(tracker, subscription),
                network,
                reader,
            };
        }
    }
    let (writer, network, reader) = sample_rings();
    let source = ActiveSource::EachFrame {
        tracker,
        motion: may_follow_root.then(Box::default),
        writer,
    };
    StartedCapture {
        source,
        network,
        reader,
    }
}

const fn side(target: TrackerTarget) -> Side {
    match target {
        TrackerTarget::LeftHand => Side::Left,
        TrackerTarget::RightHand | TrackerTarget::Head => Side::Right,
    }
}
