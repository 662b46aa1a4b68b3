//! `synced-bench report`: runs the measurements and writes the report.

use std::{
    path::{self, PathBuf},
    time::Instant,
};

use clap::Args;
use synced_harness::{Failure, Outcome, folder, quotes::PUBLISHED};

use super::{
    bench::RunLength,
    run::{BenchRun, REPORT, Suite},
};
use crate::{hand_motion::HandMotion, sections::SOAK};

#[derive(Debug, Args)]
pub(crate) struct ReportOptions {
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
    #[command(flatten)]
    motion: HandMotion,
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

/// Measures the selected sections, or writes the report of an earlier run.
///
/// # Errors
/// Fails if a section fails, or if a file cannot be read or written.
pub(crate) fn run(options: ReportOptions) -> Outcome {
    let out = match options.out {
        Some(out) => out,
        None => folder::target()?.join("bench"),
    };
    let began = Instant::now();
    let mut progress = |what: &str| eprintln!("{:4} s  {what}", began.elapsed().as_secs());
    let mut suite = Suite {
        length: match (options.quick, options.smoke) {
            (true, _) => RunLength::Quick,
            (_, true) => RunLength::Smallest,
            _ => RunLength::Full,
        },
        seed: options.seed,
        motion: options.motion,
        only: options.only,
        soak: options
            .soak
            .map(path::absolute)
            .transpose()
            .map_err(Failure::of("--soak"))?,
    };
    if !options.again && !options.publish {
        let earlier = options.keep.then(|| BenchRun::load(&out)).transpose()?;
        let outcome = suite.run(earlier, &out, &mut progress);
        progress(&format!("The report is {}.", out.join(REPORT).display()));
        return outcome;
    }
    if suite.soak.is_some() {
        suite.only = vec![SOAK.to_owned()];
        suite.run(Some(BenchRun::load(&out)?), &out, &mut |_| {})?;
    }
    let run = BenchRun::load(&out)?;
    if options.publish {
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
