//! Sets up logging so that players can neither flood the log nor forge lines.

mod line_limit;
mod one_line;

use std::io::{self, IsTerminal as _};

use synced_api::AUDIT_TARGET;
use tracing_subscriber::{EnvFilter, layer::SubscriberExt as _, util::SubscriberInitExt as _};

use crate::config::values::{LogFilter, LogFormat};
use line_limit::LineLimit;
use one_line::OneLine;

pub(crate) use line_limit::{GAME_OUTPUT, report_suppressed_lines};

/// The JIT compiler logs all generated code at the `info` level.
const SILENCED: &str = "cranelift=warn";

/// Starts logging to standard error. The audit log is on unless the filter names it.
pub(crate) fn start(filter: &LogFilter, format: LogFormat) {
    let has_colors = io::stderr().is_terminal();
    let logs = tracing_subscriber::fmt()
        .with_env_filter(EnvFilter::new(format!(
            "{SILENCED},{AUDIT_TARGET}=info,{}",
            filter.0
        )))
        .with_writer(move || OneLine::new(io::stderr(), has_colors))
        .with_ansi(has_colors);
    match format {
        LogFormat::Text => logs.finish().with(LineLimit::default()).init(),
        LogFormat::Json => logs.json().finish().with(LineLimit::default()).init(),
    }
}
