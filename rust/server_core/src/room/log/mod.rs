//! The room's interface to the Raft log: appends changes, decodes commits and takes snapshots.

pub(crate) mod backup_parts;
mod change_queue;
mod in_flight;
pub(crate) mod receipts;
pub(crate) mod restore;
pub(crate) mod snapshot;
pub(super) mod writers;

use std::collections::VecDeque;

use bytes::Bytes;
use synced_consensus::ProposeError;
use synced_protocol::{
    hlc::HlcTimestamp,
    id::{LogIndex, PlayerId},
    intent::{Intent, Record},
    internal_error,
    limits::Sizes,
    message::{Change, Commit, LogEntry},
    mutation::{Rejection, Transaction},
    replica::{self, ReplicaError},
    store::Durability,
    time::Micros,
};
use synced_world::{ApplyOutcome, World};

use self::{
    change_queue::ChangeQueue, in_flight::InFlight, receipts::EditReceipts,
    snapshot::LogSnapshotWriter,
};
use super::io::RoomIo;
use crate::{
    config::{APPEND_QUEUE_MAX, LOG_SNAPSHOT_PART_INTERVAL},
    stats::ServerStats,
};

/// How many bytes an intent may have beyond a transaction. A snapshot stores it in one frame with
/// its locks.
const INTENT_EXCESS_BYTES: usize = 16 * 1024;

/// With `quorum-memory`, a snapshot waits until its last transaction between rooms has this age,
/// and has thus reached the other rooms' disks. A recovery can undo an entry, but not a snapshot.
const SNAPSHOT_HOLD: Micros = Micros::from_millis(500);

/// Why an intent was not appended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum AppendError {
    /// Raft accepts no entry at the moment.
    Busy,
    TooLarge,
}

#[derive(Debug, Default)]
pub(super) struct RoomLog {
    /// Changes that Raft cannot accept yet, because too many entries are uncommitted or leadership
    /// is being transferred.
    queue: ChangeQueue,
    in_flight: InFlight,
    receipts: EditReceipts,
    writers: writers::RecentWriters,
    is_speculative: bool,
    /// The world with all uncommitted entries applied. The game's rules and the intents of
    /// transactions between rooms must see those entries. It is kept until the term ends.
    speculative_world: Option<World>,
    /// Players' transactions that the speculative world has accepted, until the rules react.
    accepted: VecDeque<Commit>,
    /// The last entry that was returned as committed.
    applied: LogIndex,
    /// No entry in the world is later than this. It is usually the last entry's timestamp.
    stamp: HlcTimestamp,
    /// The snapshot that is being encoded, its last entry, and the time of its next part.
    snapshot: Option<(LogSnapshotWriter, LogIndex, Micros)>,
    /// The snapshot does not continue before this local time.
    snapshot_held_until: Micros,

    commits: u64,
    duplicates: u64,
    transactions_committed: u64,
    transactions_aborted: u64,
}

impl RoomLog {
    /// Sets whether entries are applied speculatively when they are appended.
    pub(super) fn set_speculative(&mut self, is_speculative: bool) {
        self.is_speculative = is_speculative;
    }

    /// Whether the rules react to a transaction when it is appended, instead of when it is
    /// committed. The reaction then reaches the followers together with its cause, and a change of
    /// leader does not separate them. An in-memory log commits at once, and needs no second world.
    pub(super) fn reacts_on_append(&self, io: &RoomIo<'_>) -> bool {
        self.is_speculative && !io.cluster.is_in_memory()
    }

    pub(super) const fn receipts(&mut self) -> &mut EditReceipts {
        &mut self.receipts
    }

    /// Returns the next appended transaction to which the rules have yet to react.
    pub(super) fn pop_accepted(&mut self) -> Option<Commit> {
        self.accepted.pop_front()
    }

    /// Creates the speculative world if there is none. Returns whether the next entry would follow
    /// it directly, because no change is queued.
    pub(super) fn speculate(&mut self, committed: &World, io: &RoomIo<'_>) -> bool {
        self.speculative_world.get_or_insert_with(|| {
            let mut world = committed.clone();
            for (index, data) in io
                .cluster
                .consensus()
                .entries_after(io.cluster.id(), committed.log_index())
            {
                if let Ok(entry) = replica::decode(data) {
                    apply_speculatively(&mut world, index, &entry);
                }
            }
            world
        });
        self.queue.is_empty()
    }

    /// Returns the speculative world for a trial, which must leave it as it is.
    pub(super) const fn speculative_world(&mut self) -> Option<&mut World> {
        self.speculative_world.as_mut()
    }

    /// Returns what the speculative world would make of a transaction, if there is that world.
    pub(super) fn try_out(
        &mut self,
        player: PlayerId,
        transaction: &Transaction,
    ) -> Option<Result<(), Rejection>> {
        Some(
            self.speculative_world
                .as_mut()?
                .try_out(player, transaction),
        )
    }

