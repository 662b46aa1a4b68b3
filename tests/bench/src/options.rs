//! The command line.

use std::{path::PathBuf, time::Duration};

use clap::{Args, Parser, Subcommand, ValueEnum, value_parser};
use synced_bench::crowd::OPERATION_BYTES_MIN;
use synced_protocol::{
    limits::{MAX_NODES, MAX_PROPERTIES},
    message::Game,
};
use synced_transport::ServerAddress;

const RATE_HZ_MAX: f64 = 1_000.0;

/// Measures latency, bandwidth, CPU time and memory with headless players who all write and all
/// receive each other's writes.
///
/// Starts a local cluster unless --url is given. Each operation carries its creation time, so
/// latencies are exact on one machine, and otherwise as accurate as the machines' clocks.
///
/// Exits with code 11, and skips the remaining player counts, if a player cannot join, is
/// disconnected or misses an operation.
#[derive(Debug, Parser)]
#[command(name = "synced-bench", version, args_override_self = true)]
pub(crate) struct Options {
    #[command(subcommand)]
    pub(crate) command: Option<Command>,
    /// Measure the running servers at this invite URL instead of a local cluster
    #[arg(long, value_name = "URL")]
    pub(crate) url: Option<ServerAddress>,
    /// The game name that the servers expect
    #[arg(long, value_name = "NAME", default_value = "synced bench")]
    pub(crate) game: String,
    /// The game version that the servers expect
    #[arg(long, value_name = "VERSION", default_value = "")]
    pub(crate) game_version: String,
    /// The number of servers in the local cluster
    #[arg(long, value_name = "NUMBER", default_value_t = 5, global = true)]
    pub(crate) servers: u16,
    /// The server program for the local cluster; defaults to `synced` next to this program
    #[arg(long, value_name = "FILE", global = true)]
    pub(crate) server_program: Option<PathBuf>,
    /// The number of players; several numbers are measured in turn
    #[arg(
        long,
        value_name = "NUMBERS",
        value_delimiter = ',',
        default_value = "100"
    )]
    #[arg(value_parser = value_parser!(u32).range(1..=10_000))]
    pub(crate) players: Vec<u32>,
    /// The number of processes that the players run in
    #[arg(long, value_name = "NUMBER", default_value_t = 4)]
    #[arg(value_parser = value_parser!(u32).range(1..=64))]
    pub(crate) processes: u32,
    /// The number of static nodes to spawn before the players join
    #[arg(long, value_name = "NUMBER", default_value_t = 0)]
    #[arg(value_parser = value_parser!(u32).range(..=MAX_NODES as i64))]
    pub(crate) world_nodes: u32,
    /// The number of confirmed properties of each static node
    #[arg(long, value_name = "NUMBER", default_value_t = 1)]
    #[arg(value_parser = value_parser!(u32).range(..=MAX_PROPERTIES as i64))]
    pub(crate) world_properties: u32,
    /// Confirmed operations per player and second; set both rates to 0 to measure idle players
    #[arg(long, value_name = "NUMBER", default_value_t = 1.0, value_parser = rate_hz)]
    pub(crate) confirmed_hz: f64,
    /// Live operations per player and second
    #[arg(long, value_name = "NUMBER", default_value_t = 1.0, value_parser = rate_hz)]
    pub(crate) live_hz: f64,
    /// The size of an operation in bytes
    #[arg(long, value_name = "NUMBER", default_value_t = 1_024)]
    #[arg(value_parser = value_parser!(u32).range(OPERATION_BYTES_MIN as i64..=16_000))]
    pub(crate) bytes: u32,
    /// The frame rate of each player
    #[arg(long, value_name = "NUMBER", default_value_t = 90)]
    #[arg(value_parser = value_parser!(u32).range(1..=1_000))]
    pub(crate) frames_hz: u32,
    /// The duration of the measurement
    #[arg(long, value_name = "NUMBER", default_value_t = 10)]
    #[arg(value_parser = value_parser!(u32).range(1..=86_400))]
    pub(crate) seconds: u32,
    /// Print the results as JSON, one line per player count
    #[arg(long, global = true)]
    pub(crate) json: bool,
    /// Run as one of several player processes, which have this many players in total
    #[arg(long, hide = true, requires = "url")]
    pub(crate) total_players: Option<u32>,
}

#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Measure a local cluster with many rooms.
    ///
    /// Fails if a player cannot join or is disconnected, or if a write is not confirmed exactly
    /// once and in order.
    Rooms(RoomsOptions),
    /// Measure transactions over three rooms of a local cluster, while leaders are killed.
    ///
    /// Fails if a transaction gets no outcome, or if the coins in the rooms differ from the sum of
    /// the committed transactions.
    Transactions(TransactionsOptions),
    /// Measure crowds of VR players, each with a head and two hands that are sampled at 1 kHz.
    ///
    /// Prints bandwidth, CPU time and the error of the shown poses, with their targets. Fails if a
    /// player cannot join or is disconnected, but not if a target is missed.
    VrCrowd(VrCrowdOptions),
    /// Measure the cost of returning to a room that has changed, and how many differences a round
    /// misses.
    ///
    /// Prints bytes, round trips and CPU time, with their targets. Fails if a player's world is
    /// wrong after its return, but not if a target is missed.
    AntiEntropy(AntiEntropyOptions),
}

