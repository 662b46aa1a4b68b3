//! The baseline file in the repository: a heading, then a line for each benchmark, sorted by name.

use std::{collections::BTreeMap, fmt, str::FromStr};

const HEADING: &str =
    "# What a round of each benchmark takes. scripts/bench instructions --accept writes this file.";
const MADE_WITH: &str = "# made with: ";
const COLUMNS: &str =
    "# name, instructions a round, allocations and their bytes in all counted rounds";

/// The counts of one benchmark.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct BenchmarkCounts {
    /// Instructions per round; `None` without valgrind.
    pub(crate) instructions: Option<u64>,
    /// Total allocations of all counted rounds, since some benchmarks allocate only once in many
    /// rounds.
    pub(crate) allocations: u64,
    /// Bytes of these allocations.
    pub(crate) allocated_bytes: u64,
}

/// The counts of all benchmarks.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Baseline {
    /// The toolchain and platform, which also affect instruction counts.
    pub(crate) made_with: String,
    pub(crate) counts: BTreeMap<String, BenchmarkCounts>,
}

impl fmt::Display for Baseline {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{HEADING}\n{MADE_WITH}{}\n{COLUMNS}", self.made_with)?;
        for (name, counts) in &self.counts {
            let instructions = counts.instructions.unwrap_or_default();
            let (allocations, bytes) = (counts.allocations, counts.allocated_bytes);
            writeln!(f, "{name} {instructions} {allocations} {bytes}")?;
        }
        Ok(())
    }
}

impl FromStr for Baseline {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let mut baseline = Self::default();
        for line in text.lines() {
            if let Some(made_with) = line.strip_prefix(MADE_WITH) {
                made_with.clone_into(&mut baseline.made_with);
            } else if !line.starts_with('#') {
                let (name, counts) =
                    parse_line(line).ok_or_else(|| format!("cannot read \"{line}\""))?;
                baseline.counts.insert(name, counts);
            }
        }
        Ok(baseline)
    }
}

fn parse_line(line: &str) -> Option<(String, BenchmarkCounts)> {
    let words: Vec<&str> = line.split(' ').collect();
    let [name, instructions, allocations, bytes] = *words else {
        return None;
    };
    let counts = BenchmarkCounts {
        instructions: Some(instructions.parse().ok()?),
        allocations: allocations.parse().ok()?,
        allocated_bytes: bytes.parse().ok()?,
    };
    Some((name.to_owned(), counts))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_baseline_round_trips_and_is_sorted_by_name() {
        let counts = |instructions| BenchmarkCounts {
            instructions: Some(instructions),
            allocations: 2,
            allocated_bytes: 300,
        };
        let baseline = Baseline {
            made_with: "rustc 1, here".to_owned(),
            counts: [
                ("b/2".to_owned(), counts(20)),
                ("a/1".to_owned(), counts(10)),
            ]
            .into(),
        };
        let text = baseline.to_string();
        assert!(text.ends_with("\na/1 10 2 300\nb/2 20 2 300\n"), "{text}");
        assert_eq!(text.parse(), Ok(baseline));
    }

    #[test]
    fn an_invalid_line_is_named_in_the_error() {
        for line in ["a/1 10 2", "a/1 10 2 x", ""] {
            let what = format!("# made with: x\n{line}\n").parse::<Baseline>();
            assert_eq!(what, Err(format!("cannot read \"{line}\"")));
        }
    }
}
