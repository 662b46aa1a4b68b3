//! `scripts/measure-cluster`: latency and throughput of five servers beside five etcds, and failover time.

mod game;
mod kills;
mod log_time;
mod versus;

use std::process::ExitCode;

use clap::Parser;
use synced_tests::failure;

/// Measures a cluster of five servers on this machine.
#[derive(Debug, Parser)]
struct Arguments {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, clap::Subcommand)]
enum Command {
    /// Writes values through the leader, and through that of five etcds, in turns
    Versus(versus::Versus),
    /// Kills the leader again and again, and measures how long nothing is confirmed
    Kills(kills::Kills),
}

fn main() -> ExitCode {
    failure::exit_code(match Arguments::parse().command {
        Command::Versus(versus) => versus.run(),
        Command::Kills(kills) => kills.run(),
    })
}
