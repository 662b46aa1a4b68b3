//! One server: its process, disk and clocks.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use synced_protocol::{id::ServerId, peer::RequestId, time::Micros};
use synced_server_core::{Server, cluster::config::RegionName};
use synced_testbed::{SimulatedDisk, VirtualClock};

/// The errors of a server's clocks.
#[derive(Debug, Default, Clone, Copy)]
pub struct Skew {
    /// The error of its wall clock at the start.
    pub wall_us: i64,
    /// The drift of its clocks, in ppm.
    pub drift_ppm: i64,
}

pub struct TestServer {
    pub core: Option<Server>,
    pub disk: SimulatedDisk,
    /// How long a write takes.
    pub disk_delay: Micros,
    pub region: RegionName,
    /// How often its disk was wiped.
    pub incarnation: u32,
    /// The servers that it wants to be connected to.
    pub wanted: BTreeSet<ServerId>,
    pub skew: Skew,
    /// Its monotonic clock.
    pub clock: VirtualClock,
    pub sent: Vec<(Micros, ServerId, Bytes)>,
    pub answers: BTreeMap<RequestId, Bytes>,
}

impl TestServer {
    /// A server that is not running, with this disk.
    pub fn new(disk: SimulatedDisk, skew: Skew) -> Self {
        Self {
            core: None,
            disk,
            disk_delay: Micros::ZERO,
            region: RegionName::default(),
            incarnation: 0,
            wanted: BTreeSet::new(),
            skew,
            clock: VirtualClock::new(Micros::ZERO, Micros::ZERO, 0),
            sent: Vec::new(),
            answers: BTreeMap::new(),
        }
    }

    /// Whether it is running and wants to be connected to `other`.
    pub fn wants(&self, other: ServerId) -> bool {
        self.core.is_some() && self.wanted.contains(&other)
    }
}
