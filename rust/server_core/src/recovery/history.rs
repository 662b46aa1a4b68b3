//! A room's remaining log, and the world that continues it.

use synced_events::RoomName;
use synced_protocol::{
    hlc::HlcTimestamp,
    id::{LogIndex, ServerId},
    intent::{Outcome, Record, StoredIntent, TransactionId},
    message::Change,
    store::StoredGroup,
    time::Micros,
};
use synced_world::World;

use super::report::{RecoveryError, RoomReport};
use crate::room::log::{
    backup_parts::BackupParts,
    restore::{RestoreError, StoredSession, snapshot_stamp},
};

/// The number of ids of players, rooms and scenes that are skipped after a loss. Otherwise the
/// resume token of a lost player could take the place of a new one, and a pending request for a
/// lost scene could reach another scene.
pub(super) const LOST_IDS: u32 = 100_000;
/// Stands for the end of any log.
pub(super) const END: LogIndex = LogIndex(u64::MAX);

/// The world after the start of a log.
#[derive(Debug)]
pub(super) struct Replayed {
    pub(super) world: World,
    /// The timestamp of the last applied entry.
    pub(super) stamp: HlcTimestamp,
    /// The entries in which the room has run its parts of transactions between rooms.
    pub(super) parts: Vec<(TransactionId, LogIndex, HlcTimestamp)>,
    /// The number of entries that were left out.
    undone: usize,
}

impl Replayed {
    /// Applies the entries before `end`, committed or not, exactly as a room does.
    pub(super) fn of(log: &StoredGroup, end: LogIndex) -> Result<Self, RestoreError> {
        let StoredSession {
            mut world,
            mut commits,
        } = StoredSession::read(log)?;
        let kept = commits.partition_point(|commit| commit.log_index < end);
        let undone = commits.split_off(kept).len();
        let mut stamp = snapshot_stamp(&log.snapshot.parts)?;
        let (mut backup, mut parts) = (BackupParts::default(), Vec::new());
        for commit in commits {
            stamp = commit.entry.hlc;
            if let Change::BetweenRooms(record) = &commit.entry.change
                && let Record::Resolve { id, .. } = **record
                && world.intents().get(id).is_some()
            {
                parts.push((id, commit.log_index, stamp));
            }
            backup.replay(commit, &mut world);
        }
        Ok(Self {
            world,
            stamp,
            parts,
            undone,
        })
    }

    /// Describes the world as it is, before any transaction is finished.
    pub(super) fn report(
        &self,
        log: &StoredGroup,
        name: RoomName,
        source: Option<ServerId>,
    ) -> RoomReport {
        RoomReport {
            group: log.group,
            name,
            source,
            kept: self.world.log_index(),
            kept_until: self.stamp.physical(),
            is_complete: false,
            undone: self.undone,
            completed: Vec::new(),
            aborted: Vec::new(),
            nodes: self.world.nodes().len(),
            digest_before: self.world.digest(),
            digest: self.world.digest(),
        }
    }
}

/// Moves a world to the start of a new log, and resolves open transactions there. Each takes one
/// index, so the versions that they assign have never been seen. Every transaction that the room
/// has lost began up to `lost_until`, and none of that age can still reach it.
pub(super) fn continue_at(
    world: &mut World,
    start: LogIndex,
    stamp: HlcTimestamp,
    lost_until: Micros,
    outcomes: impl IntoIterator<Item = (TransactionId, Outcome)>,
) -> Result<(), RecoveryError> {
    world.skip_to(start);
    world.skip_ids(LOST_IDS);
    // The next recovery must not report the same losses again.
    world.restore_intent(StoredIntent::SharedSince(lost_until));
    for (id, outcome) in outcomes {
        let (index, record) = (world.log_index().next(), Record::Resolve { id, outcome });
        world
            .apply_record(index, stamp, world.format(), &record, &mut Vec::new())
            .map_err(|reason| RecoveryError::Part(id, Box::new(reason)))?;
    }
    Ok(())
}
