//! The log: the writes of all groups in order, in segments.
//!
//! A segment starts with the state of every group. A group's snapshot therefore takes effect with
//! the next segment, and a segment can be deleted once no group has an entry in it.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
    sync::Arc,
};

use synced_protocol::{id::GroupId, store::StoreWrite};

use crate::{
    codec::{put_groups, put_write},
    disk::{numbered, numbered_files},
    error::{StorageError, StorageResult},
    group_state::{GroupState, SnapshotRef},
    log_file::LogFile,
    record::put_record,
    snapshot_file::SNAPSHOT,
};

/// The prefix of a segment's file name, which ends with the number of its first record.
pub(crate) const LOG: &str = "log-";
/// The maximum capacity that the record buffer keeps between writes, in bytes.
const RECORD_BYTES_KEPT_MAX: usize = 1024 * 1024;

#[derive(Debug)]
pub(crate) struct Log {
    folder: PathBuf,
    groups: BTreeMap<GroupId, GroupState>,
    /// The number of the newest segment.
    segment: u64,
    file: Arc<LogFile>,
    /// Earlier segments that may not be synced yet.
    unsynced: Vec<Arc<LogFile>>,
    /// The number of the last record.
    last: u64,
    /// A reusable buffer for encoding records.
    record: Vec<u8>,
}

impl Log {
    /// Continues the log after record number `last`, in a new segment.
    pub(crate) fn begin(
        folder: &Path,
        groups: BTreeMap<GroupId, GroupState>,
        last: u64,
    ) -> StorageResult<Self> {
        let mut log = Self {
            folder: folder.to_owned(),
            groups,
            segment: last + 1,
            file: Arc::new(LogFile::create(numbered(folder, LOG, last + 1))?),
            unsynced: Vec::new(),
            last,
            record: Vec::new(),
        };
        log.put(true, &[])?;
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

    /// Whether a snapshot only compacts its group's log.
    pub(crate) fn has_last_of(&self, snapshot: SnapshotRef) -> bool {
        let group = self.groups.get(&snapshot.group);
        group.is_some_and(|group| group.has_last_of(snapshot))
    }

    /// Replaces a group's snapshot, or creates the group. Takes effect with the next segment.
    pub(crate) fn take_snapshot(&mut self, snapshot: SnapshotRef) -> StorageResult<()> {
        let group = self.groups.entry(snapshot.group).or_default();
        let taken = group.take_snapshot(snapshot);
        taken.map_err(|what| StorageError::Refused { what })
    }

    /// Removes a group. Takes effect with the next segment.
    pub(crate) fn remove(&mut self, group: GroupId) {
        self.groups.remove(&group);
    }

    /// Appends writes as one record, without syncing. On error, none of them takes effect.
    pub(crate) fn append(&mut self, writes: &[StoreWrite]) -> StorageResult<()> {
        self.put(false, writes)
    }

    /// Starts a new segment, and appends writes to it as one record.
    pub(crate) fn begin_segment(&mut self, writes: &[StoreWrite]) -> StorageResult<()> {
        self.segment = self.last + 1;
        let file = LogFile::create(numbered(&self.folder, LOG, self.segment))?;
        let before = std::mem::replace(&mut self.file, Arc::new(file));
        self.unsynced.retain(|file| !file.is_synced());
        self.unsynced.push(before);
        self.put(true, writes)
    }

    /// The files that become obsolete once the newest segment is synced. `pending` are snapshots
    /// that are still being written, which are kept.
    pub(crate) fn obsolete_files(
        &self,
        pending: impl Iterator<Item = u64>,
    ) -> StorageResult<Vec<PathBuf>> {
        let groups = self.groups.values();
        let first = groups.clone().filter_map(GroupState::first_segment).min();
        let first = first.unwrap_or(self.segment);
        let snapshots = groups.map(|group| group.snapshot().file).chain(pending);
        let snapshots: BTreeSet<u64> = snapshots.collect();
        let mut obsolete = numbered_files(&self.folder, SNAPSHOT)?;
        obsolete.retain(|(file, _)| !snapshots.contains(file));
        let segments = numbered_files(&self.folder, LOG)?.into_iter();
        obsolete.extend(segments.take_while(|(segment, _)| *segment < first));
        Ok(obsolete.into_iter().map(|(_, path)| path).collect())
    }

    /// Syncs all segments.
    pub(crate) fn sync(&mut self) -> StorageResult<()> {
        self.unsynced.iter().try_for_each(|file| file.sync())?;
        self.unsynced.clear();
        self.file.sync()
    }

    fn put(&mut self, begins_segment: bool, writes: &[StoreWrite]) -> StorageResult<()> {
        let (groups, segment) = (&mut self.groups, self.segment);
        self.record.clear();
        put_record(&mut self.record, self.last + 1, |out| {
            if begins_segment {
                put_groups(out, groups);
            }
            for write in writes {
                let group = groups.get_mut(&write.group);
                let group = group.ok_or_else(|| format!("{} does not exist", write.group))?;
                group.append(&write.entries, segment)?;
                let hard_state = write.hard_state.unwrap_or(group.hard_state());
                group.set_hard_state(hard_state);
                put_write(out, write.group, &hard_state, &write.entries);
            }
            Ok(())
        })?;
        self.file.append(&self.record)?;
        self.last += 1;
        self.record.shrink_to(RECORD_BYTES_KEPT_MAX);
        Ok(())
    }
}
