//! Measured values, with one sample per repetition, and the tables built from them.

use std::fmt::{self, Write as _};

use serde::{Deserialize, Serialize};
use synced_harness::distribution::Distribution;

/// A latency histogram with a precision of 0.1 %.
pub(crate) type LatencyHistogram = synced_protocol::latency::LatencyHistogram<3>;

/// One measured value, which is the result type of every measurement. A measurement sets the first
/// four fields. The report sets the others, which the JSON leaves out while they are unset.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Sample {
    /// The library, process or stage that was measured.
    pub(crate) subject: String,
    /// The name of the measured quantity.
    pub(crate) figure: String,
    /// The unit, or empty for a ratio or a count.
    pub(crate) unit: String,
    /// The value, in `unit`. It is not finite if it could not be measured.
    pub(crate) value: f64,
    /// The report section that measured the sample.
    #[serde(skip_serializing_if = "is_unset")]
    pub(crate) section: String,
    #[serde(skip_serializing_if = "is_unset")]
    pub(crate) settings: RunSettings,
    /// The repetition number, starting at 1.
    #[serde(skip_serializing_if = "is_unset")]
    pub(crate) repetition: u32,
    /// The system's one-minute load average.
    #[serde(skip_serializing_if = "is_unset")]
    pub(crate) load: f64,
    /// The longest scheduling delay of an idle thread during the measurement, in milliseconds.
    #[serde(skip_serializing_if = "is_unset")]
    pub(crate) stall_ms: f64,
}

fn is_unset<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

/// Settings as `key=value`, separated by semicolons.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub(crate) struct RunSettings(String);

impl RunSettings {
    /// Creates settings from key-value pairs, keeping their order.
    pub(crate) fn new<V: fmt::Display>(
        settings: impl IntoIterator<Item = (&'static str, V)>,
    ) -> Self {
        let settings = settings.into_iter();
        let texts: Vec<_> = settings
            .map(|(key, value)| format!("{key}={value}"))
            .collect();
        Self(texts.join(";"))
    }

    /// The settings as they are written in `raw.csv`.
    pub(crate) fn as_str(&self) -> &str {
        &self.0
    }

    /// A setting's value, if it is a number.
    pub(crate) fn number(&self, key: &str) -> Option<f64> {
        let settings = self.0.split(';').filter_map(|text| text.split_once('='));
        let mut found = settings.filter(|(known, _)| *known == key);
        found.next()?.1.parse().ok()
    }
}

/// Formats the settings for readers, as in `players 100, servers 5`.
impl fmt::Display for RunSettings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0.replace(['=', '_'], " ").replace(';', ", "))
    }
}

impl Sample {
    pub(crate) fn new(subject: &str, figure: &str, unit: &str, value: f64) -> Self {
        Self {
            subject: subject.to_owned(),
            figure: figure.to_owned(),
            unit: unit.to_owned(),
            value,
            ..Self::default()
        }
    }

    /// The number of events of one kind.
    pub(crate) fn count(subject: &str, count: u64) -> Self {
        Self::new(subject, "count", "", count as f64)
    }

    /// Creates the values of a subject from their figures, units and numbers.
    pub(crate) fn list(subject: &str, values: &[(&str, &str, f64)]) -> Vec<Self> {
        let value = |&(figure, unit, value)| Self::new(subject, figure, unit, value);
        values.iter().map(value).collect()
    }

    /// Mean, median and 99th percentile, in milliseconds.
    pub(crate) fn latencies(subject: &str, [mean, p50, p99]: [f64; 3]) -> Vec<Self> {
        let figures = [("mean", mean), ("p50", p50), ("p99", p99)];
        let values = figures.map(|(figure, ms)| Self::new(subject, figure, "ms", ms));
        values.into()
    }

    /// A histogram's mean, median and 99th percentile. Empty if the histogram is empty.
    pub(crate) fn of_histogram(subject: &str, times: &LatencyHistogram) -> Vec<Self> {
        if times.count() == 0 {
            return Vec::new();
        }
        let [p50, p99] = [0.5, 0.99].map(|share| times.quantile_ms(share));
        Self::latencies(subject, [times.mean_ms(), p50, p99])
    }

    /// A histogram's count, median and 99th percentile. Empty if the histogram is empty.
    pub(crate) fn counted_times(subject: &str, times: &LatencyHistogram) -> Vec<Self> {
        if times.count() == 0 {
            return Vec::new();
        }
        vec![
            Self::count(subject, times.count()),
            Self::new(subject, "p50", "ms", times.quantile_ms(0.5)),
            Self::new(subject, "p99", "ms", times.quantile_ms(0.99)),
        ]
    }
}

/// Keeps the samples that have the figure and the unit of one of the `columns`.
pub(crate) fn select(mut samples: Vec<Sample>, columns: &[(&str, &str)]) -> Vec<Sample> {
    samples.retain(|sample| columns.contains(&(&sample.figure, &sample.unit)));
    samples
}

/// All samples as comma-separated values.
pub(crate) fn csv(samples: &[Sample]) -> String {
    let mut text =
        "section,subject,settings,figure,unit,repetition,value,load,stall_ms\n".to_owned();
    for sample in samples {
        let Sample {
            section,
            subject,
            settings,
            figure,
            unit,
            repetition,
            value,
            load,
            stall_ms,
        } = sample;
        let settings = &settings.0;
        let _ = writeln!(
            text,
            "{section},{subject},{settings},{figure},{unit},{repetition},{value},{load:.2},\
             {stall_ms:.2}"
        );
    }
    text
}

