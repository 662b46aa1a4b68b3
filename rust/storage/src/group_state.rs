//! The in-memory state of each group: everything except the contents of its snapshot file.

use std::{collections::VecDeque, sync::Arc};

use synced_protocol::{
    id::{GroupId, LogIndex, Term},
    store::{HardState, LogSnapshot, Members, RaftEntry, StoredGroup},
};

/// A group's snapshot metadata, and the place of its contents.
#[derive(Debug, Default, Clone)]
pub(crate) struct SnapshotRef {
    pub(crate) index: LogIndex,
    pub(crate) term: Term,
    pub(crate) place: Place,
}

/// Where the contents of a snapshot are stored.
#[derive(Debug, Clone)]
pub(crate) enum Place {
    /// In the snapshot file with this number.
    File(u64),
    /// In the log. The snapshot has no parts, and its members have no addresses.
    Inline(Box<Members>),
}

impl Default for Place {
    fn default() -> Self {
        Self::File(0)
    }
}

impl SnapshotRef {
    pub(crate) const fn new(snapshot: &LogSnapshot, place: Place) -> Self {
        Self {
            index: snapshot.index,
            term: snapshot.term,
            place,
        }
    }

    /// The number of the snapshot's file, if it has one.
    pub(crate) const fn file(&self) -> Option<u64> {
        match self.place {
            Place::File(file) => Some(file),
            Place::Inline(_) => None,
        }
    }
}

/// A group's hard state, snapshot metadata and log.
#[derive(Debug, Default, Clone)]
pub(crate) struct GroupState {
    hard_state: HardState,
    snapshot: SnapshotRef,
    /// The index of the last entry, or the snapshot's index if there are no entries.
    last: LogIndex,
    is_unloaded: bool,
    /// The entries up to `last`, each with the number of its segment. They share their data with
    /// Raft's log. While a log is read, the first entries may be missing.
    entries: VecDeque<(RaftEntry, u64)>,
    /// The size of the entries' data.
    bytes: usize,
}

impl GroupState {
    /// The first segment that holds an entry of the log.
    pub(crate) fn first_segment(&self) -> Option<u64> {
        self.entries.front().map(|(_, segment)| *segment)
    }

    /// Whether the log contains a snapshot's last entry, so that the snapshot only compacts the
    /// log.
    pub(crate) fn has_last_of(&self, index: LogIndex, term: Term) -> bool {
        let found = self
            .entries
            .binary_search_by_key(&index, |(entry, _)| entry.index);
        (index, term) == (self.snapshot.index, self.snapshot.term)
            || found.is_ok_and(|found| self.entries[found].0.term == term)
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
        let is_kept = self.has_last_of(index, snapshot.term);
        self.keep(snapshot, if is_kept { self.last } else { index });
        Ok(())
    }

    /// Keeps the entries between a snapshot and `last`.
    pub(crate) fn keep(&mut self, snapshot: SnapshotRef, last: LogIndex) {
        let covered = self
            .entries
            .partition_point(|(entry, _)| entry.index <= snapshot.index);
        self.bytes -= data_bytes(self.entries.drain(..covered));
        self.snapshot = snapshot;
        self.truncate(last);
        if covered > 0 {
            // The longest log ever would otherwise keep its slots for good.
            self.entries.shrink_to_fit();
        }
        self.release_memory();
    }

    fn truncate(&mut self, last: LogIndex) {
        if self
            .entries
            .back()
            .is_some_and(|(entry, _)| entry.index > last)
        {
            let kept = self
                .entries
                .partition_point(|(entry, _)| entry.index <= last);
            self.bytes -= data_bytes(self.entries.drain(kept..));
        }
        self.last = last;
    }

    fn release_memory(&mut self) {
        if self.is_unloaded() {
            self.entries = VecDeque::new();
        }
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
        self.truncate(LogIndex(first.index.0 - 1));
        entries
            .iter()
            .try_for_each(|entry| self.push(entry, segment))
    }

    fn push(&mut self, entry: &RaftEntry, segment: u64) -> Result<(), String> {
        let term_before = self
            .entries
            .back()
            .map_or(self.snapshot.term, |(before, _)| before.term);
        if entry.index != self.last.next() || entry.term < term_before {
            return Err(format!(
                "an entry at {} of {} cannot follow one at {} of {term_before}",
                entry.index, entry.term, self.last
            ));
        }
        self.entries.push_back((entry.clone(), segment));
        self.bytes += entry.data.len();
        self.last = entry.index;
        Ok(())
    }

    /// Records that all entries are written again, to `segment`.
    pub(crate) fn move_to(&mut self, segment: u64) {
        for (_, written) in &mut self.entries {
            *written = segment;
        }
    }

    pub(crate) fn entries(&self) -> impl ExactSizeIterator<Item = &RaftEntry> {
        self.entries.iter().map(|(entry, _)| entry)
    }

    /// The size of the entries' data, in bytes.
    pub(crate) const fn bytes(&self) -> usize {
        self.bytes
    }

    /// Whether no entry is missing.
    pub(crate) fn is_complete(&self) -> bool {
        self.entries.len() as u64 == self.last.0.saturating_sub(self.snapshot.index.0)
    }

    /// The group with the given snapshot, and the entries that follow it.
    pub(crate) fn stored(&self, group: GroupId, snapshot: Arc<LogSnapshot>) -> StoredGroup {
        let entries = self
            .entries()
            .filter(|entry| entry.index > snapshot.index)
            .cloned()
            .collect();
        StoredGroup {
            group,
            hard_state: self.hard_state,
            snapshot,
            entries,
            is_unloaded: false,
        }
    }

    /// Whether the group is flagged as unloaded, and its snapshot covers its log. The flag is set
    /// while that snapshot is still being written.
    pub(crate) fn is_unloaded(&self) -> bool {
        self.is_unloaded && self.last == self.snapshot.index
    }

    pub(crate) const fn unloaded_flag(&self) -> bool {
        self.is_unloaded
    }

    pub(crate) fn set_unloaded_flag(&mut self, is_unloaded: bool) {
        self.is_unloaded = is_unloaded;
        self.release_memory();
    }

    pub(crate) const fn snapshot(&self) -> &SnapshotRef {
        &self.snapshot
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

fn data_bytes(entries: impl Iterator<Item = (RaftEntry, u64)>) -> usize {
    entries.map(|(entry, _)| entry.data.len()).sum()
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use synced_protocol::store::EntryKind;

    use super::*;

    fn snapshot(index: u64, term: u64) -> SnapshotRef {
        SnapshotRef {
            place: Place::File(0),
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
        assert!(log.is_complete());
        let terms = log.entries().map(|entry| entry.term.0);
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
            log.take_snapshot(other.clone()).unwrap();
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

    #[test]
    fn a_snapshot_frees_the_slots_of_the_entries_that_it_covers() {
        let mut log = GroupState::default();
        log.append(&entries(1, &[1; 1_000]), 1).unwrap();
        log.take_snapshot(snapshot(990, 1)).unwrap();
        assert!(log.entries.capacity() < 100);
    }
}
