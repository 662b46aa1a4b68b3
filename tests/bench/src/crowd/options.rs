//! The options of the load test, which `synced-bench` runs if no subcommand is given.

use std::time::Duration;

use clap::{Args, value_parser};
use synced_harness::bot::static_world::StaticWorld;
use synced_protocol::{
    limits::{MAX_NODES, MAX_PROPERTIES},
    message::Game,
};
use synced_transport::ServerAddress;

use super::{
    run::Crowd,
    workload::{OPERATION_BYTES_MIN, Workload},
};

const RATE_HZ_MAX: f64 = 1_000.0;
/// How long players write before the measurement.
const WARM_UP: Duration = Duration::from_secs(2);

#[derive(Debug, Args)]
pub(crate) struct CrowdOptions {
    /// Measure the running servers at this invite URL instead of a local cluster
    #[arg(long, value_name = "URL")]
    pub(crate) url: Option<ServerAddress>,
    /// The number of players; several numbers are measured in turn
    #[arg(
        long,
        value_name = "NUMBERS",
        value_delimiter = ',',
        default_value = "100"
    )]
    #[arg(value_parser = value_parser!(u32).range(1..=10_000))]
    pub(super) players: Vec<u32>,
    #[command(flatten)]
    pub(super) plan: LoadPlan,
    /// Also measure a bare QUIC relay with the same traffic, as the floor
    #[arg(long)]
    pub(super) relay: bool,
    /// Also measure a quorum on disk, in a further run, and what it adds. The servers' folders are
    /// in TMPDIR
    #[arg(long, conflicts_with_all = ["url", "on_disk"])]
    pub(super) both_quorums: bool,
    /// Also measure each layer's share of the CPU time, in a further run; needs perf
    #[arg(long, conflicts_with = "url")]
    pub(super) layers: bool,
    /// Run as one of several player processes, which have this many players in total
    #[arg(long, hide = true, requires = "url")]
    pub(super) total_players: Option<u32>,
}

/// The settings that all measurements of a load test share.
#[derive(Debug, Clone, Copy, Args)]
pub(crate) struct LoadPlan {
    /// The number of processes that the players run in
    #[arg(long, value_name = "NUMBER", default_value_t = LoadPlan::DEFAULT.processes)]
    #[arg(value_parser = value_parser!(u32).range(1..=64))]
    pub(crate) processes: u32,
    /// The number of static nodes to spawn before the players join
    #[arg(long, value_name = "NUMBER", default_value_t = LoadPlan::DEFAULT.world_nodes)]
    #[arg(value_parser = value_parser!(u32).range(..=MAX_NODES as i64))]
    pub(crate) world_nodes: u32,
    /// The number of confirmed properties of each static node
    #[arg(long, value_name = "NUMBER", default_value_t = LoadPlan::DEFAULT.world_properties)]
    #[arg(value_parser = value_parser!(u32).range(..=MAX_PROPERTIES as i64))]
    pub(crate) world_properties: u32,
    /// Confirmed operations per player and second; set both rates to 0 to measure idle players
    #[arg(long, value_name = "NUMBER", default_value_t = LoadPlan::DEFAULT.confirmed_hz)]
    #[arg(value_parser = rate_hz)]
    pub(crate) confirmed_hz: f64,
    /// Live operations per player and second
    #[arg(long, value_name = "NUMBER", default_value_t = LoadPlan::DEFAULT.live_hz)]
    #[arg(value_parser = rate_hz)]
    pub(crate) live_hz: f64,
    /// The size of an operation in bytes
    #[arg(long, value_name = "NUMBER", default_value_t = LoadPlan::DEFAULT.bytes)]
    #[arg(value_parser = value_parser!(u32).range(OPERATION_BYTES_MIN as i64..=16_000))]
    pub(crate) bytes: u32,
    /// The frame rate of each player
    #[arg(long, value_name = "NUMBER", default_value_t = LoadPlan::DEFAULT.frames_hz)]
    #[arg(value_parser = value_parser!(u32).range(1..=1_000))]
    pub(crate) frames_hz: u32,
    /// The duration of the measurement
    #[arg(long, value_name = "NUMBER", default_value_t = LoadPlan::DEFAULT.seconds)]
    #[arg(value_parser = value_parser!(u32).range(1..=86_400))]
    pub(crate) seconds: u32,
}

impl LoadPlan {
    /// The load that the design assumes.
    pub(crate) const DEFAULT: Self = Self {
        processes: 4,
        world_nodes: 0,
        world_properties: 1,
        confirmed_hz: 1.0,
        live_hz: 1.0,
        bytes: 1_024,
        frames_hz: 90,
        seconds: 10,
    };

    /// Returns a crowd of `players` who expect no other players.
    pub(crate) fn crowd(self, server: ServerAddress, game: Game, players: usize) -> Crowd {
        Crowd {
            server,
            game,
            players,
            expected: players,
            workload: Workload {
                confirmed_hz: self.confirmed_hz,
                live_hz: self.live_hz,
                bytes: self.bytes as usize,
            },
            frames_hz: self.frames_hz.into(),
            warm_up: WARM_UP,
            span: Duration::from_secs(self.seconds.into()),
        }
    }

    pub(super) const fn world(self) -> StaticWorld {
        StaticWorld {
            nodes: self.world_nodes as usize,
            properties: self.world_properties as usize,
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
