//! Compares hand replication by `SyncedNode` and `MultiplayerSynchronizer` under several network
//! conditions. Prints a table and writes a CSV file.

use std::{fs, path::PathBuf, process::ExitCode, time::Duration};

use clap::Parser;
use synced_tests::{
    Failure, Outcome, failure, folder,
    hands::{HandsComparison, Measurement, Tuning, report, round},
    relay::Network,
};

/// The time that players get to adapt to new network conditions before the measurement.
const SETTLING: Duration = Duration::from_secs(4);
/// The duration of a run outside the measurements, in seconds.
const OVERHEAD_SECONDS: f64 = 30.0;

/// Measures the error of replicated hands with SyncedNode and with Godot's MultiplayerSynchronizer.
#[derive(Debug, Parser)]
struct Arguments {
    /// Packet loss in percent.
    #[arg(long, value_delimiter = ',', default_value = "0,1,5,10")]
    loss: Vec<f64>,
    /// Maximum jitter in milliseconds.
    #[arg(long, value_delimiter = ',', default_value = "0,20")]
    jitter: Vec<u64>,
    /// Number of repetitions of the hand motions for each network condition.
    #[arg(long, default_value_t = 2)]
    rounds: u32,
    /// Seed of the random number generator.
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// Measure SyncedNode with only these settings: batch_interval_msec, tracker_redundancy,
    /// tracker_precision and playout_delay_min_msec
    #[arg(long, value_name = "MSEC,NUMBER,NUMBER,MSEC", value_delimiter = ',')]
    tuning: Vec<u32>,
    /// Path of the CSV output file.
    #[arg(long)]
    csv: Option<PathBuf>,
}

fn main() -> ExitCode {
    failure::exit_code(run(&Arguments::parse()))
}

fn run(arguments: &Arguments) -> Outcome {
    let mut lines = vec![report::CSV_HEADING.to_owned()];
    for tuning in tunings(arguments)? {
        let measurements = measure(arguments, &tuning)?;
        println!("{}", report::markdown(&tuning, &measurements));
        lines.extend(measurements.iter().map(|one| report::csv(&tuning, one)));
    }
    let path = match &arguments.csv {
        Some(path) => path.clone(),
        None => folder::target()?.join("hands.csv"),
    };
    fs::write(&path, lines.join("\n") + "\n")
        .map_err(Failure::of(format!("cannot write {}", path.display())))?;
    println!("Wrote the results to {}.", path.display());
    Ok(())
}

fn tunings(arguments: &Arguments) -> Outcome<Vec<Tuning>> {
    match arguments.tuning[..] {
        [] => Ok(vec![Tuning::DEFAULT, Tuning::THRIFTY]),
        [
            batch_interval_msec,
            redundancy,
            precision,
            playout_delay_min_msec,
        ] => Ok(vec![Tuning {
            name: "given settings",
            batch_interval_msec,
            redundancy,
            precision,
            playout_delay_min_msec,
        }]),
        _ => Err(Failure::new("--tuning takes four numbers")),
    }
}

fn measure(arguments: &Arguments, tuning: &Tuning) -> Outcome<Vec<Measurement>> {
    let networks = networks(arguments);
    let span = SETTLING + round().mul_f64(arguments.rounds.into());
    let seconds = span.as_secs_f64() * networks.len() as f64 + OVERHEAD_SECONDS;
    let name = format!("measure-hands-{}", tuning.name);
    let mut comparison = HandsComparison::begin(&name, tuning, seconds, arguments.seed)?;
    let measured = networks
        .into_iter()
        .map(|network| comparison.measure(network, SETTLING, arguments.rounds));
    let measurements = measured.collect::<Outcome<_>>()?;
    comparison.end()?;
    Ok(measurements)
}

fn networks(arguments: &Arguments) -> Vec<Network> {
    let with = |jitter: &u64| {
        let jitter = Duration::from_millis(*jitter);
        let losing = |percent: &f64| Network::losing((percent * 10.0) as u16).with_jitter(jitter);
        arguments.loss.iter().map(losing).collect::<Vec<_>>()
    };
    arguments.jitter.iter().flat_map(with).collect()
}
