//! The flags of the commands for servers that run, whether they are a cluster or one alone.

use std::{net::IpAddr, path::PathBuf};

use clap::Args;
use synced_protocol::limits::MAX_REASON_BYTES;

use crate::config::values::{HumanDuration, Text};

#[derive(Debug, Args)]
pub(crate) struct Place {
    /// The folder of the cluster, or the data_dir of a server alone; synced-cluster if not given, or else synced-data
    #[arg(long, value_name = "FOLDER")]
    pub(crate) directory: Option<PathBuf>,
}

#[derive(Debug, Args)]
pub(crate) struct Status {
    #[command(flatten)]
    pub(crate) place: Place,
    /// List the players, too: their numbers, names and addresses
    #[arg(long)]
    pub(crate) players: bool,
    /// Print all that the servers answered, as JSON
    #[arg(long)]
    pub(crate) json: bool,
}

/// The players whom a command is about.
#[derive(Debug, Args)]
pub(crate) struct Whom {
    /// The player's number, which `synced status --players` shows, or name
    #[arg(value_name = "PLAYER", required_unless_present_any = ["account", "address"], conflicts_with_all = ["account", "address"])]
    pub(crate) player: Option<String>,
    /// Whoever has this account, as the subject of the signed token names it
    #[arg(long, value_name = "NAME", conflicts_with = "address")]
    pub(crate) account: Option<String>,
    /// Whoever plays from this network address
    #[arg(long, value_name = "ADDRESS")]
    pub(crate) address: Option<IpAddr>,
}

#[derive(Debug, Args)]
pub(crate) struct Kick {
    #[command(flatten)]
    pub(crate) whom: Whom,
    /// Keep them out for so long, like 30m, 12h or 7d: by the account, or without one by the network address
    #[arg(long, value_name = "TIME")]
    pub(crate) ban: Option<HumanDuration<3_650>>,
    /// What the player is told
    #[arg(long, value_name = "TEXT", default_value = "")]
    pub(crate) reason: Text<MAX_REASON_BYTES>,
    #[command(flatten)]
    pub(crate) place: Place,
}

#[derive(Debug, Args)]
pub(crate) struct Pardon {
    /// Who is kept out, as `synced status` shows it
    #[arg(value_name = "WHO")]
    pub(crate) who: String,
    #[command(flatten)]
    pub(crate) place: Place,
}

#[derive(Debug, Args)]
pub(crate) struct Respawn {
    /// Only the node at this path, and those below it, like Main/Shelf; what is below, a server with --scene-rules knows
    #[arg(value_name = "PATH")]
    pub(crate) path: Option<String>,
    #[command(flatten)]
    pub(crate) place: Place,
}

#[derive(Debug, Args)]
pub(crate) struct Despawn {
    #[command(flatten)]
    pub(crate) whom: Whom,
    #[command(flatten)]
    pub(crate) place: Place,
}

#[derive(Debug, Args)]
pub(crate) struct Backup {
    /// The file to write
    #[arg(value_name = "FILE")]
    pub(crate) file: PathBuf,
    #[command(flatten)]
    pub(crate) place: Place,
}

#[derive(Debug, Args)]
pub(crate) struct Restore {
    /// The file that `synced backup` has written
    #[arg(value_name = "FILE")]
    pub(crate) file: PathBuf,
    /// The new folder for a server alone: `synced serve --world-dir FOLDER` goes on with it
    #[arg(
        long,
        value_name = "FOLDER",
        required_unless_present = "directory",
        conflicts_with = "directory"
    )]
    pub(crate) world_dir: Option<PathBuf>,
    /// The folder of a cluster that `synced cluster init` has just made, and that was never started
    #[arg(long, value_name = "FOLDER")]
    pub(crate) directory: Option<PathBuf>,
}
