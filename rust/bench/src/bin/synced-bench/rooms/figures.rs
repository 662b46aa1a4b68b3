//! The results of `synced-bench rooms` and `synced-bench transactions`.

use serde::Serialize;
use synced_bench::{BenchError, BenchResult, LatencyHistogram};

#[derive(Debug, Default, Serialize)]
pub(crate) struct RoomFigures {
    figures: Vec<Figure>,
}

#[derive(Debug, Serialize)]
struct Figure {
    subject: &'static str,
    figure: &'static str,
    unit: &'static str,
    value: f64,
}

impl RoomFigures {
    /// Adds a figure, unless it could not be computed.
    pub(super) fn add(
        &mut self,
        subject: &'static str,
        figure: &'static str,
        unit: &'static str,
        value: f64,
    ) {
        if value.is_finite() {
            self.figures.push(Figure {
                subject,
                figure,
                unit,
                value,
            });
        }
    }

    pub(super) fn add_times(&mut self, subject: &'static str, times: &LatencyHistogram) {
        if times.count() > 0 {
            self.add(subject, "count", "", times.count() as f64);
            self.add(subject, "p50", "ms", times.quantile_ms(0.5));
            self.add(subject, "p99", "ms", times.quantile_ms(0.99));
        }
    }

    /// Returns one line of JSON, or one line of text per figure.
    pub(crate) fn format(&self, as_json: bool) -> BenchResult<String> {
        if as_json {
            return serde_json::to_string(self).map_err(BenchError::new);
        }
        let line = |it: &Figure| {
            format!(
                "{:<44}{:<20}{:>10.3} {}",
                it.subject, it.figure, it.value, it.unit
            )
        };
        Ok(self.figures.iter().map(line).collect::<Vec<_>>().join("\n"))
    }
}
