//! Tracks a leader's proposals until they are committed.

use std::collections::VecDeque;

use bytes::Bytes;
use raft::eraftpb::Entry;

/// A batch of this many bytes is proposed even if others are in flight.
const BATCH_BYTES: usize = 64 * 1024;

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

    /// Returns whether `committed` covers every entry that was proposed to raft-rs.
    pub(super) const fn is_idle(&self, committed: u64) -> bool {
        committed >= self.last
    }

    /// Records the log index of the last entry that was proposed to raft-rs.
    pub(super) const fn set_last(&mut self, index: u64) {
        self.last = index;
    }
}
