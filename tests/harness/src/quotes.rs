//! Measured figures that the documentation quotes from the published benchmark report.
//!
//! A quote is a link to the report whose title names a line of [`DEFINITIONS`]:
//! `[13 ms](benchmarks/report.md "failover-gap")`.

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
};

use crate::{Failure, Outcome, distribution::Distribution, folder};

/// The folder of the published report, relative to the repository.
pub const PUBLISHED: &str = "addons/synced_node/docs/benchmarks";
/// The file name of a report's samples.
pub const SAMPLES: &str = "raw.csv";
/// The file that names the figures, relative to the repository. Empty settings match all. The last
/// column is quoted for as long as the published report lacks the figure.
pub const DEFINITIONS: &str = "tests/bench/quoted.csv";

const REPORT: &str = "report.md";

/// The figures that can be quoted, by name.
#[derive(Debug)]
pub struct QuotedFigures(BTreeMap<String, Figure>);

#[derive(Debug)]
struct Figure {
    section: String,
    text: String,
}

impl QuotedFigures {
    /// Looks up the `definitions` in the `samples` of a report. Both are the text of a CSV file.
    ///
    /// # Errors
    /// Fails with a list of the figures that are malformed or have no value.
    pub fn new(definitions: &str, samples: &str) -> Outcome<Self> {
        let samples: Vec<Vec<_>> = samples
            .lines()
            .map(|line| line.split(',').collect())
            .collect();
        let (mut figures, mut missing) = (BTreeMap::new(), Vec::new());
        for line in definitions.lines().skip(1) {
            let cells: Vec<_> = line.split(',').collect();
            let [name, section, subject, settings, figure, provisional] = cells[..] else {
                missing.push(line);
                continue;
            };
            let measured = median(&samples, [section, subject, settings, figure]);
            let text = measured.unwrap_or_else(|| provisional.to_owned());
            if text.is_empty() {
                missing.push(line);
            }
            let section = section.to_owned();
            figures.insert(name.to_owned(), Figure { section, text });
        }
        if missing.is_empty() {
            return Ok(Self(figures));
        }
        let failure = Failure::new(format!("the report lacks figures of {DEFINITIONS}"));
        Err(failure.with("missing", &missing.join("\n")))
    }

    /// Returns `page` with the current text in every quote. If `anchor` returns the anchor of a
    /// section's chapter, the link leads there.
    ///
    /// # Errors
    /// Fails if a quote names an unknown figure.
    pub fn update(&self, page: &str, anchor: impl Fn(&str) -> Option<String>) -> Outcome<String> {
        let (mut updated, mut rest) = (String::new(), page);
        while let Some((before, after)) = rest.split_once("](") {
            let quote = before.rsplit_once('[').zip(quote_target(after));
            let Some(((prose, _), [path, fragment, name, following])) = quote else {
                updated.extend([before, "]("]);
                rest = after;
                continue;
            };
            let Figure { section, text } = self.0.get(name).ok_or_else(|| {
                Failure::new(format!("unknown figure {name}: add it to {DEFINITIONS}"))
            })?;
            let fragment =
                anchor(section).map_or_else(|| fragment.into(), |anchor| format!("#{anchor}"));
            updated += &format!("{prose}[{text}]({path}{fragment} \"{name}\")");
            rest = following;
        }
        Ok(updated + rest)
    }
}

/// Splits what follows a quote's text into the path, the fragment, the name and the page's rest.
fn quote_target(text: &str) -> Option<[&str; 4]> {
    let (target, rest) = text.split_once(')')?;
    let (url, name) = target.strip_suffix('"')?.split_once('"')?;
    let url = url.trim_end();
    let (path, fragment) = url.split_at(url.find('#').unwrap_or(url.len()));
    path.ends_with(REPORT)
        .then_some([path, fragment, name, rest])
}

/// The median of a figure with its unit, rounded as in prose.
fn median(
    samples: &[Vec<&str>],
    [section, subject, settings, figure]: [&str; 4],
) -> Option<String> {
    let is_match = |cells: &&Vec<&str>| {
        matches!(cells[..], [a, b, c, d, _, _, _, ..]
            if [a, b, d] == [section, subject, figure] && (settings.is_empty() || c == settings))
    };
    let found: Vec<_> = samples.iter().filter(is_match).collect();
    let values: Distribution = found.iter().filter_map(|row| row[6].parse().ok()).collect();
    let number = rounded(values.median());
    Some(match found.first()?[4].trim_start_matches("IP ") {
        "" | "1/s" => number,
        "%" => number + "%",
        unit => format!("{number} {unit}"),
    })
}

/// Formats a number with two significant digits, or three from 100.
#[must_use]
pub fn rounded(value: f64) -> String {
    if value == 0.0 || !value.is_finite() {
        return value.to_string();
    }
    let exponent = value.abs().log10().floor() as i32;
    let step = 10_f64.powi((exponent - 2).max(0));
    match exponent {
        ..1 => format!("{value:.*}", (1 - exponent).min(3) as usize),
        _ => format!("{:.0}", (value / step).round() * step),
    }
}

/// Returns the path and text of the repository's README and of the addon's pages.
///
/// # Errors
/// Fails if one cannot be read.
pub fn pages() -> Outcome<Vec<(PathBuf, String)>> {
    let mut pages = Vec::new();
    let mut paths = Vec::from(["README.md", "addons"].map(|name| folder::repository().join(name)));
    while let Some(path) = paths.pop() {
        if path.is_dir() {
            let entries = fs::read_dir(&path).map_err(Failure::of(path.display()))?;
            paths.extend(entries.flatten().map(|entry| entry.path()));
        } else if path.extension().is_some_and(|extension| extension == "md") {
            let text = read(&path)?;
            pages.push((path, text));
        }
    }
    Ok(pages)
}

/// Reads a text file by its path, which may be relative to the repository.
///
/// # Errors
/// Fails if it cannot be read.
pub fn read(path: impl AsRef<Path>) -> Outcome<String> {
    let path = folder::repository().join(path);
    fs::read_to_string(&path).map_err(Failure::of(path.display()))
}
