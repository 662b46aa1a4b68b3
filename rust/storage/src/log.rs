//! The log: the writes of all groups in order, in segments.
//!
//! A segment starts with a header, which is the state of every group. A segment can therefore be
//! deleted once no group has an entry in it or in an earlier one.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    fs, mem,
    path::{Path, PathBuf},
    sync::Arc,
};

use synced_protocol::{
    id::GroupId,
    store::{Lifecycle, StoreWrite},
};

use crate::{
    codec::{put_remove, put_state, put_write},
    disk::{during, numbered, numbered_files},
    error::{StorageError, StorageResult},
    group_state::{GroupState, SnapshotRef},
    log_file::LogFile,
    record::{WRITE_BYTES_MAX, put_record},
    snapshot_file::SNAPSHOT,
};

/// The prefix of a segment's file name, which ends with the number of its first record.
pub(crate) const LOG: &str = "log-";
/// The maximum capacity that the record buffer keeps between writes, in bytes.
const RECORD_BYTES_KEPT_MAX: usize = 1024 * 1024;
/// The size of the segments that are kept, in addition to twice the size of all entries. Older
/// entries are written again, so that a quiet group does not keep the busy groups' segments.
const SPARE_BYTES: u64 = 8 * 1024 * 1024;
/// The minimum size that a segment counts for, which limits the number of files.
const SEGMENT_COST_MIN: u64 = 32 * 1024;

#[derive(Debug)]
pub(crate) struct Log {
    folder: PathBuf,
    groups: BTreeMap<GroupId, GroupState>,
    /// The groups whose new snapshot takes effect with the next record.
    changed: Vec<GroupId>,
    /// The groups whose entries are to be written again, one with each record.
    outdated: Vec<GroupId>,
    /// The number of the newest segment.
    segment: u64,
    /// The size of the newest segment's header, in bytes.
    header_bytes: u64,
    file: Arc<LogFile>,
    /// The number and size of each earlier segment, oldest first.
    earlier: VecDeque<(u64, u64)>,
    /// Earlier segments that may not be synced yet.
    unsynced: Vec<Arc<LogFile>>,
    /// Files that can be deleted once the log is synced.
    obsolete: Vec<PathBuf>,
    /// The number of the last record.
    last: u64,
    /// A reusable buffer for encoding records.
    record: Vec<u8>,
}

/// The states of groups that a record contains.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum States {
    /// A segment begins with all of them, so that it can be read without earlier ones.
    All,
    Changed,
}

impl Log {
    /// Continues the log after record number `last`, in a new segment.
    pub(crate) fn begin(
        folder: &Path,
        groups: BTreeMap<GroupId, GroupState>,
        last: u64,
    ) -> StorageResult<Self> {
        let mut earlier = VecDeque::new();
        for (segment, path) in numbered_files(folder, LOG)? {
            if segment <= last {
                earlier.push_back((segment, during(fs::metadata(&path), "read", &path)?.len()));
            }
        }
        let used: BTreeSet<u64> = groups
            .values()
            .filter_map(|group| group.snapshot().file())
            .collect();
        let mut unused = numbered_files(folder, SNAPSHOT)?;
        unused.retain(|(file, _)| !used.contains(file));
        let mut log = Self {
            folder: folder.to_owned(),
            groups,
            changed: Vec::new(),
            outdated: Vec::new(),
            segment: last + 1,
            header_bytes: 0,
            file: Arc::new(LogFile::create(numbered(folder, LOG, last + 1))?),
            earlier,
            unsynced: Vec::new(),
            obsolete: unused.into_iter().map(|(_, path)| path).collect(),
            last,
            record: Vec::new(),
        };
        log.put(States::All, &[])?;
        log.review_segments();
        Ok(log)
    }

    /// The number of the last record.
    pub(crate) const fn last(&self) -> u64 {
        self.last
    }

    /// The newest segment.
    pub(crate) fn file(&self) -> Arc<LogFile> {
        Arc::clone(&self.file)
    }

    pub(crate) fn group(&self, group: GroupId) -> Option<&GroupState> {
        self.groups.get(&group)
    }

    /// Replaces a group's snapshot, or creates the group. Takes effect with the next record.
    pub(crate) fn take_snapshot(
        &mut self,
        group: GroupId,
        snapshot: SnapshotRef,
    ) -> StorageResult<()> {
        let replaced = self.group(group).and_then(|state| state.snapshot().file());
        let taken = self
            .groups
            .entry(group)
            .or_default()
            .take_snapshot(snapshot);
        taken.map_err(|what| StorageError::Refused { what })?;
        self.changed.push(group);
        self.discard_snapshot(replaced);
        Ok(())
    }

    /// Marks a snapshot file as obsolete.
    pub(crate) fn discard_snapshot(&mut self, file: Option<u64>) {
        self.obsolete
            .extend(file.map(|file| numbered(&self.folder, SNAPSHOT, file)));
    }

    /// Whether the next record should start a segment: it may make entries obsolete, and headers
    /// would still be at most half of the log.
    pub(crate) fn wants_segment(&self, writes: &[StoreWrite]) -> bool {
        let removes = |write: &StoreWrite| write.lifecycle == Some(Lifecycle::Remove);
        (!self.changed.is_empty() || writes.iter().any(removes))
            && self.file.len() >= 2 * self.header_bytes
    }

