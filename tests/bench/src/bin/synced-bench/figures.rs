//! The results of one measurement.

use serde::Serialize;
use synced_bench::crowd::{CrowdResult, Progress};
use synced_harness::{Failure, Outcome, bot::static_world::StaticWorld, traffic::TrafficRates};

use crate::{samples::ServerMemory, servers::ServerFigures};

/// A game is unplayable above this latency.
const USABLE_P99_MS: f64 = 1_000.0;

#[derive(Debug, Serialize)]
pub(crate) struct Figures {
    /// The requested number of players.
    pub(crate) players: usize,
    /// The nodes in the world before the first player joined.
    pub(crate) world: WorldFigures,
    /// `None` if the players did not finish.
    pub(crate) crowd: Option<CrowdResult>,
    /// `None` with `--url`, or if there was no leader at the end.
    pub(crate) servers: Option<ServerFigures>,
    pub(crate) memory: Memory,
    /// `None` if the players did not finish.
    pub(crate) traffic: Option<TrafficFigures>,
    /// The failure, or `None` if the measurement succeeded.
    pub(crate) broken: Option<MeasurementFailure>,
}

#[derive(Debug, Clone, Copy, Serialize)]
pub(crate) struct WorldFigures {
    pub(crate) nodes: usize,
    pub(crate) properties: usize,
}

/// The resident memory of processes, in bytes; `None` where it is unknown.
#[derive(Debug, Clone, Copy, Default, Serialize)]
pub(crate) struct Memory {
    /// After the world was built, before the first player joined.
    pub(crate) before: MemoryFigures,
    /// At the end of the measurement.
    pub(crate) end: MemoryFigures,
}

#[derive(Debug, Clone, Copy, Default, Serialize)]
pub(crate) struct MemoryFigures {
    pub(crate) leader_bytes: Option<u64>,
    /// The mean of the followers.
    pub(crate) follower_bytes: Option<u64>,
    /// The sum of all player processes.
    pub(crate) players_bytes: Option<u64>,
}

/// Traffic per second during the measurement.
#[derive(Debug, Clone, Copy, Serialize)]
pub(crate) struct TrafficFigures {
    /// From the first join until every player saw every player.
    pub(crate) join_s: f64,
    /// The servers' traffic with players; `None` with `--url`, or if the measurement was too short.
    pub(crate) servers: Option<TrafficRates>,
    /// The servers' traffic with each other.
    pub(crate) server_peers: Option<TrafficRates>,
    /// The sum of all players.
    pub(crate) players: TrafficRates,
}

/// The reason why a measurement failed.
#[derive(Debug, Clone, Serialize)]
pub(crate) struct MeasurementFailure {
    pub(crate) reason: String,
    /// The players' progress at that point.
    pub(crate) reached: Progress,
}

impl Figures {
    pub(crate) fn new(players: usize, world: StaticWorld) -> Self {
        Self {
            players,
            world: WorldFigures {
                nodes: world.nodes,
                properties: world.properties,
            },
            crowd: None,
            servers: None,
            memory: Memory::default(),
            traffic: None,
            broken: None,
        }
    }

    /// Marks the measurement as failed after a lost or reordered operation, a disconnect, excessive
    /// latency, or memory growth.
    pub(crate) fn judge(&mut self, reached: Progress) {
        if self.broken.is_none() {
            let reason = self.fault();
            self.broken = reason.map(|reason| MeasurementFailure { reason, reached });
        }
    }

    fn fault(&self) -> Option<String> {
        let crowd = self.crowd.as_ref()?;
        if !crowd.broken.is_zero() {
            return Some(crowd.broken.to_string());
        }
        let p99_ms = crowd.confirmed.whole.quantile_ms(0.99);
        if p99_ms > USABLE_P99_MS {
            return Some(format!(
                "no operation was lost, but confirmed writes took {p99_ms:.0} ms at p99, above \
                 the playable limit of {USABLE_P99_MS:.0} ms"
            ));
        }
        None
    }

    /// Checks that the measurement succeeded.
    ///
    /// # Errors
    /// Returns the reason for the failure.
    pub(crate) fn check(&self) -> Outcome {
        let Some(MeasurementFailure { reason, reached }) = &self.broken else {
            return Ok(());
        };
        let players = self.players;
        let reached = match self.crowd {
            Some(_) => String::new(),
            None => format!(", {} in the session, {}", reached.joined, reached.phase),
        };
        Err(Failure::new(format_args!(
            "{players} players{reached}: {reason}"
        )))
    }
}

impl MemoryFigures {
    pub(crate) fn new(servers: Option<ServerMemory>, players_bytes: u64) -> Self {
        Self {
            leader_bytes: servers.map(|servers| servers.leader_bytes),
            follower_bytes: servers.and_then(|servers| servers.follower_bytes),
            players_bytes: (players_bytes > 0).then_some(players_bytes),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use synced_bench::crowd::CrowdPhase;
    use synced_protocol::time::Micros;

    fn judged(crowd: CrowdResult) -> Figures {
        let world = StaticWorld {
            nodes: 0,
            properties: 1,
        };
        let mut figures = Figures::new(7, world);
        figures.crowd = Some(crowd);
        figures.judge(Progress {
            phase: CrowdPhase::CoolDown,
            joined: 6,
            ..Progress::default()
        });
        figures
    }

    fn with_times_of(millis: u64) -> CrowdResult {
        let mut crowd = CrowdResult::default();
        crowd.confirmed.whole.record(Micros::from_millis(millis));
        crowd
    }

    #[test]
    fn an_out_of_order_operation_fails_the_measurement() {
        let mut crowd = with_times_of(5);
        assert!(judged(crowd.clone()).check().is_ok());
        crowd.broken.out_of_order = 3;
        let text = judged(crowd).check().unwrap_err().to_string();
        for part in ["7 players: ", "3 seen out of order"] {
            assert!(text.contains(part), "{text}");
        }
    }

    #[test]
    fn an_aborted_measurement_reports_its_progress() {
        let mut figures = judged(with_times_of(5));
        figures.crowd = None;
        figures.broken = Some(MeasurementFailure {
            reason: "no room".to_owned(),
            reached: Progress {
                joined: 3,
                ..Progress::default()
            },
        });
        let text = figures.check().unwrap_err().to_string();
        assert_eq!(text, "7 players, 3 in the session, while joining: no room");
    }

    #[test]
    fn excessive_latency_fails_the_measurement() {
        assert!(judged(with_times_of(999)).check().is_ok());
        let text = judged(with_times_of(1_500)).check().unwrap_err();
        assert!(text.to_string().contains("1500 ms at p99"), "{text}");
    }

    #[test]
    fn the_first_failure_reason_is_kept() {
        let mut figures = judged(with_times_of(1_500));
        let before = figures.broken.clone().unwrap().reason;
        figures.crowd = Some(with_times_of(2_500));
        figures.judge(Progress::default());
        assert_eq!(figures.broken.unwrap().reason, before);
    }
}
