//! The flags of `synced backup` and `synced restore`.

use std::path::PathBuf;

use clap::Args;
use synced_events::RoomName;

use super::{admin::TargetDirectory, cluster::NewCluster};

#[derive(Debug, Args)]
pub(crate) struct Backup {
    /// The file to write
    #[arg(value_name = "FILE")]
    pub(crate) file: PathBuf,
    /// Save only the world of the room with this code, or of the room `default`
    #[arg(long, value_name = "CODE", conflicts_with_all = ["authority", "verify"])]
    pub(crate) room: Option<RoomName>,
    /// The file for the service's secret keys; defaults to KEY-ID.authority beside FILE
    #[arg(long, value_name = "FILE")]
    pub(crate) authority: Option<PathBuf>,
    /// Write no authority file, because you have stored it elsewhere
    #[arg(long, conflicts_with = "authority")]
    pub(crate) without_authority: bool,
    /// Save the last copy of each room that lacks a majority, instead of failing. That copy may
    /// lack confirmed changes, and its parts of transactions between rooms
    #[arg(long, conflicts_with_all = ["room", "verify"])]
    pub(crate) accept_loss: bool,
    /// Write nothing, and check that FILE can be restored. This needs no server
    #[arg(long)]
    pub(crate) verify: bool,
    #[command(flatten)]
    pub(crate) target_dir: TargetDirectory,
}

#[derive(Debug, Args)]
pub(crate) struct Restore {
    /// A file written by `synced backup`
    #[arg(value_name = "FILE")]
    pub(crate) file: PathBuf,
    /// The file with the service's secret keys, or the old cluster's folder; defaults to
    /// KEY-ID.authority beside FILE
    #[arg(long, value_name = "FILE")]
    pub(crate) authority: Option<PathBuf>,
    /// Create new keys, because the authority file is lost. The invite URL and the identities of
    /// players change, and passwords and bans no longer match
    #[arg(long, conflicts_with = "authority")]
    pub(crate) without_authority: bool,
    /// The world folder to create for a standalone server
    #[arg(long, value_name = "FOLDER", required_unless_present = "directory")]
    #[arg(conflicts_with_all = ["directory", "NewCluster"])]
    pub(crate) world_dir: Option<PathBuf>,
    /// The data_dir of that standalone server, which gets its certificate
    #[arg(
        long,
        value_name = "FOLDER",
        default_value = "synced-data",
        conflicts_with = "directory"
    )]
    pub(crate) data_dir: PathBuf,
    /// The folder of the cluster to create, as with `synced cluster init`
    #[arg(long, value_name = "FOLDER")]
    pub(crate) directory: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) new_cluster: NewCluster,
}
