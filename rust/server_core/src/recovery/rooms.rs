//! Recovers dead rooms while the other rooms keep running.
//!
//! The other rooms cannot be undone, so a transaction of which a dead room has lost even its intent
//! stays partial. The commit protocol itself ends the transactions that no room has run yet.

use synced_consensus::INDEX_GAP;
use synced_protocol::{
    hlc::HlcTimestamp,
    id::{GroupId, LogIndex, ServerId},
    intent::{Outcome, StoredIntent},
};
use synced_world::World;

use super::{
    history::{END, Replayed, continue_at},
    report::{PartialTransaction, RecoveryError, RoomReport},
    settlement::Settlement,
};
use crate::{
    backup::{DEAD_AFTER, DeadRoom, ServiceBackup},
    directory::stored::read_directory,
    requests::RecoverRoom,
    room::log::restore::read_snapshot,
};

/// The plan for some dead rooms. Nothing changes until its requests are sent.
#[derive(Debug, Default)]
pub struct RoomRecovery {
    /// What each room keeps.
    pub rooms: Vec<RoomReport>,
    /// For each of the `rooms`, the request to repeat at that server until it succeeds.
    pub requests: Vec<(ServerId, RecoverRoom)>,
    /// The transactions of which the rooms have lost their parts. Only the latest
    /// [`SHARED_COMMITS_MAX`](synced_world::SHARED_COMMITS_MAX) with each other room are known.
    pub partial: Vec<PartialTransaction>,
}

impl RoomRecovery {
    /// Plans the recovery of those `dead` rooms that have a copy in the `service`. Both come from a
    /// [`Collector`](crate::backup::Collector).
    ///
    /// # Errors
    /// Fails if a snapshot is invalid.
    pub fn plan(service: &ServiceBackup, dead: &[DeadRoom]) -> Result<Self, RecoveryError> {
        let find = |group| service.groups.iter().find(|log| log.group == group);
        let directory = find(GroupId::DIRECTORY).and_then(|log| read_directory(log).ok());
        let directory = directory.ok_or(RecoveryError::NoDirectory)?;
        let (mut settlement, mut plan) = (Settlement::default(), Self::default());
        for log in service
            .groups
            .iter()
            .filter(|log| log.group != GroupId::DIRECTORY)
        {
            settlement.set(log.group, &read_snapshot(&log.snapshot.parts)?);
        }
        let mut partial = settlement.partial(&directory);
        partial.retain(|_, split| dead.iter().any(|room| split.lost_in.contains(&room.group)));
        for &DeadRoom {
            group,
            name,
            source,
            ..
        } in dead
        {
            let Some((server, log)) = source.zip(find(group)) else {
                continue;
            };
            let replayed = Replayed::of(log, END)?;
            let (report, mut world) = (replayed.report(log, name, source), replayed.world);
            let committed = world
                .intents()
                .open()
                .filter(|intent| settlement.has_run(group, intent));
            let lost = partial
                .iter()
                .filter(|(id, split)| id.home == group && split.lost_in.contains(&group));
            let reported = directory
                .room(group)
                .map(|record| (record.status.term, record.status.index));
            let mut request = RecoverRoom {
                group,
                last: log.last(),
                after: log.last().max(reported.unwrap_or_default()),
                digest: 0,
                committed: committed.map(|intent| intent.id).collect(),
                lost: lost
                    .map(|(id, _)| (*id, settlement.waiting_for(*id)))
                    .filter(|(_, rooms)| !rooms.is_empty())
                    .collect(),
            };
            revive(&mut world, &request, replayed.stamp)?;
            request.digest = world.digest();
            plan.rooms.push(RoomReport {
                completed: request.committed.clone(),
                nodes: world.nodes().len(),
                digest: request.digest,
                ..report
            });
            plan.requests.push((server, request));
        }
        plan.partial = partial
            .iter()
            .map(|(id, split)| split.report(*id, &directory))
            .collect();
        Ok(plan)
    }
}

/// Turns the world after a dead room's whole log into the start of its new log.
pub(crate) fn revive(
    world: &mut World,
    request: &RecoverRoom,
    stamp: HlcTimestamp,
) -> Result<(), RecoveryError> {
    for (id, rooms) in &request.lost {
        world.restore_intent(StoredIntent::Committed(*id, rooms.clone()));
    }
    let commit = Outcome::Committed {
        arrived: Vec::new(),
    };
    let outcomes = request.committed.iter().map(|id| (*id, commit.clone()));
    continue_at(
        world,
        LogIndex(request.after.1.0 + INDEX_GAP),
        stamp,
        // A younger transaction may be waiting for the room, which can then run it and lose it.
        stamp.physical() - DEAD_AFTER,
        outcomes,
    )
}
