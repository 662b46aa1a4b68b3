//! Reassembles a snapshot from its chunks.

use bytes::Bytes;
use synced_protocol::{
    id::{LogIndex, ReplicaId, Term},
    store::LogSnapshot,
};

use super::count;
use crate::codec::{SnapshotChunk, SnapshotOffer, SnapshotPosition};

/// A snapshot that is being received.
#[derive(Debug)]
pub(in crate::group) struct IncomingSnapshot {
    from: ReplicaId,
    offer: SnapshotOffer,
    parts: Vec<Bytes>,
    bytes: u64,
}

/// The result of receiving a chunk.
pub(super) enum ChunkResult {
    Appended,
    /// The chunk is a duplicate, or an earlier chunk is missing.
    Ignored,
    /// The snapshot is larger than announced.
    TooLarge,
}

impl IncomingSnapshot {
    /// Starts receiving `offer`. Keeps the chunks of `previous` if it is the same transfer.
    pub(super) fn resume(previous: Option<Self>, from: ReplicaId, offer: SnapshotOffer) -> Self {
        // Another leader's snapshot at the same index has the same state, but its bytes may differ.
        let resumed = previous.filter(|previous| previous.matches(from, offer.position));
        let (parts, bytes) = resumed.map_or_else(Default::default, |r| (r.parts, r.bytes));
        Self {
            from,
            offer,
            parts,
            bytes,
        }
    }

    pub(super) fn matches(&self, from: ReplicaId, position: SnapshotPosition) -> bool {
        self.from == from && self.offer.position == position
    }

    pub(super) const fn sender(&self) -> ReplicaId {
        self.from
    }

    pub(super) const fn offer(&self) -> &SnapshotOffer {
        &self.offer
    }

    /// Returns the number of chunks received so far.
    pub(super) fn received(&self) -> u32 {
        count(&self.parts)
    }

    pub(super) fn finish(self) -> LogSnapshot {
        assemble_snapshot(&self.offer, self.parts)
    }

    pub(super) fn append(&mut self, chunk: &SnapshotChunk) -> ChunkResult {
        if chunk.number != count(&self.parts) || chunk.number >= self.offer.chunks {
            return ChunkResult::Ignored;
        }
        self.bytes += chunk.bytes.len() as u64;
        if self.bytes > self.offer.bytes {
            return ChunkResult::TooLarge;
        }
        // Copy the chunk, so that the frame containing it can be freed.
        self.parts.push(Bytes::copy_from_slice(&chunk.bytes));
        ChunkResult::Appended
    }
}

pub(super) fn assemble_snapshot(offer: &SnapshotOffer, parts: Vec<Bytes>) -> LogSnapshot {
    LogSnapshot {
        index: LogIndex(offer.position.index),
        term: Term(offer.position.term),
        members: offer.members.clone(),
        parts,
    }
}
