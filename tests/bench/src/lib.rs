//! Load generator: crowds of headless clients that measure latency, traffic, CPU and memory.
//!
//! The clients use the addon's client and transport without the engine. Like a game, each reads its
//! network events and then writes in every frame. Every operation carries its creation time, so its
//! receiver can compute the latency.
//!
//! The micro-benchmarks are in `work`, and `scripts/count-instructions` runs them.

mod client;
mod clock;
pub mod crowd;
mod error;
mod file_limit;
pub mod motion;
mod spawn;
mod split;
mod static_world;
mod targets;
pub mod teller;
mod traffic;

pub use client::HeadlessClient;
pub use error::{BenchError, BenchResult};
pub use file_limit::raise_file_limit;
pub use spawn::spawn_own;
pub use split::split_evenly;
pub use static_world::{BuiltWorld, StaticWorld};
pub use targets::{ANTI_ENTROPY_TARGETS, VR_CROWD_TARGETS};
pub use traffic::{IP_UDP_HEADER_BYTES, Traffic, TrafficRates};

/// A latency histogram with a precision of 0.1 %.
pub type LatencyHistogram = synced_protocol::latency::LatencyHistogram<3>;
