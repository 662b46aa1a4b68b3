//! Reports of single runs, and summaries of many runs.

use std::{borrow::Cow, collections::BTreeMap, fmt};

use synced_protocol::{id::mix, time::Micros};

use crate::{checker::Violation, trace::TransactionLine};

/// The name under which proposed transactions between rooms are counted.
pub const PROPOSED: &str = "transactions proposed";
/// The name under which the commits that players were told of are counted.
pub const COMMITTED: &str = "transactions committed";
/// The start of the names under which aborts are counted. The code of the reason follows.
pub const ABORTED: &str = "aborted with ";
/// The name under which crashes that lose no data are counted.
pub const KILLED: &str = "processes killed";
/// The name under which the servers that lead a room of the bank at the end are counted.
pub const ROOM_LEADERS: &str = "servers that lead a room at the end";
/// The name under which snapshots are counted that a follower built from a patch.
pub const RECONCILED: &str = "snapshots reconciled";
/// The name under which the servers' own findings of differing replicas are counted.
pub const MISMATCHES: &str = "replica mismatches";

/// The report of one run.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RunReport {
    /// The seed.
    pub seed: u64,
    /// Virtual time at the end.
    pub time: Micros,
    /// Number of events.
    pub events: u64,
    /// A hash of all events in order, which is equal for identical runs.
    pub hash: u64,
    /// Committed entries.
    pub entries: u64,
    /// Resolved proposals of players.
    pub resolved: u64,
    /// How often each fault was injected and each notable event occurred.
    pub counts: EventCounts,
    /// The times from a fault at the leader until another server holds the lease, in microseconds.
    pub failovers_us: Vec<u64>,
    /// For each failover, the time during which no fault prevented an election, in microseconds.
    pub elections_us: Vec<u64>,
    /// The recovery times after partitions that left no leader: from the end of the partition until
    /// a server holds the lease, in microseconds.
    pub recoveries_us: Vec<u64>,
    /// The error of each player's session time at the end, relative to the leader, in microseconds.
    pub clock_errors_us: Vec<u64>,
    /// The times that players of the bank have waited.
    pub waits: Waits,
    /// The trace of the bank's transactions, if the plan asks for it.
    pub transaction_trace: Vec<TransactionLine>,
    /// The violated invariant, if any.
    pub violation: Option<Violation>,
}

/// The times from a proposal in the bank to its answer.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Waits {
    /// Until a transaction within one room is confirmed.
    pub local: Durations,
    /// Until a transaction between rooms is certain to commit.
    pub decided: Durations,
    /// Until the outcome of a transaction between rooms.
    pub outcome: Durations,
}

/// The number of occurrences by name.
pub type EventCounts = BTreeMap<Cow<'static, str>, u64>;

impl RunReport {
    /// Counts an occurrence.
    pub fn count(&mut self, what: impl Into<Cow<'static, str>>) {
        *self.counts.entry(what.into()).or_default() += 1;
    }

    /// Adds an event to the hash.
    pub const fn mix_into_hash(&mut self, what: u64) {
        self.hash = mix(self.hash ^ what);
    }
}

/// The summary of many runs.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Summary {
    /// Number of runs.
    pub runs: u64,
    /// Sum of virtual time.
    pub time: Micros,
    /// Sum of events.
    pub events: u64,
    /// Sum of committed entries.
    pub entries: u64,
    /// Sum of resolved proposals.
    pub resolved: u64,
    /// Sums of all occurrences.
    pub counts: EventCounts,
    /// Failover times.
    pub failovers_us: Durations,
    /// The parts of the failover times during which no fault prevented an election.
    pub elections_us: Durations,
    /// Recovery times after partitions.
    pub recoveries_us: Durations,
    /// Errors of players' session time.
    pub clock_errors_us: Durations,
    /// The times from proposing a transaction between rooms to its outcome.
    pub outcomes_us: Durations,
    /// The violations, by seed.
    pub violations: BTreeMap<u64, Violation>,
}

impl Summary {
    /// Adds the report of a run.
    pub fn add(&mut self, report: RunReport) {
        self.runs += 1;
        self.time = self.time + report.time;
        self.events += report.events;
        self.entries += report.entries;
        self.resolved += report.resolved;
        for (what, count) in report.counts {
            *self.counts.entry(what).or_default() += count;
        }
        self.failovers_us.0.extend(report.failovers_us);
        self.elections_us.0.extend(report.elections_us);
        self.recoveries_us.0.extend(report.recoveries_us);
        self.clock_errors_us.0.extend(report.clock_errors_us);
        self.outcomes_us.0.extend(report.waits.outcome.0);
        if let Some(violation) = report.violation {
            self.violations.insert(report.seed, violation);
        }
    }
}

impl fmt::Display for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let seconds = self.time.as_secs_f64();
        writeln!(
            f,
            "{} runs, {seconds:.0} virtual seconds, {} events",
            self.runs, self.events
        )?;
        let counts = self.counts.iter();
        let counts: Vec<_> = counts
            .map(|(what, count)| format!("{what} {count}"))
            .collect();
        writeln!(f, "{}", counts.join(", "))?;
        writeln!(
            f,
            "{} entries committed, {} proposals decided",
            self.entries, self.resolved
        )?;
        writeln!(f, "failover: {}", self.failovers_us)?;
        writeln!(f, "undisturbed part of failover: {}", self.elections_us)?;
        writeln!(f, "recovery from a partition: {}", self.recoveries_us)?;
        writeln!(f, "player clock error: {}", self.clock_errors_us)?;
        if !self.outcomes_us.0.is_empty() {
            writeln!(
                f,
                "outcome of a transaction between rooms: {}",
                self.outcomes_us
            )?;
        }
        write!(f, "{} violations", self.violations.len())
    }
}

/// Durations in microseconds, for percentiles.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Durations(pub Vec<u64>);

impl Durations {
    /// Returns the given percentile of the durations.
    #[must_use]
    pub fn percentile(&self, percent: usize) -> u64 {
        let mut sorted = self.0.clone();
        sorted.sort_unstable();
        let index = (sorted.len() * percent).div_ceil(100).max(1) - 1;
        sorted.get(index).copied().unwrap_or(0)
    }

    fn mean(&self) -> u64 {
        self.0.iter().sum::<u64>() / self.0.len().max(1) as u64
    }
}

impl fmt::Display for Durations {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let millis = |micros: u64| format!("{}.{:02}", micros / 1_000, micros % 1_000 / 10);
        write!(
            f,
            "n {}, mean {} ms, p50 {} ms, p99 {} ms, max {} ms",
            self.0.len(),
            millis(self.mean()),
            millis(self.percentile(50)),
            millis(self.percentile(99)),
            millis(self.percentile(100)),
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn percentiles_are_actual_samples_and_the_100th_is_the_maximum() {
        let durations = Durations((1..=200).rev().collect());
        let found = [1, 50, 99, 100].map(|percent| durations.percentile(percent));
        assert_eq!(found, [2, 100, 198, 200]);
        assert_eq!(Durations::default().percentile(99), 0);
    }
}
