//! The flags of the admin commands, for a standalone server or a cluster.

use std::{net::IpAddr, path::PathBuf};

use clap::Args;
use synced_events::RoomName;
use synced_protocol::room::RoomCode;

use crate::config::values::{BoundedInt, HumanDuration, TEN_YEARS};

#[derive(Debug, Args)]
pub(crate) struct TargetDirectory {
    /// The cluster's folder, or the data_dir of a standalone server; defaults to synced-data or
    /// synced-cluster
    #[arg(long, value_name = "FOLDER", global = true)]
    pub(crate) directory: Option<PathBuf>,
}

#[derive(Debug, Args)]
pub(crate) struct RoomSelector {
    /// The code of the room, or `default`; defaults to the default room
    #[arg(long, value_name = "CODE")]
    room: Option<RoomName>,
}

impl RoomSelector {
    /// Returns `None` for the default room.
    pub(crate) fn code(&self) -> Option<RoomCode> {
        self.room.and_then(|room| room.0)
    }
}

#[derive(Debug, Args)]
pub(crate) struct Status {
    #[command(flatten)]
    pub(crate) target_dir: TargetDirectory,
    /// Also list each player's id, name, address and room
    #[arg(long)]
    pub(crate) players: bool,
    /// List only the players of the room with this code, or of `default`
    #[arg(long, value_name = "CODE", requires = "players")]
    pub(crate) room: Option<RoomName>,
    /// Exit with 0 if the server with this id can stop and lose its disk while every room keeps its
    /// majority and its data, and with 15 if not
    #[arg(long, value_name = "NUMBER")]
    pub(crate) can_stop: Option<BoundedInt<1, 65_535>>,
    /// Print the servers' full responses as JSON
    #[arg(long)]
    pub(crate) json: bool,
}

/// Selects the players that a command applies to.
#[derive(Debug, Args)]
pub(crate) struct PlayerSelector {
    /// The player's id, as shown by `synced status --players`, or the player's name
    #[arg(
        value_name = "PLAYER",
        required_unless_present_any = ["account", "address"],
        conflicts_with_all = ["account", "address"],
    )]
    pub(crate) player: Option<String>,
    /// Select the players with this account (the subject of their token)
    #[arg(long, value_name = "NAME", conflicts_with = "address")]
    pub(crate) account: Option<String>,
    /// Select the players at this IP address
    #[arg(long, value_name = "ADDRESS")]
    pub(crate) address: Option<IpAddr>,
}

#[derive(Debug, Args)]
pub(crate) struct Kick {
    #[command(flatten)]
    pub(crate) selector: PlayerSelector,
    /// Also ban the players for this long, such as 30m, 12h, 2w or 6mo. Bans apply to the
    /// account, or to the IP address if there is no account
    #[arg(long, value_name = "TIME")]
    pub(crate) ban: Option<HumanDuration<TEN_YEARS>>,
    /// The message shown to the player, of at most 1,000 characters
    #[arg(long, value_name = "TEXT", default_value = "")]
    pub(crate) reason: String,
    /// The code of the player's room, or `default`. Without it, ids and names refer to the default
    /// room, and --account and --address cover all rooms
    #[arg(long, value_name = "CODE")]
    pub(crate) room: Option<RoomName>,
}

#[derive(Debug, Args)]
pub(crate) struct Unban {
    /// The id that `synced players bans` lists, or a name, account or address with only one ban
    #[arg(value_name = "WHO")]
    pub(crate) who: String,
    /// Lift a ban by the host or a moderator of the room with this code, or of `default`. WHO is
    /// then the player's former id, identity or name
    #[arg(long, value_name = "CODE")]
    pub(crate) room: Option<String>,
}

#[derive(Debug, Args)]
pub(crate) struct Respawn {
    /// Restore only the node at this path, such as Main/Shelf. A server with --scene-rules also
    /// restores its descendants
    #[arg(value_name = "PATH")]
    pub(crate) path: Option<String>,
    #[command(flatten)]
    pub(crate) room: RoomSelector,
}

#[derive(Debug, Args)]
pub(crate) struct DeleteDormant {
    /// Delete only the node, level or spawner that the game had at this path, such as Main/Shelf,
    /// with all nodes below it
    #[arg(value_name = "PATH")]
    pub(crate) path: Option<String>,
    /// Delete PATH on a server without --scene-rules, which cannot check that it is dormant
    #[arg(long, requires = "path")]
    pub(crate) force: bool,
    #[command(flatten)]
    pub(crate) room: RoomSelector,
}

#[derive(Debug, Args)]
pub(crate) struct Despawn {
    #[command(flatten)]
    pub(crate) selector: PlayerSelector,
    #[command(flatten)]
    pub(crate) room: RoomSelector,
}
