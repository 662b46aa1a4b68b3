//! Merges the logs of a cluster into one order, in which every server applies them.
//!
//! The order is that of the entries' timestamps, which grow within each log. An entry has its place once every open log has a later one, or is
//! [closed](super::closed_timestamps) up to there, since nothing can come before it any more. So all servers find the same order. Whoever has
//! seen a change and then makes one makes a later one, in whatever log. This is the deterministic merge of Multi-Ring Paxos (Marandi, Primi
//! and Pedone, DSN 2012), with timestamps in place of turns.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, VecDeque};

use bytes::Bytes;
use synced_protocol::{
    hlc::HlcTimestamp,
    id::{GroupId, LogIndex, ReplicaId},
    message::{Change, Commit, LogEntry},
    replica::{self, ReplicaPart},
    shard::{ClosedTimestamp, ShardChange, ShardRecord, Subtree, owner_of, shard_of},
};

use super::{config::GROUP, shard_map::ShardMap};

/// The logs of a cluster: the session's, and those of single servers.
#[derive(Debug, Default)]
pub(crate) struct MergedLog {
    session: CommittedLog,
    shards: BTreeMap<GroupId, Shard>,
    map: ShardMap,
    /// How many changes of shards have a place in the order.
    from_shards: u64,
    /// The timestamp of the last entry that has one.
    last: HlcTimestamp,
    /// The latest timestamp of any committed entry.
    latest: HlcTimestamp,
    /// Whether no log gets another entry.
    has_ended: bool,
}

/// What a snapshot of the world tells of the logs: [`ReplicaPart::Shards`] and [`ReplicaPart::Subtrees`].
#[derive(Debug, Default)]
pub(crate) struct MergePosition {
    pub(crate) merged: LogIndex,
    pub(crate) from_shards: u64,
    pub(crate) shards: Vec<ShardRecord>,
    pub(crate) subtrees: Vec<Subtree>,
}

/// What is committed in one log.
#[derive(Debug, Default)]
struct CommittedLog {
    /// The entries without a place in the order.
    waiting: VecDeque<(LogIndex, WaitingEntry)>,
    /// The last one that has a place.
    merged: LogIndex,
    /// Up to when no other entry comes.
    closed: ClosedTimestamp,
}

/// A committed entry without a place in the order.
#[derive(Debug)]
pub(crate) enum WaitingEntry {
    Decoded(LogEntry),
    /// A transaction. With several logs hundreds wait at a time, and decoding them early takes that many allocations out of the caches.
    Encoded(HlcTimestamp, Bytes),
}

#[derive(Debug, Default)]
struct Shard {
    log: CommittedLog,
    voters: Vec<ReplicaId>,
    is_open: bool,
}

/// What comes next in the order.
#[derive(Debug, PartialEq)]
pub(crate) enum Merged {
    /// A change of the world.
    Change(Commit),
    /// There is another shard, with these voters at first.
    Created(GroupId, Vec<ReplicaId>),
    /// A shard was opened or closed, or has other subtrees.
    Switched,
}

impl MergedLog {
    /// Adds the next committed entry of a log. Those up to what a snapshot covered are skipped.
    pub(crate) fn push(&mut self, group: GroupId, index: LogIndex, entry: impl Into<WaitingEntry>) {
        let entry = entry.into();
        self.latest = self.latest.max(entry.hlc());
        let log = self.log_mut(group);
        if index > log.merged {
            log.waiting.push_back((index, entry));
        }
    }

    /// No log gets another entry, so nothing has to wait for one.
    pub(crate) const fn end(&mut self) {
        self.has_ended = true;
    }

    /// The next in the order, if that is certain.
    pub(crate) fn next(&mut self) -> Option<Merged> {
        loop {
            let group = self.next_log()?;
            let log = self.log_mut(group);
            let (index, entry) = log.waiting.pop_front()?;
            log.merged = index;
            self.last = self.last.max(entry.hlc());
            let Some(entry) = entry.decode(index) else {
                continue;
            };
            match entry.change {
                Change::Shard(change) => {
                    if let Some(merged) = self.reorder(group, change) {
                        return Some(merged);
                    }
                }
                _ => {
                    self.from_shards += u64::from(group != GROUP);
                    let log_index = self.place_of(self.session.merged);
                    return Some(Merged::Change(Commit { log_index, entry }));
                }
            }
        }
    }

    /// The place of an entry of the session's log, if no shard has another entry before it.
    pub(super) const fn place_of(&self, index: LogIndex) -> LogIndex {
        LogIndex(index.0 + self.from_shards)
    }

