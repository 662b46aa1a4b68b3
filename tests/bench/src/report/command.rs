//! `scripts/bench`: runs the measurements and writes the report.

use std::{
    path::{self, PathBuf},
    process::ExitCode,
    time::Instant,
};

use clap::Parser;
use synced_comparisons::report::{
    bench::RunLength,
    run::{BenchRun, REPORT, Suite},
    sections::SOAK,
};
use synced_harness::{Failure, Outcome, failure, folder, quotes::PUBLISHED};

/// Measures SyncedNode, compares it with other libraries, and writes a report with charts and raw
/// data.
#[derive(Debug, Parser)]
struct Arguments {
    /// Run only the most informative measurements, with few repetitions.
    #[arg(long)]
    quick: bool,
    /// Run the smallest form of each measurement, only to see that it works.
    #[arg(long, conflicts_with = "quick")]
    smoke: bool,
    /// Run only these sections.
    #[arg(long, value_name = "SECTION", value_delimiter = ',')]
    only: Vec<String>,
    /// Keep the other sections of the run in the output folder.
    #[arg(long, requires = "only")]
    keep: bool,
    /// Add the results of scripts/soak in this folder to the report.
    #[arg(long, value_name = "FOLDER")]
    soak: Option<PathBuf>,
    /// The seed of the simulated networks.
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// The output folder; target/bench by default.
    #[arg(long, value_name = "FOLDER")]
    out: Option<PathBuf>,
    /// Regenerate the report from the run in the output folder, without measuring.
    #[arg(long)]
    again: bool,
    /// Write the report of the run in the output folder into the repository, and update the
    /// figures that the documentation quotes, without measuring.
    #[arg(long, conflicts_with = "again")]
    publish: bool,
}

fn main() -> ExitCode {
    failure::exit_code(run(Arguments::parse()))
}

fn run(arguments: Arguments) -> Outcome {
    let out = match arguments.out {
        Some(out) => out,
        None => folder::target()?.join("bench"),
    };
    let began = Instant::now();
    let mut progress = |what: &str| eprintln!("{:4} s  {what}", began.elapsed().as_secs());
    let mut suite = Suite {
        length: match (arguments.quick, arguments.smoke) {
            (true, _) => RunLength::Quick,
            (_, true) => RunLength::Smallest,
            _ => RunLength::Full,
        },
        seed: arguments.seed,
        only: arguments.only,
        soak: arguments
            .soak
            .map(path::absolute)
            .transpose()
            .map_err(Failure::of("--soak"))?,
    };
    if !arguments.again && !arguments.publish {
        let earlier = arguments.keep.then(|| BenchRun::load(&out)).transpose()?;
        let outcome = suite.run(earlier, &out, &mut progress);
        progress(&format!("The report is {}.", out.join(REPORT).display()));
        return outcome;
    }
    if suite.soak.is_some() {
        suite.only = vec![SOAK.to_owned()];
        suite.run(Some(BenchRun::load(&out)?), &out, &mut |_| {})?;
    }
    let run = BenchRun::load(&out)?;
    if arguments.publish {
        run.publish()?;
        println!(
            "Wrote {PUBLISHED}, and updated the quoted figures. Read the sentences around them."
        );
    } else {
        run.write(&out)?;
        println!("Wrote {}.", out.join(REPORT).display());
    }
    Ok(())
}
