//! The in-memory state of each group: everything except the contents of its entries and snapshot.

use serde::{Deserialize, Serialize};
use synced_protocol::{
    id::{GroupId, LogIndex, Term},
    store::{HardState, LogSnapshot, RaftEntry},
};

/// A group's snapshot metadata, and the number of the file that holds its contents.
#[derive(Debug, Default, Clone, Copy, Serialize, Deserialize)]
pub(crate) struct SnapshotRef {
    pub(crate) group: GroupId,
    pub(crate) file: u64,
    pub(crate) index: LogIndex,
    pub(crate) term: Term,
}

/// A group's hard state and log metadata.
#[derive(Debug, Default, Clone, Serialize, Deserialize)]
pub(crate) struct GroupState {
    hard_state: HardState,
    snapshot: SnapshotRef,
    /// The index of the last entry, or the snapshot's index if there are no entries.
    last: LogIndex,
    /// The entries after the snapshot, in order.
    #[serde(skip)]
    runs: Vec<Run>,
}

/// Consecutive entries of one term in one segment.
#[derive(Debug, Clone, Copy)]
struct Run {
    first: LogIndex,
    term: Term,
    segment: u64,
}

impl SnapshotRef {
    pub(crate) const fn new(group: GroupId, file: u64, snapshot: &LogSnapshot) -> Self {
        Self {
            group,
            file,
            index: snapshot.index,
            term: snapshot.term,
        }
    }
}

impl GroupState {
    /// The first segment that holds an entry of the log.
    pub(crate) fn first_segment(&self) -> Option<u64> {
        self.runs.first().map(|run| run.segment)
    }

    /// Whether the log contains the snapshot's last entry, so that the snapshot only compacts the
    /// log.
    pub(crate) fn has_last_of(&self, snapshot: SnapshotRef) -> bool {
        let is_same = (snapshot.index, snapshot.term) == (self.snapshot.index, self.snapshot.term);
        let run = self.run_of(snapshot.index);
        is_same || run.is_some_and(|run| run.term == snapshot.term)
    }

    /// Replaces the snapshot. Later entries are kept only if the log contains the snapshot's last
    /// entry. Otherwise the histories differ (Raft paper, figure 13, steps 6 and 7).
    pub(crate) fn take_snapshot(&mut self, snapshot: SnapshotRef) -> Result<(), String> {
        let (index, before) = (snapshot.index, self.snapshot.index);
        if index < before {
            return Err(format!(
                "a snapshot at {index} is older than the one at {before}"
            ));
        }
        let is_kept = self.has_last_of(snapshot);
        self.keep(snapshot, if is_kept { self.last } else { index });
        Ok(())
    }

    /// Keeps the entries between a snapshot and `last`.
    pub(crate) fn keep(&mut self, snapshot: SnapshotRef, last: LogIndex) {
        let first = snapshot.index.next();
        let cut = self.run_of(first).map(|run| Run { first, ..run });
        self.runs.retain(|run| run.first > first);
        self.runs.splice(..0, cut);
        self.runs.retain(|run| run.first <= last);
        self.snapshot = snapshot;
        self.last = last;
    }

    /// Records entries that are written to `segment`, replacing any existing entries from the first
    /// one's index onward. Returns an error if they do not continue the log.
    pub(crate) fn append(&mut self, entries: &[RaftEntry], segment: u64) -> Result<(), String> {
        let Some(first) = entries.first() else {
            return Ok(());
        };
        if first.index <= self.snapshot.index || first.index > self.last.next() {
            return Err(format!(
                "an entry at {} cannot follow a log from {} to {}",
                first.index,
                self.snapshot.index.next(),
                self.last
            ));
        }
        self.runs.retain(|run| run.first < first.index);
        self.last = LogIndex(first.index.0 - 1);
        entries
            .iter()
            .try_for_each(|entry| self.push(entry, segment))
    }

    fn push(&mut self, entry: &RaftEntry, segment: u64) -> Result<(), String> {
        let run = self.runs.last();
        let term_before = run.map_or(self.snapshot.term, |run| run.term);
        if entry.index != self.last.next() || entry.term < term_before {
            return Err(format!(
                "an entry at {} of {} cannot follow one at {} of {term_before}",
                entry.index, entry.term, self.last
            ));
        }
        if run.is_none_or(|run| (run.term, run.segment) != (entry.term, segment)) {
            self.runs.push(Run {
                first: entry.index,
                term: entry.term,
                segment,
            });
        }
        self.last = entry.index;
        Ok(())
    }

