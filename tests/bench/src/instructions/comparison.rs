//! Compares counts with the baseline, and finds regressions.

use std::collections::BTreeSet;

use super::baseline::{Baseline, BenchmarkCounts};

/// The largest tolerated growth of instructions, in percent.
pub(crate) const GROWTH_PERCENT_MAX: u64 = 5;

/// Which counts can be compared.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Comparable {
    /// Instructions and allocations.
    All,
    /// Only allocations: instructions were counted with another compiler, or not at all.
    AllocationsOnly,
}

impl Comparable {
    pub(crate) fn between(before: &Baseline, now: &Baseline) -> Self {
        let counted = now
            .counts
            .values()
            .all(|counts| counts.instructions.is_some());
        if counted && before.made_with == now.made_with {
            Self::All
        } else {
            Self::AllocationsOnly
        }
    }
}

/// The baseline counts and the current counts of one benchmark.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ComparedBenchmark {
    pub(crate) name: String,
    pub(crate) before: Option<BenchmarkCounts>,
    pub(crate) now: Option<BenchmarkCounts>,
    pub(crate) change: CountChange,
}

/// The result of a comparison.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum CountChange {
    /// Within the tolerance.
    Same,
    /// An improvement, which should be accepted as the new baseline.
    Less,
    /// More allocations.
    Allocates,
    /// More instructions than tolerated.
    Grew,
    /// Missing in the baseline.
    New,
    /// Only in the baseline.
    Gone,
}

impl ComparedBenchmark {
    pub(crate) const fn is_failure(&self) -> bool {
        !matches!(self.change, CountChange::Same | CountChange::Less)
    }

    /// The change of instructions in hundredths of a percent.
    pub(crate) fn growth(&self) -> Option<i64> {
        let before = i64::try_from(self.before?.instructions?).ok()?;
        let now = i64::try_from(self.now?.instructions?).ok()?;
        Some((now - before) * 10_000 / before.max(1))
    }
}

/// Compares all benchmarks, sorted by name.
pub(crate) fn compare(
    before: &Baseline,
    now: &Baseline,
    comparable: Comparable,
) -> Vec<ComparedBenchmark> {
    let names: BTreeSet<&String> = before.counts.keys().chain(now.counts.keys()).collect();
    let row = |name: &String| {
        let (before, now) = (before.counts.get(name), now.counts.get(name));
        ComparedBenchmark {
            name: name.clone(),
            before: before.copied(),
            now: now.copied(),
            change: change(before, now, comparable),
        }
    };
    names.into_iter().map(row).collect()
}

fn change(
    before: Option<&BenchmarkCounts>,
    now: Option<&BenchmarkCounts>,
    comparable: Comparable,
) -> CountChange {
    let (before, now) = match (before, now) {
        (None, _) => return CountChange::New,
        (_, None) => return CountChange::Gone,
        (Some(before), Some(now)) => (before, now),
    };
    if now.allocations > before.allocations || now.allocated_bytes > before.allocated_bytes {
        return CountChange::Allocates;
    }
    let is_less = now.allocations < before.allocations;
    let instructions = (comparable == Comparable::All)
        .then(|| before.instructions.zip(now.instructions))
        .flatten();
    match instructions {
        Some((before, now)) if exceeds(now, before) => CountChange::Grew,
        Some((before, now)) if is_less || exceeds(before, now) => CountChange::Less,
        None if is_less => CountChange::Less,
        _ => CountChange::Same,
    }
}

/// Returns whether `greater` exceeds `less` by more than the tolerance.
const fn exceeds(greater: u64, less: u64) -> bool {
    greater as u128 * 100 > less as u128 * (100 + GROWTH_PERCENT_MAX) as u128
}

#[cfg(test)]
mod tests {
    use super::*;

    const BEFORE: BenchmarkCounts = BenchmarkCounts {
        instructions: Some(1_000),
        allocations: 3,
        allocated_bytes: 100,
    };

    fn baseline(made_with: &str, counts: &[(&str, BenchmarkCounts)]) -> Baseline {
        Baseline {
            made_with: made_with.to_owned(),
            counts: counts
                .iter()
                .map(|(name, counts)| ((*name).to_owned(), *counts))
                .collect(),
        }
    }

    fn change_to(now: BenchmarkCounts, comparable: Comparable) -> CountChange {
        change(Some(&BEFORE), Some(&now), comparable)
    }

    fn instructions(instructions: u64) -> BenchmarkCounts {
        BenchmarkCounts {
            instructions: Some(instructions),
            ..BEFORE
        }
    }

    #[test]
    fn growth_beyond_the_tolerance_is_a_regression() {
        for (now, expected) in [
            (1_000, CountChange::Same),
            (1_050, CountChange::Same),
            (1_051, CountChange::Grew),
            (960, CountChange::Same),
            (900, CountChange::Less),
        ] {
            assert_eq!(
                change_to(instructions(now), Comparable::All),
                expected,
                "{now}"
            );
        }
    }

    #[test]
    fn one_more_allocation_is_a_regression_with_any_compiler() {
        let more = BenchmarkCounts {
            allocations: 4,
            ..BEFORE
        };
        let larger = BenchmarkCounts {
            allocated_bytes: 101,
            ..BEFORE
        };
        let fewer = BenchmarkCounts {
            allocations: 2,
            ..BEFORE
        };
        for comparable in [Comparable::All, Comparable::AllocationsOnly] {
            assert_eq!(change_to(more, comparable), CountChange::Allocates);
            assert_eq!(change_to(larger, comparable), CountChange::Allocates);
            assert_eq!(change_to(fewer, comparable), CountChange::Less);
        }
    }

    #[test]
    fn instructions_are_not_compared_between_compilers() {
        let before = baseline("rustc 1", &[("a", BEFORE)]);
        let other = baseline("rustc 2", &[("a", instructions(9_000))]);
        let uncounted = BenchmarkCounts {
            instructions: None,
            ..BEFORE
        };
        let uncounted = baseline("rustc 1", &[("a", uncounted)]);
        for now in [other, uncounted] {
            let comparable = Comparable::between(&before, &now);
            assert_eq!(comparable, Comparable::AllocationsOnly);
            assert!(!compare(&before, &now, comparable)[0].is_failure());
        }
        let same = baseline("rustc 1", &[("a", instructions(9_000))]);
        let comparable = Comparable::between(&before, &same);
        assert!(compare(&before, &same, comparable)[0].is_failure());
    }

    #[test]
    fn new_and_removed_benchmarks_fail_the_comparison() {
        let before = baseline("x", &[("gone", BEFORE), ("same", BEFORE)]);
        let now = baseline("x", &[("same", BEFORE), ("new", BEFORE)]);
        let rows = compare(&before, &now, Comparable::All);
        let changes: Vec<_> = rows
            .iter()
            .map(|row| (row.name.as_str(), row.change))
            .collect();
        let expected = [
            ("gone", CountChange::Gone),
            ("new", CountChange::New),
            ("same", CountChange::Same),
        ];
        assert_eq!(changes, expected);
        assert_eq!(rows.iter().filter(|row| row.is_failure()).count(), 2);
    }
}
