//! The spaces and the sampling thread of one OpenXR session.

use std::{
    sync::atomic::Ordering::Relaxed,
    thread,
    time::{Duration, Instant},
};

use openxr_sys::{self as xr, Handle};
use serde_json::json;
use synced_protocol::{
    input::{Controls, Pose},
    time::Micros,
};

use super::{
    channel::ControllerChannel,
    functions::{Enabled, Functions, Runtime},
    sampler_thread::{MAX_CHANNELS, SamplerCommand, SamplerThread},
    space_mapping::{MappingChange, SpaceMapping},
    spaces::{HandPose, ReferenceSpace, Spaces},
};
use crate::{monotonic_clock, pace_meter::PaceMeter, rings::SampleWriter, target::TrackerTarget};

/// How long dropping a session waits for a thread that is in a call of the runtime.
const EXIT_TIME_MAX: Duration = Duration::from_millis(500);

/// The space in which the engine reports its own trackers.
#[derive(Debug, Clone, Copy)]
pub struct PlaySpace {
    /// The `XrSpace`, or zero if the engine has none yet.
    pub space: u64,
    /// Engine units per meter.
    pub world_scale: f32,
    /// The transform that the engine applies to tracked poses.
    pub reference_frame: Pose,
}

/// Samples the controllers of one OpenXR session. Dropping it waits for the thread.
pub struct SampledSession {
    // Fields are dropped in this order, so no thread outlives the spaces.
    thread: Option<SamplerThread>,
    meter: Option<PaceMeter>,
    ending: Vec<SamplerThread>,
    spaces: Spaces,
    functions: Functions,
    channels: Vec<u64>,
    mapping: SpaceMapping,
}

impl SampledSession {
    /// Loads the runtime's functions and creates the spaces. Does not start the thread.
    ///
    /// # Errors
    /// Returns a message if the runtime lacks a required function or cannot create a space.
    ///
    /// # Safety
    /// `runtime` must describe a live session, and the result must be dropped before that session
    /// or its actions are destroyed. Every [`PlaySpace`] passed later must belong to that session.
    #[expect(unsafe_code, reason = "the caller supplies raw function addresses")]
    pub unsafe fn new(
        runtime: &Runtime<'_>,
        enabled: Enabled,
        reference: ReferenceSpace,
    ) -> Result<Self, String> {
        let functions = Functions::load(runtime, enabled)?;
        let spaces = Spaces::new(functions, runtime, reference)
            .map_err(|fault| format!("the runtime cannot create a space: {fault}"))?;
        Ok(Self {
            thread: None,
            meter: None,
            ending: Vec::new(),
            spaces,
            functions,
            channels: Vec::new(),
            mapping: SpaceMapping::default(),
        })
    }

    /// Starts the sampling thread, which takes one sample per `interval`.
    ///
    /// # Errors
    /// Returns a message if the thread cannot be spawned.
    pub fn start(&mut self, play_space: PlaySpace, interval: Micros) -> Result<(), String> {
        let thread = SamplerThread::start(self.functions, self.spaces.base(), interval)?;
        self.meter = Some(PaceMeter::new(thread.pace_counters()));
        self.thread = Some(thread);
        self.mapping = SpaceMapping::default();
        self.follow(play_space);
        Ok(())
    }

    /// Returns whether the sampling thread was started and has not been stopped.
    pub const fn is_running(&self) -> bool {
        self.thread.is_some()
    }

    /// Sends any change of the play space to the sampling thread.
    pub fn follow(&mut self, play_space: PlaySpace) {
        let Some(thread) = &mut self.thread else {
            return;
        };
        let Some(mapping) = mapping_now(self.functions, self.spaces.base(), play_space) else {
            return;
        };
        let change = mapping.change_from(&self.mapping);
        let is_jump = change == MappingChange::Jump;
        // If the queue is full, the next frame detects the change again.
        if change != MappingChange::None && thread.send(SamplerCommand::Map { mapping, is_jump }) {
            self.mapping = mapping;
        }
    }

    /// Marks the next samples as jumps. Some runtimes move even the stage when they recenter.
    pub fn recentered(&mut self) {
        self.send(SamplerCommand::Jump);
    }

    /// Stops sampling all controllers. Does not wait for the thread, which may hang in the runtime.
    pub fn halt(&mut self) {
        self.channels.clear();
        self.ending
            .extend(self.thread.take().inspect(SamplerThread::stop));
    }

    /// Returns whether all threads have exited, so that dropping the session does not wait.
    pub fn is_idle(&self) -> bool {
        self.thread.is_none() && self.ending.iter().all(SamplerThread::is_finished)
    }