#[derive(Debug, Args)]
pub(crate) struct AntiEntropyOptions {
    /// The sizes of the worlds, in nodes
    #[arg(
        long,
        value_name = "NUMBERS",
        value_delimiter = ',',
        default_value = "1000,10000,100000"
    )]
    #[arg(value_parser = value_parser!(u32).range(1_000..=100_000))]
    pub(crate) nodes: Vec<u32>,
    /// The number of times that each measurement is repeated with another key
    #[arg(long, value_name = "NUMBER", default_value_t = 9)]
    #[arg(value_parser = value_parser!(u32).range(1..=500))]
    pub(crate) keys: u32,
    /// Omit the return to a real server, and run only in virtual time
    #[arg(long)]
    pub(crate) virtual_time: bool,
}

#[derive(Debug, Args)]
pub(crate) struct VrCrowdOptions {
    /// The scenarios to run, each with new servers
    #[arg(
        long,
        value_name = "NAMES",
        value_delimiter = ',',
        default_value = "room,rooms,hall,crowd,talking-crowd,cluster,world,slow-link"
    )]
    pub(crate) only: Vec<VrScenario>,
    /// Run in virtual time, where a busy machine does not affect the errors. CPU time is not
    /// measured, and packet headers are estimated
    #[arg(long)]
    pub(crate) virtual_time: bool,
    /// Reduce the players, rooms and nodes of the scenarios to this percentage, at the same density
    #[arg(long, value_name = "NUMBER", default_value_t = 100)]
    #[arg(value_parser = value_parser!(u32).range(1..=100))]
    pub(crate) percent: u32,
    /// The duration of each measurement
    #[arg(long, value_name = "NUMBER", default_value_t = 6)]
    #[arg(value_parser = value_parser!(u32).range(1..=3_600))]
    pub(crate) seconds: u32,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
pub(crate) enum VrScenario {
    /// 8 players in 5 x 5 m
    Room,
    /// 25 such rooms on one server
    Rooms,
    /// 100 players in 21 x 21 m, with a budget of 56 kB/s each
    Hall,
    /// 200 players in 30 x 30 m, with a budget of 56 kB/s each
    Crowd,
    /// The same crowd, in which 20 players talk without a pause
    TalkingCrowd,
    /// 500 players at that density and budget on five servers, always in virtual time
    Cluster,
    /// 20 players in a world of 10,000 nodes, against the same with only the nodes that they see
    World,
    /// A room of 40 in which one link drops to 1 Mbit/s, never in virtual time
    SlowLink,
}

#[derive(Debug, Args)]
pub(crate) struct TransactionsOptions {
    /// The minimum number of transactions while leaders are killed
    #[arg(long, value_name = "NUMBER", default_value_t = 50_000)]
    #[arg(value_parser = value_parser!(u32).range(1..))]
    pub(crate) count: u32,
    /// The number of kills, which are spread over the transactions
    #[arg(long, value_name = "NUMBER", default_value_t = 10)]
    pub(crate) kills: u32,
    /// The number of transactions whose latency is measured, one at a time and without kills
    #[arg(long, value_name = "NUMBER", default_value_t = 1_000)]
    pub(crate) timed: u32,
}

#[derive(Debug, Args)]
pub(crate) struct RoomsOptions {
    /// The measurements to take, each with a new cluster
    #[arg(
        long,
        value_name = "NAMES",
        value_delimiter = ',',
        default_value = "storage,idle,play"
    )]
    pub(crate) only: Vec<RoomsMeasurement>,
    /// The number of persistent rooms, of which a tenth are loaded again
    #[arg(long, value_name = "NUMBER", default_value_t = 10_000)]
    #[arg(value_parser = value_parser!(u32).range(10..=50_000))]
    pub(crate) stored: u32,
    /// The number of rooms in play, with one player each
    #[arg(long, value_name = "NUMBER", default_value_t = 200)]
    #[arg(value_parser = value_parser!(u32).range(4..=2_000))]
    pub(crate) playing: u32,
    /// The number of rooms that are created or joined per second
    #[arg(long, value_name = "NUMBER", default_value_t = 100)]
    #[arg(value_parser = value_parser!(u32).range(1..=10_000))]
    pub(crate) joins_hz: u32,
    /// The number of times that a server is killed; it needs at least three servers
    #[arg(long, value_name = "NUMBER", default_value_t = 5)]
    pub(crate) kills: u16,
    /// The duration of each measurement of CPU time or latency
    #[arg(long, value_name = "NUMBER", default_value_t = 10)]
    #[arg(value_parser = value_parser!(u32).range(2..=3_600))]
    pub(crate) seconds: u32,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
pub(crate) enum RoomsMeasurement {
    /// The time to create and to load rooms, and the cost of empty rooms
    Storage,
    /// The cost of ten idle players
    Idle,
    /// The cost of rooms in play, and the effects of a flooded room and of killed servers
    Play,
}

impl Options {
    pub(crate) fn span(&self) -> Duration {
        Duration::from_secs(self.seconds.into())
    }

    pub(crate) fn game(&self) -> Game {
        Game {
            name: self.game.clone(),
            version: self.game_version.clone(),
        }
    }
}

fn rate_hz(text: &str) -> Result<f64, String> {
    let rate = text.parse().ok();
    let rate = rate.filter(|rate| (0.0..=RATE_HZ_MAX).contains(rate));
    rate.ok_or_else(|| format!("must be between 0 and {RATE_HZ_MAX}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rate_may_be_fractional_and_must_be_within_bounds() {
        for (text, hertz) in [("0", 0.0), ("0.5", 0.5), ("1000", 1_000.0)] {
            assert_eq!(rate_hz(text), Ok(hertz));
        }
        for wrong in ["-0.1", "1000.1", "inf", "NaN", ""] {
            assert!(rate_hz(wrong).unwrap_err().contains("between 0 and 1000"));
        }
    }
}
