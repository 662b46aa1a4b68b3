//! `scripts/bench`: runs the measurements and writes the report.

use std::{path::PathBuf, process::ExitCode, time::Instant};

use clap::Parser;
use synced_comparisons::report::{
    bench::RunLength,
    run::{BenchRun, REPORT, Suite},
};
use synced_tests::{Outcome, failure, folder};

/// Measures SyncedNode, compares it with other libraries, and writes a report with charts and raw
/// data.
#[derive(Debug, Parser)]
struct Arguments {
    /// Run only the most informative measurements, with few repetitions (about four minutes).
    #[arg(long)]
    quick: bool,
    /// Run only these sections.
    #[arg(long, value_name = "SECTION", value_delimiter = ',')]
    only: Vec<String>,
    /// Also run a 30-minute soak test on five servers, to check that memory use stays flat.
    #[arg(long)]
    soak: bool,
    /// The seed of the simulated networks.
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// The output folder; target/bench by default.
    #[arg(long, value_name = "FOLDER")]
    out: Option<PathBuf>,
    /// Regenerate the report from the run in the output folder, without measuring.
    #[arg(long)]
    again: bool,
    /// Write the report of the run in the output folder into the repository, without measuring.
    #[arg(long, conflicts_with = "again")]
    publish: bool,
}

/// The report's folder in the repository.
const PUBLISHED: &str = "addons/synced_node/docs/benchmarks";

fn main() -> ExitCode {
    failure::exit_code(run(Arguments::parse()))
}

fn run(arguments: Arguments) -> Outcome {
    let out = match arguments.out {
        Some(out) => out,
        None => folder::target()?.join("bench"),
    };
    if arguments.again || arguments.publish {
        let to = if arguments.publish {
            folder::repository().join(PUBLISHED)
        } else {
            out.clone()
        };
        BenchRun::load(&out)?.publish(&to)?;
        println!("Wrote the report to {}.", to.join(REPORT).display());
        return Ok(());
    }
    let began = Instant::now();
    let mut progress = |what: &str| eprintln!("{:4} s  {what}", began.elapsed().as_secs());
    let suite = Suite {
        length: if arguments.quick {
            RunLength::Quick
        } else {
            RunLength::Full
        },
        seed: arguments.seed,
        only: arguments.only,
        soak: arguments.soak,
    };
    let outcome = suite.run(&out, &mut progress);
    println!("Wrote the report to {}.", out.join(REPORT).display());
    outcome
}
