//! Encodes snapshots, which are sent in chunks on the bulk lane.

use bytes::Bytes;
use synced_protocol::{
    bytes_io::{Reader, put_varint, put_varint_u64},
    error::DecodeError,
    limits::MAX_FRAME_BYTES,
    store::Members,
};

use super::{
    bounds::{bounded_u32, bounded_u64, term},
    membership::{put_members, read_members},
};

/// Maximum number of chunks in a snapshot.
pub(crate) const MAX_SNAPSHOT_CHUNKS: usize = 4_096;
/// Maximum size of a snapshot, all chunks together.
pub(crate) const MAX_SNAPSHOT_BYTES: u64 = 64 * 1024 * 1024;

/// Announces a snapshot. It is resent to resume an interrupted transfer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct SnapshotOffer {
    /// The leader's term.
    pub(crate) term: u64,
    pub(crate) position: SnapshotPosition,
    pub(crate) chunks: u32,
    pub(crate) bytes: u64,
    pub(crate) members: Members,
}

/// Identifies a snapshot by index and term of the last entry that it covers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct SnapshotPosition {
    pub(crate) index: u64,
    pub(crate) term: u64,
}

/// One chunk of a snapshot.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct SnapshotChunk {
    pub(crate) position: SnapshotPosition,
    /// The chunk number, starting at 0.
    pub(crate) number: u32,
    pub(crate) bytes: Bytes,
}

/// Acknowledges the number of consecutive chunks that the follower has received.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct SnapshotResponse {
    pub(crate) position: SnapshotPosition,
    pub(crate) received: u32,
}

impl SnapshotPosition {
    fn put(self, out: &mut Vec<u8>) {
        put_varint_u64(out, self.index);
        put_varint_u64(out, self.term);
    }

    fn read(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let index = bounded_u64(reader, "index")?;
        if index == 0 {
            return Err(DecodeError::OutOfRange {
                what: "snapshot index",
            });
        }
        Ok(Self {
            index,
            term: term(reader)?,
        })
    }
}

fn chunk_count(reader: &mut Reader<'_>) -> Result<u32, DecodeError> {
    let (what, limit) = ("snapshot", MAX_SNAPSHOT_CHUNKS);
    let number = bounded_u32(reader, what)?;
    if number as usize <= limit {
        Ok(number)
    } else {
        Err(DecodeError::TooLong { what, limit })
    }
}

impl SnapshotOffer {
    pub(crate) fn put(&self, out: &mut Vec<u8>) {
        put_varint_u64(out, self.term);
        self.position.put(out);
        put_varint_u64(out, self.chunks.into());
        put_varint_u64(out, self.bytes);
        put_members(out, &self.members);
    }

    pub(crate) fn read(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let offer = Self {
            term: term(reader)?,
            position: SnapshotPosition::read(reader)?,
            chunks: chunk_count(reader)?,
            bytes: bounded_u64(reader, "snapshot")?,
            members: read_members(reader)?,
        };
        if offer.bytes > MAX_SNAPSHOT_BYTES || offer.position.term > offer.term {
            return Err(DecodeError::OutOfRange { what: "snapshot" });
        }
        Ok(offer)
    }
}

impl SnapshotChunk {
    pub(crate) fn put(&self, out: &mut Vec<u8>) {
        self.position.put(out);
        put_varint_u64(out, self.number.into());
        put_varint(out, self.bytes.len());
        out.extend_from_slice(&self.bytes);
    }

    pub(crate) fn read(reader: &mut Reader<'_>, frame: &Bytes) -> Result<Self, DecodeError> {
        let position = SnapshotPosition::read(reader)?;
        let number = chunk_count(reader)?;
        let length = reader.varint("part", MAX_FRAME_BYTES)?;
        let bytes = frame.slice_ref(reader.take(length)?);
        Ok(Self {
            position,
            number,
            bytes,
        })
    }
}

impl SnapshotResponse {
    pub(crate) fn put(self, out: &mut Vec<u8>) {
        self.position.put(out);
        put_varint_u64(out, self.received.into());
    }

    pub(crate) fn read(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        Ok(Self {
            position: SnapshotPosition::read(reader)?,
            received: chunk_count(reader)?,
        })
    }
}