    /// Appends writes as one record, without syncing. On error, none of them takes effect.
    pub(crate) fn append(&mut self, writes: &[StoreWrite]) -> StorageResult<()> {
        self.put(States::Changed, writes)
    }

    /// Starts a new segment, and appends writes to it as one record.
    pub(crate) fn begin_segment(&mut self, writes: &[StoreWrite]) -> StorageResult<()> {
        self.earlier.push_back((self.segment, self.file.len()));
        self.segment = self.last + 1;
        let file = LogFile::create(numbered(&self.folder, LOG, self.segment))?;
        let before = mem::replace(&mut self.file, Arc::new(file));
        self.unsynced.retain(|file| !file.is_synced());
        self.unsynced.push(before);
        self.put(States::All, writes)?;
        self.review_segments();
        Ok(())
    }

    /// Writes all entries of the earlier segments again, so that those become obsolete.
    pub(crate) fn leave_earlier_segments(&mut self) -> StorageResult<()> {
        let groups = self.groups.iter();
        let outdated = groups.filter(|(_, state)| state.first_segment().is_some());
        self.outdated = outdated.map(|(group, _)| *group).collect();
        while !self.outdated.is_empty() {
            self.append(&[])?;
        }
        self.review_segments();
        Ok(())
    }

    /// Takes the files that can be deleted once the records up to now are synced.
    pub(crate) fn take_obsolete(&mut self) -> Vec<PathBuf> {
        mem::take(&mut self.obsolete)
    }

    /// Syncs all segments.
    pub(crate) fn sync(&mut self) -> StorageResult<()> {
        self.unsynced.iter().try_for_each(|file| file.sync())?;
        self.unsynced.clear();
        self.file.sync()
    }

    /// Finds the segments that are obsolete, and the groups that keep too many others.
    fn review_segments(&mut self) {
        let needed = self
            .groups
            .values()
            .filter_map(GroupState::first_segment)
            .min();
        let needed = needed.unwrap_or(self.segment);
        let unneeded = self
            .earlier
            .partition_point(|(segment, _)| *segment < needed);
        let unneeded = self.earlier.drain(..unneeded);
        self.obsolete
            .extend(unneeded.map(|(segment, _)| numbered(&self.folder, LOG, segment)));

        let entry_bytes: usize = self.groups.values().map(GroupState::bytes).sum();
        let mut kept = 0;
        let too_old = self.earlier.iter().rev().find(|(_, bytes)| {
            kept += SEGMENT_COST_MIN.max(*bytes);
            kept > SPARE_BYTES + 2 * entry_bytes as u64
        });
        self.outdated.clear();
        if let Some((too_old, _)) = too_old {
            let outdated = self
                .groups
                .iter()
                .filter(|(_, state)| state.first_segment().is_some_and(|first| first <= *too_old));
            self.outdated.extend(outdated.map(|(group, _)| *group));
        }
    }

    fn put(&mut self, states: States, writes: &[StoreWrite]) -> StorageResult<()> {
        let mut record = mem::take(&mut self.record);
        record.clear();
        put_record(&mut record, self.last + 1, |out| {
            self.put_states(out, states);
            self.put_outdated(out);
            writes
                .iter()
                .try_for_each(|write| self.put_write(out, write))
        })?;
        self.file.append(&record)?;
        self.last += 1;
        record.clear();
        record.shrink_to(RECORD_BYTES_KEPT_MAX);
        self.record = record;
        Ok(())
    }

    fn put_states(&mut self, out: &mut Vec<u8>, states: States) {
        if states == States::All {
            self.changed.clear();
            for (group, state) in &self.groups {
                put_state(out, *group, state);
            }
            self.header_bytes = out.len() as u64;
        }
        for group in self.changed.drain(..) {
            if let Some(state) = self.groups.get(&group) {
                put_state(out, group, state);
            }
        }
    }

    fn put_outdated(&mut self, out: &mut Vec<u8>) {
        if let Some(group) = self.outdated.pop()
            && let Some(state) = self.groups.get_mut(&group)
            && state.bytes() < WRITE_BYTES_MAX / 4
        {
            state.move_to(self.segment);
            put_write(out, group, &state.hard_state(), state.entries());
        }
    }

    fn put_write(&mut self, out: &mut Vec<u8>, write: &StoreWrite) -> Result<(), String> {
        let group = write.group;
        if write.lifecycle == Some(Lifecycle::Remove) {
            let removed = self.groups.remove(&group);
            self.discard_snapshot(removed.and_then(|state| state.snapshot().file()));
            put_remove(out, group);
            return Ok(());
        }
        let state = self.groups.get_mut(&group);
        let state = state.ok_or_else(|| format!("{group} does not exist"))?;
        state.append(&write.entries, self.segment)?;
        let hard_state = write.hard_state.unwrap_or(state.hard_state());
        state.set_hard_state(hard_state);
        put_write(out, group, &hard_state, write.entries.iter());
        if let Some(lifecycle) = write.lifecycle {
            state.set_unloaded_flag(lifecycle == Lifecycle::Unload);
            put_state(out, group, state);
        }
        Ok(())
    }
}
