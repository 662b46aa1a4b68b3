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
    group::{Group, GroupIo},
};

/// The number of different compaction thresholds across servers. They range from the configured log
/// size to almost twice that size.
const LOG_LENGTHS: usize = 8;

fn is_small_enough(parts: &[Bytes]) -> bool {
    parts.len() <= MAX_SNAPSHOT_CHUNKS
        && size(parts) <= MAX_SNAPSHOT_BYTES
        && parts.iter().all(|part| part.len() <= MAX_FRAME_BYTES)
}

impl Group {
    /// Requests a snapshot if the log is too long, if a follower needs a snapshot, or if other
    /// groups have written a lot since the last snapshot. All groups share one log on disk, which
    /// cannot be truncated past the oldest entry that no snapshot covers.
    pub(in crate::group) fn request_snapshot(&mut self, io: &mut GroupIo<'_>) {
        let log = self.engine.store();
        // Stagger snapshots across servers, because taking a snapshot briefly stalls a server.
        let later = usize::from(self.own.server().0) % LOG_LENGTHS;
        let kept_max = io.config.log_bytes_kept_max;
        let long = log.bytes_since_snapshot() > kept_max + kept_max / LOG_LENGTHS * later;
        let span = *io.written_bytes - self.written_bytes_before;
        let old = span > io.snapshot_span_bytes && self.applied > log.snapshot().index.0;
        if (log.take_snapshot_request() || long || old) && self.snapshot_requested_at.is_none() {
            self.snapshot_requested_at = Some(self.applied);
            self.written_bytes_before = *io.written_bytes;
            self.emit(io, RaftEvent::SnapshotWanted);
        }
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
        let index = self.engine.store().skip_without_data(index.0, requested_at);
        let newer = index > self.engine.store().snapshot().index.0 && index <= self.applied;
        let Some(term) = self.engine.store().term_of(index).filter(|_| newer) else {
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
        let (kept_max, min_matched) = (io.config.log_bytes_kept_max, self.min_matched(io));
        self.engine
            .mut_store()
            .compact(Arc::clone(&snapshot), kept_max, min_matched);
        self.write(io, |write| write.snapshot = Some(snapshot));
    }

    /// Returns the last index that every reachable follower has stored, counting snapshots that are
    /// still being transferred.
    fn min_matched(&self, io: &GroupIo<'_>) -> u64 {
        let is_reachable = |id: u64| {
            let silence = self.lease.silence(ReplicaId(id));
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
