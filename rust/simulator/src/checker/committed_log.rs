//! The reference log: the committed entries of all Raft groups in one order, and the state after each.
//!
//! It needs no closed timestamps. It merges what is committed anywhere, as far as some server has got; if that server should have waited, an
//! entry turns up later that belongs before.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use synced_protocol::{
    hlc::HlcTimestamp,
    id::{GroupId, LogIndex},
    shard::{ShardChange, shard_of},
    store::{Members, RaftEntry},
};

use super::{GroupLog, Invariant, Violation};
use crate::{
    report::EventCounts,
    system::{EntryEffect, EntryHeader, GROUP, Op, Oracle},
};

/// The committed entries. An index is a place in the order of all logs.
#[derive(Debug)]
pub struct CommittedLog<O> {
    oracle: O,
    groups: BTreeMap<GroupId, GroupLog>,
    /// The entries of each group that have no place yet.
    waiting: BTreeMap<GroupId, VecDeque<(EntryHeader, RaftEntry)>>,
    /// The groups that belong to the order.
    open: BTreeSet<GroupId>,
    /// The last entry of the session's log that has a place, and how many changes of shards have one. Their sum is the last place.
    merged: (u64, u64),
    /// Timestamp and group of the last entry that has a place.
    last_merged: Option<(HlcTimestamp, GroupId)>,
    last: LogIndex,
    effects: BTreeMap<LogIndex, EntryEffect>,
    applied: BTreeMap<Op, LogIndex>,
    /// What has happened in the logs.
    pub counts: EventCounts,
}

impl<O: Oracle> CommittedLog<O> {
    /// An empty log of a cluster with these members.
    pub fn new(oracle: O, members: Members) -> Self {
        Self {
            oracle,
            groups: [(GROUP, GroupLog::new(members))].into(),
            waiting: BTreeMap::new(),
            open: [GROUP].into(),
            merged: (0, 0),
            last_merged: None,
            last: LogIndex::ZERO,
            effects: BTreeMap::new(),
            applied: BTreeMap::new(),
            counts: EventCounts::new(),
        }
    }

    /// The last index that any server has applied.
    #[must_use]
    pub const fn last(&self) -> LogIndex {
        self.last
    }

    /// The hash of all logs.
    #[must_use]
    pub fn chain(&self) -> u64 {
        self.groups.values().fold(0, |hash, log| hash ^ log.chain())
    }

    /// The digest of a player's view at an index.
    #[must_use]
    pub fn view(&self, index: LogIndex) -> Option<u64> {
        self.get(index).map(|entry| entry.view)
    }

    /// The index at which a proposal took effect.
    #[must_use]
    pub fn index_of(&self, op: Op) -> Option<LogIndex> {
        self.applied.get(&op).copied()
    }

    /// All groups, the session's first.
    #[must_use]
    pub fn groups(&self) -> Vec<GroupId> {
        self.groups.keys().copied().collect()
    }

    /// The groups that belong to the order, the session's first.
    #[must_use]
    pub fn open_groups(&self) -> Vec<GroupId> {
        self.open.iter().copied().collect()
    }

    /// The history of a group.
    pub fn group(&mut self, group: GroupId) -> &mut GroupLog {
        self.groups.entry(group).or_default()
    }

    /// The current members of the session's group.
    #[must_use]
    pub fn members(&self) -> &Members {
        self.groups[&GROUP].members()
    }

    /// Checks an entry that a server takes for committed. Returns its header if it is new, and not one of Raft's own.
    ///
    /// # Errors
    /// The violated invariant.
    pub fn commit(
        &mut self,
        group: GroupId,
        entry: &RaftEntry,
    ) -> Result<Option<EntryHeader>, Violation> {
        let log = self.group(group);
        let header = (entry.index > log.last())
            .then(|| EntryHeader::of::<O>(entry))
            .flatten();
        log.apply(entry, header.as_ref().and_then(|header| header.timestamp))?;
        let Some(header) = header else {
            return Ok(None);
        };
        if let Some(ShardChange::Create { server, voters }) = &header.shard_change {
            let shard = self.group(shard_of(*server));
            if shard.members().voters.is_empty() {
                *shard = GroupLog::new(Members {
                    voters: voters.clone(),
                    ..Members::default()
                });
            }
        }
        let waiting = self.waiting.entry(group).or_default();
        waiting.push_back((header.clone(), entry.clone()));
        Ok(Some(header))
    }

