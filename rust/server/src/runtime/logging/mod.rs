//! Sets up the log, which nobody who plays can fill or forge.

mod line_limit;
mod one_line;

use std::io::{self, IsTerminal as _};

use tracing_subscriber::{EnvFilter, layer::SubscriberExt as _, util::SubscriberInitExt as _};

use crate::config::values::{LogFilter, LogFormat};
use line_limit::LineLimit;
use one_line::OneLine;

pub(crate) use line_limit::tell_of_omissions;

/// The translator of mods tells all that it writes at the level `info`.
const SILENCED: &str = "cranelift=warn";

/// Logs to the standard error what passes the filter.
pub(crate) fn start(filter: &LogFilter, format: LogFormat) {
    let has_colors = io::stderr().is_terminal();
    let logs = tracing_subscriber::fmt()
        .with_env_filter(EnvFilter::new(format!("{SILENCED},{}", filter.0)))
        .with_writer(move || OneLine::new(io::stderr(), has_colors))
        .with_ansi(has_colors);
    match format {
        LogFormat::Text => logs.finish().with(LineLimit::default()).init(),
        LogFormat::Json => logs.json().finish().with(LineLimit::default()).init(),
    }
}
