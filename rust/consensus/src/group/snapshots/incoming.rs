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
    /// Whether the download waits for the state machine, which may build the parts by itself.
    is_held: bool,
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
    /// Starts receiving `offer`, or waits with that if `is_held`.
    pub(super) const fn new(from: ReplicaId, offer: SnapshotOffer, is_held: bool) -> Self {
        Self {
            from,
            offer,
            parts: Vec::new(),
            bytes: 0,
            is_held,
        }
    }

    /// Continues the transfer after the same snapshot was offered again.
    pub(super) fn resume(&mut self, offer: SnapshotOffer) {
        self.offer = offer;
    }

    pub(super) const fn is_held(&self) -> bool {
        self.is_held
    }

    pub(super) const fn release(&mut self) {
        self.is_held = false;
    }

    pub(super) fn matches(&self, from: ReplicaId, position: SnapshotPosition) -> bool {
        self.from == from && self.offer.position == position
    }

    pub(super) const fn sender(&self) -> ReplicaId {
        self.from
    }

    pub(in crate::group) const fn offer(&self) -> &SnapshotOffer {
        &self.offer
    }

    /// Returns the number of chunks received so far.
    pub(super) fn received(&self) -> u32 {
        count(&self.parts)
    }

    /// Returns the snapshot with these parts, or else with the received ones.
    pub(super) fn finish(self, parts: Option<Vec<Bytes>>) -> LogSnapshot {
        assemble_snapshot(&self.offer, parts.unwrap_or(self.parts))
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
