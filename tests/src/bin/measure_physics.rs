//! Compares physics replication by `SyncedNode` and `MultiplayerSynchronizer`, and prints a table.

use std::{process::ExitCode, time::Duration};

use clap::{Parser, ValueEnum};
use synced_tests::{
    Outcome, failure,
    physics::{Sharing, measure, report},
    relay::Network,
};

/// Measures physics replication among four players with SyncedNode and with Godot's
/// MultiplayerSynchronizer.
#[derive(Debug, Parser)]
struct Arguments {
    /// Packet loss in percent.
    #[arg(long, default_value_t = 5.0)]
    loss: f64,
    /// Round-trip time between a player and the server, in milliseconds.
    #[arg(long, default_value_t = 60)]
    round_trip: u64,
    /// Seconds for which the players push towers over.
    #[arg(long, default_value_t = 20)]
    seconds: u64,
    /// Seed of the random number generator.
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// Measure only one of the two.
    #[arg(long)]
    only: Option<Only>,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
enum Only {
    Synced,
    BuiltIn,
}

fn main() -> ExitCode {
    failure::exit_code(run(&Arguments::parse()))
}

fn run(arguments: &Arguments) -> Outcome {
    let network = Network {
        delay: Duration::from_millis(arguments.round_trip) / 2,
        ..Network::losing((arguments.loss * 10.0) as u16)
    };
    let ways = match arguments.only {
        None => vec![Sharing::SyncedNode, Sharing::MultiplayerSynchronizer],
        Some(Only::Synced) => vec![Sharing::SyncedNode],
        Some(Only::BuiltIn) => vec![Sharing::MultiplayerSynchronizer],
    };
    let play = Duration::from_secs(arguments.seconds);
    let measured = ways
        .into_iter()
        .map(|sharing| measure(sharing, network, play, arguments.seed));
    println!(
        "{}",
        report::markdown(&measured.collect::<Outcome<Vec<_>>>()?)
    );
    Ok(())
}
