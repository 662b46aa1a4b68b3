//! Log compaction (Raft, section 7): when to take a snapshot of this replica's state, and which
//! entries to keep.

use std::sync::Arc;

use bytes::Bytes;
use synced_protocol::{
    id::{LogIndex, ReplicaId, Term},
    limits::MAX_FRAME_BYTES,
    store::LogSnapshot,
};

use super::size;
use crate::{
    codec::{MAX_SNAPSHOT_BYTES, MAX_SNAPSHOT_CHUNKS},
    event::RaftEvent,
    group::{Group, GroupIo, Trust},
};

/// The number of different compaction thresholds across servers. They range from the configured log
/// size to almost twice that size.
const LOG_LENGTHS: usize = 8;

pub(super) fn is_small_enough(parts: &[Bytes]) -> bool {
    parts.len() <= MAX_SNAPSHOT_CHUNKS
        && size(parts) <= MAX_SNAPSHOT_BYTES
        && parts.iter().all(|part| part.len() <= MAX_FRAME_BYTES)
}

impl Group {
    /// Requests a snapshot if the log is too long, if a follower needs a snapshot, or if other
    /// groups have written a lot since the last snapshot. All groups share one log on disk, which
    /// cannot be truncated past the oldest entry that no snapshot covers.
    pub(crate) fn request_snapshot(&mut self, io: &mut GroupIo<'_>) {
        let log = self.engine.store();
        // Stagger snapshots across servers, because taking a snapshot briefly stalls a server.
        let later = usize::from(self.own.server().0) % LOG_LENGTHS;
        let exceeds = |kept: usize| log.bytes_since_snapshot() > kept + kept / LOG_LENGTHS * later;
        let long = exceeds(self.share_bytes(io)) && exceeds(self.log_bytes_kept(io));
        let span = *io.written_bytes - self.written_bytes_before;
        let old = span > io.log_budget.span_bytes && self.applied > log.snapshot().index.0;
        if log.take_snapshot_request() || long || old {
            self.want_snapshot(io);
        }
    }

    pub(super) fn want_snapshot(&mut self, io: &mut GroupIo<'_>) {
        // A wrong state must not replace the log, because a restart would trust it.
        if self.snapshot_requested_at.is_none()
            && self.failure.is_none()
            && self.trust != Trust::Suspect
        {
            self.snapshot_requested_at = Some(self.applied);
            self.written_bytes_before = *io.written_bytes;
            self.emit(io, RaftEvent::SnapshotWanted);
        }
    }

    pub(crate) fn limit_log(&mut self, io: &mut GroupIo<'_>, bytes_max: usize) {
        self.log_bytes_max = bytes_max;
        self.request_snapshot(io);
        self.trim_log(io);
    }

    fn share_bytes(&self, io: &GroupIo<'_>) -> usize {
        io.log_budget.share_bytes.min(self.log_bytes_max)
    }

    /// The size of the log that this group may keep. A large state gets more than its share,
    /// because its snapshots would otherwise cost more than the entries that they replace.
    fn log_bytes_kept(&self, io: &GroupIo<'_>) -> usize {
        let state = size(&self.engine.store().snapshot().parts) as usize;
        self.share_bytes(io)
            .max(state.min(io.config.log_bytes_kept_max))
    }

    /// Drops covered entries as new ones arrive, so that the log's memory varies little.
    pub(crate) fn trim_log(&mut self, io: &GroupIo<'_>) {
        if self.engine.store().has_surplus(self.share_bytes(io)) {
            let (kept_max, min_matched) = (self.log_bytes_kept(io), self.min_matched(io));
            self.engine.mut_store().trim(kept_max, min_matched);
        }
    }

    /// Replaces all applied entries by a snapshot.
    pub(crate) fn compact(&mut self, io: &mut GroupIo<'_>) {
        if self.applied > self.engine.store().snapshot().index.0 {
            self.is_compacting = true;
            self.want_snapshot(io);
        } else {
            self.engine.mut_store().drop_covered();
        }
    }

    /// The index of the last applied entry.
    pub(crate) const fn applied(&self) -> u64 {
        self.applied
    }

    /// Whether the snapshot does not cover an entry yet, and another one can be taken.
    pub(crate) fn can_compact_to(&self, index: u64) -> bool {
        self.engine.store().snapshot().index.0 < index
            && self.failure.is_none()
            && self.trust != Trust::Suspect
    }

    /// Whether the snapshot and the hard state are all that this replica needs in order to restart.
    pub(crate) fn is_compacted(&self) -> bool {
        self.engine.store().snapshot().index.0 == self.engine.raft.raft_log.last_index()
            && self.proposals.queued() == 0
            && self.trust == Trust::Trusted
            && !self.has_unstored_vote()
            && !self.has_unstored_snapshot()
    }

    /// Takes a snapshot of the state that contains all entries up to `index`.
    pub(crate) fn take_snapshot(
        &mut self,
        io: &mut GroupIo<'_>,
        index: LogIndex,
        parts: Vec<Bytes>,
    ) {
        let Some(requested_at) = self.snapshot_requested_at.take() else {
            return;
        };
        let is_compacting = std::mem::take(&mut self.is_compacting);
        let last = if is_compacting {
            self.applied
        } else {
            requested_at
        };
        let index = self.engine.store().skip_without_data(index.0, last);
        let is_needed =
            index > self.engine.store().snapshot().index.0 || self.trust == Trust::Replacing;
        let Some(term) = self
            .engine
            .store()
            .term_of(index)
            .filter(|_| is_needed && index <= self.applied && self.trust != Trust::Suspect)
        else {
            return;
        };
        if !is_small_enough(&parts) {
            self.counters.snapshots_refused += 1;
            return;
        }
        let known = self.history.partition_point(|(from, _)| *from <= index);
        self.history.drain(..known.saturating_sub(1));
        let Some((_, members)) = self.history.first().cloned() else {
            return;
        };
        let snapshot = LogSnapshot {
            index: LogIndex(index),
            term: Term(term),
            members,
            parts,
        };
        let snapshot = Arc::new(snapshot);
        self.engine.mut_store().compact(Arc::clone(&snapshot));
        self.trim_log(io);
        if is_compacting {
            self.engine.mut_store().drop_covered();
        }
        self.on_snapshot_replaced();
        self.write(io, |write| write.snapshot = Some(snapshot));
    }

    /// Returns the last index that every reachable follower has stored, counting snapshots that are
    /// still being transferred. Only a leader has followers.
    fn min_matched(&self, io: &GroupIo<'_>) -> u64 {
        if !self.is_leader() {
            return u64::MAX;
        }
        let is_reachable = |id: u64| {
            let silence = self.silence(io, ReplicaId(id));
            silence.is_some_and(|ticks| ticks < io.config.quorum_silence_ticks)
        };
        let followers = self
            .engine
            .raft
            .prs()
            .iter()
            .filter(|(id, _)| is_reachable(**id));
        followers
            .map(|(_, p)| p.matched.max(p.pending_snapshot))
            .min()
            .unwrap_or(u64::MAX)
    }
}
