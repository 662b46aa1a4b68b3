//! Load generator: crowds of headless clients that measure latency, traffic, CPU and memory.
//!
//! The clients are the addon's own client and transport without an engine. In each frame they do what a game does: read what the network
//! received, and write. Every operation carries its creation time, so whoever receives it knows the latency.
//!
//! Micro-benchmarks of the parts are in `work`, and run by `scripts/count-instructions`.

mod client;
mod clock;
pub mod crowd;
mod error;
mod file_limit;
mod slope;
mod spawn;
mod split;
mod static_world;
mod traffic;

pub use client::HeadlessClient;
pub use error::{BenchError, BenchResult};
pub use slope::slope;
pub use spawn::spawn_own;
pub use split::split_evenly;
pub use static_world::{BuiltWorld, StaticWorld};
pub use traffic::{IP_UDP_HEADER_BYTES, Traffic, TrafficRates};

/// A latency histogram with a precision of 0.1 %.
pub type LatencyHistogram = synced_protocol::latency::LatencyHistogram<3>;
