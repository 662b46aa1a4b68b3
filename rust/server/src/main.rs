//! The `synced` program.

mod auth;
mod cli;
mod commands;
mod config;
mod exit;
mod output;
mod runtime;

use std::{env, process::ExitCode};

use crate::{
    cli::{Cli, Command, Serve},
    commands::{backup, cluster, mods, players, repair, status, token},
    config::{Config, layers, settings::Settings},
    exit::Failure,
    runtime::{logging, start},
};

fn main() -> ExitCode {
    #[cfg(windows)]
    runtime::windows_timer::wake_within(1);
    let done = match Cli::from_arguments().command {
        Command::Serve(flags) => run(&flags),
        Command::Cluster(command) => cluster::run(command),
        Command::Status(options) => status::show(&options),
        Command::Kick(options) => players::kick(&options),
        Command::Pardon(options) => players::pardon(&options),
        Command::Respawn(options) => repair::respawn(&options),
        Command::Despawn(options) => repair::despawn(&options),
        Command::Backup(options) => backup::back_up(&options),
        Command::Restore(options) => backup::restore(&options),
        Command::Mod(command) => mods::run(command),
        Command::Token(options) => token::run(&options),
    };
    match done {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => {
            eprintln!("synced: {failure}");
            failure.exit.into()
        }
    }
}

fn run(flags: &Serve) -> Result<(), Failure> {
    if flags.print_default {
        return output::print(layers::DEFAULT_TOML);
    }
    let config = Config::new(Settings::load(flags)?)?;
    logging::start(&config.settings.log, config.settings.log_format);
    warn_of_unknown_variables();
    start::serve(config, flags.until_input_ends)
}

/// No error, since other programs may have variables with the same prefix.
fn warn_of_unknown_variables() {
    let names = env::vars_os().map(|(name, _)| name.to_string_lossy().into_owned());
    for name in layers::unknown_variables(names) {
        tracing::warn!("environment variable {name}: there is no such setting");
    }
}
