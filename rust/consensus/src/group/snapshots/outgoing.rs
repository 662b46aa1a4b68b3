//! Flow control and retries for a snapshot that is sent in chunks.

use std::sync::Arc;

use synced_protocol::store::LogSnapshot;

use super::{count, position, size};
use crate::codec::{SnapshotChunk, SnapshotOffer, SnapshotResponse};

/// Maximum number of unacknowledged chunks.
const CHUNKS_IN_FLIGHT_MAX: u32 = 8;
/// Ticks without a response after which the snapshot is offered again.
const RETRY_TICKS: u32 = 100;

/// A snapshot that is being sent.
#[derive(Debug)]
pub(in crate::group) struct OutgoingSnapshot {
    snapshot: Arc<LogSnapshot>,
    /// The next chunk to send.
    next: u32,
    ticks_since_response: u32,
}

impl OutgoingSnapshot {
    pub(super) const fn new(snapshot: Arc<LogSnapshot>) -> Self {
        Self {
            snapshot,
            next: 0,
            ticks_since_response: 0,
        }
    }

    pub(super) const fn snapshot(&self) -> &Arc<LogSnapshot> {
        &self.snapshot
    }

    pub(super) fn offer(&self, term: u64) -> SnapshotOffer {
        let snapshot = &self.snapshot;
        SnapshotOffer {
            term,
            position: position(snapshot),
            chunks: count(&snapshot.parts),
            bytes: size(&snapshot.parts),
            members: snapshot.members.clone(),
        }
    }

    /// Handles the follower's response, and passes each chunk that may now be sent to `send`.
    pub(super) fn acknowledge(
        &mut self,
        response: SnapshotResponse,
        mut send: impl FnMut(SnapshotChunk),
    ) {
        let parts = &self.snapshot.parts;
        if response.position != position(&self.snapshot) || response.received > count(parts) {
            return;
        }
        // After a long silence, chunks in flight may have been lost.
        if self.ticks_since_response >= RETRY_TICKS || self.next < response.received {
            self.next = response.received;
        }
        self.ticks_since_response = 0;
        let end = count(parts).min(response.received + CHUNKS_IN_FLIGHT_MAX);
        for number in self.next..end {
            send(SnapshotChunk {
                position: response.position,
                number,
                bytes: parts[number as usize].clone(),
            });
        }
        self.next = end.max(self.next);
    }

    /// Counts a tick without a response. Returns whether the snapshot should be offered again.
    pub(super) const fn tick(&mut self) -> bool {
        self.ticks_since_response += 1;
        self.ticks_since_response.is_multiple_of(RETRY_TICKS)
    }
}
