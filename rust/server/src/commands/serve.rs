//! `synced serve`: loads the configuration and runs a server.

use std::{env, net::Ipv4Addr};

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
    warn_of_unknown_variables();
    start::run(config, flags.until_input_ends, flags.dashboard)
}

/// Only warns, since other programs may use variables with the same prefix.
fn warn_of_unknown_variables() {
    let names = env::vars_os().map(|(name, _)| name.to_string_lossy().into_owned());
    for name in layers::unknown_variables(names) {
        tracing::warn!("environment variable {name} matches no setting");
    }
}
