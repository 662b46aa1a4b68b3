//! Controllers that nodes follow: this player's are captured and streamed, other players' are played out.

mod active_source;
mod controller;
mod device;
pub(crate) mod openxr;
mod root_motion;
mod tracker_settings;
mod xr_tracker;

pub(crate) use controller::{CaptureMode, Tracker};
pub(crate) use device::{DeviceEvent, DeviceEvents};
pub(crate) use synced_capture::{
    FinishedRecording, Recording, SamplingRate, TrackerSource, TrackerTarget,
};
pub(crate) use tracker_settings::TrackerSettings;

/// Ends all capture threads for good. For the end of the game: the library must not be unloaded before.
pub(crate) fn shut_down() {
    openxr::close();
    synced_capture::join_all();
}
