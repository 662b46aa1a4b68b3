//! The contents of a packet, which only clients read.

use bytes::BufMut;

use super::{CHUNK_BYTES, Channel, Service, WINDOW_CHUNKS};
use crate::{
    bytes_io::{Reader, put_varint, put_varint_u32},
    error::DecodeError,
};

const ACK: u8 = 0;
const RELIABLE: u8 = 1;
const UNRELIABLE: u8 = 2;
const ORDERED: u8 = 3;
const HAS_NUMBER: u8 = 1 << 5;
const IS_SPLIT: u8 = 1 << 6;

/// A part of a message, or an acknowledgement.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Chunk<'a> {
    /// The reliable chunks that have arrived from the packet's receiver.
    Ack(ChunkAck<'a>),
    /// A part of a reliable message.
    Reliable(ReliableChunk<&'a [u8]>),
    /// A part of an unreliable message.
    Unreliable(UnreliableChunk<'a>),
}

/// An acknowledgement of reliable chunks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ChunkAck<'a> {
    /// As in [`ReliableChunk::epoch`].
    pub epoch: u8,
    /// The number of the first chunk that is missing.
    pub next: u16,
    /// One bit for each chunk from `next` on, the lowest first. It is set if the chunk has arrived.
    pub arrived: &'a [u8],
}

/// A part of a reliable message, with its bytes in a `B`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ReliableChunk<B> {
    /// The sum of both players' [returns](crate::message::PlayerEntry::returns), modulo 256.
    pub epoch: u8,
    /// The number among all reliable chunks from this sender to this receiver. It wraps around.
    pub number: u16,
    /// The distance to the previous chunk on the channel, or 0 if the sender knows that the
    /// receiver has used it.
    pub after: u16,
    /// The channel that the receivers get the message on.
    pub channel: Channel,
    /// Whether the message continues in the next chunk on the channel.
    pub has_more: bool,
    /// At most [`CHUNK_BYTES`].
    pub bytes: B,
}

/// A part of an unreliable message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct UnreliableChunk<'a> {
    /// The channel that the receivers get the message on.
    pub channel: Channel,
    /// Whether the message is [ordered](super::Delivery::UnreliableOrdered).
    pub is_ordered: bool,
    /// It is omitted on the wire, and read as zeros, if the message is neither ordered nor split.
    pub fragment: Fragment,
    /// At most [`CHUNK_BYTES`].
    pub bytes: &'a [u8],
}

/// The place of an unreliable chunk.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
pub struct Fragment {
    /// The sender's [returns](crate::message::PlayerEntry::returns), modulo 256.
    pub epoch: u8,
    /// The number among all unreliable messages of the sender. It wraps around.
    pub message: u32,
    /// The index of this chunk in the message.
    pub index: u8,
    /// The index of the message's last chunk.
    pub last: u8,
}

impl<B> ReliableChunk<B> {
    /// Returns the same chunk with its bytes in another container.
    pub const fn with_bytes<C>(&self, bytes: C) -> ReliableChunk<C> {
        let Self {
            epoch,
            number,
            after,
            channel,
            has_more,
            ..
        } = *self;
        ReliableChunk {
            epoch,
            number,
            after,
            channel,
            has_more,
            bytes,
        }
    }
}

impl<'a> Chunk<'a> {
    /// The most that a chunk adds to its bytes.
    pub(super) const HEADER_BYTES_MAX: usize = 12;

    /// Reads the next chunk of a packet.
    ///
    /// # Errors
    /// Returns a [`DecodeError`] if the chunk is truncated, too long or of an unknown type.
    pub fn take(reader: &mut Reader<'a>) -> Result<Self, DecodeError> {
        let tag = reader.u8()?;
        if tag == ACK {
            let (epoch, next) = (reader.u8()?, reader.u16()?);
            let arrived = take_bytes(reader, WINDOW_CHUNKS / 8)?;
            return Ok(Self::Ack(ChunkAck {
                epoch,
                next,
                arrived,
            }));
        }
        let (kind, is_split) = (tag & 3, tag & IS_SPLIT != 0);
        let service = match (kind, tag & !(3 | HAS_NUMBER | IS_SPLIT)) {
            (1.., 0) => Service::Script,
            (1.., 4) => Service::Call,
            (1.., 8) => Service::Peer,
            (1.., 12) => Service::Touch,
            _ => return Err(DecodeError::BadTag { what: "chunk", tag }),
        };
        let number = if tag & HAS_NUMBER == 0 {
            0
        } else {
            reader.u8()?
        };
        let channel = Channel { service, number };
        if kind == RELIABLE {
            return Ok(Self::Reliable(ReliableChunk {
                epoch: reader.u8()?,
                number: reader.u16()?,
                after: reader.varint("distance of a chunk", WINDOW_CHUNKS)? as u16,
                channel,
                has_more: is_split,
                bytes: take_bytes(reader, CHUNK_BYTES)?,
            }));
        }
        let (is_ordered, mut fragment) = (kind == ORDERED, Fragment::default());
        if is_ordered || is_split {
            (fragment.epoch, fragment.message) = (reader.u8()?, reader.varint_u32("message")?);
        }
        if is_split {
            [fragment.index, fragment.last] = reader.array()?;
        }
        if fragment.index > fragment.last {
            return Err(DecodeError::OutOfRange {
                what: "index of a chunk",
            });
        }
        let bytes = take_bytes(reader, CHUNK_BYTES)?;
        Ok(Self::Unreliable(UnreliableChunk {
            channel,
            is_ordered,
            fragment,
            bytes,
        }))
    }

    pub(super) const fn bytes(&self) -> &'a [u8] {
        match self {
            Self::Ack(ack) => ack.arrived,
            Self::Reliable(chunk) => chunk.bytes,
            Self::Unreliable(chunk) => chunk.bytes,
        }
    }

    pub(super) fn put(&self, out: &mut impl BufMut) {
        match self {
            Self::Ack(ack) => {
                out.put_slice(&[ACK, ack.epoch]);
                out.put_u16_le(ack.next);
            }
            Self::Reliable(chunk) => {
                put_tag(out, RELIABLE, chunk.channel, chunk.has_more);
                out.put_u8(chunk.epoch);
                out.put_u16_le(chunk.number);
                put_varint(out, chunk.after.into());
            }
            &Self::Unreliable(UnreliableChunk {
                channel,
                is_ordered,
                fragment,
                ..
            }) => {
                let is_split = fragment.last > 0;
                put_tag(
                    out,
                    if is_ordered { ORDERED } else { UNRELIABLE },
                    channel,
                    is_split,
                );
                if is_ordered || is_split {
                    out.put_u8(fragment.epoch);
                    put_varint_u32(out, fragment.message);
                }
                if is_split {
                    out.put_slice(&[fragment.index, fragment.last]);
                }
            }
        }
        put_varint(out, self.bytes().len());
        out.put_slice(self.bytes());
    }
}

fn put_tag(out: &mut impl BufMut, kind: u8, channel: Channel, is_split: bool) {
    let tag = kind | (channel.service as u8) << 2 | if is_split { IS_SPLIT } else { 0 };
    match channel.number {
        0 => out.put_u8(tag),
        number => out.put_slice(&[tag | HAS_NUMBER, number]),
    }
}

fn take_bytes<'a>(reader: &mut Reader<'a>, limit: usize) -> Result<&'a [u8], DecodeError> {
    let count = reader.varint("chunk", limit)?;
    reader.take(count)
}
