//! Prints the comparison.

use std::fmt::Write;

use super::{
    baseline::{Baseline, BenchmarkCounts},
    comparison::{Comparable, ComparedBenchmark, CountChange, GROWTH_PERCENT_MAX},
};

/// The target for the instructions that a sketch adds to a commit.
const SKETCH_PERCENT_MAX: f64 = 10.0;

/// A table with a line for each benchmark.
pub(crate) fn table(rows: &[ComparedBenchmark]) -> String {
    let mut table = format!(
        "{:<28} {:>12} {:>12} {:>9}  {:>17}\n",
        "benchmark", "accepted", "now", "change", "allocations"
    );
    for row in rows {
        let _ = writeln!(
            table,
            "{:<28} {:>12} {:>12} {:>9}  {:>17}{}",
            row.name,
            instructions(row.before),
            instructions(row.now),
            growth(row),
            allocations(row),
            remark(row.change),
        );
    }
    table
}

/// Compares the commits with a sketch to those without. Empty if no instructions were counted.
pub(crate) fn sketch_costs(now: &Baseline) -> String {
    let count = |upkeep, nodes| {
        Some(
            now.counts
                .get(&format!("sketch/{upkeep}/{nodes}"))?
                .instructions? as f64,
        )
    };
    let line = |(nodes, case)| {
        let added = |upkeep| Some(100.0 * (count(upkeep, nodes)? / count("none", nodes)? - 1.0));
        let [copy, all] = [added("copy")?, added("copy-and-hash")?].map(|percent| {
            let result = if percent <= SKETCH_PERCENT_MAX {
                "met"
            } else {
                "MISSED"
            };
            format!("{percent:+.1} % ({result})")
        });
        Some(format!(
            "  {case}: {copy} in the commit, {all} with the next reconciliation\n"
        ))
    };
    let lines: String = [
        (1, "16 writes per node"),
        (16, "1 write per node, the worst case"),
    ]
    .into_iter()
    .filter_map(line)
    .collect();
    if lines.is_empty() {
        return lines;
    }
    format!(
        "\nWhat a sketch adds to a commit (target: at most {SKETCH_PERCENT_MAX} %), by the \
         writes between two reconciliations:\n{lines}"
    )
}

/// The errors and notes below the table.
pub(crate) fn verdict(
    rows: &[ComparedBenchmark],
    comparable: Comparable,
    before: &Baseline,
    now: &Baseline,
) -> String {
    let mut verdict = String::new();
    if comparable == Comparable::AllocationsOnly {
        verdict += &unchecked(before, now);
    }
    let failed = rows.iter().filter(|row| row.is_failure()).count();
    if failed > 0 {
        let _ = writeln!(
            verdict,
            "error: {failed} of {} benchmarks differ from the baseline: instructions may grow \
             by {GROWTH_PERCENT_MAX} %, allocations must not grow\n       fix the regression, \
             or justify it in the commit message and run scripts/bench instructions --accept",
            rows.len()
        );
    }
    if rows.iter().any(|row| row.change == CountChange::Less) {
        verdict += "some benchmarks improved: run scripts/bench instructions --accept to update \
            the baseline\n";
    }
    verdict
}

fn unchecked(before: &Baseline, now: &Baseline) -> String {
    if before.made_with == now.made_with {
        "NOT CHECKED: instructions, since valgrind is missing\n".to_owned()
    } else {
        format!(
            "NOT CHECKED: instructions, since the baseline used {}\n             and this run \
             uses {}\n",
            before.made_with, now.made_with
        )
    }
}

fn instructions(counts: Option<BenchmarkCounts>) -> String {
    let instructions = counts.and_then(|counts| counts.instructions);
    instructions.map_or_else(|| "-".to_owned(), |count| count.to_string())
}

fn growth(row: &ComparedBenchmark) -> String {
    row.growth().map_or_else(String::new, |growth| {
        format!("{:+.2} %", growth as f64 / 100.0)
    })
}

fn allocations(row: &ComparedBenchmark) -> String {
    let count = |counts: Option<BenchmarkCounts>| {
        counts.map_or_else(|| "-".to_owned(), |counts| counts.allocations.to_string())
    };
    let (before, now) = (count(row.before), count(row.now));
    if before == now {
        now
    } else {
        format!("{before} -> {now}")
    }
}

const fn remark(change: CountChange) -> &'static str {
    match change {
        CountChange::Same => "",
        CountChange::Less => "  less",
        CountChange::Allocates => "  ALLOCATES MORE",
        CountChange::Grew => "  GREW",
        CountChange::New => "  NEW",
        CountChange::Gone => "  GONE",
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::instructions::comparison::compare;

    fn baseline(made_with: &str, instructions: u64) -> Baseline {
        let counts = BenchmarkCounts {
            instructions: Some(instructions),
            allocations: 0,
            allocated_bytes: 0,
        };
        Baseline {
            made_with: made_with.to_owned(),
            counts: [("a/1".to_owned(), counts)].into(),
        }
    }

    fn verdict_on(before: &Baseline, now: &Baseline) -> String {
        let comparable = Comparable::between(before, now);
        verdict(&compare(before, now, comparable), comparable, before, now)
    }

    #[test]
    fn a_regression_is_printed_with_advice() {
        let (before, now) = (baseline("x", 1_000), baseline("x", 1_111));
        let table = table(&compare(&before, &now, Comparable::All));
        assert!(table.contains("+11.10 %"), "{table}");
        assert!(table.ends_with("  GREW\n"), "{table}");
        assert!(verdict_on(&before, &now).contains("--accept"));
        assert_eq!(verdict_on(&before, &before), "");
    }

    #[test]
    fn the_cost_of_a_sketch_is_compared_with_its_target() {
        let mut now = Baseline::default();
        assert_eq!(sketch_costs(&now), "");
        for (upkeep, instructions) in [("none", 1_000), ("copy", 1_050), ("copy-and-hash", 1_200)] {
            now.counts.insert(
                format!("sketch/{upkeep}/16"),
                baseline("x", instructions).counts["a/1"],
            );
        }
        let text = sketch_costs(&now);
        assert!(
            text.contains("worst case: +5.0 % (met) in the commit, +20.0 % (MISSED) with"),
            "{text}"
        );
    }

    #[test]
    fn a_skipped_comparison_names_both_compilers() {
        let (before, now) = (baseline("rustc 1", 1_000), baseline("rustc 2", 9_000));
        let verdict = verdict_on(&before, &now);
        assert!(verdict.starts_with("NOT CHECKED"), "{verdict}");
        assert!(
            verdict.contains("rustc 1") && verdict.contains("rustc 2"),
            "{verdict}"
        );
    }
}
