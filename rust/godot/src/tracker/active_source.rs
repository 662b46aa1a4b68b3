//! The source from which this player's samples are currently captured.

use godot::{
    classes::{FileAccess, Node, Node3D},
    prelude::*,
};
use synced_capture::{
    CaptureThread, SampleReader, SampleWriter, Synthetic, TracePlayback, TrackerSource,
    TrackerTarget, openxr::HandPose, sample_rings,
};
use synced_client::TrackerFeed;
use synced_protocol::input::InputFrame;
use synced_transport::clock;

use super::{
    device::{DeviceEvent, DeviceHand, Side, Viewer},
    openxr::{self, OpenXrSubscription},
    root_motion,
    xr_tracker::{RootPose, XrTrackerReader},
};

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
        may_follow_root: bool,
        writer: SampleWriter,
    },
    /// The main thread samples the node that represents the controller for this player, once per
    /// frame.
    Seen {
        tracker: XrTrackerReader,
        node: Gd<Node3D>,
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
            Self::OpenXr(_, subscription) => !subscription.is_alive(),
            Self::EachFrame { tracker, .. } => available_pose(tracker).is_some(),
            Self::Off | Self::Seen { .. } | Self::EachEvent(..) | Self::Thread(_) => false,
        }
    }

    /// Takes this frame's samples, unless the source has its own thread. Returns the pose for the
    /// root.
    pub(super) fn frame(
        &mut self,
        root: &Gd<Node>,
        events: &[DeviceEvent],
        latest: &InputFrame,
    ) -> RootPose {
        match self {
            Self::Off => RootPose::Unchanged,
            Self::EachFrame {
                tracker,
                may_follow_root,
                writer,
            } => {
                let from_xr = tracker.sample(clock::now());
                let moving = root.clone().try_cast::<Node3D>().ok();
                let moving = moving.filter(|_| *may_follow_root);
                let from_root =
                    || moving.map(|root| root_motion::sample(&root, latest, clock::now()));
                if let Some(sample) = from_xr.or_else(from_root) {
                    writer.sample(sample);
                }
                tracker.root_pose(from_xr)
            }
            Self::Seen {
                tracker,
                node,
                writer,
            } => {
                let controls = tracker.sample(clock::now()).map(|sample| sample.controls);
                let sample = root_motion::sample_as_seen(root, node, latest, clock::now());
                let Some(sample) = sample else {
                    return RootPose::Unchanged;
                };
                writer.sample(InputFrame {
                    controls: controls.unwrap_or_default(),
                    ..sample
                });
                tracker.root_pose(Some(sample).filter(|_| *root != node.clone().upcast()))
            }
            Self::EachEvent(hand, writer) => {
                if let Ok(root) = root.clone().try_cast::<Node3D>() {
                    hand.frame(events, Viewer::of(&root), clock::now(), |sample| {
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
                let from_xr = tracker.sample(clock::now());
                if let Some(sample) = &from_xr {
                    subscription.set_controls(sample.controls);
                }
                tracker.root_pose(from_xr)
            }
        }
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
fn follow(tracker: XrTrackerReader, may_follow_root: bool) -> StartedCapture {
    if let Some(pose) = available_pose(&tracker) {
        let (writer, network, reader) = sample_rings();
        if let Some(subscription) = OpenXrSubscription::new(tracker.target, pose, writer) {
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
        may_follow_root,
        writer,
    };
    StartedCapture {
        source,
        network,
        reader,
    }
}

/// The first of the root's candidate poses that can be sampled from the OpenXR session.
fn available_pose(tracker: &XrTrackerReader) -> Option<HandPose> {
    let mut poses = tracker.hand_poses.iter().copied();
    poses.find(|pose| openxr::can_sample(tracker.target, *pose))
}

const fn side(target: TrackerTarget) -> Side {
    match target {
        TrackerTarget::LeftHand => Side::Left,
        TrackerTarget::RightHand | TrackerTarget::Head => Side::Right,
    }
}
