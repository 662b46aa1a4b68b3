//! The samples and the verdict of one load test.

use synced_harness::{Failure, Outcome, bot::static_world::StaticWorld, traffic::TrafficRates};
use synced_protocol::latency::LatencySummary;

use super::{progress::Progress, result::CrowdResult};
use crate::{
    report::samples::{LatencyHistogram, Sample},
    usage::{ClusterLoad, ClusterUsage},
};

/// A game is unplayable above this latency.
const USABLE_P99_MS: f64 = 1_000.0;
pub(super) const PER_DELIVERY: &str = "per delivery";
pub(super) const PLAYERS: &str = "all players";
pub(super) const SERVERS: &str = "all servers";
const LEADER: &str = "the leader";
const FOLLOWER: &str = "a follower";
const MEMORY_BEFORE: &str = "memory before";

/// What the players and the servers have recorded. The servers' parts are `None` if the servers
/// were running already.
pub(super) struct Observations {
    /// The requested number of players.
    pub(super) players: usize,
    pub(super) world: StaticWorld,
    /// `None` if the players did not finish.
    pub(super) crowd: Option<CrowdResult>,
    pub(super) abort: Option<Abort>,
    /// Read after the world was built, before the first player joined.
    pub(super) servers_before: Option<ClusterUsage>,
    /// Read at the end of the measured phase.
    pub(super) servers_after: Option<ClusterUsage>,
    /// Read after the players have left.
    pub(super) server_totals: Option<ClusterUsage>,
    /// Also `None` if the measured phase was too short.
    pub(super) server_load: Option<ClusterLoad>,
}

/// The failure that has ended a load test early.
pub(super) struct Abort {
    pub(super) reason: Failure,
    /// The players' progress at that point.
    pub(super) reached: Progress,
}

impl From<Failure> for Abort {
    fn from(reason: Failure) -> Self {
        Self {
            reason,
            reached: Progress::default(),
        }
    }
}

impl Observations {
    /// Returns why the test has failed: an abort, a lost or reordered operation, a disconnect, or
    /// excessive latency.
    pub(super) fn fault(&self) -> Option<String> {
        if let Some(abort) = &self.abort {
            return Some(abort.reason.to_string());
        }
        let crowd = self.crowd.as_ref()?;
        if !crowd.broken.is_zero() {
            return Some(crowd.broken.to_string());
        }
        let p99_ms = crowd.confirmed.whole.quantile_ms(0.99);
        (p99_ms > USABLE_P99_MS).then(|| {
            format!(
                "no operation was lost, but confirmed writes took {p99_ms:.0} ms at p99, above \
                 the playable limit of {USABLE_P99_MS:.0} ms"
            )
        })
    }

    /// Fails with the [`fault`](Self::fault), and with the progress of players who did not finish.
    pub(super) fn check(&self) -> Outcome {
        let Some(fault) = self.fault() else {
            return Ok(());
        };
        let reached = match (&self.crowd, &self.abort) {
            (None, Some(Abort { reached, .. })) => {
                format!(", {} in the session, {}", reached.joined, reached.phase)
            }
            _ => String::new(),
        };
        let players = self.players;
        Err(Failure::new(format!("{players} players{reached}: {fault}")))
    }

    /// Returns the samples that the report shows.
    pub(super) fn samples(&self) -> Vec<Sample> {
        [self.latencies(), self.costs()].concat()
    }

    /// Returns those of the report and all details, grouped by subject.
    pub(super) fn all_samples(&self) -> Vec<Sample> {
        let world = [
            ("nodes", "", self.world.nodes as f64),
            ("properties each", "", self.world.properties as f64),
        ];
        let all = [
            vec![Sample::count(PLAYERS, self.players as u64)],
            Sample::list("static world", &world),
            self.samples(),
            self.crowd.as_ref().map_or_else(Vec::new, player_details),
            self.server_details(),
        ];
        let mut all = all.concat();
        let subjects: Vec<_> = all.iter().map(|sample| sample.subject.clone()).collect();
        all.sort_by_key(|sample| {
            subjects
                .iter()
                .position(|subject| *subject == sample.subject)
        });
        all
    }

    fn latencies(&self) -> Vec<Sample> {
        let stages = self.crowd.iter().flat_map(player_stages);
        let mut samples: Vec<_> = stages
            .flat_map(|(stage, times)| Sample::of_histogram(stage, times))
            .collect();
        let [_, replication, propagation] = self.server_stages();
        let commit = self.crowd.as_ref().map(|crowd| &crowd.confirmed.commit);
        if let Some(commit) =
            commit.filter(|latencies| latencies.count() > 0 && replication.1.count > 0)
        {
            let mean_ms = commit.mean_ms() - replication.1.mean_us as f64 / 1e3;
            samples.push(Sample::new("leader", "mean", "ms", mean_ms));
        }
        samples.extend([replication, propagation].into_iter().flat_map(summarized));
        samples
    }

