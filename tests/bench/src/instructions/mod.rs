//! Counts the instructions and allocations of each micro-benchmark, and compares them with the
//! accepted baseline.

mod baseline;
mod callgrind;
mod comparison;
mod report;

use std::{
    fs,
    path::{Path, PathBuf},
    process::ExitCode,
};

use clap::Args;
use synced_harness::{Failure, Outcome, folder};

use self::{
    baseline::Baseline,
    callgrind::Programs,
    comparison::{Comparable, ComparedBenchmark, compare},
};

/// The accepted counts, relative to the repository.
const BASELINE: &str = "tests/bench/instructions.txt";
/// The exit code if nothing has regressed, but only allocations could be compared.
const EXIT_NOT_CHECKED: u8 = 3;

/// The options of `synced-bench instructions`.
#[derive(Debug, Args)]
pub(crate) struct InstructionsOptions {
    /// Write the counts as the new baseline
    #[arg(long)]
    accept: bool,
    /// The compiler, machine and C library, which also affect instruction counts
    #[arg(long, value_name = "TEXT")]
    made_with: String,
    /// The path of valgrind. Without it, only allocations are compared
    #[arg(long, value_name = "PROGRAM")]
    valgrind: Option<PathBuf>,
}

/// Prints the comparison, and returns the exit code of its verdict.
///
/// # Errors
/// Fails if a benchmark fails, or if the baseline cannot be read or written.
pub(crate) fn run(options: InstructionsOptions) -> Outcome<ExitCode> {
    if options.accept && options.valgrind.is_none() {
        return Err(Failure::new("a baseline needs valgrind: install it"));
    }
    let path = folder::repository().join(BASELINE);
    let before = read(&path)?;
    let programs = Programs {
        folder: folder::profile()?.join("examples"),
        valgrind: options.valgrind,
    };
    let now = Baseline {
        made_with: options.made_with,
        counts: programs.count().map_err(Failure::new)?,
    };
    let comparable = Comparable::between(&before, &now);
    let rows = compare(&before, &now, comparable);
    print!("{}{}", report::table(&rows), report::sketch_costs(&now));
    if options.accept {
        fs::write(&path, now.to_string()).map_err(Failure::of(path.display()))?;
        eprintln!("accepted: {}", path.display());
        return Ok(ExitCode::SUCCESS);
    }
    eprint!("{}", report::verdict(&rows, comparable, &before, &now));
    Ok(if rows.iter().any(ComparedBenchmark::is_failure) {
        ExitCode::FAILURE
    } else if comparable == Comparable::AllocationsOnly {
        ExitCode::from(EXIT_NOT_CHECKED)
    } else {
        ExitCode::SUCCESS
    })
}

/// Without a baseline, every benchmark is new.
fn read(path: &Path) -> Outcome<Baseline> {
    if !path.exists() {
        return Ok(Baseline::default());
    }
    let text = fs::read_to_string(path).map_err(Failure::of(path.display()))?;
    text.parse()
        .map_err(|what| Failure::new(format!("{}: {what}", path.display())))
}
