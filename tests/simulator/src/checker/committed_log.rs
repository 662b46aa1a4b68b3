//! The reference log: the committed entries, and the state after each.

use std::collections::BTreeMap;

use synced_protocol::{
    id::{LogIndex, ReplicaId},
    store::{EntryKind, Members, RaftEntry},
};
use synced_world::World;

use super::{
    group_log::GroupLog,
    violation::{Invariant, Violation},
};
use crate::system::{EntryEffect, Op, WorldOracle};

/// The committed entries.
#[derive(Debug)]
pub struct CommittedLog {
    oracle: WorldOracle,
    history: GroupLog,
    last: LogIndex,
    effects: BTreeMap<LogIndex, EntryEffect>,
    applied: BTreeMap<Op, LogIndex>,
}

impl CommittedLog {
    /// An empty log of a cluster with these members.
    pub fn new(oracle: WorldOracle, members: Members) -> Self {
        Self {
            oracle,
            history: GroupLog::new(LogIndex(1), members),
            last: LogIndex::ZERO,
            effects: BTreeMap::new(),
            applied: BTreeMap::new(),
        }
    }

    /// Begins another history, with a recovered world and its new members.
    pub fn restart(&mut self, world: World, members: Members) {
        self.last = world.log_index();
        self.history = GroupLog::new(self.last, members);
        self.effects = [(self.last, self.oracle.restart(world))].into();
    }

    /// The last index that any server has applied.
    #[must_use]
    pub const fn last(&self) -> LogIndex {
        self.last
    }

    /// The reference model.
    #[must_use]
    pub const fn oracle(&self) -> &WorldOracle {
        &self.oracle
    }

