//! A crowd: headless clients of one process that all write, and all receive what the others write.

mod joining;
mod player;
mod progress;
mod result;
mod run;
mod workload;

pub use progress::{CrowdPhase, Progress};
pub use result::{ConfirmedStages, CrowdResult, ErrorCounts};
pub use run::Crowd;
pub use workload::{OPERATION_BYTES_MIN, Workload};
