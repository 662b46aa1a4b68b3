//! `synced-bench`: measures latency and load with many headless players.

mod anti_entropy;
mod crowd;
mod figure_list;
mod figures;
mod measure;
mod options;
mod player_process;
mod report;
mod room_cluster;
mod rooms;
mod samples;
mod server_process;
mod servers;
mod temp_folder;
mod vr_crowd;

use std::{
    io::{self, Write as _},
    process::ExitCode,
};

use clap::Parser as _;
use synced_harness::{Failure, Outcome};

use crate::{
    measure::Measurement,
    options::{Command, Options},
};

/// The exit code of a measurement that ran, but violated a guarantee or a limit.
const EXIT_MEASUREMENT_FAILED: u8 = 11;

fn main() -> ExitCode {
    run(&Options::parse()).unwrap_or_else(|error| {
        eprintln!("synced-bench: {error}");
        ExitCode::FAILURE
    })
}

/// Measures each player count and prints the results. Stops after the first failed measurement.
fn run(options: &Options) -> Outcome<ExitCode> {
    if let Some(command) = &options.command {
        let figures = match command {
            Command::Rooms(rooms) => rooms::measure(options, rooms),
            Command::Transactions(run) => rooms::transactions::measure(options, run),
            Command::VrCrowd(run) => vr_crowd::measure(options, run),
            Command::AntiEntropy(run) => anti_entropy::measure(options, run),
        };
        let text = figures?.format(options.json)?;
        writeln!(io::stdout(), "{text}").map_err(Failure::new)?;
        return Ok(ExitCode::SUCCESS);
    }
    if let Some(total) = options.total_players {
        crowd::run_players(options, total as usize)?;
        return Ok(ExitCode::SUCCESS);
    }
    for players in &options.players {
        let figures = Measurement::prepare(options, *players as usize)?.take();
        let text = if options.json {
            serde_json::to_string(&figures).map_err(Failure::new)?
        } else {
            report::of(&figures)
        };
        writeln!(io::stdout(), "{text}").map_err(Failure::new)?;
        if let Err(error) = figures.check() {
            eprintln!("synced-bench: {error}");
            return Ok(ExitCode::from(EXIT_MEASUREMENT_FAILED));
        }
    }
    Ok(ExitCode::SUCCESS)
}