    /// The hash of all entries.
    #[must_use]
    pub fn chain(&self) -> u64 {
        self.history.chain()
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

    /// The last index that any server has committed, including Raft's own entries.
    #[must_use]
    pub const fn last_committed(&self) -> LogIndex {
        self.history.last()
    }

    /// Records that a replica has stored entries with the configured durability.
    pub fn stored(&mut self, replica: ReplicaId, entries: &[RaftEntry]) {
        self.history.stored(replica, entries);
    }

    /// The current members.
    #[must_use]
    pub const fn members(&self) -> &Members {
        self.history.members()
    }

    /// Updates the members, as reported by a server that has applied all entries.
    pub fn set_members(&mut self, members: Members) {
        self.history.set_members(members);
    }

    /// Checks an entry that a server has committed.
    ///
    /// # Errors
    /// Returns the violated invariant.
    pub fn commit(&mut self, entry: &RaftEntry) -> Result<(), Violation> {
        let index = entry.index;
        if index <= self.history.last() || entry.kind != EntryKind::Normal || entry.data.is_empty()
        {
            return self.history.apply(entry, None);
        }
        self.history
            .apply(entry, WorldOracle::timestamp(&entry.data))?;
        let effect = self.oracle.apply(entry)?;
        self.effects.insert(index, effect);
        if effect.skips {
            let what = format!(
                "the proposal that precedes {index} was skipped, although no limit was reached"
            );
            return Err(Violation::new(Invariant::NothingLost, what));
        }

        for &op in self.oracle.applied_ops() {
            if let Some(first) = self.applied.insert(op, index) {
                let what = format!("proposal {} took effect at {first} and at {index}", op.0);
                return Err(Violation::new(Invariant::ExactlyOnce, what));
            }
        }
        Ok(())
    }

    /// Compares the digest of a server's state at an index.
    ///
    /// # Errors
    /// Returns the violated invariant.
    pub fn check_state(&mut self, index: LogIndex, digest: u64) -> Result<(), Violation> {
        if index > self.history.last() {
            let what = format!("{index} was applied, but is not committed");
            return Err(Violation::new(Invariant::NothingEarly, what));
        }
        self.last = self.last.max(index);
        compare_digest(index, digest, self.get(index).map(|entry| entry.digest))
    }

    /// Compares a player's view, which is a log index and the digest at it.
    ///
    /// # Errors
    /// Returns the violated invariant.
    pub fn check_view(
        &self,
        player: u64,
        (index, digest): (LogIndex, u64),
    ) -> Result<(), Violation> {
        let last = self.last();
        if index > last {
            let what =
                format!("player {player} sees {index}, but the last committed index is {last}");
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
        hlc::HlcTimestamp,
        id::{ClientSeq, NodeId, PlayerId, ServerId, Term},
        message::{Change, LogEntry},
        mutation::{Mutation, Spawn},
        replica,
        value::Value,
        versions::Format,
    };
    use synced_testbed::builders::{authored_node, call, steps};

    use super::*;

    fn replicas() -> Vec<ReplicaId> {
        (1..=5).map(|id| ReplicaId::new(ServerId(id), 0)).collect()
    }

    fn log() -> CommittedLog {
        let members = Members {
            voters: replicas(),
            ..Members::default()
        };
        CommittedLog::new(WorldOracle::default(), members)
    }

    /// Returns an entry that spawns a node and carries out an operation on it. The first entry of a
    /// log has the number 1.
    fn entry(number: u64, stamp: u64, op: i64) -> RaftEntry {
        let name = format!("Cup{number}");
        let node = NodeId::derived(NodeId::ROOT, &name);
        let spawn = Mutation::Spawn(Spawn {
            name,
            ..authored_node(node)
        });
        let change = Change::Transaction {
            player: PlayerId::SERVER,
            seq: ClientSeq(0),
            transaction: steps([spawn, call(node, "act", vec![Value::Int(op)])]),
        };
        let hlc = HlcTimestamp(stamp);
        RaftEntry {
            index: LogIndex(number + 1),
            term: Term(1),
            kind: EntryKind::Normal,
            data: replica::encode(Format::NEWEST, &LogEntry::new(hlc, change)).unwrap(),
        }
    }

    fn store_on(log: &mut CommittedLog, count: usize, entry: &RaftEntry) {
        for replica in &replicas()[..count] {
            log.stored(*replica, std::slice::from_ref(entry));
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
        assert_eq!(violated(log.commit(&first)), Some(Invariant::NothingEarly));
        store_on(&mut log, 3, &first);
        assert_eq!(violated(log.commit(&first)), None);
    }

    #[test]
    fn different_entries_at_one_index_and_gaps_are_violations() {
        let mut log = log();
        let entries = [entry(1, 1, 1), entry(2, 2, 2), entry(3, 3, 3)];
        for entry in &entries {
            store_on(&mut log, 3, entry);
        }
        assert_eq!(violated(log.commit(&entries[0])), None);
        assert_eq!(violated(log.commit(&entries[0])), None);
        let other = RaftEntry {
            data: Bytes::from_static(b"else"),
            ..entry(1, 1, 1)
        };
        assert_eq!(violated(log.commit(&other)), Some(Invariant::OneHistory));
        assert_eq!(
            violated(log.commit(&entries[2])),
            Some(Invariant::OneHistory)
        );
    }

    #[test]
    fn a_proposal_applied_in_two_entries_is_a_violation() {
        let mut log = log();
        let entries = [entry(1, 1, 1), entry(2, 2, 1)];
        for entry in &entries {
            store_on(&mut log, 3, entry);
        }
        log.commit(&entries[0]).unwrap();
        assert_eq!(
            violated(log.commit(&entries[1])),
            Some(Invariant::ExactlyOnce)
        );
    }

    #[test]
    fn an_entry_that_is_not_stamped_later_than_the_previous_one_is_a_violation() {
        let mut log = CommittedLog::new(WorldOracle::default(), Members::default());
        let mut commit = |number, stamp| violated(log.commit(&entry(number, stamp, 0)));
        assert_eq!(commit(1, 3), None);
        assert_eq!(commit(2, 3), Some(Invariant::CauseFirst));
    }

    #[test]
    fn digests_are_compared_at_their_index() {
        let mut log = log();
        let first = entry(1, 1, 1);
        store_on(&mut log, 3, &first);
        log.commit(&first).unwrap();
        log.last = first.index;
        let digest = log.get(first.index).unwrap().digest;
        assert_eq!(violated(log.check_state(first.index, digest)), None);
        let other = log.check_state(first.index, digest ^ 1);
        assert_eq!(violated(other), Some(Invariant::SameState));
        let beyond = log.check_state(first.index.next(), digest);
        assert_eq!(violated(beyond), Some(Invariant::NothingEarly));
    }
}
