//! The Raft log in memory, as raft-rs's [`Storage`].
//!
//! The log holds every entry that is on disk. It also retains some entries that the snapshot
//! covers, so that slightly lagging followers do not need a snapshot.

use std::{cell::Cell, collections::VecDeque, sync::Arc};

use bytes::Bytes;
use raft::{
    Error, GetEntriesContext, RaftState, Result, Storage, StorageError,
    eraftpb::{ConfState, Entry, EntryType, HardState, Snapshot},
};
use synced_protocol::{
    id::ReplicaId,
    store::{LogSnapshot, Members},
};

use crate::members::contains;

/// The approximate memory overhead of an entry, in bytes.
const ENTRY_OVERHEAD_BYTES: usize = 128;

/// The factor by which retention of compacted entries grows while a follower still needs them.
const LAG_FACTOR: usize = 4;

/// The log of one group.
#[derive(Debug)]
pub(crate) struct RaftLog {
    /// The consecutive entries after `start`.
    entries: VecDeque<Entry>,
    /// The index and term of the entry that precedes `entries`. The index never exceeds the
    /// snapshot's index.
    start: (u64, u64),
    snapshot: Arc<LogSnapshot>,
    hard_state: HardState,
    bytes: usize,
    /// Bytes of the entries after the snapshot.
    bytes_since_snapshot: usize,
    /// Whether a follower needs a newer snapshot.
    snapshot_requested: Cell<bool>,
}

fn size(entry: &Entry) -> usize {
    entry.data.len() + entry.context.len() + ENTRY_OVERHEAD_BYTES
}

impl RaftLog {
    /// Starts with a snapshot and the entries after it.
    pub(crate) fn new(
        snapshot: Arc<LogSnapshot>,
        entries: Vec<Entry>,
        hard_state: HardState,
    ) -> Self {
        let bytes = entries.iter().map(size).sum();
        Self {
            entries: entries.into(),
            start: (snapshot.index.0, snapshot.term.0),
            snapshot,
            hard_state,
            bytes,
            bytes_since_snapshot: bytes,
            snapshot_requested: Cell::new(false),
        }
    }

    pub(crate) const fn snapshot(&self) -> &Arc<LogSnapshot> {
        &self.snapshot
    }

    /// Bytes of the entries after the snapshot.
    pub(crate) const fn bytes_since_snapshot(&self) -> usize {
        self.bytes_since_snapshot
    }

    /// Whether a follower has needed a newer snapshot since the last call.
    pub(crate) fn take_snapshot_request(&self) -> bool {
        self.snapshot_requested.take()
    }

    fn last(&self) -> u64 {
        self.start.0 + self.entries.len() as u64
    }

    fn at(&self, index: u64) -> Option<&Entry> {
        let position = index.checked_sub(self.start.0 + 1)?;
        self.entries.get(usize::try_from(position).ok()?)
    }

    /// Returns the term of an entry in the log, or of the entry just before the log.
    pub(crate) fn term_of(&self, index: u64) -> Option<u64> {
        if index == self.start.0 {
            return Some(self.start.1);
        }
        self.at(index).map(|entry| entry.term)
    }

    /// Returns the index and the data of each later entry that has data for the state machine.
    pub(crate) fn data_after(&self, index: u64) -> impl Iterator<Item = (u64, &[u8])> {
        let entries = self
            .entries
            .iter()
            .skip(index.saturating_sub(self.start.0) as usize);
        entries
            .filter(|entry| !entry.data.is_empty())
            .map(|entry| (entry.index, &entry.data[..]))
    }

    /// Advances `index` past entries that have no data for the state machine, up to `last`.
    pub(crate) fn skip_without_data(&self, index: u64, last: u64) -> u64 {
        let has_data = |entry: &Entry| {
            entry.get_entry_type() == EntryType::EntryNormal && !entry.data.is_empty()
        };
        // Entries that the snapshot covers may have been compacted.
        let from = index.max(self.snapshot.index.0);
        let mut after = from + 1..=last;
        let next = after.find(|index| self.at(*index).is_none_or(has_data));
        next.map_or(from.max(last), |next| next - 1)
    }

