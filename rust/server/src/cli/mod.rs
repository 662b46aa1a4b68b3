//! The command line.

mod admin;

use std::path::PathBuf;

use clap::{
    Args, Parser, Subcommand,
    error::{ContextKind, ContextValue},
};
use serde::Serialize;
use synced_protocol::limits::{MAX_GAME_BYTES, MAX_NAME_BYTES, MAX_ROLE_BYTES};

pub(crate) use admin::{Backup, Despawn, Kick, Pardon, Place, Respawn, Restore, Status, Whom};

use crate::{
    auth::key_source::KeyPlace,
    config::{
        server_list::{ClusterName, HostPort},
        values::{
            BoundedInt, DurabilitySetting, FilePath, HumanDuration, ListenAddress, LogFilter,
            LogFormat, Text,
        },
    },
    exit,
};

/// Shared worlds for Godot VR: the server.
#[derive(Debug, Parser)]
#[command(name = "synced", version, after_help = exit::HELP)]
pub(crate) struct Cli {
    #[command(subcommand)]
    pub(crate) command: Command,
}

/// Former names of flags, and today's.
const RENAMED_FLAGS: [(&str, &str); 1] = [("--nodes", "--servers")];

impl Cli {
    /// Parses this process's arguments. An error ends the process; for a former flag it names today's.
    pub(crate) fn from_arguments() -> Self {
        Self::try_parse().unwrap_or_else(|mut error| {
            let flag = error.get(ContextKind::InvalidArg).map(ToString::to_string);
            let renamed = RENAMED_FLAGS
                .iter()
                .find(|(former, _)| flag.as_deref() == Some(former));
            if let Some((_, name)) = renamed {
                let name = ContextValue::String((*name).to_owned());
                error.insert(ContextKind::SuggestedArg, name);
            }
            error.exit()
        })
    }
}

#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Run a server until SIGTERM or SIGINT.
    ///
    /// Once it listens it prints two lines, "listening on ADDRESS fingerprint sha256=DIGITS" and "invite URL"; players connect
    /// to the URL.
    ///
    /// A flag goes before an environment variable, that before the configuration file, and this before the default. Every
    /// setting of the file has a variable: SYNCED_ and its key in capitals, like SYNCED_PLAYERS_MAX.
    #[command(after_help = exit::HELP, args_override_self = true)]
    Serve(Box<Serve>),
    /// Make a cluster of servers, run it on this machine, or change who is in it.
    #[command(subcommand, after_help = exit::HELP)]
    Cluster(ClusterCommand),
    /// Show how each server stands: who leads, who lags, whose clock is off, where the players are, and who is kept out.
    ///
    /// Asks every server that is known and prints a table, or with --json all that they answered. Exit code 0 if all is well, 13 if a
    /// server is down or cannot write, and 8 if nobody leads.
    #[command(after_help = exit::HELP)]
    Status(Status),
    /// End the stay of a player, and keep the player out for a time.
    #[command(after_help = exit::HELP)]
    Kick(Kick),
    /// Let in again who was kept out.
    #[command(after_help = exit::HELP)]
    Pardon(Pardon),
    /// Let nodes of the scenes come back that were despawned, as they were in the beginning. People go on playing.
    ///
    /// On a server without a player who hosts, what is despawned of a scene stays away for good, whoever did it. `synced status` shows how much is
    /// away.
    #[command(after_help = exit::HELP)]
    Respawn(Respawn),
    /// Remove all that a player has spawned, who may have left since. People go on playing.
    #[command(after_help = exit::HELP)]
    Despawn(Despawn),
    /// Write the world of a server or cluster that runs into a file. Players notice nothing.
    #[command(after_help = exit::HELP)]
    Backup(Backup),
    /// Make a new world from the file of a backup.
    #[command(after_help = exit::HELP)]
    Restore(Restore),
    /// Begin, compile, try out or sign a mod: rules of the game that no player can break.
    ///
    /// `synced serve --mod FILE` runs what was compiled.
    #[command(subcommand, after_help = exit::HELP)]
    Mod(ModCommand),
    /// Sign a token for a player, to try out a server that asks for them.
    ///
    /// Prints the token, for the option "token" of SyncedSession.connect_to_server(). At first it makes a pair of keys: `synced serve
    /// --tokens FOLDER/public.pem` lets in who brings a token. In production, a service that knows the players signs them.
    #[command(after_help = exit::HELP)]
    Token(TokenOptions),
}

