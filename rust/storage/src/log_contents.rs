//! Reads a log.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
    sync::Arc,
};

use synced_protocol::{
    bytes_io::Reader,
    id::GroupId,
    store::{RaftEntry, StoredGroup},
};

use crate::{
    codec::{read_groups, read_write},
    disk::{numbered_files, read},
    error::{StorageError, StorageResult},
    group_state::GroupState,
    log::LOG,
    record::Records,
    snapshot_file::read_snapshot,
};

/// A run of consecutive records, and the state of the groups after the last one.
#[derive(Debug)]
pub(crate) struct LogContents {
    groups: BTreeMap<GroupId, ReadGroup>,
    /// The numbers of the first and last record.
    first: u64,
    last: u64,
    /// The file and offset at which the records end.
    end: (PathBuf, usize),
}

/// A group's state, and the suffix of its entries that was read.
#[derive(Debug, Default)]
struct ReadGroup {
    state: GroupState,
    entries: Vec<RaftEntry>,
}

impl LogContents {
    /// Reads a log that must contain all records up to number `acknowledged`. Later records may be
    /// truncated.
    pub(crate) fn read(folder: &Path, acknowledged: u64) -> StorageResult<Self> {
        let mut parts = Self::parts(folder)?;
        let newest = parts.pop().ok_or_else(|| missing(folder))?;
        let is_complete = newest.is_complete();
        if is_complete && newest.last >= acknowledged {
            return Ok(newest);
        }
        // If the newest part is incomplete, the corruption is at the end of the previous part.
        let ended = if is_complete { None } else { parts.pop() };
        Err(ended.unwrap_or(newest).damage())
    }

    /// Reads the part of a log that survived a power loss, which includes everything that was
    /// synced.
    pub(crate) fn salvage(folder: &Path) -> StorageResult<Self> {
        let mut parts = Self::parts(folder)?;
        let complete = parts.iter().rposition(Self::is_complete);
        Ok(parts.swap_remove(complete.ok_or_else(|| missing(folder))?))
    }

    /// Reads all segments. Missing records split the log into several parts.
    fn parts(folder: &Path) -> StorageResult<Vec<Self>> {
        let mut parts: Vec<Self> = Vec::new();
        for (segment, path) in numbered_files(folder, LOG)? {
            let before = parts.pop_if(|log| log.last.checked_add(1) == Some(segment));
            let mut log = before.unwrap_or_else(|| Self {
                groups: BTreeMap::new(),
                first: segment,
                last: segment.saturating_sub(1),
                end: (PathBuf::new(), 0),
            });
            log.read_segment(segment, path)?;
            parts.push(log);
        }
        Ok(parts)
    }

    fn read_segment(&mut self, segment: u64, path: PathBuf) -> StorageResult<()> {
        let bytes = read(&path)?;
        let mut records = Records::of(&bytes);
        self.end = (path, 0);
        while let Some((number, record)) = records.next()
            && number == self.last + 1
        {
            let applied = self.apply(segment, record);
            applied.map_err(|what| {
                let what = format!("the record at offset {}: {what}", self.end.1);
                StorageError::corrupt(&self.end.0, what)
            })?;
            self.last = number;
            self.end.1 = records.offset();
        }
        Ok(())
    }

    fn apply(&mut self, segment: u64, record: &[u8]) -> Result<(), String> {
        let mut reader = Reader::new(record);
        if self.last + 1 == segment {
            let states = read_groups(&mut reader).map_err(|error| error.to_string())?;
            self.begin_segment(states);
        }
        while !reader.rest().is_empty() {
            let write = read_write(&mut reader).map_err(|error| error.to_string())?;
            let (group, hard_state, entries) = write;
            let group = self.groups.entry(group).or_default();
            group.state.set_hard_state(hard_state);
            group.append(entries, segment)?;
        }
        Ok(())
    }

    fn begin_segment(&mut self, states: BTreeMap<GroupId, GroupState>) {
        let mut before = std::mem::take(&mut self.groups);
        for (id, state) in states {
            let mut group = before.remove(&id).unwrap_or_default();
            group.continue_as(state);
            self.groups.insert(id, group);
        }
    }

    /// Whether every group has all of its entries. False if a required earlier segment is missing.
    fn is_complete(&self) -> bool {
        self.first <= self.last && self.groups.values().all(ReadGroup::is_complete)
    }

    /// The error for records that are missing after this part.
    fn damage(&self) -> StorageError {
        let (file, offset) = &self.end;
        let what = format!(
            "the record at offset {offset} is truncated or corrupt, or another log segment ({LOG}<number>) is missing"
        );
        StorageError::corrupt(file, what)
    }

    /// The state and the content of each group.
    pub(crate) fn into_groups(
        self,
        folder: &Path,
    ) -> StorageResult<(BTreeMap<GroupId, GroupState>, Vec<StoredGroup>)> {
        let (mut states, mut stored) = (BTreeMap::new(), Vec::new());
        for (group, ReadGroup { state, entries }) in self.groups {
            stored.push(StoredGroup {
                group,
                hard_state: state.hard_state(),
                snapshot: Arc::new(read_snapshot(folder, state.snapshot())?),
                entries,
                is_unloaded: false,
            });
            states.insert(group, state);
        }
        Ok((states, stored))
    }

    pub(crate) const fn last(&self) -> u64 {
        self.last
    }
}

impl ReadGroup {
    /// Applies the group's state from the start of a segment.
    fn continue_as(&mut self, state: GroupState) {
        let (covered, last) = (state.snapshot().index, state.last());
        self.state.keep(state.snapshot(), last);
        self.state.set_hard_state(state.hard_state());
        self.entries
            .retain(|entry| covered < entry.index && entry.index <= last);
    }

    fn append(&mut self, entries: Vec<RaftEntry>, segment: u64) -> Result<(), String> {
        self.state.append(&entries, segment)?;
        if let Some(first) = entries.first() {
            let kept = self
                .entries
                .partition_point(|entry| entry.index < first.index);
            self.entries.truncate(kept);
        }
        self.entries.extend(entries);
        Ok(())
    }

    fn is_complete(&self) -> bool {
        let covered = self.state.snapshot().index.0;
        self.entries.len() as u64 == self.state.last().0.saturating_sub(covered)
    }
}

fn missing(folder: &Path) -> StorageError {
    let what = format!("the log ({LOG}<number>) is missing or truncated");
    StorageError::corrupt(folder, what)
}