    fn merge_until(&mut self, index: LogIndex) -> Result<(), Violation> {
        while self.merged.0 + self.merged.1 < index.0
            && let Some((group, (header, entry))) = self.pop_earliest()
        {
            self.merge(group, header, entry)?;
        }
        if index.0 > self.groups[&GROUP].last().0 + self.merged.1 {
            let what = format!("{index} was applied, but less is committed");
            return Err(Violation::new(Invariant::NothingEarly, what));
        }
        self.last = self.last.max(index);
        Ok(())
    }

    fn pop_earliest(&mut self) -> Option<(GroupId, (EntryHeader, RaftEntry))> {
        let first = |group| Some((self.waiting.get(group)?.front()?.0.timestamp, *group));
        let (_, group) = self.open.iter().filter_map(first).min()?;
        Some((group, self.waiting.get_mut(&group)?.pop_front()?))
    }

    fn merge(
        &mut self,
        group: GroupId,
        header: EntryHeader,
        entry: RaftEntry,
    ) -> Result<(), Violation> {
        if let Some(timestamp) = header.timestamp
            && let Some((before, other)) = self.last_merged.replace((timestamp, group))
            && (before, other) >= (timestamp, group)
        {
            let index = entry.index;
            return Err(Violation::new(
                Invariant::CauseFirst,
                format!(
                    "{index} of {group} is stamped {timestamp}, an entry of {other} before it {before}"
                ),
            ));
        }
        if group == GROUP {
            self.merged.0 = entry.index.0;
        }
        match header.shard_change {
            Some(ShardChange::Open { server }) if self.open.insert(shard_of(server)) => {
                self.count("shards opened")
            }
            Some(ShardChange::Close) if self.open.remove(&group) => self.count("shards closed"),
            Some(change) => self.oracle.change_shards(change),
            None => return self.apply(group, entry),
        }
        Ok(())
    }

    fn count(&mut self, what: &'static str) {
        *self.counts.entry(what).or_default() += 1;
    }

    fn apply(&mut self, group: GroupId, entry: RaftEntry) -> Result<(), Violation> {
        if group != GROUP {
            self.merged.1 += 1;
            self.count("changes in shards");
        }
        let index = LogIndex(self.merged.0 + self.merged.1);
        let effect = self.oracle.apply(&RaftEntry { index, ..entry });
        self.effects.insert(index, effect);
        if effect.skips {
            let what = format!(
                "the proposal before that at {index} was skipped, though no limit was reached"
            );
            return Err(Violation::new(Invariant::NothingLost, what));
        }
        if effect.spans_shards && effect.applied {
            self.count("transactions over several shards");
        }
        let Some(op) = effect.op.filter(|_| effect.applied) else {
            return Ok(());
        };
        match self.applied.insert(op, index) {
            None => Ok(()),
            Some(first) => Err(Violation::new(
                Invariant::ExactlyOnce,
                format!("proposal {} took effect at {first} and at {index}", op.0),
            )),
        }
    }

    /// Compares the digest of a server's state at an index.
    ///
    /// # Errors
    /// The violated invariant.
    pub fn check_state(&mut self, index: LogIndex, digest: u64) -> Result<(), Violation> {
        self.merge_until(index)?;
        compare_digest(index, digest, self.get(index).map(|entry| entry.digest))
    }

    /// Compares a player's view, which is a log index and the digest at it.
    ///
    /// # Errors
    /// The violated invariant.
    pub fn check_view(
        &self,
        player: u64,
        (index, digest): (LogIndex, u64),
    ) -> Result<(), Violation> {
        let last = self.last();
        if index > last {
            let what = format!("player {player} sees {index} when {last} was the last committed");
            return Err(Violation::new(Invariant::NothingEarly, what));
        }
        compare_digest(index, digest, self.view(index))
    }

    fn get(&self, index: LogIndex) -> Option<EntryEffect> {
        let last = self.effects.range(..=index).next_back();
        (index <= self.last).then(|| last.map(|(_, effect)| *effect).unwrap_or_default())
    }
}

