//! The controllers that nodes follow. This player's are captured and streamed, and other players'
//! are played out.

mod active_source;
mod bare_hand;
mod controller;
mod device;
mod follower_jump;
pub(crate) mod openxr;
mod points;
mod root_motion;
mod tracker_settings;
mod xr_details;
mod xr_source;
mod xr_tracker;

pub(crate) use controller::{CaptureMode, Tracker};
pub(crate) use device::{DeviceEvent, DeviceEvents};
pub(crate) use follower_jump::FollowerJump;
pub(crate) use points::TrackedPoints;
pub(crate) use synced_capture::{
    FinishedRecording, Recording, SamplingRate, TrackerSource, TrackerTarget,
};
pub(crate) use tracker_settings::TrackerSettings;
pub(crate) use xr_tracker::XrTrackerReader;

/// Stops and joins all capture threads. Must be called before the library is unloaded.
pub(crate) fn shut_down() {
    openxr::close();
    synced_capture::join_all();
}
