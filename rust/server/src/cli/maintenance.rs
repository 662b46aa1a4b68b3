//! The flags of `synced maintenance`.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use synced_protocol::limits::MAX_REASON_BYTES;

use super::{admin::TargetDirectory, cluster::RecoveryFlags};
use crate::{
    config::values::{HumanDuration, Text, YEAR},
    exit,
};

#[derive(Debug, Args)]
pub(crate) struct Maintenance {
    #[command(subcommand)]
    pub(crate) command: Option<MaintenanceCommand>,
    #[command(flatten)]
    pub(crate) target_dir: TargetDirectory,
}

#[derive(Debug, Subcommand)]
pub(crate) enum MaintenanceCommand {
    /// Tell all present and later players about maintenance. Stops no server
    #[command(after_help = exit::HELP)]
    Announce {
        /// The time until the maintenance starts, such as 90s, 10m or 2d
        #[arg(long = "in", value_name = "TIME")]
        starts_in: HumanDuration<YEAR>,
        /// The expected duration, after which the announcement expires
        #[arg(long, value_name = "TIME", default_value = "5m")]
        duration: HumanDuration<YEAR>,
        /// The text for the players
        #[arg(long, value_name = "TEXT", default_value = "")]
        message: Text<MAX_REASON_BYTES>,
    },
    /// Withdraw the announcement
    #[command(after_help = exit::HELP)]
    Cancel,
    /// Change to the newest format of stored data, once all servers run the new release. The
    /// previous release cannot run the service afterwards
    #[command(after_help = exit::HELP)]
    Finalize,
    /// Set the time of a stopped service to this machine's clock. Bans and rooms keep the time that
    /// they have left
    #[command(after_help = exit::HELP)]
    SetTime {
        /// The world of a standalone server; defaults to the one in its data folder
        #[arg(long, value_name = "FOLDER")]
        world_dir: Option<PathBuf>,
        #[command(flatten)]
        flags: RecoveryFlags,
    },
}