    /// Appends consecutive entries and drops any existing ones from the first new index on. Returns
    /// how many bytes are new.
    pub(crate) fn append(&mut self, entries: &[Entry]) -> usize {
        let Some(first) = entries.first() else {
            return 0;
        };
        while self.last() >= first.index && !self.entries.is_empty() {
            self.drop_last();
        }
        let before = self.entries.len();
        self.entries.extend(entries.iter().map(retained));
        let bytes = self.entries.range(before..).map(size).sum();
        self.bytes += bytes;
        self.bytes_since_snapshot += bytes;
        bytes
    }

    /// Returns the last `count` entries, in order.
    pub(crate) fn newest(&self, count: usize) -> impl Iterator<Item = &Entry> {
        self.entries
            .range(self.entries.len().saturating_sub(count)..)
    }

    fn drop_last(&mut self) {
        if let Some(entry) = self.entries.pop_back() {
            let size = size(&entry);
            self.bytes = self.bytes.saturating_sub(size);
            self.bytes_since_snapshot = self.bytes_since_snapshot.saturating_sub(size);
        }
    }

    /// Replaces the whole log by a snapshot from the leader.
    pub(crate) fn restore(&mut self, snapshot: Arc<LogSnapshot>) {
        *self = Self::new(snapshot, Vec::new(), std::mem::take(&mut self.hard_state));
    }

    /// Sets a local snapshot. The entries that it covers stay until they are trimmed.
    pub(crate) fn compact(&mut self, snapshot: Arc<LogSnapshot>) {
        let covered = snapshot.index.0;
        self.snapshot = snapshot;
        self.snapshot_requested.set(false);
        let since_snapshot = self
            .entries
            .iter()
            .rev()
            .take_while(|entry| entry.index > covered);
        self.bytes_since_snapshot = since_snapshot.map(size).sum();
        // A burst of small entries would otherwise keep its slots for good.
        self.entries.shrink_to(2 * self.entries.len());
    }

    /// Whether the log is larger than `kept_max` bytes, and has entries that the snapshot covers.
    pub(crate) fn has_surplus(&self, kept_max: usize) -> bool {
        self.bytes > kept_max && self.start.0 < self.snapshot.index.0
    }

    /// Drops covered entries until the log has `kept_max` bytes. Entries after `min_matched`, which
    /// a follower needs, stay up to [`LAG_FACTOR`] times that size.
    pub(crate) fn trim(&mut self, kept_max: usize, min_matched: u64) {
        let lagging_max = kept_max.saturating_mul(LAG_FACTOR);
        while self.has_surplus(kept_max)
            && (self.start.0 < min_matched || self.bytes - self.bytes_since_snapshot > lagging_max)
        {
            self.drop_first();
        }
    }

    /// Drops all entries that the snapshot covers, and frees their memory.
    pub(crate) fn drop_covered(&mut self) {
        while self.start.0 < self.snapshot.index.0 && !self.entries.is_empty() {
            self.drop_first();
        }
        self.entries.shrink_to_fit();
    }

    fn drop_first(&mut self) {
        if let Some(entry) = self.entries.pop_front() {
            self.bytes = self.bytes.saturating_sub(size(&entry));
            self.start = (entry.index, entry.term);
        }
    }
}

/// The `data` of a membership change is left out, because only the raft-rs codec needs it.
fn retained(entry: &Entry) -> Entry {
    let mut entry = entry.clone();
    if entry.get_entry_type() != EntryType::EntryNormal {
        entry.data = Bytes::new();
    }
    entry
}

/// Converts members for raft-rs.
pub(crate) fn conf_state(members: &Members) -> ConfState {
    let list = |replicas: &[ReplicaId]| replicas.iter().map(|replica| replica.0).collect();
    ConfState {
        voters: list(&members.voters),
        voters_outgoing: list(&members.outgoing),
        learners: list(&members.learners),
        learners_next: list(&members.learners_next),
        auto_leave: members.auto_leave,
        ..ConfState::default()
    }
}

/// Returns a snapshot's metadata for raft-rs.
pub(crate) fn snapshot_metadata(snapshot: &LogSnapshot) -> Snapshot {
    let mut out = Snapshot::default();
    let metadata = out.mut_metadata();
    metadata.index = snapshot.index.0;
    metadata.term = snapshot.term.0;
    metadata.set_conf_state(conf_state(&snapshot.members));
    out
}

