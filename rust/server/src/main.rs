//! The `synced` program.

mod backup;
mod ban_file;
mod certificate_files;
mod checks;
mod cli;
mod cluster;
mod cluster_config;
mod clustered;
mod config;
mod disk;
mod exit;
mod layers;
mod leaderless;
mod local_operator;
mod logging;
mod mods;
mod monitored_server;
mod name_lookup;
mod open_store;
mod output;
mod random_secret;
mod rules;
mod running_server;
mod scene_rules;
mod serve;
mod server_list;
mod settings;
mod signals;
mod stats_file;
mod stop_requests;
mod table;
mod tokens;
mod values;
mod watched_file;
#[cfg(windows)]
mod windows_timer;
mod world_dir;

use std::{env, process::ExitCode};

use crate::{
    cli::{Cli, Command, Serve},
    config::Config,
    exit::Failure,
    settings::Settings,
};

fn main() -> ExitCode {
    #[cfg(windows)]
    windows_timer::wake_within(1);
    let done = match Cli::from_arguments().command {
        Command::Serve(flags) => run(&flags),
        Command::Cluster(command) => cluster::run(command),
        Command::Status(options) => cluster::status(&options),
        Command::Kick(options) => cluster::kick(&options),
        Command::Pardon(options) => cluster::pardon(&options),
        Command::Respawn(options) => cluster::respawn(&options),
        Command::Despawn(options) => cluster::despawn(&options),
        Command::Backup(options) => backup::back_up(&options),
        Command::Restore(options) => backup::restore(&options),
        Command::Mod(command) => mods::run(command),
        Command::Token(options) => tokens::run(&options),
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
    serve::serve(config, flags.until_input_ends)
}

/// No error, since other programs may have variables with the same prefix.
fn warn_of_unknown_variables() {
    let names = env::vars_os().map(|(name, _)| name.to_string_lossy().into_owned());
    for name in layers::unknown_variables(names) {
        tracing::warn!("environment variable {name}: there is no such setting");
    }
}
