//! The command line.

mod admin;
mod backup;
mod cluster;
mod maintenance;
mod recording;
mod reports;
mod rooms;
mod serve;
mod stored_data;

use std::path::PathBuf;

use clap::{Args, Parser, Subcommand};
use synced_protocol::{
    limits::{MAX_NAME_BYTES, MAX_ROLE_BYTES, MAX_ROOM_NAME_BYTES},
    room::RoomCode,
};

pub(crate) use self::{
    admin::{ApiToken, Despawn, Kick, PlayerSelector, Respawn, Status, TargetDirectory, Unban},
    backup::{Backup, Restore},
    cluster::{
        Add, ClusterCommand, Drain, NewCluster, Recover, RecoveryFlags, Remove, Transfer, Up,
    },
    maintenance::{Maintenance, MaintenanceCommand},
    recording::{Record, RecordedTime, State},
    reports::{ReportId, Reports, ReportsCommand},
    rooms::{CreateRoom, MoveRoom, RecoverRooms, RestoreRoom, Rooms, RoomsCommand},
    serve::Serve,
    stored_data::{Identity, IdentityCommand, Set},
};
use crate::{
    config::values::{HumanDuration, Text},
    exit,
};

/// The SyncedNode server for multiplayer Godot VR games.
#[derive(Debug, Parser)]
#[command(name = "synced", version, after_help = exit::HELP)]
pub(crate) struct Cli {
    #[command(subcommand)]
    pub(crate) command: Command,
}

#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Run a server until SIGTERM or SIGINT.
    ///
    /// Prints "listening on ADDRESS fingerprint sha256=DIGITS" and "invite URL" when ready. Players
    /// connect to that URL.
    ///
    /// Flags override environment variables, which override the configuration file and the
    /// defaults. Each setting has a variable: SYNCED_ followed by the key in upper case, such as
    /// SYNCED_PLAYERS_MAX.
    #[command(after_help = exit::HELP, args_override_self = true)]
    Serve(Box<Serve>),
    /// Create a cluster, run it on this machine, or change its members.
    #[command(subcommand, after_help = exit::HELP)]
    Cluster(ClusterCommand),
    /// Show each server's role, replication lag, clock offset, players and bans.
    ///
    /// Queries every known server and prints a table, or the full responses with --json. Exits with
    /// 0 if all servers and rooms are healthy, 13 if a server is down or cannot write or a room
    /// lacks a copy, 14 if a room has no majority, and 8 if there is no leader.
    #[command(after_help = exit::HELP)]
    Status(Status),
    /// List, create, close, move or restore rooms. Lists them if no command is given.
    #[command(after_help = exit::HELP)]
    Rooms(Rooms),
    /// Announce maintenance to the players, or cancel it. Shows it if no command is given.
    #[command(after_help = exit::HELP)]
    Maintenance(Maintenance),
    /// Disconnect a player, and optionally ban the player.
    #[command(after_help = exit::HELP)]
    Kick(Kick),
    /// Lift a ban.
    #[command(after_help = exit::HELP)]
    Unban(Unban),
    /// Restore despawned scene nodes to their initial state, while the session continues.
    ///
    /// On a dedicated server, a despawned scene node stays despawned, no matter which player
    /// removed it. `synced status` shows the number of such nodes.
    #[command(after_help = exit::HELP)]
    Respawn(Respawn),
    /// Despawn all nodes that a player spawned, even if the player has left. The session continues.
    #[command(after_help = exit::HELP)]
    Despawn(Despawn),
    /// Save the whole service as it is at one instant, without interrupting players.
    ///
    /// The file has all rooms with their names, settings and password hashes, the bans and the
    /// reports. The secret keys are written to a second file, the authority. A restore needs both.
    #[command(after_help = exit::HELP)]
    Backup(Backup),
    /// Create a cluster or a standalone server from a backup, at any addresses.
    ///
    /// The backup of a single room becomes the default room.
    /// To restore a room of a running server, use `synced rooms restore`.
    #[command(after_help = exit::HELP)]
    Restore(Restore),
    /// Print the token for the HTTP API and the dashboard of a running server or cluster.
    #[command(after_help = exit::HELP)]
    ApiToken(ApiToken),
    /// Record a room to a file, until SIGINT or SIGTERM.
    ///
    /// The file holds a snapshot and every confirmed change, but no voice. Inspect it with
    /// `synced state`, or play it with SyncedSession.play_recording(). The recording continues on
    /// another server after a failover.
    #[command(after_help = exit::HELP)]
    Record(Record),
    /// Print the players, nodes and properties of a running room, or of a recording at any time.
    #[command(after_help = exit::HELP)]
    State(State),
    /// Set a saved value with the rights of the server, and wait until that is confirmed.
    #[command(after_help = exit::HELP)]
    Set(Set),
    /// Review the reports about players, or export or delete the data of a player's identity.
    #[command(subcommand, after_help = exit::HELP)]
    Identity(IdentityCommand),
    /// Show what a new version of the game would change in saved worlds. Changes nothing.
    ///
    /// Compares a backup, or each room in the folder of a stopped server, with the new version's
    /// scene rules. Prints the lines that a server with those rules would log.
    #[command(after_help = exit::HELP)]
    CheckUpdate(CheckUpdate),
    /// Create, compile, test or sign a mod: game rules that the server enforces.
    ///
    /// `synced serve --mod FILE` runs a compiled mod.
    #[command(subcommand, after_help = exit::HELP)]
    Mod(ModCommand),
    /// Sign a player token, to test a server that requires tokens.
    ///
    /// Prints a token for the "token" option of SyncedSession.connect_to_server(). The first run
    /// generates a key pair, and `synced serve --tokens FOLDER/public.pem` accepts its tokens. In
    /// production, your login service should sign the tokens.
    #[command(after_help = exit::HELP)]
    Token(TokenOptions),
}

