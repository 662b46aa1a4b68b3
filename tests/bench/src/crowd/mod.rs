//! A crowd is the set of headless clients in one process. Every client writes, and receives the
//! writes of all others.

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