    /// Stops the thread if no controller is sampled, and updates the statistics. Call once per
    /// frame.
    ///
    /// # Errors
    /// Returns the reason if the thread has ended by itself, for example because the runtime is
    /// gone.
    pub fn check_thread(&mut self) -> Result<(), String> {
        self.ending.retain(|thread| !thread.is_finished());
        if self.channels.is_empty() {
            self.halt();
        }
        if let Some(meter) = &mut self.meter {
            meter.update();
        }
        match &mut self.thread {
            Some(thread) if thread.is_finished() => Err(thread
                .join()
                .unwrap_or_else(|| "the capture thread has exited".to_owned())),
            _ => Ok(()),
        }
    }

    /// Returns the time from now until an `XrTime` in nanoseconds. Returns `None` if that has
    /// passed, or if the runtime fails.
    pub fn time_until(&self, time: i64) -> Option<Micros> {
        let now = self.functions.time_of(monotonic_clock::now()).ok()?;
        let nanos = u64::try_from(time.checked_sub(now.as_nanos())?).ok()?;
        Some(Micros(nanos / 1_000))
    }

    /// Returns whether the action map has this pose.
    pub fn has_pose(&self, target: TrackerTarget, pose: HandPose) -> bool {
        self.spaces.of(target, pose).is_some()
    }

    /// Returns whether the maximum number of controllers is being sampled.
    pub const fn is_full(&self) -> bool {
        self.channels.len() >= MAX_CHANNELS
    }

    /// Starts sampling a controller under a new `id`. Returns false if the pose does not exist,
    /// the thread is not running or its command queue is full.
    pub fn add(
        &mut self,
        id: u64,
        target: TrackerTarget,
        pose: HandPose,
        controls: Controls,
        writer: SampleWriter,
    ) -> bool {
        let Some(handles) = self.spaces.of(target, pose) else {
            return false;
        };
        let channel = Box::new(ControllerChannel::new(id, handles, controls, writer));
        let is_sent = self.send(SamplerCommand::Add(channel));
        self.channels.extend(is_sent.then_some(id));
        is_sent
    }

    /// Returns whether the controller is being sampled.
    pub fn has(&self, id: u64) -> bool {
        self.channels.contains(&id)
    }

    /// Stops sampling a controller.
    pub fn remove(&mut self, id: u64) {
        self.channels.retain(|channel| *channel != id);
        self.send(SamplerCommand::Remove(id));
    }

    /// Sets the buttons and axes of a controller's following samples. Returns false if the thread
    /// is not running or its command queue is full.
    pub fn set_controls(&mut self, id: u64, controls: Controls) -> bool {
        self.send(SamplerCommand::Controls(id, controls))
    }

    /// Returns the number of samples that the most recent thread has skipped.
    pub fn skipped(&self) -> u64 {
        self.meter.as_ref().map_or(0, PaceMeter::skipped)
    }

    /// Returns the statistics of the running thread.
    pub fn report(&self) -> Option<serde_json::Value> {
        let counters = self.thread.as_ref()?.runtime_counters();
        let mut report = self.meter.as_ref()?.report("openxr");
        report["locate_since_start"] = json!(counters.locates.snapshot().summary());
        report["failures"] = json!(counters.failures.load(Relaxed));
        Some(report)
    }

    fn send(&mut self, command: SamplerCommand) -> bool {
        self.thread
            .as_mut()
            .is_some_and(|thread| thread.send(command))
    }
}

impl Drop for SampledSession {
    fn drop(&mut self) {
        self.halt();
        let began_at = Instant::now();
        while !self.is_idle() && began_at.elapsed() < EXIT_TIME_MAX {
            thread::sleep(Duration::from_micros(200));
        }
        if !self.is_idle() {
            // The runtime hangs, and the game would hang with it.
            self.ending.drain(..).for_each(SamplerThread::detach);
            self.spaces.leak();
        }
    }
}

fn mapping_now(
    functions: Functions,
    base: xr::Space,
    play_space: PlaySpace,
) -> Option<SpaceMapping> {
    let play = xr::Space::from_raw(play_space.space);
    if play == xr::Space::NULL {
        return None;
    }
    let time = functions.time_of(monotonic_clock::now()).ok()?;
    let in_play_space = functions.locate_one(base, play, time).ok()?.pose?;
    Some(SpaceMapping::new(
        in_play_space,
        play_space.world_scale,
        play_space.reference_frame,
    ))
}
