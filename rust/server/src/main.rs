//! The `synced` program.

mod auth;
mod cli;
mod commands;
mod config;
#[cfg(test)]
mod documented;
mod exit;
mod files;
mod new_folder;
mod output;
mod runtime;

use std::process::ExitCode;

use crate::{
    cli::{Cli, Command},
    commands::{cluster, maintenance, mods, players, rooms, serve, status, token},
};

fn main() -> ExitCode {
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    runtime::allocator::configure();
    #[cfg(windows)]
    runtime::windows_timer::wake_within(1);
    let done = match Cli::read().command {
        Command::Serve(flags) => serve::run(&flags),
        Command::Cluster(command) => cluster::run(command),
        Command::Status(options) => status::show(&options),
        Command::Rooms(options) => rooms::run(options),
        Command::Players(options) => players::run(options),
        Command::Maintenance(options) => maintenance::run(options),
        Command::Mod(command) => mods::run(command),
        Command::Token(command) => token::run(&command),
    };
    match done {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => {
            eprintln!("synced: {failure}");
            failure.exit().into()
        }
    }
}
