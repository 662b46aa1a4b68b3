//! Captures an XR device: on the OpenXR thread while that agrees with Godot's tracker, and
//! otherwise from Godot's tracker once per frame.
//!
//! ```text
//! [each frame] -- a thread is available, and none has failed so far --------------> [thread]
//!   ^    +-- a retry is due --> [each frame, with a trial] -- the samples agree ------^  |
//!   +------------------------------- a fault, or a bare hand ----------------------------+
//! ```
//! The samples of a trial go nowhere, so a faulty runtime can be tried again at no cost to players.
//! The first start has no trial, because that needs frames, and a game's first frames are slow.

use godot::{
    classes::{Node, XrServer},
    prelude::*,
};
use synced_capture::{SampleReader, SampleWriter, SamplingCheck, sample_rings};
use synced_protocol::{
    input::{Controls, InputFrame},
    time::Micros,
};
use synced_scene::FrameTime;

use super::{
    openxr::{self, OpenXrSubscription, Purpose},
    root_motion::{self, NodeMotion},
    xr_tracker::XrTrackerReader,
};

/// The capture of one XR device.
#[derive(Debug)]
pub(super) struct XrSource {
    tracker: XrTrackerReader,
    /// Samples the root's own movement while the device is not tracked, if that is allowed.
    motion: Option<NodeMotion>,
    sampler: Sampler,
    check: SamplingCheck,
    captured_at: Micros,
}

#[derive(Debug)]
enum Sampler {
    EachFrame {
        writer: Box<SampleWriter>,
        trial: Option<(OpenXrSubscription, SampleReader)>,
    },
    Thread(OpenXrSubscription),
}

impl Sampler {
    /// Uses the thread if it `is_trusted` and can sample the device.
    fn start(
        tracker: &XrTrackerReader,
        is_trusted: bool,
        controls: Controls,
        writer: SampleWriter,
    ) -> Self {
        match tracker.available_pose().filter(|_| is_trusted) {
            Some(pose) => {
                let purpose = Purpose::Game(controls);
                Self::Thread(OpenXrSubscription::new(
                    tracker.target(),
                    pose,
                    purpose,
                    writer,
                ))
            }
            None => Self::EachFrame {
                writer: Box::new(writer),
                trial: None,
            },
        }
    }
}

impl XrSource {
    pub(super) fn new(
        tracker: XrTrackerReader,
        may_follow_root: bool,
        writer: SampleWriter,
    ) -> Self {
        writer.mark_jump();
        Self {
            sampler: Sampler::start(&tracker, !openxr::has_failed(), Controls::default(), writer),
            tracker,
            motion: may_follow_root.then(NodeMotion::default),
            check: SamplingCheck::default(),
            captured_at: Micros::ZERO,
        }
    }

    pub(super) const fn tracker(&self) -> &XrTrackerReader {
        &self.tracker
    }

    pub(super) const fn is_on_thread(&self) -> bool {
        matches!(self.sampler, Sampler::Thread(_))
    }

    /// Whether the source must [switch](Self::switch).
    pub(super) fn is_outdated(&self) -> bool {
        match &self.sampler {
            Sampler::Thread(thread) => !thread.is_alive() || self.tracker.follows_joints(),
            Sampler::EachFrame { .. } => {
                self.is_thread_trusted() && self.tracker.available_pose().is_some()
            }
        }
    }

    fn is_thread_trusted(&self) -> bool {
        !openxr::has_failed() || (!self.is_on_thread() && self.check.has_passed())
    }

    /// Switches between the thread and Godot's tracker. `latest` is the last sample so far.
    pub(super) fn switch(&mut self, latest: InputFrame, mut writer: SampleWriter) {
        if self.tracker.is_tracked() {
            writer.continue_from(latest, self.captured_at);
        } else {
            writer.mark_jump();
        }
        let is_trusted = self.is_thread_trusted();
        self.check = SamplingCheck::default();
        self.sampler = Sampler::start(&self.tracker, is_trusted, latest.controls, writer);
    }

    /// Takes this frame's sample or checks those of the thread, which wait in `reader`. Returns the
    /// sample of Godot's tracker.
    pub(super) fn frame(
        &mut self,
        root: &Gd<Node>,
        reader: &mut SampleReader,
        time: FrameTime,
        is_jump: bool,
    ) -> Option<InputFrame> {
        self.captured_at = time.now;
        let was_tracked = self.tracker.is_tracked();
        let sample = self.tracker.sample(time.now);
        let newest = match &mut self.sampler {
            Sampler::Thread(thread) => {
                thread.set_controls(self.tracker.controls(time.now));
                reader.peek_newest()
            }
            Sampler::EachFrame { writer, trial } => {
                if let Some(sample) = sample {
                    self.tracker.write(sample, writer);
                } else if let Some(motion) = &mut self.motion
                    && !self.tracker.is_tracked()
                    && let Ok(root) = root.clone().try_cast()
                    && let Some(moved) =
                        motion.sample(root_motion::own_pose(&root), time, is_jump || was_tracked)
                {
                    let controls = self.tracker.controls(time.now);
                    writer.sample(InputFrame { controls, ..moved });
                }
                trial.take_if(|(thread, _)| !thread.is_alive() || self.tracker.follows_joints());
                if trial.is_none() {
                    self.check = SamplingCheck::default();
                    *trial = start_trial(&self.tracker);
                    return sample;
                }
                trial.as_mut().and_then(|(_, reader)| reader.drain().last())
            }
        };
        if let Some(sample) = sample.filter(|_| self.tracker.is_comparable()) {
            let scale = XrServer::singleton().get_world_scale() as f32;
            if let Err(fault) = self.check.update(&sample, newest, scale) {
                openxr::fall_back(&fault.to_string());
            }
        }
        sample
    }
}

fn start_trial(tracker: &XrTrackerReader) -> Option<(OpenXrSubscription, SampleReader)> {
    let pose = openxr::has_failed().then(|| tracker.available_pose())??;
    let (writer, _, reader) = sample_rings();
    let thread = OpenXrSubscription::new(tracker.target(), pose, Purpose::Trial, writer);
    Some((thread, reader))
}