/// Returns the values of one metric from all repetitions, or `None` if it was not measured.
pub(crate) fn find(
    samples: &[Sample],
    subject: &str,
    settings: &RunSettings,
    figure: &str,
) -> Option<Distribution> {
    let found = samples.iter().filter(|sample| {
        sample.subject == subject && sample.settings == *settings && sample.figure == figure
    });
    let values: Distribution = found.map(|sample| sample.value).collect();
    (values.count() > 0).then_some(values)
}

/// The distinct values, in order of first occurrence.
pub(crate) fn distinct<T: PartialEq>(values: impl Iterator<Item = T>) -> Vec<T> {
    let mut all = Vec::new();
    for value in values {
        if !all.contains(&value) {
            all.push(value);
        }
    }
    all
}

/// A Markdown table with a row for each subject and setting, and a column for each metric.
pub(crate) fn table(samples: &[Sample]) -> String {
    let columns = distinct(
        samples
            .iter()
            .map(|sample| (&*sample.figure, &*sample.unit)),
    );
    let names = columns
        .iter()
        .map(|(figure, unit)| format!("{figure} {unit}"));
    let mut text = heading(names.chain(["runs", "load", "stall ms"].map(str::to_owned)));
    let rows = distinct(
        samples
            .iter()
            .map(|sample| (&sample.settings, &*sample.subject)),
    );
    for (settings, subject) in rows {
        let row = samples
            .iter()
            .filter(|sample| (&sample.settings, &*sample.subject) == (settings, subject));
        let cells = columns.iter().map(|column| {
            let found = row
                .clone()
                .filter(|sample| (&*sample.figure, &*sample.unit) == *column);
            let values: Distribution = found.map(|sample| sample.value).collect();
            if values.count() == 0 {
                String::new()
            } else {
                values.to_string()
            }
        });
        let cells: Vec<_> = cells.collect();
        let [mut runs, mut load, mut stall_ms] = [0.0_f64; 3];
        for sample in row {
            runs = runs.max(sample.repetition.into());
            load = load.max(sample.load);
            stall_ms = stall_ms.max(sample.stall_ms);
        }
        let _ = writeln!(
            text,
            "| {settings} | {subject} | {} | {runs} | {load:.1} | {stall_ms:.0} |",
            cells.join(" | ")
        );
    }
    text
}

/// A Markdown table of the ratio of `ours` to `theirs` for each metric. Each cell is the median of
/// the per-repetition ratios, in bold if `theirs` is better.
pub(crate) fn ratios(samples: &[Sample], ours: &str, theirs: &str) -> String {
    let columns = distinct(samples.iter().map(|sample| &*sample.figure));
    let mut text = heading(columns.iter().map(|figure| (*figure).to_owned()));
    for settings in distinct(samples.iter().map(|sample| &sample.settings)) {
        let cells = columns.iter().map(|figure| {
            let ratio = ratio(samples, [ours, theirs], settings, figure).median();
            let is_worse = if [UPDATES, WRITES].contains(figure) {
                ratio < 0.995
            } else {
                ratio >= 1.005
            };
            match is_worse {
                _ if ratio.is_nan() => String::new(),
                true => format!("**{ratio:.2}**"),
                false => format!("{ratio:.2}"),
            }
        });
        let cells: Vec<_> = cells.collect();
        let _ = writeln!(
            text,
            "| {settings} | {ours} / {theirs} | {} |",
            cells.join(" | ")
        );
    }
    text
}

/// A metric for which a higher value is better.
pub(crate) const UPDATES: &str = "updates";
/// The other metric for which a higher value is better.
pub(crate) const WRITES: &str = "writes";

/// The ratio of `ours` to `theirs` for one metric, in each repetition that measured both.
pub(crate) fn ratio(
    samples: &[Sample],
    [ours, theirs]: [&str; 2],
    settings: &RunSettings,
    figure: &str,
) -> Distribution {
    let of = |subject| {
        samples.iter().filter(move |sample| {
            sample.subject == subject && sample.settings == *settings && sample.figure == figure
        })
    };
    let pairs = of(ours).filter_map(|our| {
        let their = of(theirs).find(|their| their.repetition == our.repetition)?;
        Some(our.value / their.value)
    });
    pairs.collect()
}

fn heading(columns: impl Iterator<Item = String>) -> String {
    let columns: Vec<_> = columns.map(|name| name.trim_end().to_owned()).collect();
    let rule = "---|".repeat(columns.len() + 2);
    format!("| | | {} |\n|{rule}\n", columns.join(" | "))
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    /// One repetition of each value.
    pub(crate) fn measured(values: &[(&str, &RunSettings, &str, f64)]) -> Vec<Sample> {
        let sample =
            |(subject, settings, figure, value): &(&str, &RunSettings, &str, f64)| Sample {
                section: "crowd".to_owned(),
                subject: (*subject).to_owned(),
                settings: (*settings).clone(),
                figure: (*figure).to_owned(),
                unit: "ms".to_owned(),
                repetition: 1,
                value: *value,
                load: 1.5,
                stall_ms: 3.0,
            };
        values.iter().map(sample).collect()
    }

    #[test]
    fn a_ratio_is_bold_where_the_competitor_is_better() {
        let settings = RunSettings::new([("objects", 20)]);
        let samples = measured(&[
            ("ours", &settings, UPDATES, 60.0),
            ("theirs", &settings, UPDATES, 60.0),
            ("ours", &settings, "latency", 30.0),
            ("theirs", &settings, "latency", 25.0),
            ("ours", &settings, "bytes", 20.0),
            ("theirs", &settings, "bytes", 40.0),
            ("ours", &settings, "CPU", 20.0),
        ]);
        let text = ratios(&samples, "ours", "theirs");
        assert!(text.contains("| 1.00 | **1.20** | 0.50 |  |"), "{text}");
    }
}
