//! The measurements of a crowd: latency, traffic, CPU, memory and errors.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use synced_harness::traffic::Traffic;
use synced_protocol::time::Micros;

use crate::report::samples::LatencyHistogram;

/// The measurements of one process, or of several merged.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct CrowdResult {
    /// Number of players.
    pub(crate) players: usize,
    /// Duration of the measured phase.
    pub(crate) span_s: f64,
    /// Start of the measured phase, in microseconds of Unix time.
    pub(crate) counted_from_us: u64,
    /// Confirmed operations written in the measured phase.
    pub(crate) confirmed_made: u64,
    /// Live operations written in the measured phase.
    pub(crate) live_made: u64,
    /// Latency of others' confirmed operations, by stage.
    pub(crate) confirmed: ConfirmedStages,
    /// Latency from a player's confirmed operation until that player applies the confirmation.
    pub(crate) own: LatencyHistogram,
    /// Latency from a live operation until another player applies it.
    pub(crate) live: LatencyHistogram,
    /// How late frames started.
    pub(crate) frame_late: LatencyHistogram,
    /// Errors.
    #[serde(flatten)]
    pub(crate) broken: ErrorCounts,
    /// Retried joins: the connection was lost, or there was no leader.
    pub(crate) rejoins: u64,
    /// How often a player moved to another server.
    pub(crate) server_changes: u64,
    /// CPU time of the processes in the measured phase; 0 where unknown.
    pub(crate) cpu_s: f64,
    /// When the first player started to join, in microseconds of Unix time.
    pub(crate) joined_from_us: u64,
    /// When every player saw all others, in microseconds of Unix time.
    pub(crate) joined_until_us: u64,
    /// Traffic of the players' sockets in the measured phase.
    pub(crate) traffic: Traffic,
    /// Resident memory before the first player joined, in bytes; 0 where unknown.
    pub(crate) resident_before_bytes: u64,
    /// Resident memory at the end of the measured phase.
    pub(crate) resident_end_bytes: u64,
}

/// Latency of another player's confirmed operation, by stage.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct ConfirmedStages {
    /// From the creation of the operation until the leader orders it.
    pub(crate) order: LatencyHistogram,
    /// From ordering until the commit arrives: replication and broadcast.
    pub(crate) commit: LatencyHistogram,
    /// From arrival until a frame has applied the commit.
    pub(crate) apply: LatencyHistogram,
    /// The sum of all stages.
    pub(crate) whole: LatencyHistogram,
}

/// How often each guarantee was violated.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ErrorCounts {
    /// Rejected confirmed operations.
    pub(crate) rejected: u64,
    /// Confirmed operations still unresolved when their writer left.
    pub(crate) undecided: u64,
    /// Confirmed operations whose sequence number did not follow the previous one.
    pub(crate) out_of_order: u64,
    /// Final operations that a player did not receive, summed over all pairs of players.
    pub(crate) unseen: u64,
    /// Connections lost after all players had joined.
    pub(crate) reconnects: u64,
}

impl ErrorCounts {
    /// Whether everything was confirmed and received in order, and no connection was lost.
    pub(crate) fn is_zero(&self) -> bool {
        *self == Self::default()
    }

    /// Adds the counts of another process.
    pub(crate) fn merge(&mut self, other: &Self) {
        self.rejected += other.rejected;
        self.undecided += other.undecided;
        self.out_of_order += other.out_of_order;
        self.unseen += other.unseen;
        self.reconnects += other.reconnects;
    }
}

impl std::fmt::Display for ErrorCounts {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self {
            rejected,
            undecided,
            out_of_order,
            unseen,
            reconnects,
        } = self;
        write!(
            f,
            "{rejected} operations rejected, {undecided} undecided at the end, {out_of_order} \
             seen out of order, {unseen} final operations not received, {reconnects} \
             connections lost"
        )
    }
}

impl CrowdResult {
    pub(super) fn new(players: usize, span: Duration) -> Self {
        Self {
            players,
            span_s: span.as_secs_f64(),
            ..Self::default()
        }
    }

    pub(super) fn add_frame_delay(&mut self, late: Duration) {
        let late = u64::try_from(late.as_micros()).unwrap_or(u64::MAX);
        self.frame_late.record(Micros(late));
    }

    /// Returns the seconds from the first join until every player saw all others.
    pub(crate) fn join_s(&self) -> f64 {
        self.joined_until_us.saturating_sub(self.joined_from_us) as f64 / 1e6
    }

    /// Adds the measurements of another process.
    pub(crate) fn merge(&mut self, other: &Self) {
        let is_first = self.players == 0;
        self.joined_from_us = if is_first {
            other.joined_from_us
        } else {
            self.joined_from_us.min(other.joined_from_us)
        };
        self.joined_until_us = self.joined_until_us.max(other.joined_until_us);
        self.players += other.players;
        self.span_s = self.span_s.max(other.span_s);
        self.counted_from_us = self.counted_from_us.max(other.counted_from_us);
        self.cpu_s += other.cpu_s;
        self.traffic += other.traffic;
        self.broken.merge(&other.broken);
        for (mine, others) in [
            (&mut self.confirmed.order, &other.confirmed.order),
            (&mut self.confirmed.commit, &other.confirmed.commit),
            (&mut self.confirmed.apply, &other.confirmed.apply),
            (&mut self.confirmed.whole, &other.confirmed.whole),
            (&mut self.own, &other.own),
            (&mut self.live, &other.live),
            (&mut self.frame_late, &other.frame_late),
        ] {
            mine.merge(others);
        }
        for (mine, others) in [
            (&mut self.confirmed_made, other.confirmed_made),
            (&mut self.live_made, other.live_made),
            (&mut self.rejoins, other.rejoins),
            (&mut self.server_changes, other.server_changes),
            (&mut self.resident_before_bytes, other.resident_before_bytes),
            (&mut self.resident_end_bytes, other.resident_end_bytes),
        ] {
            *mine += others;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn results_of_several_processes_are_merged_and_survive_json() {
        let mut one = CrowdResult::new(3, Duration::from_secs(2));
        one.live.record(Micros(500));
        one.broken.rejected = 1;
        one.resident_end_bytes = 5;
        let text = serde_json::to_string(&one).expect("plain numbers");
        let other: CrowdResult = serde_json::from_str(&text).expect("as written");
        one.merge(&other);
        assert_eq!((one.players, one.broken.rejected), (6, 2));
        assert_eq!((one.live.count(), one.resident_end_bytes), (2, 10));
        assert!(!one.broken.is_zero() && ErrorCounts::default().is_zero());
    }

    #[test]
    fn join_time_ends_when_the_last_process_has_joined() {
        let part = |from, until| CrowdResult {
            joined_from_us: from,
            joined_until_us: until,
            players: 1,
            ..CrowdResult::default()
        };
        let mut all = CrowdResult::default();
        for (from, until) in [(2_000_000, 5_000_000), (1_000_000, 3_500_000)] {
            all.merge(&part(from, until));
        }
        assert!((all.join_s() - 4.0).abs() < 1e-9);
    }
}
