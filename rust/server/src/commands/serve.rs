//! `synced serve`: loads the configuration and runs a server.

use std::env;

use crate::{
    cli::Serve,
    config::{Config, layers, settings::Settings},
    exit::Failure,
    output,
    runtime::{logging, start},
};

pub(crate) fn run(flags: &Serve) -> Result<(), Failure> {
    if flags.print_default {
        return output::print(layers::DEFAULT_TOML);
    }
    let config = Config::new(Settings::load(flags.config.as_deref(), &flags.settings)?)?;
    logging::start(&config.settings.log, config.settings.log_format);
    warn_of_unknown_variables();
    start::run(config, flags.until_input_ends)
}

/// Only warns, since other programs may use variables with the same prefix.
fn warn_of_unknown_variables() {
    let names = env::vars_os().map(|(name, _)| name.to_string_lossy().into_owned());
    for name in layers::unknown_variables(names) {
        tracing::warn!("environment variable {name} matches no setting");
    }
}
