//! Targets, and whether they were met.

use std::fmt;

use synced_harness::distribution::Distribution;

use super::samples::{Sample, find};

/// On a busier machine, latencies include waits for a core.
pub(crate) const BUSY_PERCENT_MAX: f64 = 80.0;
/// Takes the place of a ratio whose baseline was measured on a busier machine.
pub(crate) const INCONCLUSIVE: &str = "inconclusive ratio";

/// The upper limit of the samples with this subject, figure and unit.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct Limit {
    pub(crate) subject: &'static str,
    pub(crate) figure: &'static str,
    pub(crate) unit: &'static str,
    pub(crate) at_most: f64,
}

impl Limit {
    pub(crate) const fn new(
        subject: &'static str,
        figure: &'static str,
        unit: &'static str,
        at_most: f64,
    ) -> Self {
        Self {
            subject,
            figure,
            unit,
            at_most,
        }
    }

    pub(crate) fn applies_to(&self, sample: &Sample) -> bool {
        [self.subject, self.figure, self.unit] == [&sample.subject, &sample.figure, &sample.unit]
    }
}

/// A row in the report's table of targets.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct FigureTarget {
    /// A description of the metric.
    pub(crate) what: String,
    /// The values from all repetitions, or `None` if the metric was not measured. Their median is
    /// compared with the limit. Without any values, the measurement was inconclusive.
    pub(crate) measured: Option<Distribution>,
    /// The unit of the metric and the limit.
    pub(crate) unit: &'static str,
    /// The upper limit.
    pub(crate) at_most: f64,
}

impl FigureTarget {
    /// Creates the targets of a section that has only one setting.
    pub(crate) fn list(topic: &str, samples: &[Sample], limits: &[Limit]) -> Vec<Self> {
        let settings = samples
            .first()
            .map(|sample| sample.settings.clone())
            .unwrap_or_default();
        let target = |limit: &Limit| Self {
            what: format!("{topic} ({settings}): {}, {}", limit.subject, limit.figure),
            measured: find(samples, limit.subject, &settings, limit.figure).or_else(|| {
                find(samples, limit.subject, &settings, INCONCLUSIVE)
                    .map(|_| Distribution::from_iter([]))
            }),
            unit: limit.unit,
            at_most: limit.at_most,
        };
        limits.iter().map(target).collect()
    }

    /// Whether the metric was measured, and is within the limit.
    pub(crate) fn is_met(&self) -> bool {
        self.measured
            .as_ref()
            .is_some_and(|values| values.median() <= self.at_most)
    }
}

/// Formats a Markdown table row: description, measured value, target and result.
impl fmt::Display for FigureTarget {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            what,
            measured,
            unit,
            at_most,
        } = self;
        let target = format!("at most {at_most} {unit}");
        let Some(measured) = measured else {
            return write!(f, "| {what} | | {target} | not measured |");
        };
        if measured.count() == 0 {
            return write!(
                f,
                "| {what} | | {target} | inconclusive: the baseline was saturated |"
            );
        }
        write!(f, "| {what} | {measured} {unit} | {target} | ")?;
        let over = 100.0 * (measured.median() / at_most - 1.0);
        if self.is_met() {
            f.write_str("met |")
        } else if over.is_finite() {
            write!(f, "**missed** by {over:.0} % |")
        } else {
            f.write_str("**missed** |")
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_ratio_with_a_saturated_baseline_is_not_met() {
        let samples = [Sample::new("flood", INCONCLUSIVE, "", 1.2)];
        let targets =
            FigureTarget::list("rooms", &samples, &[Limit::new("flood", "ratio", "", 2.0)]);
        assert!(!targets[0].is_met() && targets[0].to_string().contains("inconclusive"));
    }

    #[test]
    fn a_target_is_judged_by_the_median() {
        let result = |values: [f64; 3]| {
            let target = FigureTarget {
                what: "live".to_owned(),
                measured: Some(values.into_iter().collect()),
                unit: "ms",
                at_most: 8.0,
            };
            target.to_string()
        };
        assert!(result([5.0, 8.0, 12.0]).ends_with("| met |"));
        assert!(result([7.0, 10.0, 12.0]).ends_with("| **missed** by 25 % |"));
    }
}
