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
use synced_scene::FrameTime;

use super::{
    device::{DeviceEvent, DeviceHand, Side, Viewer},
    follower_jump::FollowerJump,
    root_motion::{self, NodeMotion},
    xr_source::XrSource,
    xr_tracker::{RootPose, XrTrackerReader},
};

/// The current source of this player's samples, and the thread that samples it.
#[derive(Debug, Default)]
pub(super) enum ActiveSource {
    /// No source, because the node belongs to another player or is not in a session.
    #[default]
    Off,
    /// An XR device or, if allowed, the root's own movement.
    Xr(Box<XrSource>),
    /// The main thread samples the node that represents the controller for this player, once per
    /// frame.
    Seen {
        tracker: Box<XrTrackerReader>,
        node: Gd<Node3D>,
        motion: Box<NodeMotion>,
        jump: FollowerJump,
        writer: Box<SampleWriter>,
    },
    /// The main thread takes one sample per input event.
    EachEvent(Box<DeviceHand>, Box<SampleWriter>),
    /// A dedicated thread samples this controller.
    Thread(CaptureThread),
}

/// A started source and the readers of its ring buffers.
pub(super) struct StartedCapture {
    pub source: ActiveSource,
    pub network: TrackerFeed,
    pub reader: SampleReader,
}

impl ActiveSource {
    /// Replaces this source, whose last sample is `latest`.
    ///
    /// # Errors
    /// Returns a message if the trace cannot be opened or the capture thread cannot be started.
    pub(super) fn restart(
        self,
        latest: InputFrame,
        target: TrackerTarget,
        source: &TrackerSource,
        root: &Gd<Node>,
        seen: Option<&Gd<Node3D>>,
    ) -> Result<StartedCapture, String> {
        let (writer, network, reader) = sample_rings();
        let source = match (source, seen) {
            (TrackerSource::Auto, Some(node)) => Self::Seen {
                tracker: Box::new(XrTrackerReader::new(target, root)),
                node: node.clone(),
                motion: Box::default(),
                jump: FollowerJump::default(),
                writer: writer.into(),
            },
            (TrackerSource::Auto | TrackerSource::Xr, _) => Self::Xr(match self {
                Self::Xr(mut device) => {
                    device.switch(latest, writer);
                    device
                }
                _ => {
                    let tracker = XrTrackerReader::new(target, root);
                    let may_follow_root = *source == TrackerSource::Auto;
                    Box::new(XrSource::new(tracker, may_follow_root, writer))
                }
            }),
            (TrackerSource::Gamepad, _) => {
                Self::EachEvent(Box::new(DeviceHand::gamepad(side(target))), writer.into())
            }
            (TrackerSource::Mouse, _) => {
                Self::EachEvent(Box::new(DeviceHand::mouse(side(target))), writer.into())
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
        matches!(self, Self::Xr(device) if device.is_outdated())
    }

    /// Whether the OpenXR thread takes the samples.
    pub(super) fn is_on_openxr_thread(&self) -> bool {
        matches!(self, Self::Xr(device) if device.is_on_thread())
    }

    /// Takes this frame's samples, unless the source has its own thread. Returns the pose for the
    /// root, and whether Godot's tracker has jumped. `is_jump` declares a jump in this frame.
    pub(super) fn frame(
        &mut self,
        root: &Gd<Node>,
        reader: &mut SampleReader,
        events: &[DeviceEvent],
        time: FrameTime,
        is_jump: bool,
    ) -> (RootPose, bool) {
        let mut from_xr = None;
        let pose = match self {
            Self::Off => RootPose::Unchanged,
            Self::Xr(device) => {
                from_xr = device.frame(root, reader, time, is_jump);
                device.tracker().root_pose(from_xr)
            }
            Self::Seen {
                tracker,
                node,
                motion,
                jump,
                writer,
            } => {
                from_xr = tracker.sample(time.now);
                let controls = tracker.controls(time.now);
                let is_regained = from_xr.is_some_and(|sample| sample.is_jump);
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

const fn side(target: TrackerTarget) -> Side {
    match target {
        TrackerTarget::LeftHand => Side::Left,
        TrackerTarget::RightHand | TrackerTarget::Head => Side::Right,
    }
}
