//! Metrics for Prometheus, and the probes for an orchestrator.

mod collector;
mod encoder;
mod monitor;
mod routes;
mod sample;
mod vitals;

pub(crate) use self::routes::{probes, routes};
pub use self::{monitor::Monitor, sample::Sample};