    /// The last entry of a log that has a place.
    pub(super) fn merged(&self, group: GroupId) -> LogIndex {
        self.log(group).map_or(LogIndex::ZERO, |log| log.merged)
    }

    /// The last committed entry of the session's log.
    pub(super) fn session_end(&self) -> LogIndex {
        let last = self.session.waiting.back();
        last.map_or(self.session.merged, |(index, _)| *index)
    }

    /// The timestamp of the last entry that has a place.
    pub(super) const fn last(&self) -> HlcTimestamp {
        self.last
    }

    /// The latest timestamp of any committed entry: new ones must be later.
    pub(super) const fn latest(&self) -> HlcTimestamp {
        self.latest
    }

    /// Which subtree belongs to which shard, after the last entry that has a place.
    pub(super) const fn map(&self) -> &ShardMap {
        &self.map
    }

    /// How many entries wait for a place.
    pub(super) fn waiting(&self) -> usize {
        let shards = self.shards.values().map(|shard| shard.log.waiting.len());
        self.session.waiting.len() + shards.sum::<usize>()
    }

    pub(super) fn is_created(&self, shard: GroupId) -> bool {
        let shard = self.shards.get(&shard);
        shard.is_some_and(|shard| !shard.voters.is_empty())
    }

    /// Whether a log belongs to the order.
    pub(super) fn is_in_order(&self, group: GroupId) -> bool {
        group == GROUP || self.shards.get(&group).is_some_and(|shard| shard.is_open)
    }

    /// Whether a log belongs to the order, and is not about to be closed.
    pub(super) fn is_open(&self, group: GroupId) -> bool {
        group == GROUP
            || self.shards.get(&group).is_some_and(|shard| {
                let mut waiting = shard.log.waiting.iter();
                shard.is_open && !waiting.any(|(_, entry)| entry.is_close())
            })
    }

