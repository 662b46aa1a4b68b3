//! The command line.

mod admin;
mod backup;
mod cluster;
mod maintenance;
mod players;
mod recording;
mod reports;
mod rooms;
mod serve;
mod stored_data;
mod token;

use std::{any::TypeId, path::PathBuf};

use clap::{
    Arg, CommandFactory as _, FromArgMatches as _, Parser, Subcommand,
    builder::{PathBufValueParser, TypedValueParser as _},
};
use synced_events::RoomName;

pub(crate) use self::{
    admin::{
        DeleteDormant, Despawn, Kick, PlayerSelector, Respawn, Status, TargetDirectory, Unban,
    },
    backup::{AuthorityFlags, Backup, CheckUpdate, RestoreRoom},
    cluster::{
        Add, ClusterCommand, Drain, Init, MoveServer, NewCluster, Recover, RecoveryFlags, Remove,
        Transfer, Up,
    },
    maintenance::{Maintenance, MaintenanceCommand},
    players::{Players, PlayersCommand},
    recording::{Record, RecordedTime, State},
    reports::{ReportId, Reports, ReportsCommand},
    rooms::{CreateRoom, MoveRoom, RecoverRooms, Rooms, RoomsCommand},
    serve::Serve,
    stored_data::{Identity, Set},
    token::{ApiToken, PlayerToken, TokenCommand},
};
use crate::{config::values::FilePath, exit};

/// The SyncedNode server for multiplayer Godot VR games.
#[derive(Debug, Parser)]
#[command(name = "synced", version, after_help = exit::HELP)]
pub(crate) struct Cli {
    #[command(subcommand)]
    pub(crate) command: Command,
}

impl Cli {
    /// Parses the process's arguments, or exits with the usage.
    pub(crate) fn read() -> Self {
        let matches = with_typed_paths(Self::command()).get_matches();
        Self::from_arg_matches(&matches).unwrap_or_else(|error| error.exit())
    }
}

/// Makes every command read its paths as a setting's.
fn with_typed_paths(command: clap::Command) -> clap::Command {
    let adjust = |argument: Arg| {
        if argument.get_value_parser().type_id() != TypeId::of::<PathBuf>() {
            return argument;
        }
        argument.value_parser(
            PathBufValueParser::new().try_map(|path| match path.to_str() {
                Some(text) => text.parse().map(|FilePath(path)| path),
                None => Ok(path),
            }),
        )
    };
    command.mut_args(adjust).mut_subcommands(with_typed_paths)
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
    /// Manage, back up, record or repair rooms. Lists them if no command is given.
    #[command(after_help = exit::HELP)]
    Rooms(Rooms),
    /// Kick or unban players, review their reports, or export or delete their data.
    #[command(after_help = exit::HELP)]
    Players(Players),
    /// Show, announce or cancel maintenance, finalize an upgrade, or set the service's time.
    #[command(after_help = exit::HELP)]
    Maintenance(Maintenance),
    /// Create, compile, test or sign a mod: game rules that the server enforces.
    ///
    /// `synced serve --mod FILE` runs a compiled mod.
    #[command(subcommand, after_help = exit::HELP)]
    Mod(ModCommand),
    /// Sign a token for a player, or print the token for the HTTP API.
    #[command(subcommand, after_help = exit::HELP)]
    Token(TokenCommand),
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
        keys: PathBuf,
    },
    /// Replay a recorded session through a mod, and print the changes that it would have rejected
    /// or modified.
    ///
    /// Reads the world of a stopped server, without modifying it. For a long session, its folder
    /// contains only the last part. Exits with 12 if the mod fails on a change.
    #[command(after_help = exit::HELP)]
    Test {
        /// The mod's source file or compiled file
        #[arg(value_name = "FILE")]
        file: PathBuf,
        /// The server's world folder; defaults to the one in its data folder
        #[arg(long, value_name = "FOLDER")]
        world_dir: Option<PathBuf>,
        #[command(flatten)]
        target_dir: TargetDirectory,
        /// The code of the room to replay, or `default`; defaults to the default room
        #[arg(long, value_name = "CODE")]
        room: Option<RoomName>,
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

#[cfg(test)]
mod tests {
    use clap::error::ErrorKind;

    use super::*;

    fn error_of(line: &str) -> Option<ErrorKind> {
        let words = ["synced"].into_iter().chain(line.split(' '));
        Cli::try_parse_from(words).err().map(|error| error.kind())
    }

    #[test]
    fn there_are_exactly_eight_top_level_commands() {
        let cli = Cli::command();
        let names = Vec::from_iter(cli.get_subcommands().map(clap::Command::get_name));
        assert_eq!(
            names.join(" "),
            "serve cluster status rooms players maintenance mod token"
        );
        assert!(
            cli.get_subcommands()
                .all(|command| command.get_all_aliases().count() == 0)
        );
    }

    #[test]
    fn the_flags_of_all_commands_are_consistent() {
        Cli::command().debug_assert();
    }

    #[test]
    fn the_directory_may_follow_the_innermost_command() {
        for line in [
            "rooms backup file",
            "players kick 7",
            "players reports show 5f",
        ] {
            let line = format!("synced {line} --directory here");
            let target_dir = match Cli::parse_from(line.split(' ')).command {
                Command::Rooms(options) => options.target_dir,
                Command::Players(options) => options.target_dir,
                other => panic!("{other:?}"),
            };
            assert_eq!(target_dir.directory, Some("here".into()), "{line}");
        }
    }

    #[test]
    fn the_default_room_can_be_named() {
        for line in [
            "cluster transfer --room default",
            "status --players --room default",
            "rooms backup file --room default",
            "rooms restore file --room default",
            "rooms record file --room default",
            "rooms state --room default",
            "rooms set Main coins 1 --room default",
            "rooms respawn --room default",
            "rooms despawn 7 --room default",
            "rooms ticket default",
            "players kick 7 --room default",
            "players unban 7 --room default",
            "mod test rules.c --world-dir world --room default",
        ] {
            assert_eq!(error_of(line), None, "{line}");
        }
    }

    #[test]
    fn a_restore_refuses_flags_that_it_would_ignore() {
        for line in [
            "rooms restore file --world-dir new --room default",
            "rooms restore file --world-dir new --password secret",
            "rooms restore file --authority keys --room default",
            "rooms restore file --authority keys",
            "rooms restore file --data-dir new --room default",
            "cluster init --authority keys",
            "cluster init --without-authority",
        ] {
            assert!(error_of(line).is_some(), "{line}");
        }
    }
}
