//! Runs `synced-bench` with a few players and real servers.

mod load_test;
mod mocap;
mod report;
mod subcommands;
mod support;
