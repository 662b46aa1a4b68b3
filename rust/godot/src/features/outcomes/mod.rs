//! One outcome for everyone: reports the touches, hits and area entries of bodies through the log.
//!
//! `receive::contacts` applies the reports.

mod areas;
mod pass;
mod sensor;

pub(crate) use pass::{OutcomePass, collect_touches};