    pub(super) const fn writers(&self) -> &writers::RecentWriters {
        &self.writers
    }

    /// Returns the speculative world if there is one, and otherwise the committed one.
    pub(super) fn latest_world<'a>(&'a self, committed: &'a World) -> &'a World {
        self.speculative_world.as_ref().unwrap_or(committed)
    }

    /// Returns the number of queued changes, or the maximum if they have reached the memory limit.
    pub(super) fn queued(&self) -> usize {
        if self.queue.is_memory_full() {
            APPEND_QUEUE_MAX
        } else {
            self.queue.len()
        }
    }

    /// Returns the last uncommitted entry that was appended before a session time.
    pub(super) fn last_in_flight_before(&self, time: Micros) -> Option<LogIndex> {
        self.in_flight.last_before(time)
    }

    /// Returns the index that the next change gets, or a lower one if Raft has added own entries.
    pub(super) fn next_index(&self) -> LogIndex {
        let last = self.in_flight.last_before(Micros(u64::MAX));
        LogIndex(last.unwrap_or(self.applied).0 + self.queue.len() as u64 + 1)
    }

    /// Timestamps a change and appends it, or queues it until Raft accepts it.
    pub(super) fn append(&mut self, change: Change, world: &World, io: &mut RoomIo<'_>) {
        if !self.queue.is_empty() {
            self.queue.push_back(change);
        } else if let Err(change) = self.try_append(change, world, io) {
            self.queue.push_back(change);
        }
    }

    /// Appends as many queued changes as Raft accepts.
    pub(super) fn flush_queue(&mut self, world: &World, io: &mut RoomIo<'_>) {
        while let Some(change) = self.queue.pop_front() {
            if let Err(change) = self.try_append(change, world, io) {
                return self.queue.push_front(change);
            }
        }
    }

    /// Appends an intent at once or not at all, because it is valid only for the present state.
    pub(super) fn append_intent(
        &mut self,
        intent: Intent,
        world: &World,
        io: &mut RoomIo<'_>,
    ) -> Result<LogIndex, AppendError> {
        let entry = LogEntry {
            hlc: io.cluster.stamp(io.now),
            format: io.cluster.format(),
            change: Change::BetweenRooms(Box::new(Record::Prepare(intent))),
        };
        let bytes_max = Sizes::of(entry.format).mutation.bytes + INTENT_EXCESS_BYTES;
        let data = replica::encode(io.cluster.format(), &entry)
            .ok()
            .filter(|data| data.len() <= bytes_max)
            .ok_or(AppendError::TooLarge)?;
        let index = self
            .propose(data, world, io)
            .map_err(|_| AppendError::Busy)?;
        // The decision waits for the slowest room, and all rooms keep their locks until then.
        let group = io.cluster.id();
        io.cluster.consensus_mut().expedite(group);
        self.on_appended(index, entry, io);
        Ok(index)
    }

