//! The options of `synced-bench rooms`.

use clap::{Args, ValueEnum, value_parser};

/// The default of `--joins-hz`.
pub(super) const JOINS_HZ: u32 = 100;

#[derive(Debug, Args)]
pub(crate) struct RoomsOptions {
    /// The measurements to take, each with a new cluster
    #[arg(
        long,
        value_name = "NAMES",
        value_delimiter = ',',
        default_value = "storage,idle,play,half-busy"
    )]
    pub(super) only: Vec<RoomsMeasurement>,
    /// The number of persistent rooms, of which a tenth are loaded again
    #[arg(long, value_name = "NUMBER", default_value_t = 10_000)]
    #[arg(value_parser = value_parser!(u32).range(10..=50_000))]
    pub(super) stored: u32,
    /// The number of rooms in play, with one player each
    #[arg(long, value_name = "NUMBER", default_value_t = 200)]
    #[arg(value_parser = value_parser!(u32).range(4..=2_000))]
    pub(super) playing: u32,
    /// The number of servers that hold each room in play; 0 selects the cluster's default
    #[arg(long, value_name = "NUMBER", default_value_t = 0)]
    pub(super) replicas: u8,
    /// Use the cluster of `synced cluster up --all-cores`, instead of --servers
    #[arg(long)]
    pub(super) all_cores: bool,
    /// The number of rooms that are created or joined per second
    #[arg(long, value_name = "NUMBER", default_value_t = JOINS_HZ)]
    #[arg(value_parser = value_parser!(u32).range(1..=10_000))]
    pub(super) joins_hz: u32,
    /// The number of times that a server is killed; it needs at least three servers
    #[arg(long, value_name = "NUMBER", default_value_t = 5)]
    pub(super) kills: u16,
    /// The duration of each measurement of CPU time or latency
    #[arg(long, value_name = "NUMBER", default_value_t = 10)]
    #[arg(value_parser = value_parser!(u32).range(2..=3_600))]
    pub(super) seconds: u32,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
pub(super) enum RoomsMeasurement {
    /// The time to create and to load rooms, and the cost of empty rooms
    Storage,
    /// The cost of ten idle players
    Idle,
    /// The cost of rooms in play, and the effects of a flooded room and of killed servers
    Play,
    /// The time to create rooms, and killed servers, while rooms keep the machine half busy
    HalfBusy,
}
