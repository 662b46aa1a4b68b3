//! Creates, compacts, unloads, loads and removes groups.

use std::sync::Arc;

use synced_protocol::{
    id::{GroupId, LogIndex, ReplicaId},
    store::{Lifecycle, Members, StoredGroup},
    time::Micros,
};

use super::Consensus;
use crate::{
    error::ConsensusError,
    group::{Group, LogBudget, queue_write},
    members,
    status::GroupPresence,
};

/// The maximum number of groups that wait for [`Consensus::poll_wanted`]. Further groups are
/// dropped, and their senders repeat the request.
pub(crate) const WANTED_GROUPS_MAX: usize = 1024;
/// The number of groups that one step of the snapshot sweep visits.
const SWEEP_GROUPS: usize = 4;

impl Consensus {
    /// Creates a group with these voters, which must be the same on every server. If this server is
    /// not among them, it gets an empty replica, which receives the log once it becomes a member.
    /// Does nothing unless the group is [absent](GroupPresence::Absent).
    ///
    /// # Errors
    /// Returns [`ConsensusError::Stored`] if the voters are invalid.
    pub fn create_group(
        &mut self,
        now: Micros,
        group: GroupId,
        voters: Vec<ReplicaId>,
    ) -> Result<(), ConsensusError> {
        if self.presence(group) != GroupPresence::Absent {
            return Ok(());
        }
        self.set_now(now);
        if voters.contains(&self.config.replica) {
            let members = Members {
                voters,
                ..Members::default()
            };
            // A new group has promised nothing, so it can elect a leader at once.
            return self.start_group(StoredGroup::new(group, members), Micros::ZERO);
        }
        let empty = StoredGroup::new(group, Members::default());
        // The group must exist in the store before its first term or entry.
        let snapshot = Some(Arc::clone(&empty.snapshot));
        queue_write(&mut self.split().1, group, |write| {
            write.snapshot = snapshot
        });
        self.start_group(empty, self.no_votes_until)
    }

    /// Adds a group that was in the store when the server started. An invalid room counts as
    /// unloaded, so that it does not stop the other rooms. Loading it reports the error.
    pub(super) fn restart_group(&mut self, stored: StoredGroup) -> Result<(), ConsensusError> {
        let (id, index) = (stored.group, stored.snapshot.index);
        if self.presence(id) != GroupPresence::Absent {
            return Err(ConsensusError::Stored(
                id,
                "the group is stored twice".to_owned(),
            ));
        }
        if !stored.is_unloaded {
            // The directory may be new to the store. Members store it when they start it.
            let is_outside = !members::contains(&stored.snapshot.members, self.config.replica);
            if self.config.directory == Some(id)
                && stored.snapshot.index == LogIndex::ZERO
                && is_outside
            {
                let snapshot = Some(Arc::clone(&stored.snapshot));
                queue_write(&mut self.split().1, id, |write| write.snapshot = snapshot);
            }
            let started = self.start_group(stored, self.no_votes_until);
            if started.is_ok() || id < GroupId::FIRST_ROOM {
                return started;
            }
        }
        self.unloaded.insert(id, (GroupPresence::Unloaded, index));
        Ok(())
    }

    fn start_group(
        &mut self,
        stored: StoredGroup,
        no_votes_until: Micros,
    ) -> Result<(), ConsensusError> {
        let (id, failure) = (stored.group, self.store_failure.clone());
        let no_votes_until = no_votes_until.max(self.liveness.withdraw_unloaded(id));
        let (groups, mut io) = self.split();
        let mut group = Group::start(stored, no_votes_until, &mut io)?;
        if let Some(reason) = failure {
            group.fail(&mut io, reason);
        }
        groups.insert(id, group);
        self.wanted.remove(&id);
        self.log_budget = LogBudget::new(&self.config, self.groups.count());
        Ok(())
    }

    /// Drops a running group with its pending events. Its promise not to vote outlives it.
    fn stop_group(&mut self, id: GroupId) {
        self.with_group(id, Group::stop);
        let Some(group) = self.groups.remove(id) else {
            return;
        };
        self.no_votes_until = self.no_votes_until.max(group.no_votes_until());
        self.events.retain(|(group, _)| *group != id);
        self.log_budget = LogBudget::new(&self.config, self.groups.count());
    }

    /// Deletes this server's replica of a group, whether or not it is loaded. Events of the group
    /// that were not polled yet are dropped.
    pub fn remove_group(&mut self, group: GroupId) {
        if self.presence(group) == GroupPresence::Absent {
            return;
        }
        self.stop_group(group);
        self.unloaded.remove(&group);
        self.liveness.forget_unloaded(group);
        self.write_lifecycle(group, Lifecycle::Remove);
    }

    /// Requests a snapshot of all applied entries, unless there is one, and then frees the entries.
    pub fn compact(&mut self, group: GroupId) {
        self.with_group(group, Group::compact);
    }

    /// Limits a running group's share of the memory for log entries, in bytes. A group whose
    /// snapshot is larger still keeps a log of that size.
    pub fn limit_log(&mut self, group: GroupId, bytes_max: usize) {
        self.with_group(group, |group, io| group.limit_log(io, bytes_max));
    }