#[derive(Debug, Args)]
pub(crate) struct TokenOptions {
    /// Who the player is; the others see this name
    #[arg(long, value_name = "NAME")]
    pub(crate) player: Text<MAX_NAME_BYTES>,
    /// What the player is in the session, like admin; may be given several times
    #[arg(long, value_name = "ROLES", value_delimiter = ',')]
    pub(crate) role: Vec<Text<MAX_ROLE_BYTES>>,
    /// The session that the token is for, if the server's token_audience names one
    #[arg(long, value_name = "NAME")]
    pub(crate) audience: Option<Text<255>>,
    /// How long the player has to join with it, like 90s or 1h30m
    #[arg(long, value_name = "TIME", default_value = "1h")]
    pub(crate) valid: HumanDuration,
    /// The folder with the keys, which are made if there are none
    #[arg(long, value_name = "FOLDER", default_value = "synced-tokens")]
    pub(crate) directory: PathBuf,
}

#[derive(Debug, Subcommand)]
pub(crate) enum ModCommand {
    /// Write a mod to begin with, and the interface that it uses
    #[command(after_help = exit::HELP)]
    New {
        /// The file to write: rules.c for one in C, rules.rs for one in Rust
        #[arg(value_name = "FILE")]
        file: PathBuf,
    },
    /// Compile a mod. A server that runs it takes the new one within a second.
    ///
    /// One in C needs zig, one in Rust needs rustc; an error says how to get what is missing.
    #[command(after_help = exit::HELP)]
    Build {
        /// Its source
        #[arg(value_name = "FILE")]
        file: PathBuf,
        /// The file to write; if not given, the source's name with the ending .elf
        #[arg(long, value_name = "FILE")]
        output: Option<PathBuf>,
    },
    /// Sign a compiled mod, so that servers translate it to machine code, which decides the same in a fraction of the time.
    ///
    /// Writes the signature beside the mod: a server needs both files, and anew after each change. At first it makes a pair of keys: `synced serve
    /// --mod-key FOLDER/public.pem` translates what was signed, and interprets everything else. Sign only what you have built yourself.
    #[command(after_help = exit::HELP)]
    Sign {
        /// The compiled mod
        #[arg(value_name = "FILE")]
        file: PathBuf,
        /// The folder with the keys, which are made if there are none
        #[arg(long, value_name = "FOLDER", default_value = "synced-mod-keys")]
        directory: PathBuf,
    },
    /// Ask a mod about all that players did in a session, and print what it would have rejected or changed.
    ///
    /// The session is one of a server that ran with --world-dir, and has ended. Nothing in its folder changes. Of a long one, the folder has the last part. Exit
    /// code 12 if the mod failed on something.
    #[command(after_help = exit::HELP)]
    Test {
        /// The mod, compiled or not
        #[arg(value_name = "FILE")]
        file: PathBuf,
        /// The folder in which the server kept its world
        #[arg(long, value_name = "FOLDER")]
        world_dir: PathBuf,
    },
    /// Compile a mod and run a server with it. Whenever the source changes, it is compiled anew, and the server takes it while people play.
    #[command(after_help = exit::HELP, args_override_self = true)]
    Run {
        /// Its source
        #[arg(value_name = "FILE")]
        file: PathBuf,
        /// The options of `synced serve`
        #[command(flatten)]
        serve: Box<Serve>,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum ClusterCommand {
    /// Make the folder of a cluster: an authority, a certificate, a configuration and an empty log for each server.
    ///
    /// Run each server where it belongs with `synced serve --config FOLDER/server-N/server.toml`; only that server's own folder is
    /// needed there, and all of the rest is its operator's.
    #[command(after_help = exit::HELP)]
    Init(Init),
    /// Run all servers of a cluster on this machine until SIGTERM or SIGINT, and make the cluster first if there is none.
    ///
    /// Once one leads it prints one line, "invite URL"; players connect to the URL. Each server logs to FOLDER/server-N/log.
    #[command(after_help = exit::HELP)]
    Up(Up),
    /// Let more servers take part.
    ///
    /// Makes their folders if there are none. A server must run before it can take part: the command says how to start it.
    #[command(after_help = exit::HELP)]
    Add(Add),
    /// Let servers take part no more. They can be stopped then.
    #[command(after_help = exit::HELP)]
    Remove(Remove),
    /// Let another server lead.
    #[command(after_help = exit::HELP)]
    Transfer(Transfer),
    /// Send a server's players to the others, before it is stopped. It takes no new ones until it is started again.
    #[command(after_help = exit::HELP)]
    Drain(Drain),
    /// Begin anew with what the servers' folders still hold, after more than half of the servers have lost their memory at once.
    ///
    /// With quorum-memory a server whose machine went down without warning may not go on as if nothing had happened. If that befell
    /// more than half of them together, none can lead any more. Stop all servers, then run this where their folders are: it founds every
    /// server anew with the most advanced log that is left. What was confirmed in the last moments may be lost. The former data is kept.
    #[command(after_help = exit::HELP)]
    Recover(Recover),
}

#[derive(Debug, Args)]
pub(crate) struct Directory {
    /// The folder of the cluster
    #[arg(
        long,
        value_name = "FOLDER",
        default_value = "synced-cluster",
        global = true
    )]
    pub(crate) directory: PathBuf,
}

