//! Tests of the extension in a real Godot with a real OpenXR runtime: Monado without a headset, whose head and hands follow
//! known motions.
//!
//! On a machine that cannot have the runtime the tests fail, and `scripts/test` skips them.

mod capture;
mod endings;
mod feeding;
mod fixture;
mod hunt;
mod pace;
mod recentring;
mod samples;
mod threads;
mod trackers;
