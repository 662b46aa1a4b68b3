//! Runs `synced-bench` with a few players and real servers.

#![expect(clippy::panic, clippy::unwrap_used, reason = "a panic fails the test")]

mod load_test;
mod mocap;
mod report;
mod subcommands;
mod support;
