//! The demo's command line.

use std::path::PathBuf;

use clap::Parser;
use synced_harness::{Outcome, godot::Godot};

/// Plays a demo session automatically: a server, and Godot players that meet by room code, talk,
/// play cards and knock over a tower.
#[derive(Debug, Parser)]
#[command(name = "demo")]
pub(crate) struct Options {
    /// The Godot executable; defaults to GODOT4_BIN
    #[arg(long, value_name = "PROGRAM")]
    godot: Option<PathBuf>,
    /// Number of players; the last one leaves in mid-throw, and another one joins
    #[arg(
        long,
        value_name = "NUMBER",
        default_value_t = 3,
        value_parser = clap::value_parser!(u32).range(2..=7),
    )]
    pub(crate) players: u32,
    /// Seconds in which the players compete for mugs and draw, before they play cards
    #[arg(
        long,
        value_name = "NUMBER",
        default_value_t = 5,
        value_parser = clap::value_parser!(u32).range(3..=3600),
    )]
    pub(crate) seconds: u32,
    /// Use a cluster of five servers and kill the leader halfway through
    #[arg(long)]
    pub(crate) cluster: bool,
    /// Seed for the players' random actions
    #[arg(long, value_name = "NUMBER", default_value_t = 1)]
    pub(crate) seed: u32,
}

impl Options {
    pub(crate) fn godot(&self) -> Outcome<Godot> {
        match &self.godot {
            Some(launcher) => Godot::at(launcher.clone()),
            None => Godot::find(),
        }
    }
}
