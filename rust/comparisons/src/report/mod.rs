//! The report of one run on one machine: SyncedNode's costs, whether it meets its targets, and how
//! other libraries compare.
//!
//! | module | purpose |
//! |---|---|
//! | [`sections`] | the measurements and their descriptions |
//! | [`mod@bench`] | interleaved repetitions |
//! | [`samples`] | measured values and tables |
//! | [`target`], [`chart`] | targets and charts |
//! | [`run`] | runs the sections, and writes the report |

pub mod bench;
pub mod chart;
pub mod run;
pub mod samples;
pub mod sections;
pub mod target;
