//! Samples controllers at 1 kHz, using the OpenXR session that Godot has opened.
//!
//! ```text
//! Godot's OpenXR module -> wrapper -> capture_manager -> synced_capture::openxr::SampledSession
//!                  a node's tracker ------^
//! ```

mod capture_manager;
mod capture_rate;
mod headset;
mod layer_setup;
mod wrapper;

use synced_capture::{SampleWriter, TrackerTarget, openxr::HandPose};
use synced_protocol::{input::Controls, time::Micros};

pub(crate) use capture_manager::{CaptureEvent, Purpose};
pub(crate) use headset::is_unattended;
pub(crate) use wrapper::register;

/// Keeps a controller sampled until it is dropped.
#[derive(Debug)]
pub(crate) struct OpenXrSubscription {
    /// `None` if the thread could not be started.
    id: Option<u64>,
    /// The controls last sent to the thread.
    controls: Controls,
}

impl OpenXrSubscription {
    /// Starts sampling a controller into its ring buffers. If that fails, the result is not
    /// [alive](Self::is_alive).
    pub(crate) fn new(
        target: TrackerTarget,
        pose: HandPose,
        purpose: Purpose,
        writer: SampleWriter,
    ) -> Self {
        Self {
            id: capture_manager::with(|manager| manager.add(target, pose, purpose, writer)),
            controls: purpose.controls(),
        }
    }

    /// Whether the controller is still sampled. False after a fault, or once the session has
    /// ended.
    pub(crate) fn is_alive(&self) -> bool {
        (self.id).is_some_and(|id| capture_manager::with(|manager| manager.has(id)))
    }

    /// Sets the buttons and axes of the next samples.
    pub(crate) fn set_controls(&mut self, controls: Controls) {
        if self.controls != controls
            && let Some(id) = self.id
            && capture_manager::with(|manager| manager.controls(id, controls))
        {
            self.controls = controls;
        }
    }
}

impl Drop for OpenXrSubscription {
    fn drop(&mut self) {
        if let Some(id) = self.id {
            capture_manager::with(|manager| manager.remove(id));
        }
    }
}

/// Adds the project settings of the capture.
pub(crate) fn add_settings() {
    capture_rate::add_setting();
    layer_setup::add_setting();
}

/// Stops the thread for all controllers, until the next attempt is due.
pub(crate) fn fall_back(reason: &str) {
    capture_manager::with(|manager| manager.fall_back(reason));
}

/// Whether the thread has had a fault in this OpenXR session.
pub(crate) fn has_failed() -> bool {
    capture_manager::with(|manager| manager.has_failed())
}

/// How often the thread was stopped because of a fault, and the last reason.
pub(crate) fn fallbacks() -> (u64, String) {
    capture_manager::with(|manager| manager.fallbacks())
}

/// Whether a controller's pose can be sampled now.
pub(crate) fn can_sample(target: TrackerTarget, pose: HandPose) -> bool {
    capture_manager::with(|manager| manager.can_sample(target, pose))
}

/// The time from now until the headset displays this frame, as the runtime predicts it.
pub(crate) fn time_until_display() -> Option<Micros> {
    capture_manager::with(capture_manager::CaptureManager::time_until_display)
}

/// Whether the runtime was lost without Godot noticing. Godot's trackers freeze in that case.
pub(crate) fn is_lost() -> bool {
    capture_manager::with(|manager| manager.is_lost())
}

/// Returns the capture events since the last call. Must be called once per frame.
pub(crate) fn take_events() -> Vec<CaptureEvent> {
    capture_manager::with(|manager| {
        manager.check_thread();
        manager.take_events()
    })
}

/// Whether the runtime has recentered since the last call.
pub(crate) fn take_recentered() -> bool {
    capture_manager::with(capture_manager::CaptureManager::take_recentered)
}

/// Stops all sampling permanently, and joins the threads.
pub(crate) fn close() {
    capture_manager::with(capture_manager::CaptureManager::close);
}

/// The statistics of the running thread.
pub(crate) fn report() -> Option<serde_json::Value> {
    capture_manager::with(|manager| manager.report())
}

/// The number of samples that the running thread has skipped.
pub(crate) fn skipped() -> u64 {
    capture_manager::with(|manager| manager.skipped())
}
