//! The history of a Raft group: a hash chain of all committed entries, built from the first server
//! that applies each entry. All other servers are compared with it.

use std::collections::{BTreeMap, BTreeSet};

use synced_protocol::{
    hlc::HlcTimestamp,
    id::{LogIndex, ReplicaId, Term, mix},
    store::{Members, RaftEntry},
};

use super::violation::{Invariant, Violation};
use crate::trace::replica_names;

/// The committed entries of a group.
#[derive(Debug, Default)]
pub(super) struct GroupLog {
    /// The index at which the group was created. The entries follow it.
    start: LogIndex,
    entries: Vec<CommittedEntry>,
    /// The replicas that have stored each uncommitted entry.
    holders: BTreeMap<(LogIndex, Term), Vec<ReplicaId>>,
    /// The current members, and the members before the last change.
    members: [Members; 2],
    /// The latest timestamp of an entry.
    latest: Option<HlcTimestamp>,
}

#[derive(Debug, Clone, Copy)]
struct CommittedEntry {
    term: Term,
    /// The hash of this entry and all previous entries.
    chain: u64,
}

impl GroupLog {
    pub(super) fn new(start: LogIndex, members: Members) -> Self {
        Self {
            start,
            members: [members.clone(), members],
            ..Self::default()
        }
    }

    /// The last committed index.
    pub(super) const fn last(&self) -> LogIndex {
        LogIndex(self.entries.len() as u64 + self.start.0)
    }

    pub(super) fn chain(&self) -> u64 {
        self.entries.last().map_or(0, |entry| entry.chain)
    }

    /// Records that a replica has stored entries with the configured durability.
    pub(super) fn stored(&mut self, replica: ReplicaId, entries: &[RaftEntry]) {
        let last = self.last();
        for entry in entries.iter().filter(|entry| entry.index > last) {
            let holders = self.holders.entry((entry.index, entry.term)).or_default();
            if !holders.contains(&replica) {
                holders.push(replica);
            }
        }
    }

    /// Updates the members, as reported by a server that has applied all entries.
    pub(super) fn set_members(&mut self, members: Members) {
        self.members.swap(0, 1);
        self.members[0] = members;
    }

    /// The current members.
    pub(super) const fn members(&self) -> &Members {
        &self.members[0]
    }

    /// Checks an entry that a server has applied.
    pub(super) fn apply(
        &mut self,
        entry: &RaftEntry,
        timestamp: Option<HlcTimestamp>,
    ) -> Result<(), Violation> {
        if entry.index > self.last().next() {
            let (index, last) = (entry.index, self.last());
            return Err(Violation::new(
                Invariant::OneHistory,
                format!("{index} was applied, but the last known entry is {last}"),
            ));
        }
        if let Some(committed) = self.get(entry.index) {
            return self.compare(entry, *committed);
        }
        self.check_quorum(entry)?;
        check_later(entry.index, timestamp, self.latest)?;
        self.latest = self.latest.max(timestamp);
        self.entries.push(CommittedEntry {
            term: entry.term,
            chain: chain(self.chain(), entry),
        });
        self.holders = self.holders.split_off(&(self.last().next(), Term(0)));
        Ok(())
    }

    fn compare(&self, entry: &RaftEntry, committed: CommittedEntry) -> Result<(), Violation> {
        let before = LogIndex(entry.index.0 - 1);
        let chain = chain(self.get(before).map_or(0, |before| before.chain), entry);
        if chain == committed.chain {
            return Ok(());
        }
        let (index, term, other) = (entry.index, entry.term, committed.term);
        Err(Violation::new(
            Invariant::OneHistory,
            format!(
                "{index} was applied with an entry of {term}, but another server applied a \
                 different entry of {other}"
            ),
        ))
    }

    fn check_quorum(&self, entry: &RaftEntry) -> Result<(), Violation> {
        let holders = self.holders.get(&(entry.index, entry.term));
        let holders = holders.map_or(&[][..], Vec::as_slice);

        // The previous members may have committed the entries that directly follow a membership
        // change.
        if self
            .members
            .iter()
            .any(|members| has_quorum(members, holders))
        {
            return Ok(());
        }
        let (index, term) = (entry.index, entry.term);
        let [now, before] = &self.members;
        let [holders, now, before] = [holders, &now.voters, &before.voters].map(replica_names);
        Err(Violation::new(
            Invariant::NothingEarly,
            format!(
                "{index} of {term} was applied without a quorum: stored by {holders:?}, voters \
                 {now:?}, previous voters {before:?}"
            ),
        ))
    }

    fn get(&self, index: LogIndex) -> Option<&CommittedEntry> {
        let position = index.0.checked_sub(self.start.next().0)?;
        self.entries.get(usize::try_from(position).ok()?)
    }
}

fn check_later(
    index: LogIndex,
    timestamp: Option<HlcTimestamp>,
    latest: Option<HlcTimestamp>,
) -> Result<(), Violation> {
    match timestamp.zip(latest) {
        Some((timestamp, latest)) if timestamp <= latest => Err(Violation::new(
            Invariant::CauseFirst,
            format!("{index} is stamped {timestamp}, but an earlier entry is stamped {latest}"),
        )),
        _ => Ok(()),
    }
}

fn chain(before: u64, entry: &RaftEntry) -> u64 {
    let start = mix(before ^ entry.term.0) ^ entry.index.0 ^ (entry.kind as u64) << 63;
    let mut hash = mix(start);
    for chunk in entry.data.chunks(8) {
        let mut word = [0; 8];
        word[..chunk.len()].copy_from_slice(chunk);
        hash = mix(hash ^ u64::from_le_bytes(word));
    }
    hash ^ entry.data.len() as u64
}

/// Returns whether `replicas` form a quorum. During a membership change, they must be a quorum of
/// both sets of voters.
pub(crate) fn has_quorum(members: &Members, replicas: &[ReplicaId]) -> bool {
    is_quorum(&members.voters, replicas) && is_quorum(&members.outgoing, replicas)
}

fn is_quorum(voters: &[ReplicaId], holders: &[ReplicaId]) -> bool {
    let voters: BTreeSet<_> = voters.iter().collect();
    let stored = holders.iter().filter(|holder| voters.contains(holder));
    voters.is_empty() || stored.count() > voters.len() / 2
}
