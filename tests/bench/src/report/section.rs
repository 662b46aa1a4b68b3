//! The types that describe a section of the report.

use synced_harness::Outcome;

use super::{bench::Bench, chart::Chart, samples::Sample, target::FigureTarget};

/// A section of the report. Its chapter is built only from its samples, so the report can be
/// regenerated without measuring.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Section {
    /// The name used in options and samples.
    pub(crate) name: &'static str,
    /// How long a full run may take on two idle cores. Retries and repetitions end after it.
    pub(crate) seconds: u64,
    /// Runs the measurements.
    pub(crate) measure: fn(&mut Bench<'_>) -> Outcome,
    /// Builds the chapter from the samples.
    pub(crate) chapter: fn(&[Sample]) -> Outcome<Chapter>,
}

/// A section's part of the report.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct Chapter {
    /// The heading.
    pub(crate) title: &'static str,
    /// The description and the tables, in Markdown.
    pub(crate) text: String,
    /// The charts, shown below the text.
    pub(crate) charts: Vec<Chart>,
    /// The rows for the table of targets.
    pub(crate) targets: Vec<FigureTarget>,
}
