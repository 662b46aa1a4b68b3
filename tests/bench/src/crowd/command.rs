//! `synced-bench` without a subcommand.

use std::process::ExitCode;

use synced_harness::Outcome;

use super::{
    disk,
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
        let mut on_disk = None;
        if options.both_quorums {
            let test = LoadTest::local(&setup.on_disk(), options.plan, players)?;
            samples.extend(disk::compare(&observed, on_disk.insert(test.run())));
        }
        // The first run that has failed, if any.
        let (judged, label) = match &on_disk {
            Some(on_disk) if observed.fault().is_none() => (on_disk, "on disk, "),
            _ => (&observed, ""),
        };
        if options.relay {
            samples.extend(relay::measure(options.plan, players)?);
        }
        if options.layers {
            samples.extend(LoadTest::local(setup, options.plan, players)?.profile()?);
        }
        Printout::new(samples, &[disk::ADDED])
            .with_failure(judged.fault())
            .print(format)?;
        if let Err(failure) = judged.check() {
            eprintln!("{ERROR_PREFIX}{label}{failure}");
            return Ok(ExitCode::from(EXIT_MEASUREMENT_FAILED));
        }
    }
    Ok(ExitCode::SUCCESS)
}
