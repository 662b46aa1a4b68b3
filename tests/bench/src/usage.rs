//! Regular samples of the servers' statistics, and the load in a time span.

use serde::Serialize;
use synced_harness::traffic::{Traffic, TrafficRates};
use synced_protocol::{id::ServerId, time::Micros};

use crate::server_process::{ServerStats, find_leader};

/// The statistics of all servers at one time.
pub(crate) struct ServerSample {
    at: Micros,
    leader: ServerId,
    servers: Vec<ServerUsage>,
}

/// One server's statistics, timed by that server's clock.
#[derive(Debug, Clone, Copy)]
struct ServerUsage {
    server: ServerId,
    uptime_s: f64,
    cpu_s: f64,
    resident_bytes: u64,
    players: Traffic,
    peers: Traffic,
}

/// CPU load, in cores.
#[derive(Debug, Clone, Copy, Serialize)]
pub(crate) struct Cores {
    /// The sum of all servers.
    pub(crate) all: f64,
    /// The leader's load.
    pub(crate) leader: f64,
}

/// The traffic of all servers per second.
#[derive(Debug, Clone, Copy, Serialize)]
pub(crate) struct ServerRates {
    /// Traffic with players.
    pub(crate) players: TrafficRates,
    /// Traffic between servers.
    pub(crate) peers: TrafficRates,
}

/// The servers' resident memory.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct ServerMemory {
    pub(crate) leader_bytes: u64,
    /// The mean of the followers, or `None` without followers.
    pub(crate) follower_bytes: Option<u64>,
}

impl ServerSample {
    /// `None` without a leader.
    pub(crate) fn of(at: Micros, stats: &[ServerStats]) -> Option<Self> {
        let leader = find_leader(stats)?.server;
        Some(Self {
            at,
            leader,
            servers: stats.iter().map(ServerUsage::of).collect(),
        })
    }

    /// Returns `None` if the platform does not report memory usage.
    pub(crate) fn memory(&self) -> Option<ServerMemory> {
        let of_leader = self.servers.iter().find(|one| one.server == self.leader)?;
        let followers = self.servers.iter().filter(|one| one.server != self.leader);
        let followers: Vec<_> = followers.map(|one| one.resident_bytes).collect();
        (of_leader.resident_bytes > 0).then(|| ServerMemory {
            leader_bytes: of_leader.resident_bytes,
            follower_bytes: followers
                .iter()
                .sum::<u64>()
                .checked_div(followers.len() as u64),
        })
    }

    pub(crate) const fn at(&self) -> Micros {
        self.at
    }
}

impl ServerUsage {
    fn of(stats: &ServerStats) -> Self {
        Self {
            server: stats.server,
            uptime_s: stats.uptime_s,
            cpu_s: stats.cpu_s,
            resident_bytes: stats.resident_bytes,
            players: stats.transport.into(),
            peers: stats.peers.into(),
        }
    }

    /// The mean number of busy cores since `before`.
    fn cores(&self, before: &Self) -> f64 {
        (self.cpu_s - before.cpu_s) / self.seconds_since(before)
    }

    fn seconds_since(&self, before: &Self) -> f64 {
        self.uptime_s - before.uptime_s
    }
}

/// The servers' load and traffic in a time span. `None` if there are too few samples.
pub(crate) fn within(
    samples: &[ServerSample],
    from: Micros,
    until: Micros,
) -> Option<(Cores, ServerRates)> {
    let mut within = samples
        .iter()
        .filter(|sample| sample.at >= from && sample.at <= until);
    let (first, last) = (within.next()?, within.next_back()?);
    let pairs: Vec<_> = last
        .servers
        .iter()
        .filter_map(|after| {
            let mut before = first.servers.iter();
            let before = before.find(|one| one.server == after.server)?;
            (after.seconds_since(before) > 0.0).then_some((before, after))
        })
        .collect();
    let (before, after) = pairs
        .iter()
        .find(|(_, after)| after.server == last.leader)?;
    let cores = Cores {
        all: pairs
            .iter()
            .map(|(before, after)| after.cores(before))
            .sum(),
        leader: after.cores(before),
    };
    let span_s = after.seconds_since(before);
    let sum = |of: fn(&ServerUsage) -> Traffic| {
        let mut sum = Traffic::default();
        for (before, after) in &pairs {
            sum += of(after) - of(before);
        }
        sum.rates(span_s)
    };
    let rates = ServerRates {
        players: sum(|one| one.players),
        peers: sum(|one| one.peers),
    };
    Some((cores, rates))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Server 1 leads and uses half a core, server 2 a quarter.
    fn sample(second: u64) -> ServerSample {
        let usage = |server, busy: f64| ServerUsage {
            server: ServerId(server),
            uptime_s: second as f64 + 3.0,
            cpu_s: 10.0 + busy * second as f64,
            resident_bytes: 100 * u64::from(server) + second,
            players: Traffic {
                bytes_sent: 1_000 * second,
                datagrams_sent: 10 * second,
                ..Traffic::default()
            },
            peers: Traffic::default(),
        };
        ServerSample {
            at: Micros::from_secs(second),
            leader: ServerId(1),
            servers: vec![usage(1, 0.5), usage(2, 0.25), usage(3, 0.25)],
        }
    }

    #[test]
    fn only_samples_within_the_time_span_count() {
        let samples: Vec<_> = (0..10).map(sample).collect();
        let of = |from, until| within(&samples, Micros::from_secs(from), Micros::from_secs(until));
        let (cores, rates) = of(2, 6).unwrap();
        assert!((cores.all - 1.0).abs() < 1e-9 && (cores.leader - 0.5).abs() < 1e-9);
        assert!((rates.players.bytes_sent_per_s - 3_000.0).abs() < 1e-9);
        assert!((rates.players.ip_bytes_sent_per_s - 3_840.0).abs() < 1e-9);
        assert!(of(2, 2).is_none() && of(20, 30).is_none());
    }

    #[test]
    fn two_samples_of_the_same_report_give_no_rates() {
        let again = ServerSample {
            at: Micros::from_secs(2),
            ..sample(1)
        };
        let samples = [sample(1), again];
        assert!(within(&samples, Micros::ZERO, Micros::from_secs(9)).is_none());
    }

    #[test]
    fn follower_memory_is_the_mean_over_followers_if_there_are_any() {
        let mut sample = sample(0);
        let memory = ServerMemory {
            leader_bytes: 100,
            follower_bytes: Some(250),
        };
        assert_eq!(sample.memory(), Some(memory));
        sample.servers.truncate(1);
        assert_eq!(sample.memory().unwrap().follower_bytes, None);
        sample.servers[0].resident_bytes = 0;
        assert_eq!(sample.memory(), None);
    }
}
