//! The flags of `synced players reports`.

use std::path::PathBuf;

use clap::{Args, Subcommand};

use crate::{
    config::values::{HumanDuration, TEN_YEARS},
    exit,
};

#[derive(Debug, Args)]
pub(crate) struct Reports {
    #[command(subcommand)]
    pub(crate) command: Option<ReportsCommand>,
}

#[derive(Debug, Subcommand)]
pub(crate) enum ReportsCommand {
    /// Print a report with its movement as JSON. The dashboard plays the movement
    #[command(after_help = exit::HELP)]
    Show(ReportId),
    /// Save the reported player's voice as an Ogg Opus file
    #[command(after_help = exit::HELP)]
    Voice {
        #[command(flatten)]
        id: ReportId,
        /// The file to write, such as voice.opus
        #[arg(value_name = "FILE")]
        file: PathBuf,
    },
    /// Ban the reported player's account, or the IP address if there is no account
    #[command(after_help = exit::HELP)]
    Ban {
        #[command(flatten)]
        id: ReportId,
        /// The duration of the ban, such as 30m, 12h, 2w or 6mo
        #[arg(value_name = "TIME")]
        duration: HumanDuration<TEN_YEARS>,
        /// The message shown to the player
        #[arg(long, value_name = "TEXT", default_value = "")]
        reason: String,
    },
    /// Delete a report and its evidence. A ban stays in force
    #[command(after_help = exit::HELP)]
    Dismiss(ReportId),
}

#[derive(Debug, Args)]
pub(crate) struct ReportId {
    /// The id that `synced players reports` lists
    #[arg(value_name = "REPORT", value_parser = report_id)]
    pub(crate) report: String,
}

fn report_id(text: &str) -> Result<String, &'static str> {
    let is_valid = !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_hexdigit());
    is_valid
        .then(|| text.to_ascii_lowercase())
        .ok_or("use an id that `synced players reports` lists")
}
