//! The load test: crowds of headless clients that measure latency, traffic, CPU time and memory.
//!
//! The clients use the addon's client and transport without the engine. Like a game, each reads its
//! network events and then writes in every frame. Every client receives the writes of all others.
//! Every operation carries its creation time, so its receiver can compute the latency.
//!
//! The clients run in child processes, whose CPU time and memory are therefore theirs alone.

mod clock;
mod command;
mod disk;
mod joining;
mod layers;
mod load_test;
mod observations;
mod options;
mod player;
mod processes;
mod progress;
pub(crate) mod regions;
mod relay;
mod result;
mod run;
mod section;
mod timeline;
mod workload;

pub(crate) use command::run_command;
pub(crate) use options::{CrowdOptions, LoadPlan};
pub(crate) use processes::{ERROR_PREFIX, PlayerProcesses};
pub(crate) use result::CrowdResult;
#[cfg(test)]
pub(crate) use result::ErrorCounts;
pub(crate) use run::Crowd;
pub(crate) use section::SECTION;