impl Storage for RaftLog {
    fn initial_state(&self) -> Result<RaftState> {
        Ok(RaftState::new(
            self.hard_state.clone(),
            conf_state(&self.snapshot.members),
        ))
    }

    fn entries(
        &self,
        low: u64,
        high: u64,
        max_size: impl Into<Option<u64>>,
        _context: GetEntriesContext,
    ) -> Result<Vec<Entry>> {
        if low <= self.start.0 {
            return Err(Error::Store(StorageError::Compacted));
        }
        if high > self.last() + 1 {
            return Err(Error::Store(StorageError::Unavailable));
        }
        let limit = max_size.into().unwrap_or(u64::MAX);
        let mut bytes = 0_u64;
        let fits = |entry: &&Entry| {
            let first = bytes == 0;
            bytes += size(entry) as u64;
            first || bytes <= limit
        };
        let skipped = (low - self.start.0 - 1) as usize;
        let entries = self
            .entries
            .iter()
            .skip(skipped)
            .take((high - low) as usize);
        Ok(entries.take_while(fits).cloned().collect())
    }

    fn term(&self, index: u64) -> Result<u64> {
        let error = if index < self.start.0 {
            StorageError::Compacted
        } else {
            StorageError::Unavailable
        };
        self.term_of(index).ok_or(Error::Store(error))
    }

    fn first_index(&self) -> Result<u64> {
        Ok(self.start.0 + 1)
    }

    fn last_index(&self) -> Result<u64> {
        Ok(self.last())
    }

    fn snapshot(&self, request_index: u64, to: u64) -> Result<Snapshot> {
        let known = contains(&self.snapshot.members, ReplicaId(to));
        if known && self.snapshot.index.0 >= request_index.max(1) {
            return Ok(snapshot_metadata(&self.snapshot));
        }
        self.snapshot_requested.set(true);
        Err(Error::Store(StorageError::SnapshotTemporarilyUnavailable))
    }
}

#[cfg(test)]
mod tests {
    use synced_protocol::id::{LogIndex, Term};

    use super::*;

    const ENTRY_BYTES: usize = 1_000;
    const KEPT: usize = 10 * ENTRY_BYTES;

    fn snapshot(index: u64) -> Arc<LogSnapshot> {
        Arc::new(LogSnapshot {
            index: LogIndex(index),
            term: Term(1),
            members: Members::default(),
            parts: Vec::new(),
        })
    }

    /// Returns a log with entries up to `last`, which are slices of `frame`.
    fn log(last: u64, frame: &Bytes) -> RaftLog {
        let mut log = RaftLog::new(snapshot(0), Vec::new(), HardState::default());
        for index in 1..=last {
            log.append(&[Entry {
                index,
                term: 1,
                data: frame.slice(..ENTRY_BYTES - ENTRY_OVERHEAD_BYTES),
                ..Entry::default()
            }]);
        }
        log
    }

    #[test]
    fn an_entry_counts_with_its_data_and_its_overhead() {
        let frame = Bytes::from(vec![1; 4 * ENTRY_BYTES]);
        assert_eq!(log(1, &frame).bytes, ENTRY_BYTES);
    }

    #[test]
    fn covered_entries_make_room_for_newer_ones_unless_a_follower_needs_them() {
        let frame = Bytes::from(vec![1; ENTRY_BYTES]);
        let first_kept = |last: u64, min_matched: u64| {
            let mut log = log(last, &frame);
            log.compact(snapshot(100));
            log.trim(KEPT, min_matched);
            log.first_index().unwrap()
        };
        assert_eq!(first_kept(100, u64::MAX), 91);
        assert_eq!(first_kept(106, u64::MAX), 97);
        assert_eq!(first_kept(115, u64::MAX), 101);
        assert_eq!(first_kept(115, 80), 81);
        assert_eq!(first_kept(115, 0), 61);
    }

    #[test]
    fn a_later_snapshot_frees_the_slots_of_a_burst() {
        let mut log = log(1_000, &Bytes::from(vec![1; ENTRY_BYTES]));
        for index in [995, 1_000] {
            log.compact(snapshot(index));
            log.trim(KEPT, u64::MAX);
        }
        assert!(log.entries.capacity() < 100);
    }
}
