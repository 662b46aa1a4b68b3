//! The report of one run on one machine: SyncedNode's costs, whether it meets its targets, and how
//! other libraries compare.
//!
//! | module | purpose |
//! |---|---|
//! | [`sections`] | the measurements and their descriptions |
//! | [`mod@bench`] | interleaved repetitions |
//! | [`samples`] | measured values and tables |
//! | [`target`], [`chart`], [`bars`] | targets and charts |
//! | [`overview`] | the charts with which the report begins |
//! | [`run`] | runs the sections, and writes the report |

pub mod bars;
pub mod bench;
pub mod chart;
pub mod overview;
pub mod run;
pub mod samples;
pub mod sections;
pub mod target;
