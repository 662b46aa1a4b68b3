//! The flags of `synced rooms`.

use clap::{Args, Subcommand};
use synced_events::RoomName;
use synced_protocol::{
    limits::{MAX_GAME_BYTES, MAX_REGION_BYTES, MAX_ROOM_NAME_BYTES},
    room::RoomCode,
};

use super::{
    admin::{DeleteDormant, Despawn, Respawn, TargetDirectory},
    backup::{Backup, CheckUpdate, RestoreRoom},
    cluster::RecoveryFlags,
    recording::{Record, State},
    stored_data::Set,
};
use crate::{
    config::values::{BoundedInt, InvalidValue, Replicas, Text},
    exit,
};

#[derive(Debug, Args)]
pub(crate) struct Rooms {
    #[command(subcommand)]
    pub(crate) command: Option<RoomsCommand>,
    #[command(flatten)]
    pub(crate) target_dir: TargetDirectory,
}

#[derive(Debug, Subcommand)]
pub(crate) enum RoomsCommand {
    /// List all rooms, including private ones.
    List {
        /// Print the rooms as JSON
        #[arg(long)]
        json: bool,
    },
    /// Create a room, and print its code.
    Create(CreateRoom),
    /// Disconnect the players of a room, and delete its world.
    Close {
        /// The room's code
        #[arg(value_name = "CODE")]
        room: RoomName,
        /// Close it at once, even if most of its copies are unreachable or damaged. This can lose
        /// or duplicate what is moving between rooms
        #[arg(long)]
        force: bool,
    },
    /// Move a room to other servers of the cluster, without interrupting players.
    Move(MoveRoom),
    /// Save all rooms as they are at one instant, or one room, without interrupting players.
    ///
    /// The file has all rooms with their names, settings and password hashes, the bans and the
    /// reports. The secret keys are written to a second file, the authority. A restore of the whole
    /// service needs both.
    #[command(after_help = exit::HELP)]
    Backup(Backup),
    /// Restore one room of a running service from a backup, or all rooms for a new server.
    ///
    /// The room must have no players. If it no longer exists, it is created with its old code and
    /// settings.
    ///
    /// With --data-dir or --world-dir, the command needs no running server, and creates the folders
    /// of a standalone server. To create a cluster from a backup, use `synced cluster init --from`.
    #[command(after_help = exit::HELP)]
    Restore(RestoreRoom),
    /// Continue rooms that have lost most of their copies, while the other rooms keep running.
    ///
    /// Each room continues from its most up-to-date remaining copy. The command prints what it
    /// keeps.
    Recover(RecoverRooms),
    /// Print the secret ticket with which you can start a room's game server yourself.
    Ticket {
        /// The room's code, or `default`; defaults to the default room
        #[arg(value_name = "CODE")]
        room: Option<RoomName>,
    },
    /// Record a room to a file, until SIGINT or SIGTERM.
    ///
    /// The file holds a snapshot and every confirmed change, but no voice. Inspect it with
    /// `synced rooms state`, or play it with SyncedSession.replay.play(). The recording continues
    /// on another server after a failover.
    #[command(after_help = exit::HELP)]
    Record(Record),
    /// Print the players, nodes and properties of a running room, or of a recording at any time.
    #[command(after_help = exit::HELP)]
    State(State),
    /// Set a saved value with the rights of the server, and wait until that is confirmed.
    #[command(after_help = exit::HELP)]
    Set(Set),
    /// Restore despawned scene nodes to their initial state, while the session continues.
    ///
    /// A despawned scene node stays despawned until its level restarts, no matter which player
    /// removed it. `synced status` shows the number of such nodes.
    #[command(after_help = exit::HELP)]
    Respawn(Respawn),
    /// Despawn all nodes that a player spawned, even if the player has left. The session continues.
    #[command(after_help = exit::HELP)]
    Despawn(Despawn),
    /// Delete the state that updates of the game have left dormant, for good.
    ///
    /// These are the values of removed properties. A server with --scene-rules also deletes the
    /// scenes that their spawners no longer list, and the removed parts of spawned scenes.
    #[command(after_help = exit::HELP)]
    DeleteDormant(DeleteDormant),
    /// Show what a new version of the game would change in saved worlds. Changes nothing.
    ///
    /// Compares a backup, or each room in the folder of a stopped server, with the new version's
    /// scene rules. Prints the lines that a server with those rules would log.
    #[command(after_help = exit::HELP)]
    CheckUpdate(CheckUpdate),
}

