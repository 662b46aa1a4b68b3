//! Load generator: crowds of headless clients that measure latency, traffic, CPU and memory.
//!
//! The clients use the addon's client and transport without the engine. Like a game, each reads its
//! network events and then writes in every frame. Every operation carries its creation time, so its
//! receiver can compute the latency.
//!
//! The micro-benchmarks are in `work`, and `scripts/count-instructions` runs them.

mod clock;
pub mod crowd;
mod targets;

pub use targets::{ANTI_ENTROPY_TARGETS, VR_CROWD_TARGETS};

/// A latency histogram with a precision of 0.1 %.
pub type LatencyHistogram = synced_protocol::latency::LatencyHistogram<3>;
