//! Writes datagrams of live values into a reused buffer.

use bytes::{Bytes, BytesMut};

use super::{
    ack::Ack,
    entry::{Context, END_BITS, EntryHeader, KIND_VALUES, MAX_VALUES_DATAGRAM_BYTES, ValueUpdate},
    numbers::Numbers,
    packed::Packed,
};
use crate::{bits::BitWriter, time::Micros};

const HEADER_BYTES: usize = 1 + 4 + 8;
/// Datagrams share buffers of this size. A buffer is reused once all of its datagrams are sent.
const CHUNK_BYTES: usize = 16 * 1024;

/// Builds datagrams of values. One writer serves any number of [senders](super::ValueSender).
#[derive(Debug)]
pub struct ValueWriter {
    out: Vec<u8>,
    /// The bits that are not in `out` yet.
    pending: (u64, u32),
    context: Context,
    chunk: BytesMut,
}

impl Default for ValueWriter {
    fn default() -> Self {
        Self {
            out: Vec::new(),
            pending: (0, 0),
            context: Context::new(Micros::ZERO),
            chunk: BytesMut::new(),
        }
    }
}

impl ValueWriter {
    /// Starts a datagram that is sent at a session time.
    pub fn begin(&mut self, sequence: u32, sent_at: Micros) {
        (self.pending, self.context) = ((0, 0), Context::new(sent_at));
        self.out.clear();
        self.out.push(KIND_VALUES);
        self.out.extend_from_slice(&sequence.to_le_bytes());
        self.out.extend_from_slice(&sent_at.0.to_le_bytes());
    }

    /// Adds a value that needs no earlier datagram to be read, as servers send them to each other.
    /// Returns `false` if the datagram is full. Every value fits into an empty datagram.
    pub fn add(&mut self, update: ValueUpdate<'_>) -> bool {
        let header = EntryHeader {
            alias: 0,
            name: Some(update.name),
            stamp: update.stamp,
            is_thinned: update.is_thinned,
            bank: false,
            is_delta: false,
            is_kept: false,
        };
        self.add_entry(&header, update.packed, None, MAX_VALUES_DATAGRAM_BYTES)
    }

    /// Returns the datagram, or `None` if it has no values.
    pub fn finish(&mut self) -> Option<Bytes> {
        if self.out.len() <= HEADER_BYTES && self.pending.1 == 0 {
            return None;
        }
        let mut bits = BitWriter::resume(&mut self.out, std::mem::take(&mut self.pending));
        Context::put_end(&mut bits);
        bits.finish();
        Some(self.share())
    }

    /// Returns the datagram of an acknowledgement, without allocating. Discards unfinished values.
    pub fn ack(&mut self, ack: Ack) -> Bytes {
        self.clear();
        self.out.extend_from_slice(&ack.encode());
        self.share()
    }

    pub(super) fn clear(&mut self) {
        self.out.clear();
        self.pending = (0, 0);
    }

    /// The bytes of the current datagram, without the last few.
    pub(super) const fn len(&self) -> usize {
        self.out.len()
    }

    pub(super) fn put(&mut self, put: impl FnOnce(&mut BitWriter<'_>)) {
        let mut bits = BitWriter::resume(&mut self.out, self.pending);
        put(&mut bits);
        self.pending = bits.pause();
    }

    /// Ends a datagram of checksums.
    pub(super) fn finish_check(&mut self) -> Bytes {
        let mut bits = BitWriter::resume(&mut self.out, std::mem::take(&mut self.pending));
        bits.put(0, 1);
        bits.finish();
        self.share()
    }

    /// Adds an entry unless the datagram would exceed `bytes_max`.
    pub(super) fn add_entry(
        &mut self,
        header: &EntryHeader,
        packed: &Packed,
        baseline: Option<&Numbers>,
        bytes_max: usize,
    ) -> bool {
        let (before, mut context) = (self.out.len(), self.context);
        let mut bits = BitWriter::resume(&mut self.out, self.pending);
        context.put(header, &mut bits);
        match packed.numbers().zip(baseline) {
            Some((numbers, baseline)) => numbers.put_difference(baseline, &mut bits),
            None => packed.put(&mut bits),
        }
        let pending = bits.pause();
        let bytes = self.out.len() + (pending.1 + END_BITS).div_ceil(8) as usize;
        let fits = bytes <= bytes_max.min(MAX_VALUES_DATAGRAM_BYTES);
        if fits {
            (self.pending, self.context) = (pending, context);
        } else {
            self.out.truncate(before);
        }
        fits
    }

    fn share(&mut self) -> Bytes {
        if self.chunk.capacity() < self.out.len() {
            self.chunk.reserve(CHUNK_BYTES);
        }
        self.chunk.extend_from_slice(&self.out);
        self.out.clear();
        self.chunk.split().freeze()
    }
}
