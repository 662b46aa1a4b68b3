//! Builds the datagrams that are relayed to other players.

use std::ops::Range;

use bytes::{Bytes, BytesMut};
use synced_protocol::{
    hlc::HlcTimestamp,
    id::{NodeId, PlayerId},
    live::{Block, LiveDatagram, MAX_UP_DATAGRAM_BYTES, RELAY_OVERHEAD_BYTES, relay_header},
};

/// Datagrams share buffers of this size; a buffer is freed when the last of its datagrams is sent.
const CHUNK_BYTES: usize = 64 * 1024;

/// Builds relayed datagrams in a shared buffer.
#[derive(Debug, Default)]
pub(crate) struct RelayWriter {
    buffer: BytesMut,
    header_bytes: usize,
    /// The node and byte range of each block.
    blocks: Vec<(NodeId, Range<usize>)>,
}

impl RelayWriter {
    /// Begins a datagram, dropping an unfinished one.
    pub(crate) fn begin(&mut self, player: PlayerId, hlc: HlcTimestamp, live: &LiveDatagram<'_>) {
        self.blocks.clear();
        self.reserve_buffer();
        self.buffer.extend_from_slice(&relay_header(player, hlc));
        self.buffer.extend_from_slice(&live.sequence.to_le_bytes());
        self.buffer.extend_from_slice(&live.sent_at.0.to_le_bytes());
        self.header_bytes = self.buffer.len();
    }

    pub(crate) fn add(&mut self, node: NodeId, block: &Block<'_>) {
        let start = self.buffer.len();
        self.buffer.extend_from_slice(block.raw);
        self.blocks.push((node, start..self.buffer.len()));
    }

    /// The datagram, if it has any blocks.
    pub(crate) fn finish(&mut self) -> Option<Bytes> {
        (!self.blocks.is_empty()).then(|| self.buffer.split().freeze())
    }

    /// Returns the last datagram with only the nodes that a client gets. The datagram is copied
    /// only if it contains other nodes.
    pub(crate) fn filter(
        &mut self,
        datagram: &Bytes,
        is_shown: impl Fn(NodeId) -> bool,
    ) -> Option<Bytes> {
        let is_omitted = |(node, _): &(NodeId, _)| !is_shown(*node);
        if !self.blocks.iter().any(is_omitted) {
            return Some(datagram.clone());
        }
        if self.blocks.iter().all(is_omitted) {
            return None;
        }
        self.reserve_buffer();
        self.buffer
            .extend_from_slice(&datagram[..self.header_bytes]);
        for (_, range) in self.blocks.iter().filter(|block| !is_omitted(block)) {
            self.buffer.extend_from_slice(&datagram[range.clone()]);
        }
        Some(self.buffer.split().freeze())
    }

    fn reserve_buffer(&mut self) {
        self.buffer.clear();
        if self.buffer.capacity() < MAX_UP_DATAGRAM_BYTES + RELAY_OVERHEAD_BYTES {
            self.buffer.reserve(CHUNK_BYTES);
        }
    }
}
