//! Writes datagrams into a reused buffer.

use super::{
    BLOCK_AIM, BLOCK_DETAIL, BLOCK_INPUT, KIND_DOWN, KIND_PING, KIND_PONG, KIND_UP, Loss,
    MAX_UP_DATAGRAM_BYTES, MAX_VALUE_AGE, Pong, RELAY_OVERHEAD_BYTES, aim,
};
use crate::{
    bytes_io::put_varint,
    hlc::HlcTimestamp,
    id::{NodeId, PlayerId},
    input::{Detail, InputFrame, Pose, Precision, encode_batch, encode_detail},
    limits::MAX_DATAGRAM_BYTES,
    time::Micros,
};

const HEADER_BYTES: usize = 1 + 4 + 8;

/// Builds a player's datagram from blocks. Does not allocate once its buffers have grown.
#[derive(Debug)]
pub struct LiveWriter {
    out: Vec<u8>,
    scratch: Vec<u8>,
    sent_at: Micros,
}

/// Whether a block fits the datagram.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[must_use]
pub enum Fit {
    /// The block was added.
    Written,
    /// The block does not fit in this datagram, but fits in an empty datagram.
    Full,
    /// The block is too large for any datagram.
    TooLarge,
}

impl Default for LiveWriter {
    fn default() -> Self {
        Self {
            out: Vec::with_capacity(MAX_DATAGRAM_BYTES),
            scratch: Vec::with_capacity(MAX_DATAGRAM_BYTES),
            sent_at: Micros::ZERO,
        }
    }
}

impl LiveWriter {
    /// Starts a new datagram.
    pub fn begin(&mut self, sequence: u32, sent_at: Micros) {
        self.sent_at = sent_at;

        self.out.clear();
        self.out.push(KIND_UP);
        self.out.extend_from_slice(&sequence.to_le_bytes());
        self.out.extend_from_slice(&sent_at.0.to_le_bytes());
    }

    /// Adds a batch of controller samples, ordered oldest first. Only the newest
    /// [`MAX_BATCH_FRAMES`](crate::input::MAX_BATCH_FRAMES) samples are written.
    pub fn input(&mut self, node: NodeId, frames: &[InputFrame], precision: Precision) -> Fit {
        if frames.is_empty() {
            return Fit::Written;
        }
        self.scratch.clear();
        encode_batch(frames, precision, self.sent_at, &mut self.scratch);
        self.block(BLOCK_INPUT, node, |out, batch| {
            put_varint(out, batch.len());
            out.extend_from_slice(batch);
        })
    }

    /// Adds the aim pose that a tracked controller had at `stamp`, relative to its grip pose.
    pub fn aim(&mut self, node: NodeId, stamp: Micros, aim: &Pose) -> Fit {
        let age = self.age(stamp);
        self.block(BLOCK_AIM, node, |out, _| {
            put_varint(out, age);
            aim::put(aim, out);
        })
    }

    /// Adds a tracker's detail.
    pub fn detail(&mut self, node: NodeId, detail: &Detail) -> Fit {
        let age = self.age(detail.sampled_at());
        self.scratch.clear();
        encode_detail(detail, &mut self.scratch);
        self.block(BLOCK_DETAIL, node, |out, packed| {
            put_varint(out, age);
            put_varint(out, packed.len());
            out.extend_from_slice(packed);
        })
    }

    /// Whether the datagram has no blocks.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.out.len() <= HEADER_BYTES
    }

    /// The encoded datagram.
    #[must_use]
    pub fn bytes(&self) -> &[u8] {
        &self.out
    }

    fn age(&self, stamp: Micros) -> usize {
        self.sent_at.since(stamp).min(MAX_VALUE_AGE).0 as usize
    }

    fn block(&mut self, kind: u8, node: NodeId, content: impl FnOnce(&mut Vec<u8>, &[u8])) -> Fit {
        let before = self.out.len();
        self.out.push(kind);
        self.out.extend_from_slice(&node.0.to_le_bytes());
        content(&mut self.out, &self.scratch);
        self.fit(before)
    }

    /// Truncates the datagram to `before` bytes if it has become too long.
    fn fit(&mut self, before: usize) -> Fit {
        if self.out.len() <= MAX_UP_DATAGRAM_BYTES {
            return Fit::Written;
        }
        self.out.truncate(before);
        Fit::Full
    }
}

/// Returns the header that replaces the first byte of a client's datagram when a server relays it.
#[must_use]
pub fn relay_header(player: PlayerId, hlc: HlcTimestamp) -> [u8; 1 + RELAY_OVERHEAD_BYTES] {
    let mut header = [KIND_DOWN; 1 + RELAY_OVERHEAD_BYTES];
    header[1..5].copy_from_slice(&player.0.to_le_bytes());
    header[5..].copy_from_slice(&hlc.0.to_le_bytes());
    header
}

/// Returns the datagram that asks a server for a pong and reports the loss from that server.
#[must_use]
pub fn encode_ping(sent_at: Micros, down_loss: Loss) -> [u8; 11] {
    let mut bytes = [KIND_PING; 11];
    bytes[1..9].copy_from_slice(&sent_at.0.to_le_bytes());
    bytes[9..].copy_from_slice(&down_loss.0.to_le_bytes());
    bytes
}

/// Returns the datagram that answers a ping.
#[must_use]
pub fn encode_pong(pong: &Pong) -> [u8; 29] {
    let mut bytes = [KIND_PONG; 29];
    bytes[1..9].copy_from_slice(&pong.ping_sent_at.0.to_le_bytes());
    bytes[9..17].copy_from_slice(&pong.received_at.0.to_le_bytes());
    bytes[17..25].copy_from_slice(&pong.sent_at.0.to_le_bytes());
    bytes[25..27].copy_from_slice(&pong.up_loss.0.to_le_bytes());
    bytes[27..].copy_from_slice(&pong.peers_loss.0.to_le_bytes());
    bytes
}
