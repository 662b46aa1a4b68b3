//! `synced-bench` without a subcommand.

use std::process::ExitCode;

use synced_harness::Outcome;

use super::{
    load_test::LoadTest,
    options::CrowdOptions,
    processes::{ERROR_PREFIX, run_as_child},
    relay,
    run::Crowd,
};
use crate::{
    report::lines::{Format, Printout},
    setup::Setup,
};

/// The exit code of a measurement that ran, but violated a guarantee or a limit.
const EXIT_MEASUREMENT_FAILED: u8 = 11;

/// Measures each player count and prints the results. Stops after the first failed measurement.
///
/// # Errors
/// Fails if the servers do not start, or standard output is closed.
pub(crate) fn run_command(
    setup: &Setup,
    options: &CrowdOptions,
    format: Format,
) -> Outcome<ExitCode> {
    let counts = options.players.iter().map(|players| *players as usize);
    if let (Some(total), Some(url)) = (options.total_players, &options.url) {
        run_as_child(&Crowd {
            expected: total as usize,
            ..options.plan.crowd(url.clone(), setup.game(), counts.sum())
        })?;
        return Ok(ExitCode::SUCCESS);
    }
    for players in counts {
        let test = match &options.url {
            Some(url) => LoadTest::external(url.clone(), setup, options.plan, players),
            None => LoadTest::local(setup, options.plan, players)?,
        };
        let observed = test.run();
        let mut samples = observed.all_samples();
        if options.relay {
            samples.extend(relay::measure(options.plan, players)?);
        }
        if options.layers {
            samples.extend(LoadTest::local(setup, options.plan, players)?.profile()?);
        }
        Printout::new(samples, &[])
            .with_failure(observed.fault())
            .print(format)?;
        if let Err(failure) = observed.check() {
            eprintln!("{ERROR_PREFIX}{failure}");
            return Ok(ExitCode::from(EXIT_MEASUREMENT_FAILED));
        }
    }
    Ok(ExitCode::SUCCESS)
}
