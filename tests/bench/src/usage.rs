//! What the servers of a cluster use, according to their statistics files.

use std::{
    collections::BTreeMap,
    thread,
    time::{Duration, Instant},
};

use synced_harness::{
    Failure, Outcome,
    cluster::SyncedCluster,
    server::Stats,
    traffic::{Traffic, TrafficRates},
};
use synced_protocol::latency::LatencySummary;

const WAIT_MAX: Duration = Duration::from_secs(60);
const POLL: Duration = Duration::from_millis(100);

/// The statistics of a cluster's servers, by their numbers. Servers write them once a second.
#[derive(Debug, Clone)]
pub(crate) struct ClusterUsage(BTreeMap<u16, ServerUsage>);

/// One server's totals since its start.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct ServerUsage {
    uptime_s: f64,
    /// NaN where it is unknown, as is the memory.
    cpu_s: f64,
    pub(crate) resident_bytes: f64,
    /// The replicas of rooms that are in memory.
    pub(crate) replicas: usize,
    players: Traffic,
    peers: Traffic,
    /// The server's term, if it claims to lead the default room.
    pub(crate) leader_term: Option<u64>,
    /// The processing time per batch of input.
    pub(crate) batches: LatencySummary,
    /// From a leader's append until a quorum has the entry.
    pub(crate) replication: LatencySummary,
    /// The latency of live datagrams from a player to this server.
    pub(crate) propagation: LatencySummary,
}

/// The servers' mean load between two readings.
#[derive(Debug, Clone, Copy)]
pub(crate) struct ClusterLoad {
    /// The busy cores of all servers together.
    pub(crate) cores: f64,
    pub(crate) leader_cores: f64,
    /// The traffic of all servers with players.
    pub(crate) players: TrafficRates,
    /// The traffic between the servers.
    pub(crate) peers: TrafficRates,
}

impl ClusterUsage {
    /// Reads the statistics of the running servers that have written some.
    pub(crate) fn read(cluster: &SyncedCluster) -> Self {
        let read = |server| Some((server, ServerUsage::of(&cluster.stats(server).ok()?)?));
        Self(cluster.running().into_iter().filter_map(read).collect())
    }

    /// Waits until all running servers have written statistics.
    ///
    /// # Errors
    /// Fails on timeout, or if a server has exited.
    pub(crate) fn of_all(cluster: &mut SyncedCluster) -> Outcome<Self> {
        Self::when(cluster, "every server has written statistics", |_| true)
    }

    /// Waits until the statistics of all running servers meet a condition. Unlike
    /// [`SyncedCluster::until`], this starts no process and sends the servers no request.
    ///
    /// # Errors
    /// Fails on timeout, or if a server has exited.
    pub(crate) fn when(
        cluster: &mut SyncedCluster,
        what: &str,
        is_met: impl Fn(&Self) -> bool,
    ) -> Outcome<Self> {
        let deadline = Instant::now() + WAIT_MAX;
        while Instant::now() < deadline {
            cluster.all_run()?;
            let usage = Self::read(cluster);
            if usage.0.len() == cluster.running().len() && is_met(&usage) {
                return Ok(usage);
            }
            thread::sleep(POLL);
        }
        let seconds = WAIT_MAX.as_secs();
        Err(Failure::new(format!("not after {seconds} s: {what}")))
    }

    /// Like [`when`](Self::when), until the statistics show a leader.
    pub(crate) fn with_leader(cluster: &mut SyncedCluster) -> Outcome<Self> {
        Self::when(cluster, "a leader is elected", |usage| {
            usage.leader().is_some()
        })
    }

    pub(crate) fn servers(&self) -> impl ExactSizeIterator<Item = &ServerUsage> {
        self.0.values()
    }

    /// Returns the default room's leader with the latest term.
    pub(crate) fn leader(&self) -> Option<&ServerUsage> {
        self.0.get(&self.leader_number()?)
    }

    pub(crate) fn leader_number(&self) -> Option<u16> {
        let claims = self
            .0
            .iter()
            .filter_map(|(number, server)| Some((server.leader_term?, *number)));
        claims.max().map(|(_, number)| number)
    }

    /// Returns the resident memory of all servers together.
    pub(crate) fn resident_bytes(&self) -> f64 {
        self.servers().map(|server| server.resident_bytes).sum()
    }

