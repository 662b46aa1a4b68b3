//! Prints the samples of a measurement that runs on its own, outside of the report.

use std::io::{self, Write as _};

use serde::Serialize;
use synced_harness::{Failure, Outcome};

use super::{samples::Sample, target::Limit};

/// How samples are printed.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Format {
    /// One line per sample, with its target.
    Text,
    /// One line for all samples.
    Json,
}

/// The results of one measurement.
#[derive(Debug, Serialize)]
pub(crate) struct Printout {
    figures: Vec<Sample>,
    #[serde(skip)]
    limits: &'static [Limit],
    #[serde(skip_serializing_if = "Option::is_none")]
    failure: Option<String>,
}

impl Printout {
    /// Leaves out the samples that could not be measured.
    pub(crate) fn new(mut samples: Vec<Sample>, limits: &'static [Limit]) -> Self {
        samples.retain(|sample| sample.value.is_finite());
        Self {
            figures: samples,
            limits,
            failure: None,
        }
    }

    /// Adds the reason why the samples are incomplete or invalid. Only the JSON shows it.
    pub(crate) fn with_failure(self, failure: Option<String>) -> Self {
        Self { failure, ..self }
    }

    /// Fails if standard output is closed.
    pub(crate) fn print(&self, format: Format) -> Outcome {
        let text = match format {
            Format::Text => self
                .figures
                .iter()
                .map(|sample| line(sample, self.limits) + "\n")
                .collect(),
            Format::Json => serde_json::to_string(self).map_err(Failure::new)?,
        };
        writeln!(io::stdout(), "{text}").map_err(Failure::of("standard output"))
    }
}

fn line(sample: &Sample, limits: &[Limit]) -> String {
    let limit = limits.iter().find(|limit| limit.applies_to(sample));
    let target = limit.map_or_else(String::new, |Limit { at_most, .. }| {
        let result = if sample.value <= *at_most {
            "met"
        } else {
            "MISSED"
        };
        format!("at most {at_most}: {result}")
    });
    let line = format!(
        "{:<53}{:<20}{:>10.3} {:<10}{target}",
        sample.subject, sample.figure, sample.value, sample.unit
    );
    line.trim_end().to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_shows_only_the_target_of_its_own_unit() {
        let limits = [Limit::new("room", "received", "kB/s", 80.0)];
        let line = |unit, value| line(&Sample::new("room", "received", unit, value), &limits);
        assert!(line("kB/s", 80.0).ends_with("at most 80: met"));
        assert!(line("kB/s", 80.1).ends_with("at most 80: MISSED"));
        assert!(line("packets/s", 80.1).ends_with("80.100 packets/s"));
    }
}
