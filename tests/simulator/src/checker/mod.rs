//! The checker: the invariants that must hold under all faults.

mod attachments;
mod audit;
mod committed_log;
mod group_log;
mod leaders;
mod observations;
mod views;
mod violation;

pub use attachments::check_attachments;
pub(crate) use attachments::supports;
pub use audit::{Audit, Recovered};
pub use committed_log::CommittedLog;
pub(crate) use group_log::has_quorum;
pub use leaders::Leaders;
pub use observations::Observations;
pub use views::{check_evidence, unfinished_view};
pub(crate) use violation::ensure;
pub use violation::{Invariant, Violation};