    fn run_of(&self, index: LogIndex) -> Option<Run> {
        let mut runs = self.runs.iter().rev().filter(|_| index <= self.last);
        runs.find(|run| run.first <= index).copied()
    }

    pub(crate) const fn snapshot(&self) -> SnapshotRef {
        self.snapshot
    }

    pub(crate) const fn last(&self) -> LogIndex {
        self.last
    }

    pub(crate) const fn hard_state(&self) -> HardState {
        self.hard_state
    }

    pub(crate) const fn set_hard_state(&mut self, hard_state: HardState) {
        self.hard_state = hard_state;
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use synced_protocol::store::EntryKind;

    use super::*;

    fn snapshot(index: u64, term: u64) -> SnapshotRef {
        SnapshotRef {
            group: GroupId(0),
            file: 0,
            index: LogIndex(index),
            term: Term(term),
        }
    }

    fn entries(first: u64, terms: &[u64]) -> Vec<RaftEntry> {
        let entry = |(index, term): (u64, &u64)| RaftEntry {
            index: LogIndex(index),
            term: Term(*term),
            kind: EntryKind::Normal,
            data: Bytes::new(),
        };
        (first..).zip(terms).map(entry).collect()
    }

    /// A log with entries 1 to 6, in terms 1, 1, 2, 2, 4, 4. The last three are in a second
    /// segment.
    fn log() -> GroupState {
        let mut log = GroupState::default();
        log.append(&entries(1, &[1, 1, 2]), 1).unwrap();
        log.append(&entries(4, &[2, 4, 4]), 9).unwrap();
        log
    }

    /// The entries' terms, and the first segment that they need.
    fn summary(log: &GroupState) -> (Vec<u64>, Option<u64>) {
        let indices = log.snapshot.index.0 + 1..=log.last.0;
        let terms = indices.map(|index| log.run_of(LogIndex(index)).unwrap().term.0);
        (terms.collect(), log.first_segment())
    }

    #[test]
    fn an_entry_replaces_all_entries_from_its_index() {
        let mut log = log();
        log.append(&entries(3, &[3, 5]), 9).unwrap();
        assert_eq!(summary(&log), (vec![1, 1, 3, 5], Some(1)));
        log.append(&entries(1, &[6]), 12).unwrap();
        assert_eq!(summary(&log), (vec![6], Some(12)));
    }

    #[test]
    fn a_matching_snapshot_keeps_later_entries() {
        let mut log = log();
        for _ in 0..2 {
            log.take_snapshot(snapshot(2, 1)).unwrap();
            assert_eq!(summary(&log), (vec![2, 2, 4, 4], Some(1)));
        }
        log.take_snapshot(snapshot(3, 2)).unwrap();
        assert_eq!(summary(&log), (vec![2, 4, 4], Some(9)));
        log.take_snapshot(snapshot(6, 4)).unwrap();
        assert_eq!(summary(&log), (vec![], None));
    }

    #[test]
    fn a_conflicting_snapshot_discards_all_entries() {
        for other in [snapshot(3, 3), snapshot(20, 5)] {
            let mut log = log();
            log.take_snapshot(other).unwrap();
            assert_eq!(summary(&log), (vec![], None));
            log.append(&entries(other.index.0 + 1, &[5]), 9).unwrap();
        }
    }

    #[test]
    fn entries_that_do_not_continue_the_log_are_refused() {
        let mut compacted = log();
        compacted.take_snapshot(snapshot(3, 2)).unwrap();
        for (what, wrong) in [
            ("a gap", entries(8, &[4])),
            ("below the snapshot", entries(3, &[4])),
            ("an earlier term", entries(7, &[3])),
            ("a falling term", entries(7, &[6, 5])),
        ] {
            assert!(compacted.clone().append(&wrong, 9).is_err(), "{what}");
        }
        assert!(compacted.take_snapshot(snapshot(2, 1)).is_err());
    }
}
