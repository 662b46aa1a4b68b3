//! The options of `synced-bench vr-crowd`.

use clap::{Args, ValueEnum, value_parser};
use synced_protocol::time::Micros;
use synced_transport::NetworkConditions;

use crate::hand_motion::HandMotion;

pub(super) const VIEWERS: u16 = 4;

#[derive(Debug, Args)]
pub(crate) struct VrCrowdOptions {
    /// The scenarios to run, each with new servers
    #[arg(
        long,
        value_name = "NAMES",
        value_delimiter = ',',
        default_value = "room,rooms,hall,crowd,talking-crowd,cluster,world,slow-link"
    )]
    pub(super) only: Vec<VrScenario>,
    /// Run in virtual time, where a busy machine does not affect the errors. CPU time is not
    /// measured, and packet headers are estimated
    #[arg(long)]
    pub(super) virtual_time: bool,
    /// Reduce the players, rooms and nodes of the scenarios to this percentage, at the same density
    #[arg(long, value_name = "NUMBER", default_value_t = 100)]
    #[arg(value_parser = value_parser!(u32).range(1..=100))]
    pub(super) percent: u32,
    /// The duration of each measurement
    #[arg(long, value_name = "NUMBER", default_value_t = 6)]
    #[arg(value_parser = value_parser!(u32).range(1..=300))]
    pub(super) seconds: u32,
    /// About this many players sample at 1 kHz and show the others. The rest only generate load
    #[arg(long, value_name = "NUMBER", default_value_t = VIEWERS)]
    #[arg(value_parser = value_parser!(u16).range(1..))]
    pub(super) viewers: u16,
    /// The first player also moves this many objects at 60 fps, and only its hands are measured
    #[arg(long, value_name = "NUMBER")]
    pub(super) objects: Option<u16>,
    /// The link of every player, instead of loopback
    #[arg(long, value_name = "NAME", requires = "virtual_time")]
    pub(super) link: Option<VrLink>,
    #[command(flatten)]
    pub(super) motion: HandMotion,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
pub(super) enum VrLink {
    /// A steady round trip of 20 ms
    Wired,
    /// A round trip of 6 ms, with stalls of 20 to 40 ms in each direction
    Wifi,
}

impl VrLink {
    pub(super) fn conditions(self) -> NetworkConditions {
        match self {
            Self::Wired => NetworkConditions::default().with_round_trip(Micros::from_millis(20)),
            Self::Wifi => NetworkConditions::wifi(),
        }
    }
}

#[derive(Debug, Clone, Copy, ValueEnum)]
pub(super) enum VrScenario {
    /// 8 players in 10 x 10 m
    Room,
    /// 25 such rooms on one server
    Rooms,
    /// 100 players in 21 x 21 m, with a budget of 56 kB/s each
    Hall,
    /// 200 players in 30 x 30 m, with a budget of 56 kB/s each
    Crowd,
    /// The same crowd, in which ten players talk without a pause
    TalkingCrowd,
    /// 500 players at that density and budget on five servers, always in virtual time
    Cluster,
    /// 20 players in a world of 10,000 nodes, against the same with only the nodes that they see
    World,
    /// A room of 40 in which one link drops to 1 Mbit/s, never in virtual time
    SlowLink,
}
