//! The results of the subcommands of `synced-bench`.

use serde::Serialize;
use synced_bench::LatencyHistogram;
use synced_harness::{Failure, Outcome};

#[derive(Debug, Default, Serialize)]
pub(crate) struct FigureList {
    figures: Vec<Figure>,
}

#[derive(Debug, Serialize)]
struct Figure {
    subject: String,
    figure: &'static str,
    unit: &'static str,
    value: f64,
    /// The target, if there is one.
    #[serde(skip)]
    at_most: Option<f64>,
}

impl FigureList {
    /// Adds a figure, unless it could not be computed.
    pub(crate) fn add(
        &mut self,
        subject: &str,
        figure: &'static str,
        unit: &'static str,
        value: f64,
    ) {
        if value.is_finite() {
            self.figures.push(Figure {
                subject: subject.to_owned(),
                figure,
                unit,
                value,
                at_most: None,
            });
        }
    }

    pub(crate) fn add_times(&mut self, subject: &str, times: &LatencyHistogram) {
        if times.count() > 0 {
            self.add(subject, "count", "", times.count() as f64);
            self.add(subject, "p50", "ms", times.quantile_ms(0.5));
            self.add(subject, "p99", "ms", times.quantile_ms(0.99));
        }
    }

    /// Gives a target to the figure with this subject, name and unit, if it was measured.
    pub(crate) fn set_target(&mut self, (subject, figure, unit, at_most): (&str, &str, &str, f64)) {
        let mut figures = self.figures.iter_mut();
        if let Some(found) =
            figures.find(|it| it.subject == subject && (it.figure, it.unit) == (figure, unit))
        {
            found.at_most = Some(at_most);
        }
    }

    /// Returns one line of JSON, or one line of text per figure.
    pub(crate) fn format(&self, as_json: bool) -> Outcome<String> {
        if as_json {
            return serde_json::to_string(self).map_err(Failure::new);
        }
        let line = |it: &Figure| {
            let target = it.at_most.map_or_else(String::new, |at_most| {
                let result = if it.value <= at_most { "met" } else { "MISSED" };
                format!("at most {at_most}: {result}")
            });
            let line = format!(
                "{:<44}{:<20}{:>10.3} {:<10}{target}",
                it.subject, it.figure, it.value, it.unit
            );
            line.trim_end().to_owned()
        };
        Ok(self.figures.iter().map(line).collect::<Vec<_>>().join("\n"))
    }
}
