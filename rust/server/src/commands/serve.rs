//! `synced serve`: loads the configuration and runs a server.

use std::{env, net::Ipv4Addr};

use synced_transport::lockstep;

use crate::{
    cli::Serve,
    config::{Config, data_dir, layers, settings::Settings, values::ListenAddress},
    exit::Failure,
    output,
    runtime::{logging, start},
};

pub(crate) fn run(flags: &Serve) -> Result<(), Failure> {
    if flags.print_default {
        return output::print(layers::DEFAULT_TOML);
    }
    lockstep::join().map_err(Failure::configuration)?;
    let unknown = unknown_variables()?;
    let mut settings = Settings::load(flags.config.as_deref(), &flags.settings)?;
    if let Some(file) = &flags.config {
        settings.data_dir.0 = data_dir::locate(file, &settings)?;
    }
    if flags.dashboard {
        let free_port = ListenAddress((Ipv4Addr::LOCALHOST, 0).into());
        settings.api.listen.get_or_insert(free_port);
    }
    let config = Config::new(settings)?;
    logging::start(&config.settings.log, config.settings.log_format);
    for name in unknown {
        tracing::warn!("environment variable {name} matches no setting");
    }
    start::run(config, flags.until_input_ends, flags.dashboard)
}

/// Returns the variables with the settings' prefix that are none.
///
/// # Errors
/// Fails for one that resembles a setting, which would be left at its default.
fn unknown_variables() -> Result<Vec<String>, Failure> {
    let names = env::vars_os().map(|(name, _)| name.to_string_lossy().into_owned());
    let names = names.filter(|name| name != lockstep::TICKET_VARIABLE);
    let check = |name: String| match layers::resembled_variable(&name) {
        Some(known) => Err(Failure::configuration(format_args!(
            "environment variable {name} matches no setting: rename it to {known}, or remove it"
        ))),
        None if name.starts_with("SYNCED_CONFIG") => Err(Failure::configuration(format_args!(
            "environment variable {name} matches no setting: remove it, and pass --config"
        ))),
        None => Ok(name),
    };
    layers::unknown_variables(names).map(check).collect()
}
