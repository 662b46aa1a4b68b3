//! Runs the demo with bots and checks the results. Started by `scripts/demo`.
//!
//! Exit codes: 0 if all checks passed, 1 if a check or the run failed, 2 for an invalid argument.

mod bots;
mod figures;
mod host;
mod options;
mod report;
mod session;
mod verdict;

use std::process::ExitCode;

use clap::Parser;
use synced_harness::Outcome;

use crate::options::Options;

fn main() -> ExitCode {
    match run(&Options::parse()) {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(failure) => {
            eprintln!("\nThe demo failed.\n{failure}");
            ExitCode::FAILURE
        }
    }
}

/// Returns whether all checks passed.
fn run(options: &Options) -> Outcome<bool> {
    let played = session::play(options)?;
    println!("\n{}", played.delays);
    let checks = verdict::checks(&played);
    for check in &checks {
        println!("{check}");
    }
    if !played.has_microphone {
        println!("  -    voice was not checked, because scripts/setup audio failed (see above)");
    }
    Ok(checks.iter().all(|check| check.holds))
}
