//! The flags of the commands that write, restore or inspect a backup.

use std::path::PathBuf;

use clap::{ArgGroup, Args};
use synced_events::RoomName;
use synced_protocol::limits::{MAX_GAME_BYTES, MAX_ROOM_NAME_BYTES};

use crate::config::values::Text;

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
    /// Save the world folder of a stopped standalone server, whose data_dir is --directory. No
    /// change can follow such a backup, so use it to grow to a cluster
    #[arg(long, value_name = "FOLDER", requires = "game_version")]
    #[arg(conflicts_with_all = ["room", "verify"])]
    pub(crate) world_dir: Option<PathBuf>,
    /// The game_version of that server
    #[arg(long, value_name = "VERSION", requires = "world_dir")]
    pub(crate) game_version: Option<Text<MAX_GAME_BYTES>>,
    /// Write nothing, and check that FILE can be restored. This needs no server
    #[arg(long)]
    pub(crate) verify: bool,
}

#[derive(Debug, Args)]
pub(crate) struct AuthorityFlags {
    /// The file with the service's secret keys, or the old cluster's folder; defaults to
    /// KEY-ID.authority beside the backup
    #[arg(long, value_name = "FILE")]
    pub(crate) authority: Option<PathBuf>,
    /// Create new keys, because the authority file is lost. The invite URL and the identities of
    /// players change, and passwords and bans no longer match
    #[arg(long, conflicts_with = "authority")]
    pub(crate) without_authority: bool,
}

#[derive(Debug, Args)]
#[command(group = ArgGroup::new("standalone")
    .multiple(true)
    .args(["world_dir", "data_dir", "authority", "without_authority"])
    .requires("world_dir")
    .conflicts_with_all(["room", "password", "game_version"]))]
pub(crate) struct RestoreRoom {
    /// A file written by `synced rooms backup` or SyncedSession.save_world()
    #[arg(value_name = "FILE")]
    pub(crate) file: PathBuf,
    /// The code of the room to restore into, or `default`; defaults to the room that the backup was
    /// made of. It also selects the room from a backup of the whole service
    #[arg(long, value_name = "CODE")]
    pub(crate) room: Option<RoomName>,
    /// The password of the room, if it must be created. Only a restore of the whole service keeps
    /// passwords
    #[arg(long, value_name = "TEXT")]
    pub(crate) password: Option<Text<MAX_ROOM_NAME_BYTES>>,
    /// The game version of the room, if it must be created; defaults to the backup's
    #[arg(long, value_name = "VERSION")]
    pub(crate) game_version: Option<Text<MAX_GAME_BYTES>>,
    /// Restore all rooms into this new world folder, for a standalone server that you start
    /// afterwards. The backup of a single room becomes the default room
    #[arg(long, value_name = "FOLDER")]
    pub(crate) world_dir: Option<PathBuf>,
    /// The data_dir of that standalone server, which gets its certificate
    #[arg(long, value_name = "FOLDER", default_value = "synced-data")]
    pub(crate) data_dir: PathBuf,
    #[command(flatten)]
    pub(crate) keys: AuthorityFlags,
}

#[derive(Debug, Args)]
pub(crate) struct CheckUpdate {
    /// The scene rules of the new version
    #[arg(long, value_name = "FILE", conflicts_with = "directory")]
    pub(crate) scene_rules: PathBuf,
    /// A file written by `synced rooms backup` or SyncedSession.save_world()
    #[arg(
        value_name = "BACKUP",
        required_unless_present = "world_dir",
        conflicts_with = "world_dir"
    )]
    pub(crate) file: Option<PathBuf>,
    /// The world folder of a stopped server, or the data folder of a stopped cluster member
    #[arg(long, value_name = "FOLDER")]
    pub(crate) world_dir: Option<PathBuf>,
}
