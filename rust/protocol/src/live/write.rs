//! Writes datagrams into a reused buffer.

use super::{
    BLOCK_AIM, BLOCK_INPUT, BLOCK_JOINTS, BLOCK_STAMP, KIND_DOWN, KIND_PING, KIND_PONG, KIND_UP,
    Loss, MAX_UP_DATAGRAM_BYTES, MAX_VALUE_AGE, NodeRef, Pong, RELAY_OVERHEAD_BYTES, ValueHeaders,
    aim,
    packed::{PackedBody, PackedValue},
};
use crate::{
    bytes_io::put_varint,
    hlc::HlcTimestamp,
    id::{NodeId, PlayerId, PropertyId},
    input::{HandJoints, InputFrame, Pose, Precision, encode_batch, encode_joints},
    limits::{MAX_DATAGRAM_BYTES, MAX_LIVE_VALUE_BYTES, MAX_LIVE_VALUE_MEMORY_BYTES},
    time::Micros,
    value::Value,
};

const HEADER_BYTES: usize = 1 + 4 + 8;

/// Builds a player's datagram from blocks. Does not allocate once its buffers have grown.
#[derive(Debug)]
pub struct LiveWriter {
    out: Vec<u8>,
    scratch: Vec<u8>,
    sent_at: Micros,
    /// The precision to which transforms are quantized, if any.
    precision: Option<Precision>,
    /// The age of the values that follow.
    age: usize,
    headers: ValueHeaders,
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
            precision: None,
            age: 0,
            headers: ValueHeaders::default(),
        }
    }
}

impl LiveWriter {
    /// Creates a writer that quantizes transforms to this precision. By default, all values are
    /// exact.
    #[must_use]
    pub fn with_precision(precision: Option<Precision>) -> Self {
        Self {
            precision,
            ..Self::default()
        }
    }

    /// Starts a new datagram.
    pub fn begin(&mut self, sequence: u32, sent_at: Micros) {
        self.sent_at = sent_at;
        self.age = 0;
        self.headers = ValueHeaders::default();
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

    /// Adds the value that a property had at `stamp`.
    pub fn value(
        &mut self,
        node: impl Into<NodeRef>,
        property: PropertyId,
        stamp: Micros,
        value: &Value,
    ) -> Fit {
        self.scratch.clear();
        let Some(packed) = self.pack(value) else {
            return Fit::TooLarge;
        };
        let (before, age, mut headers) = (self.out.len(), self.age(stamp), self.headers);
        if age != self.age {
            self.out.push(BLOCK_STAMP);
            put_varint(&mut self.out, age);
        }
        headers.put(node.into(), property, packed, &mut self.out);
        self.out.extend_from_slice(&self.scratch);
        let fit = self.fit(before);
        if fit == Fit::Written {
            (self.age, self.headers) = (age, headers);
        }
        fit
    }

    /// Adds the aim pose that a tracked controller had at `stamp`, relative to its grip pose.
    pub fn aim(&mut self, node: NodeId, stamp: Micros, aim: &Pose) -> Fit {
        let age = self.age(stamp);
        self.block(BLOCK_AIM, node, |out, _| {
            put_varint(out, age);
            aim::put(aim, out);
        })
    }

    /// Adds the joints of a tracked hand.
    pub fn joints(&mut self, node: NodeId, hand: &HandJoints) -> Fit {
        let age = self.age(hand.sampled_at);
        self.scratch.clear();
        encode_joints(hand, &mut self.scratch);
        self.block(BLOCK_JOINTS, node, |out, packed| {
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

    /// Encodes the value into `scratch` and returns its format code, which is 0 if unpacked.
    /// Returns `None` if the value is too large for any datagram.
    fn pack(&mut self, value: &Value) -> Option<u8> {
        if let Value::Body(body) = value
            && let Some(packed) = PackedBody::of(body)
        {
            packed.put(&mut self.scratch);
            return Some(PackedBody::CODE);
        }
        let packed = |precision| PackedValue::of(value, precision);
        if let Some(packed) = self.precision.and_then(packed) {
            packed.put(&mut self.scratch);
            return Some(packed.code());
        }
        value.encode(&mut self.scratch);
        let fits = self.scratch.len() <= MAX_LIVE_VALUE_BYTES
            && value.memory_bytes() <= MAX_LIVE_VALUE_MEMORY_BYTES;
        fits.then_some(0)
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

/// Encodes a ping.
#[must_use]
pub fn encode_ping(sent_at: Micros, down_loss: Loss) -> [u8; 11] {
    let mut bytes = [KIND_PING; 11];
    bytes[1..9].copy_from_slice(&sent_at.0.to_le_bytes());
    bytes[9..].copy_from_slice(&down_loss.0.to_le_bytes());
    bytes
}

/// Encodes a pong.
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
