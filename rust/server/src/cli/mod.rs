//! The command line.

mod admin;
mod cluster;
mod serve;

use std::path::PathBuf;

use clap::{Args, Parser, Subcommand};
use synced_protocol::limits::{MAX_NAME_BYTES, MAX_ROLE_BYTES};

pub(crate) use self::{
    admin::{Backup, Despawn, Kick, Pardon, Place, Respawn, Restore, Status, Whom},
    cluster::{Add, ClusterCommand, Drain, NewCluster, Recover, Remove, Transfer, Up},
    serve::Serve,
};
use crate::{
    config::values::{HumanDuration, Text},
    exit,
};

/// Shared worlds for Godot VR: the server.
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
