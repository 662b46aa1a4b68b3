//! One outcome for everyone: the touches, hits and area entries that pass through the log.

mod confirmed;
mod local;
mod onsets;
mod records;
mod report;

pub(crate) use onsets::{Onset, Onsets};
pub use records::ContactRecords;
pub use report::ReportedContact;
