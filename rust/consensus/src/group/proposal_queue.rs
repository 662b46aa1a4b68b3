//! Tracks a leader's proposals until they are committed.

use std::collections::VecDeque;

use bytes::Bytes;
use raft::eraftpb::Entry;
use synced_protocol::{
    rate_limit::{RateLimit, TokenBucket},
    time::Micros,
};

/// A batch of this many bytes is proposed even if others are in flight.
const BATCH_BYTES: usize = 64 * 1024;
/// A batch follows the previous one after this time even if that is in flight. Between distant
/// servers, a commit would otherwise take up to two round trips.
const BATCH_INTERVAL_MAX: Micros = Micros::from_millis(4);
/// How far a group that shares its servers may get ahead of one batch per [`BATCH_INTERVAL_MAX`].
/// A batch costs them the same wake-ups whatever its size, so a flood could take all their time.
const BATCHES: RateLimit = RateLimit::of_interval(BATCH_INTERVAL_MAX, 8);
const BATCH_COST: usize = BATCH_INTERVAL_MAX.0 as usize;

/// Proposals that are not committed yet.
#[derive(Debug, Default)]
pub(super) struct ProposalQueue {
    /// Proposals that have not been passed to raft-rs yet.
    queued: VecDeque<Bytes>,
    queued_bytes: usize,
    /// The size of the proposals that were passed to raft-rs and are not committed yet.
    in_flight_bytes: usize,
    /// Index of the last proposal.
    last: u64,
    /// The time at which the last batch was proposed.
    proposed_at: Micros,
    /// `None` before the first batch.
    batches: Option<TokenBucket>,
    /// Whether the queued proposals must not wait for those in flight.
    is_expedited: bool,
}

impl ProposalQueue {
    pub(super) fn push(&mut self, data: Bytes) {
        self.queued_bytes += data.len();
        self.queued.push_back(data);
    }

    pub(super) fn take(&mut self) -> Vec<Entry> {
        self.in_flight_bytes += std::mem::take(&mut self.queued_bytes);
        self.is_expedited = false;
        let entry = |data| Entry {
            data,
            ..Entry::default()
        };
        self.queued.drain(..).map(entry).collect()
    }

    /// The number of proposals that have not been passed to raft-rs yet.
    pub(super) fn queued(&self) -> usize {
        self.queued.len()
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &[u8]> {
        self.queued.iter().map(Bytes::as_ref)
    }

    pub(super) const fn bytes(&self) -> usize {
        self.queued_bytes + self.in_flight_bytes
    }

    pub(super) fn clear(&mut self) {
        *self = Self::default();
    }

    pub(super) const fn committed(&mut self, bytes: usize) {
        self.in_flight_bytes = self.in_flight_bytes.saturating_sub(bytes);
    }

    pub(super) fn expedite(&mut self) {
        self.is_expedited = !self.queued.is_empty();
    }

    /// Returns whether the queued batch is to be proposed without waiting.
    pub(super) const fn is_batch_urgent(&self) -> bool {
        self.is_expedited || self.queued_bytes >= BATCH_BYTES
    }

    /// Returns whether the next batch must wait for its [deadline](Self::deadline).
    pub(super) fn has_used_burst(&self) -> bool {
        self.batches
            .is_some_and(|batches| !batches.has(self.proposed_at, BATCH_COST))
    }

    /// Returns whether `committed` covers every entry that was proposed to raft-rs.
    pub(super) const fn is_idle(&self, committed: u64) -> bool {
        committed >= self.last
    }

    /// The time at which the queued batch must be [expedited](Self::expedite).
    pub(super) fn deadline(&self) -> Option<Micros> {
        let is_waiting = !self.queued.is_empty() && !self.is_expedited;
        is_waiting.then(|| self.proposed_at + BATCH_INTERVAL_MAX)
    }

    /// Records that a batch was proposed to raft-rs, and the log index of its last entry.
    pub(super) fn record_batch(&mut self, now: Micros, last: u64) {
        let batches = self.batches.get_or_insert(TokenBucket::new(BATCHES, now));
        // Urgent batches do not wait for the limit, and must not leave a debt.
        batches.take(now, BATCH_COST.min(batches.available(now)));
        (self.proposed_at, self.last) = (now, last);
    }
}