#[derive(Debug, Args)]
pub(crate) struct CheckUpdate {
    /// The scene rules of the new version
    #[arg(long, value_name = "FILE")]
    pub(crate) scene_rules: PathBuf,
    /// A file written by `synced backup` or SyncedSession.save_world()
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

#[derive(Debug, Args)]
pub(crate) struct TokenOptions {
    /// The player's account, and the name that other players see
    #[arg(long, value_name = "NAME")]
    pub(crate) player: Text<MAX_NAME_BYTES>,
    /// The player's role in the session, such as admin; may be repeated
    #[arg(long, value_name = "ROLE", value_delimiter = ',')]
    pub(crate) role: Vec<Text<MAX_ROLE_BYTES>>,
    /// A room that the player may join: its code, its name, or "default"; may be repeated. Without
    /// this flag, the player may join any room
    #[arg(long, value_name = "ROOM")]
    pub(crate) room: Vec<Text<MAX_ROOM_NAME_BYTES>>,
    /// Whether the player may create rooms; defaults to true, unless --room is given
    #[arg(long, value_name = "BOOL", num_args = 0..=1, default_missing_value = "true")]
    pub(crate) create_rooms: Option<bool>,
    /// The token's audience, if the server sets token_audience
    #[arg(long, value_name = "NAME")]
    pub(crate) audience: Option<Text<255>>,
    /// How long the token is valid for joining, such as 90s or 1h30m
    #[arg(long, value_name = "TIME", default_value = "1h")]
    pub(crate) valid: HumanDuration,
    /// The folder with the key pair, which is generated if missing
    #[arg(long, value_name = "FOLDER", default_value = "synced-tokens")]
    pub(crate) directory: PathBuf,
}

#[derive(Debug, Subcommand)]
pub(crate) enum ModCommand {
    /// Create a mod from a template, together with its interface file
    #[command(after_help = exit::HELP)]
    New {
        /// The file to create: rules.c for C, or rules.rs for Rust
        #[arg(value_name = "FILE")]
        file: PathBuf,
    },
    /// Compile a mod. A running server reloads it within a second.
    ///
    /// C mods need zig, and Rust mods need rustc. If a compiler is missing, the error explains how
    /// to install it.
    #[command(after_help = exit::HELP)]
    Build {
        /// The mod's source file
        #[arg(value_name = "FILE")]
        file: PathBuf,
        /// The output file; defaults to the source file with the extension .elf
        #[arg(long, value_name = "FILE")]
        output: Option<PathBuf>,
    },
    /// Sign a compiled mod, so that servers JIT-compile it. The results are the same, but the mod
    /// runs much faster.
    ///
    /// Writes the signature next to the mod. A server needs both files, and the mod must be signed
    /// again after each change. The first run generates a key pair:
    /// `synced serve --mod-key FOLDER/public.pem` JIT-compiles mods signed with it, and interprets
    /// all others. Sign only mods that you built yourself.
    #[command(after_help = exit::HELP)]
    Sign {
        /// The compiled mod
        #[arg(value_name = "FILE")]
        file: PathBuf,
        /// The folder with the key pair, which is generated if missing
        #[arg(long, value_name = "FOLDER", default_value = "synced-mod-keys")]
        directory: PathBuf,
    },
    /// Replay a recorded session through a mod, and print the changes that it would have rejected
    /// or modified.
    ///
    /// Reads the folder of a stopped server that ran with --world-dir, without modifying it. For a
    /// long session, the folder contains only the last part. Exits with 12 if the mod fails on a
    /// change.
    #[command(after_help = exit::HELP)]
    Test {
        /// The mod's source file or compiled file
        #[arg(value_name = "FILE")]
        file: PathBuf,
        /// The server's world folder
        #[arg(long, value_name = "FOLDER")]
        world_dir: PathBuf,
        /// The code of the room to replay; defaults to the default room
        #[arg(long, value_name = "CODE")]
        room: Option<RoomCode>,
    },
    /// Compile a mod and run a server with it. When the source changes, the mod is recompiled and
    /// reloaded during play.
    #[command(after_help = exit::HELP, args_override_self = true)]
    Run {
        /// The mod's source file
        #[arg(value_name = "FILE")]
        file: PathBuf,
        /// The options of `synced serve`
        #[command(flatten)]
        serve: Box<Serve>,
    },
}
