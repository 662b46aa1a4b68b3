//! Tests whole sessions, with a simulated network or a scripted server.

#![expect(
    clippy::expect_used,
    clippy::panic,
    clippy::unwrap_used,
    reason = "tests fail by panicking"
)]

mod common;

mod allocations;
mod arbitrary_input;
mod between_rooms;
mod confirmed_lane;
mod edits;
mod end_of_frame;
mod events;
mod hand_tracking;
mod handshake;
mod live_values;
mod memory;
mod prediction;
mod rooms;
mod session_channel;
mod session_end;
mod sessions;
mod sleep;
mod standby;
mod tracker_samples;
mod world_diff;
