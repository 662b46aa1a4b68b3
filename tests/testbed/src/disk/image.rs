//! The contents of a disk: hard state, snapshot and log of each Raft group.

use std::{collections::VecDeque, sync::Arc};

use synced_protocol::{
    id::{GroupId, LogIndex},
    store::{HardState, Lifecycle, LogSnapshot, RaftEntry, StoreWrite, StoredGroup},
};

/// The contents of one group.
#[derive(Debug, Clone)]
pub struct GroupImage {
    /// Term and vote.
    hard_state: HardState,
    /// The snapshot before the log.
    snapshot: Arc<LogSnapshot>,
    /// Entries that the snapshot replaced, kept for the checker.
    compacted: VecDeque<RaftEntry>,
    entries: VecDeque<RaftEntry>,
    is_unloaded: bool,
    /// Whether the snapshot cannot be read.
    is_damaged: bool,
}

/// The maximum number of compacted entries that are kept.
const COMPACTED_MAX: usize = 1_024;

impl GroupImage {
    /// Creates an image of a stored group.
    #[must_use]
    pub fn new(group: StoredGroup) -> Self {
        Self {
            hard_state: group.hard_state,
            snapshot: group.snapshot,
            compacted: VecDeque::new(),
            entries: group.entries.into(),
            is_unloaded: group.is_unloaded,
            is_damaged: false,
        }
    }

    /// Returns the term, vote and commit index.
    #[must_use]
    pub const fn hard_state(&self) -> HardState {
        self.hard_state
    }

    /// Returns the snapshot that precedes the log.
    #[must_use]
    pub const fn snapshot(&self) -> &Arc<LogSnapshot> {
        &self.snapshot
    }

    pub(super) const fn damage(&mut self) {
        self.is_damaged = true;
    }

    pub(super) const fn forget_vote(&mut self) {
        self.hard_state.vote = None;
    }

    /// The entry at an index, if it is in the log or was compacted recently.
    #[must_use]
    pub fn entry(&self, index: LogIndex) -> Option<&RaftEntry> {
        let position = index.0.checked_sub(self.first_known().0)?;
        let position = usize::try_from(position).ok()?;
        let compacted = self.compacted.len();
        self.compacted
            .get(position)
            .or_else(|| self.entries.get(position.checked_sub(compacted)?))
    }

    /// Returns the first index for which [`entry`](Self::entry) returns an entry.
    #[must_use]
    pub fn first_known(&self) -> LogIndex {
        LogIndex(self.snapshot.index.0 + 1 - self.compacted.len() as u64)
    }

    /// The last index.
    #[must_use]
    pub fn last(&self) -> LogIndex {
        LogIndex(self.snapshot.index.0 + self.entries.len() as u64)
    }

    /// The last entry's term.
    #[must_use]
    pub fn last_term(&self) -> u64 {
        self.entries
            .back()
            .map_or(self.snapshot.term.0, |entry| entry.term.0)
    }

    fn truncate(&mut self, from: LogIndex) {
        let kept = from.0.saturating_sub(self.snapshot.index.0 + 1);
        self.entries
            .truncate(usize::try_from(kept).unwrap_or(usize::MAX));
    }

    /// Returns the group as a starting process would read it.
    #[must_use]
    pub fn to_stored(&self, group: GroupId) -> StoredGroup {
        let is_unloaded = self.is_unloaded && self.entries.is_empty();
        let loaded = if is_unloaded {
            None
        } else {
            self.load(group).ok()
        };
        loaded.unwrap_or_else(|| {
            StoredGroup::unloaded(
                group,
                self.hard_state,
                self.snapshot.index,
                self.snapshot.term,
            )
        })
    }

    /// Returns the group as a [load](Lifecycle::Load) would read it.
    ///
    /// # Errors
    /// Returns the reason if the snapshot is damaged.
    pub fn load(&self, group: GroupId) -> Result<StoredGroup, String> {
        if self.is_damaged {
            return Err(format!("the snapshot of {group} is damaged"));
        }
        Ok(StoredGroup {
            group,
            hard_state: self.hard_state,
            snapshot: self.snapshot.clone(),
            entries: self.entries.iter().cloned().collect(),
            is_unloaded: false,
        })
    }

    /// Applies a write.
    ///
    /// # Errors
    /// Returns a description of the problem if the write leaves a gap or lowers the term.
    pub fn apply(&mut self, write: &StoreWrite) -> Result<(), String> {
        if let Some(snapshot) = &write.snapshot {
            self.replace_snapshot(snapshot);
        }
        self.append(&write.entries)?;
        if let Some(hard_state) = write.hard_state {
            if hard_state.term < self.hard_state.term {
                return Err(format!("the write lowers the term to {}", hard_state.term));
            }
            self.hard_state = hard_state;
        }
        match write.lifecycle {
            Some(Lifecycle::Unload) if !self.entries.is_empty() => {
                return Err(
                    "cannot unload a group whose snapshot does not cover its log".to_owned(),
                );
            }
            Some(Lifecycle::Unload) => self.is_unloaded = true,
            Some(Lifecycle::Load) => self.is_unloaded = false,
            Some(Lifecycle::Remove | Lifecycle::Erase) | None => {}
        }
        Ok(())
    }

    /// Entries after the snapshot are kept only if the log contains the snapshot's last entry
    /// (figure 13 of the Raft paper).
    fn replace_snapshot(&mut self, snapshot: &Arc<LogSnapshot>) {
        let has_last_entry = (snapshot.index, snapshot.term)
            == (self.snapshot.index, self.snapshot.term)
            || self
                .entry(snapshot.index)
                .is_some_and(|entry| entry.term == snapshot.term);
        let count = snapshot.index.0.saturating_sub(self.snapshot.index.0);
        let count = usize::try_from(count).unwrap_or(usize::MAX);
        let compacted = self.entries.drain(..count.min(self.entries.len()));
        self.compacted.extend(compacted);
        if !has_last_entry {
            self.compacted.clear();
            self.entries.clear();
        }
        let too_many = self.compacted.len().saturating_sub(COMPACTED_MAX);
        self.compacted.drain(..too_many);
        self.snapshot = snapshot.clone();
        self.is_damaged = false;
    }

    fn append(&mut self, entries: &[RaftEntry]) -> Result<(), String> {
        let Some(first) = entries.first() else {
            return Ok(());
        };
        if first.index <= self.snapshot.index || first.index > self.last().next() {
            let (first, last) = (first.index, self.last());
            return Err(format!("cannot write at {first}: the log ends at {last}"));
        }
        self.truncate(first.index);
        for entry in entries {
            if entry.index != self.last().next() {
                return Err(format!(
                    "the entries of the write have a gap before {}",
                    entry.index
                ));
            }
            self.entries.push_back(entry.clone());
        }
        Ok(())
    }
}
