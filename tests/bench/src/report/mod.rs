//! The report of one run on one machine: SyncedNode's costs, whether it meets its targets, and how
//! other libraries compare.
//!
//! | module | purpose |
//! |---|---|
//! | [`command`] | the options of `synced-bench report` |
//! | [`section`] | what a measurement contributes to the report |
//! | [`mod@bench`] | interleaved repetitions |
//! | [`samples`] | the result type of all measurements, and its tables |
//! | [`lines`] | prints the samples of a measurement that runs on its own |
//! | [`target`], [`chart`], [`bars`] | targets and charts |
//! | [`overview`] | the charts with which the report begins |
//! | [`run`] | runs the sections, and writes the report |

mod bars;
pub(crate) mod bench;
pub(crate) mod chart;
pub(crate) mod command;
pub(crate) mod lines;
mod overview;
mod run;
pub(crate) mod samples;
pub(crate) mod section;
pub(crate) mod target;
