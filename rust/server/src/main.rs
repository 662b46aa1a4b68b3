//! The `synced` program.

mod auth;
mod cli;
mod commands;
mod config;
#[cfg(test)]
mod documented;
mod exit;
mod files;
mod output;
mod runtime;

use std::process::ExitCode;

use clap::Parser as _;

use crate::{
    cli::{Cli, Command},
    commands::{
        api_token, backup, check_update, cluster, maintenance, mods, players, recording, repair,
        rooms, serve, status, stored_data, token,
    },
};

fn main() -> ExitCode {
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    runtime::allocator::configure();
    #[cfg(windows)]
    runtime::windows_timer::wake_within(1);
    let done = match Cli::parse().command {
        Command::Serve(flags) => serve::run(&flags),
        Command::Cluster(command) => cluster::run(command),
        Command::Status(options) => status::show(&options),
        Command::Rooms(options) => rooms::run(options),
        Command::Maintenance(options) => maintenance::run(options),
        Command::Kick(options) => players::kick(&options),
        Command::Unban(options) => players::unban(&options),
        Command::Respawn(options) => repair::respawn(&options),
        Command::Despawn(options) => repair::despawn(&options),
        Command::Backup(options) => backup::back_up(&options),
        Command::Restore(options) => backup::restore(options),
        Command::ApiToken(options) => api_token::print(&options),
        Command::Record(options) => recording::record(&options),
        Command::State(options) => recording::show(&options),
        Command::Set(options) => stored_data::set(options),
        Command::Identity(command) => stored_data::identity(command),
        Command::CheckUpdate(options) => check_update::run(&options),
        Command::Mod(command) => mods::run(command),
        Command::Token(options) => token::run(&options),
    };
    match done {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => {
            eprintln!("synced: {failure}");
            failure.exit().into()
        }
    }
}
