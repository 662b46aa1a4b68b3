//! Reads a log.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
    sync::Arc,
};

use synced_protocol::{bytes_io::Reader, id::GroupId, store::StoredGroup};

use crate::{
    codec::{Operation, read_operation},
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
    groups: BTreeMap<GroupId, GroupState>,
    /// The numbers of the first and last record.
    first: u64,
    last: u64,
    /// The file and offset at which the records end.
    end: (PathBuf, usize),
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
        while !reader.rest().is_empty() {
            let (group, operation) =
                read_operation(&mut reader).map_err(|error| error.to_string())?;
            match operation {
                Operation::Write(hard_state, entries) => {
                    let state = self.groups.get_mut(&group);
                    let state = state.ok_or_else(|| format!("{group} does not exist"))?;
                    state.set_hard_state(hard_state);
                    state.append(&entries, segment)?;
                }
                Operation::State {
                    hard_state,
                    snapshot,
                    last,
                    is_unloaded,
                } => {
                    let state = self.groups.entry(group).or_default();
                    state.set_hard_state(hard_state);
                    state.keep(snapshot, last);
                    state.set_unloaded_flag(is_unloaded);
                }
                Operation::Remove => drop(self.groups.remove(&group)),
            }
        }
        Ok(())
    }

    /// Whether every group has all of its entries. False if a required earlier segment is missing.
    fn is_complete(&self) -> bool {
        self.first <= self.last && self.groups.values().all(GroupState::is_complete)
    }

    /// The error for records that are missing after this part.
    fn damage(&self) -> StorageError {
        let (file, offset) = &self.end;
        let what = format!(
            "the record at offset {offset} is truncated or corrupt, or another log segment \
             ({LOG}<number>) is missing"
        );
        StorageError::corrupt(file, what)
    }

    /// The content of each group. Unloaded groups are not read, and rooms that cannot be read are
    /// returned as unloaded: loading them reports the error.
    pub(crate) fn read_groups(&self, folder: &Path) -> StorageResult<Vec<StoredGroup>> {
        let read = |(&group, state): (&GroupId, &GroupState)| {
            let stored = if state.is_unloaded() {
                None
            } else {
                read_group(folder, group, state)?
            };
            let at = state.snapshot();
            Ok(stored.unwrap_or_else(|| {
                StoredGroup::unloaded(group, state.hard_state(), at.index, at.term)
            }))
        };
        self.groups.iter().map(read).collect()
    }

    /// The content of each group, even if it is unloaded, without the rooms that cannot be read.
    pub(crate) fn read_all_groups(&self, folder: &Path) -> StorageResult<Vec<StoredGroup>> {
        let groups = self
            .groups
            .iter()
            .map(|(group, state)| read_group(folder, *group, state));
        groups.filter_map(Result::transpose).collect()
    }

    pub(crate) fn into_states(self) -> BTreeMap<GroupId, GroupState> {
        self.groups
    }

    pub(crate) const fn last(&self) -> u64 {
        self.last
    }
}

fn missing(folder: &Path) -> StorageError {
    let what = format!("the log ({LOG}<number>) is missing or truncated");
    StorageError::corrupt(folder, what)
}

/// Returns `None` for a room that cannot be read.
fn read_group(
    folder: &Path,
    group: GroupId,
    state: &GroupState,
) -> StorageResult<Option<StoredGroup>> {
    match read_snapshot(folder, state.snapshot()) {
        Ok(snapshot) => Ok(Some(StoredGroup {
            is_unloaded: state.is_unloaded(),
            ..state.stored(group, Arc::new(snapshot))
        })),
        Err(_) if group >= GroupId::FIRST_ROOM => Ok(None),
        Err(error) => Err(error),
    }
}