    /// Frees a running group's memory, and returns `true`. Events of the group that were not polled
    /// yet are dropped. Returns `false` if the snapshot does not cover the whole log (see
    /// [`Consensus::compact`]), or if a vote or a received snapshot is still being written.
    pub fn unload_group(&mut self, group: GroupId) -> bool {
        let compacted = self.groups.get(group).filter(|group| group.is_compacted());
        let Some(hard_state) = compacted.map(Group::hard_state) else {
            return false;
        };
        self.stop_group(group);
        self.unloaded
            .insert(group, (GroupPresence::Unloaded, hard_state.committed));
        queue_write(&mut self.split().1, group, |write| {
            write.hard_state = Some(hard_state);
            write.lifecycle = Some(Lifecycle::Unload);
        });
        true
    }

    /// Asks the store for an [unloaded](GroupPresence::Unloaded) group. Pass the result to
    /// [`Consensus::loaded`].
    pub fn load_group(&mut self, group: GroupId) {
        if let Some((presence @ GroupPresence::Unloaded, _)) = self.unloaded.get_mut(&group) {
            *presence = GroupPresence::Loading;
            self.write_lifecycle(group, Lifecycle::Load);
        }
    }

    /// Asks the store for an [unloaded](GroupPresence::Unloaded) group, which stays unloaded. The
    /// result precedes that of any later load, and must not be passed to [`Consensus::loaded`].
    pub fn read_group(&mut self, group: GroupId) {
        if self.presence(group) == GroupPresence::Unloaded {
            self.write_lifecycle(group, Lifecycle::Load);
            self.write_lifecycle(group, Lifecycle::Unload);
        }
    }

    /// Replaces a running group by a [recreated log](crate::RecreatedLog), in one atomic write.
    ///
    /// # Errors
    /// Returns [`ConsensusError::Stored`] if the log is invalid.
    pub fn recreate_group(
        &mut self,
        now: Micros,
        stored: StoredGroup,
    ) -> Result<(), ConsensusError> {
        self.set_now(now);
        self.stop_group(stored.group);
        queue_write(&mut self.split().1, stored.group, |write| {
            write.snapshot = Some(Arc::clone(&stored.snapshot));
            write.hard_state = Some(stored.hard_state);
        });
        self.start_group(stored, Micros::ZERO)
    }

    /// Starts a group that the store has read. Does nothing unless the group is
    /// [loading](GroupPresence::Loading).
    ///
    /// # Errors
    /// Returns [`ConsensusError::Stored`] if the stored log is invalid. The group then stays
    /// loading until it is removed.
    pub fn loaded(&mut self, now: Micros, stored: StoredGroup) -> Result<(), ConsensusError> {
        let id = stored.group;
        if self.presence(id) == GroupPresence::Loading {
            self.set_now(now);
            self.start_group(stored, self.no_votes_until)?;
            self.unloaded.remove(&id);
        }
        Ok(())
    }

    pub(super) fn write_lifecycle(&mut self, group: GroupId, lifecycle: Lifecycle) {
        queue_write(&mut self.split().1, group, |write| {
            write.lifecycle = Some(lifecycle)
        });
    }

    /// Whether this server has a group, and whether it is in memory.
    #[must_use]
    pub fn presence(&self, group: GroupId) -> GroupPresence {
        match self.groups.get(group) {
            Some(_) => GroupPresence::Running,
            None => self
                .unloaded
                .get(&group)
                .map_or(GroupPresence::Absent, |(presence, _)| *presence),
        }
    }

    /// Returns the last entry that this server's state of a group includes, whether or not it is
    /// loaded. That is zero while the state is distrusted or awaits a snapshot. Returns `None` if
    /// the replica is absent, empty or failed, and so cannot vote.
    #[must_use]
    pub fn intact_until(&self, group: GroupId) -> Option<LogIndex> {
        match self.groups.get(group) {
            Some(group) => group.intact_until(),
            None => Some(self.unloaded.get(&group)?.1).filter(|index| *index > LogIndex::ZERO),
        }
    }

    /// All groups that are not [absent](GroupPresence::Absent), in no particular order.
    pub fn stored_groups(&self) -> impl Iterator<Item = GroupId> {
        self.groups.ids().chain(self.unloaded.keys().copied())
    }

    /// The next unloaded or absent group that a leader or a candidate has addressed. The driver
    /// decides whether to load or create it. Senders repeat their messages, so a group that stays
    /// missing is reported again.
    pub fn poll_wanted(&mut self) -> Option<GroupId> {
        while let Some(group) = self.wanted.pop_first() {
            if self.presence(group) != GroupPresence::Loading {
                return Some(group);
            }
        }
        None
    }

    /// Records that a leader or a candidate has addressed a group that is not running.
    pub(super) fn want(&mut self, group: GroupId) {
        if self.wanted.len() < WANTED_GROUPS_MAX {
            self.wanted.insert(group);
        }
    }

    /// Lets a few groups check whether their entries have become old. A group without traffic would
    /// otherwise keep the shared log on disk from being truncated.
    pub(super) fn sweep_snapshots(&mut self) {
        if self.sweep_from.is_none()
            && self.written_bytes - self.swept_at_bytes > self.log_budget.span_bytes / 4
        {
            (self.sweep_from, self.swept_at_bytes) = (Some(GroupId(0)), self.written_bytes);
        }
        for _ in 0..SWEEP_GROUPS {
            let next = self
                .sweep_from
                .take()
                .and_then(|from| self.groups.first_from(from));
            let Some(id) = next else {
                return;
            };
            self.with_group(id, Group::request_snapshot);
            self.sweep_from = id.0.checked_add(1).map(GroupId);
        }
    }
}
