//! Collects the parts of a backup that an operator restores through the log.

use bytes::Bytes;
use synced_protocol::{
    message::{Change, Commit},
    time::Micros,
};
use synced_world::World;

use super::restore::{self, RestoreError};

/// The leader abandons a restore after this long without a part.
const PART_WAIT_MAX: Micros = Micros::from_secs(10);

/// How far the leader has got with a restore.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RestoreProgress {
    #[default]
    None,
    /// This many parts are appended, the last one at this local time.
    Appended { parts: u32, at: Micros },
    /// The world was replaced by a backup of this many parts.
    Done { parts: u32 },
}

#[derive(Debug, Default, Clone)]
pub(crate) struct BackupParts {
    /// The committed parts. They are not in snapshots, so no snapshot is taken while there are any.
    committed: Vec<Bytes>,
    progress: RestoreProgress,
}

impl BackupParts {
    pub(crate) const fn is_incomplete(&self) -> bool {
        !self.committed.is_empty()
    }

    pub(crate) fn progress(&self, now: Micros) -> RestoreProgress {
        match self.progress {
            RestoreProgress::Appended { at, .. } if now > at + PART_WAIT_MAX => {
                RestoreProgress::None
            }
            progress => progress,
        }
    }

    pub(crate) const fn on_appended(&mut self, now: Micros, number: u32) {
        self.progress = RestoreProgress::Appended {
            parts: number.saturating_add(1),
            at: now,
        };
    }

    /// Drops the parts. Any other entry in the log does this, on every server alike.
    pub(crate) fn abandon(&mut self) {
        if self.is_incomplete() {
            *self = Self::default();
        }
    }

    /// Applies any entry to a world outside its room, with the effect that it has in the room.
    pub(crate) fn replay(&mut self, Commit { log_index, entry }: Commit, world: &mut World) {
        // A rejected entry is a part of the history too.
        let _ = world.apply(log_index, &entry, &mut Vec::new());
        let Change::Restore {
            number,
            part,
            is_last,
        } = entry.change
        else {
            return self.abandon();
        };
        if let Some(Ok(restored)) = self.on_committed(number, part, is_last, world) {
            *world = restored;
        }
    }

    /// Adds a committed part. After the last one, returns the world that replaces `current`.
    pub(crate) fn on_committed(
        &mut self,
        number: u32,
        part: Vec<u8>,
        is_last: bool,
        current: &World,
    ) -> Option<Result<World, RestoreError>> {
        if number == 0 {
            self.committed.clear();
        }
        if self.committed.len() != number as usize
            || current.players().len() > 0
            || !current.intents().is_idle()
        {
            *self = Self::default();
            return None;
        }
        self.committed.push(part.into());
        if !is_last {
            return None;
        }
        let parts = std::mem::take(self).committed;
        let world = restore::read_snapshot(&parts).and_then(|world| Ok(world.continuing(current)?));
        if world.is_ok() {
            self.progress = RestoreProgress::Done { parts: number + 1 };
        }
        Some(world)
    }
}