fn compare_digest(index: LogIndex, digest: u64, expected: Option<u64>) -> Result<(), Violation> {
    if index == LogIndex::ZERO || expected == Some(digest) {
        return Ok(());
    }
    Err(Violation::new(
        Invariant::SameState,
        format!("the state at {index} is {digest:016x}, not {expected:016x?}"),
    ))
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use synced_protocol::{
        id::{ReplicaId, ServerId, Term},
        message::{Change, LogEntry},
        replica,
        shard::ClosedTimestamp,
        store::EntryKind,
    };

    use super::*;
    use crate::system::{
        full::WorldOracle,
        raft::{Append, ListState},
    };

    fn replicas() -> Vec<ReplicaId> {
        (1..=5).map(|id| ReplicaId::new(ServerId(id), 0)).collect()
    }

    fn log() -> CommittedLog<ListState> {
        let members = Members {
            voters: replicas(),
            ..Members::default()
        };
        CommittedLog::new(ListState::default(), members)
    }

    fn entry(index: u64, seq: u64, op: u64) -> RaftEntry {
        RaftEntry {
            index: LogIndex(index + 1),
            term: Term(1),
            kind: EntryKind::Normal,
            data: Append {
                player: 1,
                seq,
                op: Op(op),
            }
            .encode(0),
        }
    }

    fn store_on(log: &mut CommittedLog<ListState>, count: usize, entry: &RaftEntry) {
        for replica in &replicas()[..count] {
            log.group(GROUP)
                .stored(*replica, std::slice::from_ref(entry));
        }
    }

    fn violated<T>(result: Result<T, Violation>) -> Option<Invariant> {
        result.err().map(|violation| violation.invariant)
    }

    #[test]
    fn an_entry_stored_by_a_minority_must_not_be_applied() {
        let mut log = log();
        let first = entry(1, 1, 1);
        store_on(&mut log, 2, &first);
        store_on(&mut log, 2, &first);
        assert_eq!(
            violated(log.commit(GROUP, &first)),
            Some(Invariant::NothingEarly)
        );
        store_on(&mut log, 3, &first);
        assert_eq!(violated(log.commit(GROUP, &first)), None);
    }

    #[test]
    fn different_entries_at_one_index_and_gaps_are_violations() {
        let mut log = log();
        let entries = [entry(1, 1, 1), entry(2, 2, 2), entry(3, 3, 3)];
        for entry in &entries {
            store_on(&mut log, 3, entry);
        }
        assert_eq!(violated(log.commit(GROUP, &entries[0])), None);
        assert_eq!(violated(log.commit(GROUP, &entries[0])), None);
        let other = RaftEntry {
            data: Bytes::from_static(b"else"),
            ..entry(1, 1, 1)
        };
        assert_eq!(
            violated(log.commit(GROUP, &other)),
            Some(Invariant::OneHistory)
        );
        assert_eq!(
            violated(log.commit(GROUP, &entries[2])),
            Some(Invariant::OneHistory)
        );
    }

    #[test]
    fn a_proposal_applied_under_two_sequence_numbers_is_a_violation() {
        let mut log = log();
        let entries = [entry(1, 1, 1), entry(2, 2, 1)];
        for entry in &entries {
            store_on(&mut log, 3, entry);
        }
        for entry in &entries {
            log.commit(GROUP, entry).unwrap();
        }
        let merged = log.merge_until(LogIndex(3));
        assert_eq!(violated(merged), Some(Invariant::ExactlyOnce));
    }

    #[test]
    fn an_entry_before_what_was_merged_or_closed_is_a_violation() {
        let (server, shard) = (ServerId(1), GroupId(1));
        let mut log = CommittedLog::new(WorldOracle::default(), Members::default());
        let commit = |log: &mut CommittedLog<_>, group, stamp, change| {
            let (hlc, change) = (HlcTimestamp(stamp), Change::Shard(change));
            let data = replica::encode(&LogEntry { hlc, change }).unwrap();
            let next = entry(log.group(group).last().0, 0, 0);
            violated(log.commit(group, &RaftEntry { data, ..next }))
        };
        commit(&mut log, GROUP, 1, ShardChange::Open { server });
        commit(&mut log, GROUP, 3, ShardChange::Begin);
        assert_eq!(violated(log.merge_until(LogIndex(3))), None);
        commit(&mut log, shard, 2, ShardChange::Begin);
        let late = Some(Invariant::CauseFirst);
        assert_eq!(violated(log.merge_until(LogIndex(4))), late);
        let closed = |index| ClosedTimestamp {
            index: LogIndex(index),
            hlc: HlcTimestamp(5),
        };
        assert_eq!(violated(log.group(shard).close(closed(1))), late);
        assert_eq!(violated(log.group(GROUP).close(closed(3))), None);
        assert_eq!(commit(&mut log, GROUP, 5, ShardChange::Begin), late);
    }

    #[test]
    fn digests_are_compared_at_their_index() {
        let mut log = log();
        let first = entry(1, 1, 1);
        store_on(&mut log, 3, &first);
        log.commit(GROUP, &first).unwrap();
        log.merge_until(first.index).unwrap();
        let digest = log.view(first.index).unwrap();
        assert_eq!(violated(log.check_state(first.index, digest)), None);
        let other = log.check_state(first.index, digest ^ 1);
        assert_eq!(violated(other), Some(Invariant::SameState));
        let beyond = log.check_state(first.index.next(), digest);
        assert_eq!(violated(beyond), Some(Invariant::NothingEarly));
    }
}