#[derive(Debug, Args)]
pub(crate) struct CreateRoom {
    /// The room's name
    #[arg(long, value_name = "NAME")]
    pub(crate) name: Option<Text<MAX_ROOM_NAME_BYTES>>,
    /// The room's code; random by default
    #[arg(long, value_name = "CODE")]
    pub(crate) code: Option<RoomCode>,
    /// List the room for players, and offer it in quick match
    #[arg(long)]
    pub(crate) public: bool,
    /// The password that players need
    #[arg(long, value_name = "TEXT")]
    pub(crate) password: Option<Text<MAX_ROOM_NAME_BYTES>>,
    /// The maximum number of players; defaults to the server's players_max
    #[arg(long, value_name = "NUMBER")]
    pub(crate) players_max: Option<BoundedInt<1, 10_000>>,
    /// Keep the room when it is empty, instead of closing it
    #[arg(long)]
    pub(crate) persistent: bool,
    /// The region whose servers should hold the room
    #[arg(long, value_name = "NAME")]
    pub(crate) region: Option<Text<MAX_REGION_BYTES>>,
    /// The number of servers that hold the room: 1, 3 or 5
    #[arg(long, value_name = "NUMBER")]
    pub(crate) replicas: Option<Replicas>,
    /// A custom property, such as map=forest; may be repeated. Numbers, true and false keep their
    /// type, unless they are in double quotes
    #[arg(long, value_name = "KEY=VALUE", value_parser = property)]
    pub(crate) property: Vec<(String, serde_json::Value)>,
    /// The room's game, if the server has several
    #[arg(long, value_name = "NAME")]
    pub(crate) game: Option<Text<MAX_GAME_BYTES>>,
    /// The version of the room's game, if the server has several
    #[arg(long, value_name = "VERSION")]
    pub(crate) game_version: Option<Text<MAX_GAME_BYTES>>,
}

#[derive(Debug, Args)]
pub(crate) struct MoveRoom {
    /// The room's code
    #[arg(value_name = "CODE")]
    pub(crate) room: RoomName,
    /// The ids of the servers that will hold the room, starting with its leader
    #[arg(long, value_name = "NUMBERS", value_delimiter = ',', required = true)]
    pub(crate) to: Vec<BoundedInt<1, 65_535>>,
}

#[derive(Debug, Args)]
pub(crate) struct RecoverRooms {
    /// The codes of the rooms, or `default`; defaults to all rooms without a majority
    #[arg(value_name = "CODE")]
    pub(crate) rooms: Vec<RoomName>,
    /// Recover even if some of the room's servers are only unreachable. They must never run with
    /// their old data again
    #[arg(long)]
    pub(crate) force: bool,
    #[command(flatten)]
    pub(crate) flags: RecoveryFlags,
}

fn property(text: &str) -> Result<(String, serde_json::Value), InvalidValue> {
    let parts = text.split_once('=');
    let (key, value) =
        parts.ok_or_else(|| InvalidValue::new(text, "a key and a value, like map=forest"))?;
    let typed = serde_json::from_str::<serde_json::Value>(value).ok();
    let typed = typed.filter(|typed| typed.is_boolean() || typed.is_number() || typed.is_string());
    Ok((key.to_owned(), typed.unwrap_or_else(|| value.into())))
}
