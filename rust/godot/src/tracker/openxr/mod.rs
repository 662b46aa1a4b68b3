//! Samples controllers at 1 kHz, on the OpenXR session that Godot itself has opened.
//!
//! ```text
//! Godot's OpenXR module -> wrapper -> capture_manager -> synced_capture::openxr::SampledSession
//!                  a node's tracker ------^
//! ```

mod capture_manager;
mod layer_setup;
mod wrapper;

use synced_capture::{SampleWriter, TrackerTarget, openxr::HandPose};
use synced_protocol::input::Controls;

pub(crate) use capture_manager::CaptureEvent;
pub(crate) use layer_setup::add_setting;
pub(crate) use wrapper::register;

/// A controller that is sampled until this is dropped.
#[derive(Debug)]
pub(crate) struct OpenXrSubscription {
    id: u64,
    /// As last sent to the thread.
    controls: Controls,
}

impl OpenXrSubscription {
    /// Starts to sample a controller into its rings.
    pub(crate) fn new(
        target: TrackerTarget,
        pose: HandPose,
        outlets: SampleWriter,
    ) -> Option<Self> {
        let id = capture_manager::with(|manager| manager.add(target, pose, outlets))?;
        Some(Self {
            id,
            controls: Controls::default(),
        })
    }

    /// Whether it is still sampled. It is not once the session is gone.
    pub(crate) fn is_alive(&self) -> bool {
        capture_manager::with(|manager| manager.has(self.id))
    }

    /// Sets the buttons and axes of the next samples.
    pub(crate) fn set_controls(&mut self, controls: Controls) {
        if self.controls != controls
            && capture_manager::with(|manager| manager.controls(self.id, controls))
        {
            self.controls = controls;
        }
    }
}

impl Drop for OpenXrSubscription {
    fn drop(&mut self) {
        capture_manager::with(|manager| manager.remove(self.id));
    }
}

/// Whether a controller's pose can be sampled now.
pub(crate) fn can_sample(target: TrackerTarget, pose: HandPose) -> bool {
    capture_manager::with(|manager| manager.can_sample(target, pose))
}

/// Whether the runtime is gone without Godot having noticed, whose trackers stand still then.
pub(crate) fn is_lost() -> bool {
    capture_manager::with(|manager| manager.is_lost())
}

/// Has to be called once a frame. Returns what has happened to the sampling since.
pub(crate) fn take_events() -> Vec<CaptureEvent> {
    capture_manager::with(|manager| {
        manager.check_thread();
        manager.take_events()
    })
}

/// Ends all sampling for good, and waits for the threads.
pub(crate) fn close() {
    capture_manager::with(capture_manager::CaptureManager::close);
}

/// The statistics of the running thread.
pub(crate) fn report() -> Option<serde_json::Value> {
    capture_manager::with(|manager| manager.report())
}

/// Samples that the running thread has skipped.
pub(crate) fn skipped() -> u64 {
    capture_manager::with(|manager| manager.skipped())
}
