//! Tests the playout of controllers against simulated motions.

#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic)]

#[path = "../scenarios/common/mod.rs"]
mod common;

mod end_to_end;
mod measures;
mod pose_smoother;
mod tracked_hand;
mod trajectory;
mod velocity_fit;