    /// The shards that belong to the order.
    pub(super) fn open_shards(&self) -> impl Iterator<Item = GroupId> + '_ {
        let open = self.shards.iter().filter(|(_, shard)| shard.is_open);
        open.map(|(group, _)| *group)
    }

    /// All logs that this server knows of.
    pub(super) fn groups(&self) -> impl Iterator<Item = GroupId> + '_ {
        [GROUP].into_iter().chain(self.shards.keys().copied())
    }

    /// The last entry of a log that waits for its place and is earlier than this.
    pub(super) fn last_waiting(
        &self,
        group: GroupId,
        before: HlcTimestamp,
    ) -> Option<(LogIndex, HlcTimestamp)> {
        let waiting = &self.log(group)?.waiting;
        let earlier = waiting.partition_point(|(_, entry)| entry.hlc() < before);
        let (index, entry) = waiting.get(earlier.checked_sub(1)?)?;
        Some((*index, entry.hlc()))
    }

    /// Up to when a log is closed.
    pub(super) fn closed(&self, group: GroupId) -> ClosedTimestamp {
        let log = self.log(group);
        log.map(|log| log.closed).unwrap_or_default()
    }

    /// A log that has all entries up to that index is closed. Returns whether that is new.
    pub(super) fn close(&mut self, group: GroupId, closed: ClosedTimestamp) -> bool {
        let log = self.log_mut(group);
        let is_new = log.closed.hlc < closed.hlc;
        if is_new {
            log.closed = closed;
        }
        is_new
    }

    fn open_logs(&self) -> impl Iterator<Item = (GroupId, &CommittedLog)> {
        let shards = self.shards.iter().filter(|(_, shard)| shard.is_open);
        let shards = shards.map(|(group, shard)| (*group, &shard.log));
        [(GROUP, &self.session)].into_iter().chain(shards)
    }

    /// What a snapshot of the world needs beside it, if there are shards.
    pub(super) fn to_parts(&self) -> Vec<ReplicaPart> {
        let shards = self.shards.iter();
        let record = |(group, shard): (&GroupId, &Shard)| ShardRecord {
            server: owner_of(*group),
            voters: shard.voters.clone(),
            is_open: shard.is_open,
            merged: shard.log.merged,
        };
        let created = shards.filter(|(_, shard)| !shard.voters.is_empty());
        let shards: Vec<_> = created.map(record).collect();
        let subtrees: Vec<_> = self.map.iter().cloned().collect();
        if shards.is_empty() && subtrees.is_empty() {
            return Vec::new();
        }
        let shards = ReplicaPart::Shards {
            merged: self.session.merged,
            from_shards: self.from_shards,
            shards,
        };
        vec![shards, ReplicaPart::Subtrees { subtrees }]
    }

    /// Goes on after a snapshot of the world at this index. Returns false if that has nothing new.
    pub(crate) fn restart_at(
        &mut self,
        log_index: LogIndex,
        last: HlcTimestamp,
        position: Option<MergePosition>,
    ) -> bool {
        let MergePosition {
            merged,
            from_shards,
            shards,
            subtrees,
        } = position.unwrap_or(MergePosition {
            merged: log_index,
            ..MergePosition::default()
        });
        let is_known = |record: &ShardRecord| record.merged <= self.merged(shard_of(record.server));
        if merged <= self.session.merged && shards.iter().all(is_known) {
            return false;
        }
        self.from_shards = from_shards;
        self.map = subtrees.into_iter().collect();
        self.last = self.last.max(last);
        self.latest = self.latest.max(last);
        self.session.skip_to(merged);
        for record in shards {
            let shard = self.shards.entry(shard_of(record.server)).or_default();
            shard.log.skip_to(record.merged);
            shard.voters = record.voters;
            shard.is_open = record.is_open;
        }
        true
    }

    /// The log with the next entry, if no open log can still get an earlier one.
    fn next_log(&self) -> Option<GroupId> {
        let first = self.open_logs();
        let first = first.filter_map(|(group, log)| Some((log.first()?, group)));
        let (first, group) = first.min()?;
        let is_certain = |log: &CommittedLog| !log.waiting.is_empty() || log.closed.hlc >= first;
        let mut open = self.open_logs();
        (self.has_ended || open.all(|(_, log)| is_certain(log))).then_some(group)
    }

    fn reorder(&mut self, log: GroupId, change: ShardChange) -> Option<Merged> {
        match change {
            ShardChange::Create { server, voters } if log == GROUP => {
                let shard = self.shards.entry(shard_of(server)).or_default();
                if !shard.voters.is_empty() {
                    return None;
                }
                shard.voters.clone_from(&voters);
                Some(Merged::Created(shard_of(server), voters))
            }
            ShardChange::Open { server } if log == GROUP => {
                let shard = self.shards.get_mut(&shard_of(server))?;
                shard.is_open = true;
                Some(Merged::Switched)
            }
            ShardChange::Assign(subtree) if log == GROUP => {
                self.map.assign(subtree);
                Some(Merged::Switched)
            }
            ShardChange::Unassign { path } if log == GROUP => {
                self.map.unassign(&path);
                Some(Merged::Switched)
            }
            ShardChange::Close => {
                self.shards.get_mut(&log)?.is_open = false;
                Some(Merged::Switched)
            }
            _ => None,
        }
    }

    fn log(&self, group: GroupId) -> Option<&CommittedLog> {
        match group {
            GROUP => Some(&self.session),
            _ => self.shards.get(&group).map(|shard| &shard.log),
        }
    }

    /// A shard may be known from its Raft group before the session's log tells of it.
    fn log_mut(&mut self, group: GroupId) -> &mut CommittedLog {
        match group {
            GROUP => &mut self.session,
            _ => &mut self.shards.entry(group).or_default().log,
        }
    }
}

impl CommittedLog {
    fn first(&self) -> Option<HlcTimestamp> {
        self.waiting.front().map(|(_, entry)| entry.hlc())
    }

    fn skip_to(&mut self, merged: LogIndex) {
        self.merged = merged;
        self.waiting.retain(|(index, _)| *index > merged);
    }
}

impl WaitingEntry {
    const fn hlc(&self) -> HlcTimestamp {
        match self {
            Self::Decoded(LogEntry { hlc, .. }) | Self::Encoded(hlc, _) => *hlc,
        }
    }

    fn is_close(&self) -> bool {
        matches!(self, Self::Decoded(entry) if entry.change == Change::Shard(ShardChange::Close))
    }

    /// Every server skips what none can decode.
    fn decode(self, index: LogIndex) -> Option<LogEntry> {
        match self {
            Self::Decoded(entry) => Some(entry),
            Self::Encoded(_, bytes) => replica::decode(&bytes)
                .inspect_err(|error| tracing::error!("the entry at {index} means nothing: {error}"))
                .ok(),
        }
    }
}

impl From<LogEntry> for WaitingEntry {
    fn from(entry: LogEntry) -> Self {
        Self::Decoded(entry)
    }
}
