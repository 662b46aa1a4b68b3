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
    /// Save a stopped standalone server, which has this game_version. No change can follow such a
    /// backup, so use it to grow to a cluster
    #[arg(long, value_name = "VERSION", conflicts_with_all = ["room", "verify"])]
    pub(crate) game_version: Option<Text<MAX_GAME_BYTES>>,
    /// The world of that server; defaults to the one in its data folder
    #[arg(long, value_name = "FOLDER", requires = "game_version")]
    #[arg(conflicts_with_all = ["room", "verify"])]
    pub(crate) world_dir: Option<PathBuf>,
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
#[command(group = ArgGroup::new("folders").multiple(true).args(["world_dir", "data_dir"]))]
#[command(group = ArgGroup::new("standalone")
    .multiple(true)
    .args(["world_dir", "data_dir", "authority", "without_authority"])
    .requires("folders")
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
    /// Restore the keys and all rooms into this data folder, for a standalone server that you start
    /// afterwards. The backup of a single room becomes the default room
    #[arg(long, value_name = "FOLDER")]
    pub(crate) data_dir: Option<PathBuf>,
    /// Restore all rooms into this new folder, for a standalone server that has a world_dir.
    /// --data-dir then defaults to synced-data
    #[arg(long, value_name = "FOLDER")]
    pub(crate) world_dir: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) keys: AuthorityFlags,
}

impl RestoreRoom {
    /// Whether the restore is for a new standalone server, instead of a running service.
    pub(crate) const fn creates_server(&self) -> bool {
        self.data_dir.is_some() || self.world_dir.is_some()
    }
}

#[derive(Debug, Args)]
pub(crate) struct CheckUpdate {
    /// The scene rules of the new version
    #[arg(long, value_name = "FILE")]
    pub(crate) scene_rules: PathBuf,
    /// A file written by `synced rooms backup` or SyncedSession.save_world()
    #[arg(value_name = "BACKUP", conflicts_with_all = ["world_dir", "directory"])]
    pub(crate) file: Option<PathBuf>,
    /// The world folder of a stopped server, or the data folder of a stopped cluster member;
    /// defaults to the world in the data folder of a standalone server
    #[arg(long, value_name = "FOLDER", conflicts_with = "directory")]
    pub(crate) world_dir: Option<PathBuf>,
}
