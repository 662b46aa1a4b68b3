//! Tests of the extension in a real Godot with a real OpenXR runtime: Monado without a headset,
//! whose head and hands follow known motions.
//!
//! The tests fail on a machine that cannot run the runtime, so `scripts/test` skips them there.

mod capture;
mod display;
mod endings;
mod faults;
mod feeding;
mod fixture;
mod headset_check;
mod hunt;
mod pace;
mod recentering;
mod samples;
mod threads;
mod trackers;
