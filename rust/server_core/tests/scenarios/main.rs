//! Tests of one server without I/O, with scripted clients.

#![expect(
    clippy::expect_used,
    clippy::panic,
    clippy::unwrap_used,
    reason = "tests fail by panicking"
)]

mod common;

mod audience;
mod bad_input;
mod chaos;
mod commit_order;
mod confirmed;
mod edits;
mod final_values;
mod hosted_scenes;
mod input;
mod join_snapshot;
mod ledger;
mod limits;
mod live;
mod loss;
mod memory;
mod missed_frames;
mod network_shares;
mod overload;
mod repair;
mod restore;
mod resume;
mod rules;
mod saved_worlds;
mod scene_files;
mod scene_rules;
mod tokens;
mod touches;
mod values;
mod work;
mod writes;
