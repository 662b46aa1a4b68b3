//! `scripts/measure-cluster`: compares the latency and throughput of five servers with a
//! five-member etcd cluster, and measures failover time.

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
    /// Compares writes through the leader with writes to a five-member etcd cluster
    Versus(versus::Versus),
    /// Repeatedly kills the leader, and measures how long no write is confirmed
    Kills(kills::Kills),
}

fn main() -> ExitCode {
    failure::exit_code(match Arguments::parse().command {
        Command::Versus(versus) => versus.run(),
        Command::Kills(kills) => kills.run(),
    })
}
