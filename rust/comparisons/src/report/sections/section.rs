//! The types that describe a section of the report.

use synced_tests::Outcome;

use crate::report::{bench::Bench, chart::Chart, samples::Sample, target::FigureTarget};

/// A section: measures, and later makes a chapter from its samples alone, so that the report can be written again without measuring.
#[derive(Debug, Clone, Copy)]
pub struct Section {
    /// In options and samples.
    pub name: &'static str,
    /// Measures.
    pub measure: fn(&mut Bench<'_>) -> Outcome,
    /// Says what its samples mean.
    pub chapter: fn(&[Sample]) -> Outcome<Chapter>,
}

/// A section's part of the report.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Chapter {
    /// Its heading.
    pub title: &'static str,
    /// What was measured, and the tables, in Markdown.
    pub text: String,
    /// Below the text.
    pub charts: Vec<Chart>,
    /// For the table of all targets.
    pub targets: Vec<FigureTarget>,
}