#[derive(Debug, Args)]
pub(crate) struct Init {
    #[command(flatten)]
    pub(crate) directory: Directory,
    #[command(flatten)]
    pub(crate) new_cluster: NewCluster,
}

#[derive(Debug, Args)]
pub(crate) struct NewCluster {
    /// How many servers decide: an odd number; 5 if not given
    #[arg(long, value_name = "NUMBER")]
    pub(crate) servers: Option<u16>,
    /// The game that is played, as its clients name it
    #[arg(long, value_name = "NAME")]
    pub(crate) game: Option<Text<MAX_GAME_BYTES>>,
    /// Its version, as its clients name it
    #[arg(long, value_name = "VERSION")]
    pub(crate) game_version: Option<Text<MAX_GAME_BYTES>>,
    /// The hosts on which the servers are reached, a server on each, and from the first again where there are more servers
    #[arg(
        long,
        value_name = "HOSTS",
        value_delimiter = ',',
        default_value = "127.0.0.1"
    )]
    pub(crate) hosts: Vec<String>,
    /// The UDP port for players of a host's first server, the next for its second; other servers are heard 100 above. 0 takes free
    /// ports of this machine
    #[arg(long, value_name = "PORT", default_value_t = synced_transport::DEFAULT_PORT)]
    pub(crate) base_port: u16,
    /// What the cluster is called in its certificates; random if not given
    #[arg(long, value_name = "NAME")]
    pub(crate) id: Option<ClusterName>,
    /// When a commit is safe: quorum-memory or quorum-disk
    #[arg(long, value_name = "WHEN", default_value = "quorum-memory")]
    pub(crate) durability: DurabilitySetting,
}

#[derive(Debug, Args)]
pub(crate) struct Up {
    #[command(flatten)]
    pub(crate) directory: Directory,
    #[command(flatten)]
    pub(crate) new_cluster: NewCluster,
    /// Start a server again that ended by itself
    #[arg(long)]
    pub(crate) restart: bool,
}

#[derive(Debug, Args)]
pub(crate) struct Add {
    #[command(flatten)]
    pub(crate) directory: Directory,
    /// Their numbers; the next two if not given, since an odd number must decide
    #[arg(long, value_name = "NUMBERS", value_delimiter = ',')]
    pub(crate) server: Vec<BoundedInt<1, 65_535>>,
    /// Where the other servers reach each of them; the next ports beside server 1 if not given
    #[arg(
        long,
        value_name = "ADDRESSES",
        value_delimiter = ',',
        requires = "players"
    )]
    pub(crate) peer: Vec<HostPort>,
    /// Where players reach each of them
    #[arg(
        long,
        value_name = "ADDRESSES",
        value_delimiter = ',',
        requires = "peer"
    )]
    pub(crate) players: Vec<HostPort>,
}

#[derive(Debug, Args)]
pub(crate) struct Remove {
    #[command(flatten)]
    pub(crate) directory: Directory,
    /// Their numbers
    #[arg(long, value_name = "NUMBERS", value_delimiter = ',', required = true)]
    pub(crate) server: Vec<BoundedInt<1, 65_535>>,
}

#[derive(Debug, Args)]
pub(crate) struct Transfer {
    #[command(flatten)]
    pub(crate) directory: Directory,
    /// Who is to lead; the one that is furthest if not given
    #[arg(long, value_name = "NUMBER")]
    pub(crate) to: Option<BoundedInt<1, 65_535>>,
}

#[derive(Debug, Args)]
pub(crate) struct Drain {
    #[command(flatten)]
    pub(crate) directory: Directory,
    /// Its number
    #[arg(long, value_name = "NUMBER", required = true)]
    pub(crate) server: BoundedInt<1, 65_535>,
}

#[derive(Debug, Args)]
pub(crate) struct Recover {
    #[command(flatten)]
    pub(crate) directory: Directory,
    /// Even if enough servers could lead as they are; they must never run with their former data again
    #[arg(long)]
    pub(crate) force: bool,
}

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