    /// Returns the mean resident memory of the servers that do not lead, or NaN if there are none.
    pub(crate) fn follower_bytes(&self) -> f64 {
        let leader_bytes = self
            .leader()
            .map_or(f64::NAN, |leader| leader.resident_bytes);
        (self.resident_bytes() - leader_bytes) / (self.0.len() as f64 - 1.0)
    }

    /// Returns the replicas of rooms that all servers together have in memory.
    pub(crate) fn replicas(&self) -> usize {
        self.servers().map(|server| server.replicas).sum()
    }

    /// Returns the busy cores of all servers together, or NaN unless every server has written new
    /// statistics since `before`.
    pub(crate) fn cores_since(&self, before: &Self) -> f64 {
        let cores = |(number, now): (_, &ServerUsage)| {
            let before = before.0.get(number);
            before.map_or(f64::NAN, |before| now.cores_since(before))
        };
        self.0.iter().map(cores).sum()
    }

    /// Returns `None` without a leader, or if the leader has written no new statistics.
    pub(crate) fn load_since(&self, before: &Self) -> Option<ClusterLoad> {
        let number = self.leader_number()?;
        let (leader, leader_before) = (self.0.get(&number)?, before.0.get(&number)?);
        let span_s = leader.uptime_s - leader_before.uptime_s;
        let (mut players, mut peers) = (Traffic::default(), Traffic::default());
        for (number, now) in &self.0 {
            let before = before.0.get(number)?;
            players += now.players - before.players;
            peers += now.peers - before.peers;
        }
        (span_s > 0.0).then(|| ClusterLoad {
            cores: self.cores_since(before),
            leader_cores: leader.cores_since(leader_before),
            players: players.rates(span_s),
            peers: peers.rates(span_s),
        })
    }
}

impl ServerUsage {
    fn of(stats: &Stats) -> Option<Self> {
        Some(Self {
            uptime_s: stats.uptime_s,
            cpu_s: stats.cpu_s.unwrap_or(f64::NAN),
            resident_bytes: stats.resident_bytes.map_or(f64::NAN, |bytes| bytes as f64),
            replicas: stats.server.rooms.loaded,
            players: stats.transport.into(),
            peers: stats.peers?.into(),
            leader_term: stats.server.leader_term(),
            batches: stats.leader,
            replication: stats.server.replication,
            propagation: stats.server.propagation,
        })
    }

    fn cores_since(&self, before: &Self) -> f64 {
        (self.cpu_s - before.cpu_s) / (self.uptime_s - before.uptime_s)
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    /// The statistics of three servers. Server 1 leads and uses half a core, the others a quarter.
    pub(crate) fn usage_at(second: u64) -> ClusterUsage {
        let usage = |(server, busy): (u16, f64)| {
            let usage = ServerUsage {
                uptime_s: second as f64 + 3.0,
                cpu_s: 10.0 + busy * second as f64,
                resident_bytes: 100.0 * f64::from(server),
                players: Traffic {
                    bytes_sent: 1_000 * second,
                    datagrams_sent: 10 * second,
                    ..Traffic::default()
                },
                leader_term: (server == 1).then_some(2),
                ..ServerUsage::default()
            };
            (server, usage)
        };
        ClusterUsage([(1, 0.5), (2, 0.25), (3, 0.25)].map(usage).into())
    }

    #[test]
    fn the_load_is_the_difference_of_two_readings_over_time() {
        let load = usage_at(6).load_since(&usage_at(2)).unwrap();
        assert_eq!([load.cores, load.leader_cores], [1.0, 0.5]);
        assert_eq!(load.players.bytes_sent_per_s, 3_000.0);
        assert_eq!(load.players.ip_bytes_sent_per_s, 3_840.0);
    }

    #[test]
    fn two_readings_of_the_same_statistics_give_no_load() {
        assert!(usage_at(1).load_since(&usage_at(1)).is_none());
        assert!(usage_at(1).cores_since(&usage_at(1)).is_nan());
    }

    #[test]
    fn follower_memory_is_the_mean_over_followers_if_there_are_any() {
        let mut usage = usage_at(0);
        assert_eq!(usage.leader().unwrap().resident_bytes, 100.0);
        assert_eq!(usage.follower_bytes(), 250.0);
        usage.0.retain(|server, _| *server == 1);
        assert!(usage.follower_bytes().is_nan());
    }
}