    /// The stages that the servers measure since their start. Propagation is that of the server
    /// which has received the most.
    fn server_stages(&self) -> [(&'static str, LatencySummary); 3] {
        let totals = self.server_totals.as_ref();
        let leader = totals
            .and_then(ClusterUsage::leader)
            .copied()
            .unwrap_or_default();
        let servers = totals.into_iter().flat_map(ClusterUsage::servers);
        let propagation = servers
            .map(|server| server.propagation)
            .max_by_key(|latencies| latencies.count);
        [
            ("leader's batch", leader.batches),
            ("replication", leader.replication),
            ("propagation", propagation.unwrap_or_default()),
        ]
    }

    fn costs(&self) -> Vec<Sample> {
        let (crowd, load) = (self.crowd.as_ref(), self.server_load);
        let each_player =
            crowd.map(|crowd| crowd.traffic.rates(crowd.span_s * self.players as f64));
        let leader = self.servers_after.as_ref().and_then(ClusterUsage::leader);
        let cpu = |subject, cores| Sample::new(subject, "CPU", "cores", cores);
        let deliveries = crowd.map_or(f64::NAN, |crowd| {
            (crowd.confirmed.whole.count() + crowd.live.count()) as f64 / crowd.span_s
        });
        let costs = [
            crowd.map(|crowd| cpu(PLAYERS, crowd.cpu_s / crowd.span_s)),
            load.map(|load| cpu(SERVERS, load.cores)),
            load.map(|load| cpu(LEADER, load.leader_cores)),
            crowd.map(|crowd| per_delivery(PLAYERS, crowd.cpu_s / crowd.span_s, deliveries)),
            load.map(|load| per_delivery(SERVERS, load.cores, deliveries)),
            crowd.map(|crowd| memory(PLAYERS, "memory", crowd.resident_end_bytes as f64)),
            leader.map(|leader| memory(LEADER, "memory", leader.resident_bytes)),
        ];
        let mut costs: Vec<_> = costs.into_iter().flatten().collect();
        costs.extend(
            each_player
                .iter()
                .flat_map(|rates| bandwidth("a player", rates)),
        );
        costs.extend(
            load.iter()
                .flat_map(|load| bandwidth(SERVERS, &load.players)),
        );
        costs
    }

    fn server_details(&self) -> Vec<Sample> {
        let mut samples = Vec::new();
        if let Some(totals) = &self.server_totals {
            samples.push(Sample::count(SERVERS, totals.servers().len() as u64));
            // Each term after the first means a change of the leader.
            let term = totals.leader().and_then(|leader| leader.leader_term);
            samples.extend(term.map(|term| Sample::new(LEADER, "term", "", term as f64)));
            let stages = self.server_stages();
            samples.extend(summarized(stages[0]));
            samples.extend(stages.map(|(stage, times)| Sample::count(stage, times.count)));
        }
        if let Some(before) = &self.servers_before {
            let leader = before.leader();
            samples
                .extend(leader.map(|leader| memory(LEADER, MEMORY_BEFORE, leader.resident_bytes)));
            samples.push(memory(FOLLOWER, MEMORY_BEFORE, before.follower_bytes()));
        }
        let after = self.servers_after.as_ref();
        samples.extend(after.map(|usage| memory(FOLLOWER, "memory", usage.follower_bytes())));
        if let Some(load) = &self.server_load {
            samples.extend(packets(SERVERS, &load.players));
            samples.extend(bandwidth("between servers", &load.peers));
            samples.extend(packets("between servers", &load.peers));
        }
        samples
    }
}

fn player_stages(crowd: &CrowdResult) -> [(&'static str, &LatencyHistogram); 7] {
    [
        ("confirmed", &crowd.confirmed.whole),
        ("order", &crowd.confirmed.order),
        ("commit", &crowd.confirmed.commit),
        ("apply", &crowd.confirmed.apply),
        ("own", &crowd.own),
        ("live", &crowd.live),
        ("frame late", &crowd.frame_late),
    ]
}

fn player_details(crowd: &CrowdResult) -> Vec<Sample> {
    let rate = |count: u64| count as f64 / crowd.span_s;
    let received = crowd.confirmed.whole.count() + crowd.live.count();
    let totals = [
        ("finished", "", crowd.players as f64),
        ("join time", "s", crowd.join_s()),
        ("measured time", "s", crowd.span_s),
        ("confirmed writes", "1/s", rate(crowd.confirmed_made)),
        ("live writes", "1/s", rate(crowd.live_made)),
        ("received writes", "1/s", rate(received)),
        ("retried joins", "", crowd.rejoins as f64),
        ("server changes", "", crowd.server_changes as f64),
    ];
    let errors = [
        ("rejected", "", crowd.broken.rejected as f64),
        ("undecided", "", crowd.broken.undecided as f64),
        ("out of order", "", crowd.broken.out_of_order as f64),
        ("unseen", "", crowd.broken.unseen as f64),
        ("reconnects", "", crowd.broken.reconnects as f64),
    ];
    let traffic = crowd.traffic.rates(crowd.span_s);
    let stages = player_stages(crowd).map(|(stage, times)| Sample::count(stage, times.count()));
    let samples = [
        stages.into(),
        vec![memory(
            PLAYERS,
            MEMORY_BEFORE,
            crowd.resident_before_bytes as f64,
        )],
        bandwidth(PLAYERS, &traffic),
        packets(PLAYERS, &traffic),
        Sample::list(PLAYERS, &totals),
        Sample::list("errors", &errors),
    ];
    samples.concat()
}

fn summarized((stage, times): (&str, LatencySummary)) -> Vec<Sample> {
    if times.count == 0 {
        return Vec::new();
    }
    let ms = [times.mean_us, times.p50_us, times.p99_us].map(|us| us as f64 / 1e3);
    Sample::latencies(stage, ms)
}

/// A delivery is one operation that reaches one other player.
pub(super) fn per_delivery(subject: &str, cpu_s: f64, deliveries: f64) -> Sample {
    Sample::new(subject, PER_DELIVERY, "µs", 1e6 * cpu_s / deliveries)
}

fn memory(subject: &str, figure: &str, bytes: f64) -> Sample {
    Sample::new(subject, figure, "MB", bytes / 1e6)
}

fn bandwidth(subject: &str, rates: &TrafficRates) -> Vec<Sample> {
    let figures = [
        ("sent", "IP kB/s", rates.ip_bytes_sent_per_s / 1e3),
        ("received", "IP kB/s", rates.ip_bytes_received_per_s / 1e3),
    ];
    Sample::list(subject, &figures)
}

fn packets(subject: &str, rates: &TrafficRates) -> Vec<Sample> {
    let figures = [
        ("sent payload", "kB/s", rates.bytes_sent_per_s / 1e3),
        ("received payload", "kB/s", rates.bytes_received_per_s / 1e3),
        ("sent packets", "1/s", rates.datagrams_sent_per_s),
        ("received packets", "1/s", rates.datagrams_received_per_s),
    ];
    Sample::list(subject, &figures)
}

#[cfg(test)]
mod tests {
    use synced_protocol::time::Micros;

    use super::*;
    use crate::crowd::LoadPlan;

    /// Seven players, whose only confirmed write took this long.
    fn with_a_write_of(millis: u64) -> Observations {
        let mut crowd = CrowdResult::default();
        crowd.confirmed.whole.record(Micros::from_millis(millis));
        Observations {
            players: 7,
            world: LoadPlan::DEFAULT.world(),
            crowd: Some(crowd),
            abort: None,
            servers_before: None,
            servers_after: None,
            server_totals: None,
            server_load: None,
        }
    }

    #[test]
    fn an_out_of_order_operation_fails_the_measurement() {
        let mut observed = with_a_write_of(5);
        assert_eq!(observed.check(), Ok(()));
        observed.crowd.as_mut().unwrap().broken.out_of_order = 3;
        let text = observed.check().unwrap_err().to_string();
        for part in ["7 players: ", "3 seen out of order"] {
            assert!(text.contains(part), "{text}");
        }
    }

    #[test]
    fn an_aborted_measurement_reports_its_progress() {
        let mut abort = Abort::from(Failure::new("no room"));
        abort.reached.joined = 3;
        let observed = Observations {
            crowd: None,
            abort: Some(abort),
            ..with_a_write_of(5)
        };
        let text = observed.check().unwrap_err().to_string();
        assert_eq!(text, "7 players, 3 in the session, while joining: no room");
    }

    #[test]
    fn excessive_latency_fails_the_measurement() {
        assert_eq!(with_a_write_of(999).check(), Ok(()));
        let text = with_a_write_of(1_500).check().unwrap_err();
        assert!(text.to_string().contains("1500 ms at p99"), "{text}");
    }

    #[test]
    fn the_first_failure_reason_is_kept() {
        let observed = Observations {
            abort: Some(Failure::new("no room").into()),
            ..with_a_write_of(1_500)
        };
        assert_eq!(observed.fault().unwrap(), "no room");
    }

    #[test]
    fn costs_are_per_second_and_a_stage_without_events_has_no_samples() {
        let mut observed = with_a_write_of(1);
        let crowd = observed.crowd.as_mut().unwrap();
        (crowd.span_s, crowd.cpu_s, crowd.traffic.bytes_received) = (4.0, 2.0, 112_000);
        let samples = observed.samples();
        let of = |subject: &str, figure: &str| {
            let found = samples
                .iter()
                .find(|sample| sample.subject == subject && sample.figure == figure);
            found.map(|sample| sample.value)
        };
        assert_eq!(of("confirmed", "mean"), Some(1.0));
        assert_eq!(of("live", "mean"), None);
        assert_eq!(of(PLAYERS, "CPU"), Some(0.5));
        assert_eq!(of("a player", "received"), Some(4.0));
    }
}