    #[expect(
        clippy::result_large_err,
        reason = "the caller queues the change, and a box would allocate"
    )]
    fn try_append(
        &mut self,
        change: Change,
        world: &World,
        io: &mut RoomIo<'_>,
    ) -> Result<(), Change> {
        let entry = LogEntry {
            hlc: io.cluster.stamp(io.now),
            format: io.cluster.format(),
            change,
        };
        let data = replica::encode(io.cluster.format(), &entry).map_err(|_| ProposeError::Size);
        let index = match data.and_then(|data| self.propose(data, world, io)) {
            Ok(index) => index,
            Err(error) => {
                if error == ProposeError::Size {
                    internal_error!("cannot append a log entry: {error}");
                }
                return Err(entry.change);
            }
        };
        self.on_appended(index, entry, io);
        Ok(())
    }

    fn propose(
        &mut self,
        data: Bytes,
        world: &World,
        io: &mut RoomIo<'_>,
    ) -> Result<LogIndex, ProposeError> {
        if self.reacts_on_append(io) {
            self.speculate(world, io);
        }
        io.cluster.propose(data)
    }

    fn on_appended(&mut self, log_index: LogIndex, entry: LogEntry, io: &RoomIo<'_>) {
        self.in_flight.appended(log_index, entry.hlc);
        self.writers.record(log_index, &entry.change);
        if let Some(world) = &mut self.speculative_world
            && apply_speculatively(world, log_index, &entry)
            && matches!(
                entry.change,
                Change::Transaction { player, .. } if player != PlayerId::SERVER
            )
            && self.reacts_on_append(io)
        {
            self.accepted.push_back(Commit { log_index, entry });
        }
    }

    /// Discards all uncommitted changes after a change of leader. The players' servers resend them.
    pub(super) fn forget_uncommitted(&mut self) {
        self.in_flight.clear();
        self.writers.truncate_after(self.applied);
        self.receipts.forget_pending();
        self.queue.clear();
        self.accepted.clear();
        self.speculative_world = None;
    }

    /// Decodes a committed entry. Returns `None` for a damaged entry, which all servers skip.
    ///
    /// # Errors
    /// Returns [`ReplicaError::OtherVersion`] if only a newer server version can decode the entry.
    pub(super) fn decode(
        &mut self,
        log_index: LogIndex,
        data: &[u8],
    ) -> Result<Option<Commit>, ReplicaError> {
        match replica::decode::<LogEntry>(data) {
            Ok(entry) => {
                self.applied = log_index;
                self.writers.record(log_index, &entry.change);
                Ok(Some(Commit { log_index, entry }))
            }
            Err(ReplicaError::Broken(error)) => {
                internal_error!("cannot decode log entry {log_index}: {error}");
                Ok(None)
            }
            Err(error) => Err(error),
        }
    }

    /// Records that the entry with this timestamp was applied.
    pub(super) fn on_applied(&mut self, hlc: HlcTimestamp, io: &mut RoomIo<'_>) {
        self.stamp = hlc;
        let session_time = io.cluster.session_time(io.now);
        self.in_flight.committed(hlc, |appended_at| {
            io.latencies
                .replication
                .record(session_time.since(appended_at))
        });
    }

    /// Resets the applied index after a snapshot was restored.
    pub(super) const fn restart_at(&mut self, log_index: LogIndex, stamp: HlcTimestamp) {
        (self.applied, self.stamp) = (log_index, stamp);
    }

    pub(super) const fn stamp(&self) -> HlcTimestamp {
        self.stamp
    }

    /// Drops a snapshot whose request Raft has withdrawn, because its world was replaced.
    pub(super) fn abandon_snapshot(&mut self) {
        self.snapshot = None;
    }

    /// Starts a snapshot for log compaction, unless one is being encoded.
    pub(super) fn start_snapshot(&mut self, world: &World, io: &mut RoomIo<'_>) {
        if io.cluster.is_in_memory() {
            // Store an empty snapshot, because no server will ever read it.
            io.cluster.store_snapshot(self.applied, Vec::new());
        } else if self.snapshot.is_none() {
            let writer = LogSnapshotWriter::new(world.clone(), self.stamp);
            let (horizon, durability) = (
                world.intents().horizon(),
                io.cluster.consensus().config().durability,
            );
            if durability == Durability::Memory && horizon > Micros::ZERO {
                let age = io.cluster.session_time(io.now).since(horizon);
                self.snapshot_held_until = io.now + SNAPSHOT_HOLD.since(age);
            }
            let first_part_at = self
                .snapshot_held_until
                .max(io.now + LOG_SNAPSHOT_PART_INTERVAL);
            self.snapshot = Some((writer, self.applied, first_part_at));
        }
    }

    /// Encodes the next part of the snapshot, and stores the snapshot after the last part.
    pub(super) fn continue_snapshot(&mut self, io: &mut RoomIo<'_>) {
        let Some((writer, index, next_part_at)) = &mut self.snapshot else {
            return;
        };
        if io.now < self.snapshot_held_until {
            return;
        }
        *next_part_at = io.now + LOG_SNAPSHOT_PART_INTERVAL;
        match writer.encode_next(io.cluster.format()) {
            Ok(None) => return,
            Ok(Some(parts)) => io.cluster.store_snapshot(*index, parts),
            Err(error) => internal_error!("cannot encode a snapshot of the world: {error}"),
        }
        self.snapshot = None;
    }

    pub(super) fn deadline(&self) -> Option<Micros> {
        self.snapshot
            .as_ref()
            .map(|(.., next_part_at)| *next_part_at)
    }

    pub(super) const fn count_commit(&mut self) {
        self.commits += 1;
    }

    pub(super) const fn count_duplicate(&mut self) {
        self.duplicates += 1;
    }

    pub(super) const fn count_outcome(&mut self, is_committed: bool) {
        if is_committed {
            self.transactions_committed += 1;
        } else {
            self.transactions_aborted += 1;
        }
    }

    pub(super) const fn add_stats(&self, stats: &mut ServerStats) {
        stats.counters.transactions_committed += self.transactions_committed;
        stats.counters.transactions_aborted += self.transactions_aborted;
        stats.counters.commits += self.commits;
        stats.counters.duplicates += self.duplicates;
    }
}

/// Returns whether the entry was applied. If not, it fails in the same way when it is committed.
fn apply_speculatively(world: &mut World, index: LogIndex, entry: &LogEntry) -> bool {
    matches!(
        world.apply(index, entry, &mut Vec::new()),
        Ok(ApplyOutcome::Applied)
    )
}
