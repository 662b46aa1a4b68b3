//! The flags of `synced serve`.

use std::path::PathBuf;

use clap::Args;
use serde::Serialize;
use synced_protocol::limits::{MAX_GAME_BYTES, MAX_ROOM_NAME_BYTES};

use crate::config::{
    game_server::GameServerCommand,
    values::{
        BoundedInt, EpsilonSetting, FilePath, KeyLocation, ListenAddress, LogFilter, LogFormat,
        Text,
    },
};

#[derive(Debug, Args)]
pub(crate) struct Serve {
    /// Read settings from a TOML file
    #[arg(long, value_name = "FILE")]
    pub(crate) config: Option<PathBuf>,
    /// Print a configuration file with all defaults, and exit
    #[arg(long)]
    pub(crate) print_default: bool,
    /// Serve the dashboard and the HTTP API, and print the dashboard's URL. Uses a free port of
    /// this machine unless api.listen is set
    #[arg(long)]
    pub(crate) dashboard: bool,
    /// Stop gracefully when standard input is closed
    #[arg(long, hide = true)]
    pub(crate) until_input_ends: bool,
    #[command(flatten)]
    pub(crate) settings: SettingFlags,
}

/// The settings that have flags. Field names match the keys of the configuration file.
#[derive(Debug, Args, Serialize)]
pub(crate) struct SettingFlags {
    /// The game name that clients must send
    #[arg(long, value_name = "NAME")]
    game: Option<Text<MAX_GAME_BYTES>>,
    /// The game version that clients must send
    #[arg(long, value_name = "VERSION")]
    game_version: Option<Text<MAX_GAME_BYTES>>,
    /// The UDP address to listen on; port 0 picks a free port
    #[arg(long, value_name = "ADDRESS")]
    listen: Option<ListenAddress>,
    /// The host name or address to put in the invite URL
    #[arg(long, value_name = "HOST")]
    public_host: Option<Text<255>>,
    /// Announce the server on the local network under this name
    #[arg(long, value_name = "NAME")]
    lan_name: Option<Text<MAX_ROOM_NAME_BYTES>>,
    /// The folder for the server's keys and its world; defaults to synced-data
    #[arg(long, value_name = "FOLDER")]
    data_dir: Option<FilePath>,
    /// Save the world of a standalone server in this folder instead of the data folder
    #[arg(long, value_name = "FOLDER")]
    world_dir: Option<FilePath>,
    /// Start with an empty world, and forget all rooms, players' data and bans on exit
    #[arg(long)]
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    temporary_world: bool,
    /// A mod compiled by `synced mod build`. May be repeated; the mods run in order
    #[arg(long = "mod", value_name = "FILE")]
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) mods: Vec<FilePath>,
    /// JIT-compile mods that `synced mod sign` signed with a key in this file. Other mods are
    /// interpreted
    #[arg(long = "mod-key", value_name = "FILE")]
    mod_key_file: Option<FilePath>,
    /// The scene rules that the addon exported for the game's synced nodes
    #[arg(long = "scene-rules", value_name = "FILE")]
    scene_rules_file: Option<FilePath>,
    /// The command that starts a headless game as the host of each room, or "external"
    #[arg(long, value_name = "COMMAND")]
    game_server: Option<GameServerCommand>,
    /// Accept only players whose token is signed by a key in this file or at this HTTPS URL
    #[arg(long, value_name = "FILE-OR-URL")]
    tokens: Option<KeyLocation>,
    /// Write statistics to this file as JSON, every second and on exit
    #[arg(long, value_name = "FILE")]
    stats_file: Option<FilePath>,
    #[command(flatten)]
    export: ExportSettingFlags,
    /// The maximum number of players per room
    #[arg(long, value_name = "NUMBER")]
    players_max: Option<BoundedInt<1, 10_000>>,
    /// The maximum bandwidth to one player, in bytes per second
    #[arg(long, value_name = "BYTES")]
    player_bandwidth: Option<BoundedInt<8_000, 1_000_000_000>>,
    /// The accepted probability that one comparison of two replicas misses a difference
    #[arg(long, value_name = "PROBABILITY")]
    epsilon: Option<EpsilonSetting>,
    /// The log filter: error, warn, info, debug, trace, or a list such as
    /// info,synced_server_core=debug
    #[arg(long, value_name = "FILTER")]
    log: Option<LogFilter>,
    /// The log format: text or json
    #[arg(long, value_name = "FORMAT", hide_possible_values = true)]
    log_format: Option<LogFormat>,
}

#[derive(Debug, Args, Serialize)]
struct ExportSettingFlags {
    /// Export the confirmed changes of all rooms to JSON Lines files in this folder
    #[arg(long = "export-dir", value_name = "FOLDER")]
    dir: Option<FilePath>,
    /// Export the confirmed changes and the state of all rooms to this Redis server
    #[arg(long = "export-redis", value_name = "URL")]
    // A text, because clap would repeat an invalid URL with its password.
    redis: Option<String>,
}
