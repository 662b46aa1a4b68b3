//! The replicated tree as a state machine.

#![expect(
    clippy::expect_used,
    clippy::unwrap_used,
    reason = "tests fail by panicking"
)]

mod common;

mod absence;
mod attachments;
mod authority;
mod body_values;
mod consent;
mod contacts;
mod despawning;
mod dormant;
mod final_values;
mod histories;
mod host_role;
mod intents;
mod levels;
mod limits;
mod memory;
mod moderation;
mod reshaping;
mod room_parts;
mod secrets;
mod shares;
mod simulation;
mod snapshot;
mod spawn_limits;
mod spawning;
mod taking;
mod touched;
mod transactions;
