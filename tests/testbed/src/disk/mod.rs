//! A simulated disk. Writes are atomic and ordered, as the real store guarantees, but durable only
//! after a sync. A power failure loses unsynced writes.

mod image;
#[cfg(test)]
mod tests;

use std::{
    collections::{BTreeMap, VecDeque},
    fmt,
    sync::Arc,
};

use synced_protocol::{
    id::GroupId,
    store::{Lifecycle, Members, StoreWrite, StoredGroup, WriteId},
};

pub use self::image::GroupImage;

type DiskImage = BTreeMap<GroupId, GroupImage>;

/// The disk of one server, across restarts.
#[derive(Debug, Clone)]
pub struct SimulatedDisk {
    /// The contents, including unsynced writes.
    latest: DiskImage,
    /// The contents that survive a power failure.
    durable: DiskImage,
    unsynced: VecDeque<StoreWrite>,
    last: WriteId,
    is_full: bool,
}

/// Why a write failed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum WriteError {
    /// The disk is full.
    Full,
    /// The write is invalid, which is a bug in the caller.
    Invalid(String),
}

impl fmt::Display for WriteError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Full => f.write_str("no space left on the disk"),
            Self::Invalid(what) => f.write_str(what),
        }
    }
}

impl SimulatedDisk {
    /// Creates a disk that durably holds these groups.
    #[must_use]
    pub fn new(groups: Vec<StoredGroup>) -> Self {
        let image: DiskImage = groups
            .into_iter()
            .map(|group| (group.group, GroupImage::new(group)))
            .collect();
        Self {
            durable: image.clone(),
            latest: image,
            unsynced: VecDeque::new(),
            last: WriteId(0),
            is_full: false,
        }
    }

    /// Writes, without a sync.
    ///
    /// # Errors
    /// Returns [`WriteError::Full`] if the disk is full, and [`WriteError::Invalid`] if the write
    /// leaves a gap or is out of order.
    pub fn write(&mut self, write: StoreWrite) -> Result<(), WriteError> {
        if self.is_full {
            return Err(WriteError::Full);
        }
        if write.id.0 != self.last.0 + 1 {
            let (last, id) = (self.last.0, write.id.0);
            return Err(WriteError::Invalid(format!(
                "write {id} follows write {last}"
            )));
        }
        self.last = write.id;
        apply(&mut self.latest, &write).map_err(WriteError::Invalid)?;
        self.unsynced.push_back(write);
        Ok(())
    }

    /// The last write since the last start.
    #[must_use]
    pub const fn last(&self) -> WriteId {
        self.last
    }

    /// Makes all writes up to `until` durable.
    pub fn sync(&mut self, until: WriteId) {
        self.sync_with(until, |_| {});
    }

    /// Like [`sync`](Self::sync), and calls `on_durable` with each write.
    pub fn sync_with(&mut self, until: WriteId, mut on_durable: impl FnMut(&StoreWrite)) {
        while self.unsynced.front().is_some_and(|write| write.id <= until) {
            if let Some(write) = self.unsynced.pop_front() {
                on_durable(&write);
                // This cannot fail, because the write was applied to `latest` in the same order.
                let _ = apply(&mut self.durable, &write);
            }
        }
    }

    /// The number of writes that are not durable.
    #[must_use]
    pub fn unsynced(&self) -> usize {
        self.unsynced.len()
    }

    /// Simulates a crash. Only the first `kept` unsynced writes survive.
    pub fn crash(&mut self, kept: usize) {
        self.unsynced.truncate(kept);
        if let Some(last) = self.unsynced.back().map(|write| write.id) {
            self.sync(last);
        }
        self.latest = self.durable.clone();
    }

    /// Opens the store at the start of a process, whose writes are numbered from 1. All earlier
    /// writes become durable.
    pub fn open(&mut self) -> Vec<StoredGroup> {
        self.sync_all();
        self.last = WriteId(0);
        self.is_full = false;
        let groups = self.latest.iter();
        groups
            .map(|(group, image)| image.to_stored(*group))
            .collect()
    }

    /// Returns every readable group with its snapshot, as a recovery reads them.
    #[must_use]
    pub fn salvage(&self) -> Vec<StoredGroup> {
        self.latest
            .keys()
            .filter_map(|group| self.load(*group).ok())
            .collect()
    }

    /// Makes all writes durable.
    pub fn sync_all(&mut self) {
        self.sync(self.last);
    }

    /// Whether the disk is full.
    #[must_use]
    pub const fn is_full(&self) -> bool {
        self.is_full
    }

    /// Makes all further writes fail.
    pub const fn fill(&mut self) {
        self.is_full = true;
    }

    /// Returns the contents of a group, including unsynced writes.
    #[must_use]
    pub fn group(&self, group: GroupId) -> Option<&GroupImage> {
        self.latest.get(&group)
    }

    /// Returns a group as a starting process would read it.
    #[must_use]
    pub fn stored(&self, group: GroupId) -> Option<StoredGroup> {
        let image = self.latest.get(&group)?;
        Some(image.to_stored(group))
    }

    /// Returns the result of a [load](Lifecycle::Load).
    ///
    /// # Errors
    /// Returns the reason if the group is damaged or does not exist.
    pub fn load(&self, group: GroupId) -> Result<StoredGroup, String> {
        let image = self.latest.get(&group);
        image
            .ok_or_else(|| format!("{group} does not exist"))?
            .load(group)
    }

    /// Damages a group's snapshot until it is replaced. The group then opens as unloaded, and
    /// loading it fails.
    pub fn damage(&mut self, group: GroupId) {
        for image in [&mut self.latest, &mut self.durable] {
            if let Some(image) = image.get_mut(&group) {
                image.damage();
            }
        }
    }

    /// Erases the votes. A real disk must never do this; it is a bug to inject.
    pub fn forget_votes(&mut self) {
        for image in self.latest.values_mut().chain(self.durable.values_mut()) {
            image.forget_vote();
        }
    }
}

fn apply(image: &mut DiskImage, write: &StoreWrite) -> Result<(), String> {
    let group = write.group;
    if write.lifecycle == Some(Lifecycle::Remove) {
        image.remove(&group);
        return Ok(());
    }
    if let (None, Some(snapshot)) = (image.get(&group), &write.snapshot) {
        let created = StoredGroup {
            snapshot: Arc::clone(snapshot),
            ..StoredGroup::new(group, Members::default())
        };
        image.insert(group, GroupImage::new(created));
    }
    let image = image.get_mut(&group);
    let image = image.ok_or_else(|| format!("cannot write to {group}, which was never created"))?;
    image.apply(write)
}
