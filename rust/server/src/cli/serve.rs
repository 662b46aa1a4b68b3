//! The flags of `synced serve`.

use std::path::PathBuf;

use clap::Args;
use serde::Serialize;
use synced_protocol::limits::MAX_GAME_BYTES;

use crate::config::values::{
    BoundedInt, FilePath, KeyPlace, ListenAddress, LogFilter, LogFormat, Text,
};

#[derive(Debug, Args)]
pub(crate) struct Serve {
    /// Read settings from a TOML file
    #[arg(long, value_name = "FILE")]
    pub(crate) config: Option<PathBuf>,
    /// Print a configuration file with every default, and end
    #[arg(long)]
    pub(crate) print_default: bool,
    /// Stop when the standard input ends, as by a signal
    #[arg(long, hide = true)]
    pub(crate) until_input_ends: bool,
    #[command(flatten)]
    pub(crate) settings: SettingFlags,
}

/// The settings that are often given by hand, each with the name that it has in the configuration file.
#[derive(Debug, Args, Serialize)]
pub(crate) struct SettingFlags {
    /// The game that is played, as its clients name it
    #[arg(long, value_name = "NAME")]
    game: Option<Text<MAX_GAME_BYTES>>,
    /// Its version, as its clients name it
    #[arg(long, value_name = "VERSION")]
    game_version: Option<Text<MAX_GAME_BYTES>>,
    /// The UDP address to listen on; port 0 takes any free one
    #[arg(long, value_name = "ADDRESS")]
    listen: Option<ListenAddress>,
    /// The host by which players reach this server, for the invitation
    #[arg(long, value_name = "HOST")]
    public_host: Option<Text<255>>,
    /// The folder that keeps the server's certificate and key
    #[arg(long, value_name = "FOLDER")]
    data_dir: Option<FilePath>,
    /// The folder in which a server alone keeps its world, to go on with it at the next start
    #[arg(long, value_name = "FOLDER")]
    world_dir: Option<FilePath>,
    /// The game's rules: a mod that `synced mod build` has compiled. Given several times, each is asked
    #[arg(long = "mod", value_name = "FILE")]
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) mods: Vec<FilePath>,
    /// Translate mods to machine code that `synced mod sign` has signed with a key of this file; the others are interpreted
    #[arg(long = "mod-key", value_name = "FILE")]
    mod_key_file: Option<FilePath>,
    /// What the game's scenes say about their synced nodes: a file that the addon exports
    #[arg(long = "scene-rules", value_name = "FILE")]
    scene_rules_file: Option<FilePath>,
    /// Let in only players with a token that is signed by a key of this file, or at this https address
    #[arg(long, value_name = "FILE-OR-URL")]
    tokens: Option<KeyPlace>,
    /// Write statistics here as JSON, each second and at the end
    #[arg(long, value_name = "FILE")]
    stats_file: Option<FilePath>,
    #[command(flatten)]
    cluster: ClusterSettingFlags,
    /// The most players
    #[arg(long, value_name = "NUMBER")]
    players_max: Option<BoundedInt<1, 10_000>>,
    /// What is logged: error, warn, info, debug, trace, or a list like info,synced_server_core=debug
    #[arg(long, value_name = "FILTER")]
    log: Option<LogFilter>,
    /// The format of the log: text or json
    #[arg(long, value_name = "FORMAT", hide_possible_values = true)]
    log_format: Option<LogFormat>,
}

#[derive(Debug, Args, Serialize)]
struct ClusterSettingFlags {
    /// In a cluster, the UDP address on which the other servers are heard
    #[arg(long, value_name = "ADDRESS")]
    peer_listen: Option<ListenAddress>,
}
