//! The datagrams that carry chunks from a client to its server, and on to their receivers.

use std::iter;

use bytes::{BufMut as _, Bytes, BytesMut};

use super::{CHUNK_BYTES, Chunk, KIND_FORWARDED, KIND_MESSAGES, MAX_PACKET_RECEIVERS};
use crate::{
    bytes_io::{Reader, put_varint_u32, reserve_shared},
    error::DecodeError,
    id::PlayerId,
    live::MAX_UP_DATAGRAM_BYTES,
};

const ID_BYTES_MAX: usize = 5;

const _: () = assert!(
    4 + (1 + MAX_PACKET_RECEIVERS) * ID_BYTES_MAX + Chunk::HEADER_BYTES_MAX + CHUNK_BYTES
        <= MAX_UP_DATAGRAM_BYTES
);

/// The receivers of a packet: all other players, or up to [`MAX_PACKET_RECEIVERS`] listed ones.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
pub struct Address {
    count: u8,
    players: [PlayerId; MAX_PACKET_RECEIVERS],
}

impl Address {
    /// Lists the first [`MAX_PACKET_RECEIVERS`] of `players`. No players stand for all others.
    #[must_use]
    pub fn new(players: &[PlayerId]) -> Self {
        let (mut address, count) = (Self::default(), players.len().min(MAX_PACKET_RECEIVERS));
        address.count = count as u8;
        address.players[..count].copy_from_slice(&players[..count]);
        address
    }

    /// The listed players, or `None` for all others.
    #[must_use]
    pub fn listed(&self) -> Option<&[PlayerId]> {
        (self.count > 0).then(|| &self.players[..self.count.into()])
    }

    /// The number of receivers in a room with `players` players.
    #[must_use]
    pub fn receivers(&self, players: usize) -> usize {
        self.listed().map_or(players.saturating_sub(1), <[_]>::len)
    }
}

/// Chunks for the same receivers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Packet<'a> {
    /// The players that the server forwards the chunks to.
    pub to: Address,
    /// The encoded [chunks](Chunk).
    pub chunks: &'a [u8],
}

/// A datagram with a player's packets, on its way to a server.
#[derive(Debug, Clone, Copy)]
pub struct Packets<'a> {
    /// The sender, as the datagram states it.
    pub sender: PlayerId,
    /// The whole datagram.
    pub raw: &'a [u8],
    body: &'a [u8],
}

impl<'a> Packets<'a> {
    /// Checks all packets, so that none is forwarded from a malformed datagram.
    pub(crate) fn take(raw: &'a [u8], reader: &mut Reader<'a>) -> Result<Self, DecodeError> {
        let sender = PlayerId(reader.varint_u32("player")?);
        let body = reader.rest();
        take_packet(reader)?;
        while !reader.rest().is_empty() {
            take_packet(reader)?;
        }
        Ok(Self { sender, raw, body })
    }

    /// Iterates over the packets, of which there is at least one.
    pub fn iter(&self) -> impl Iterator<Item = Packet<'a>> + use<'a> {
        let mut reader = Reader::new(self.body);
        iter::from_fn(move || take_packet(&mut reader).ok())
    }
}

fn take_packet<'a>(reader: &mut Reader<'a>) -> Result<Packet<'a>, DecodeError> {
    let count = reader.varint("receivers", MAX_PACKET_RECEIVERS)?;
    let mut to = Address {
        count: count as u8,
        ..Address::default()
    };
    for player in &mut to.players[..count] {
        *player = PlayerId(reader.varint_u32("player")?);
    }
    let length = reader.u16()?;
    Ok(Packet {
        to,
        chunks: reader.take(length.into())?,
    })
}

/// Appends the start of a datagram that delivers a packet. The packet's chunks follow.
pub fn forwarded_header(out: &mut BytesMut, sender: PlayerId) {
    out.put_u8(KIND_FORWARDED);
    put_varint_u32(out, sender.0);
}

/// Writes a client's chunks into datagrams. Consecutive chunks for one address share a packet.
#[derive(Debug, Default)]
pub struct PacketWriter {
    buffer: BytesMut,
    /// The address of the last packet, and the offset of its chunks.
    open: Option<(Address, usize)>,
}

impl PacketWriter {
    /// Adds a chunk. Returns the previous datagram if the chunk has begun a new one.
    pub fn add(&mut self, sender: PlayerId, to: Address, chunk: &Chunk<'_>) -> Option<Bytes> {
        let header = 3 + usize::from(to.count) * ID_BYTES_MAX + Chunk::HEADER_BYTES_MAX;
        let fits = self.buffer.len() + header + chunk.bytes().len() <= MAX_UP_DATAGRAM_BYTES;
        let full = if fits { None } else { self.finish() };
        if self.buffer.is_empty() {
            reserve_shared(&mut self.buffer, MAX_UP_DATAGRAM_BYTES);
            self.buffer.put_u8(KIND_MESSAGES);
            put_varint_u32(&mut self.buffer, sender.0);
        }
        let start = match self.open {
            Some((address, start)) if address == to => start,
            _ => {
                self.buffer.put_u8(to.count);
                for player in to.listed().unwrap_or_default() {
                    put_varint_u32(&mut self.buffer, player.0);
                }
                self.buffer.put_u16_le(0);
                self.buffer.len()
            }
        };
        self.open = Some((to, start));
        chunk.put(&mut self.buffer);
        let length = (self.buffer.len() - start) as u16;
        self.buffer[start - 2..start].copy_from_slice(&length.to_le_bytes());
        full
    }

    /// The size of the last packet's chunks, in bytes. It is 0 before the first chunk.
    #[must_use]
    pub fn packet_bytes(&self) -> usize {
        self.open.map_or(0, |(_, start)| self.buffer.len() - start)
    }

    /// Whether the last packet has this address.
    #[must_use]
    pub fn continues(&self, to: Address) -> bool {
        self.open.is_some_and(|(address, _)| address == to)
    }

    /// Returns the datagram that is being written, if there is one.
    pub fn finish(&mut self) -> Option<Bytes> {
        self.open.take().map(|_| self.buffer.split().freeze())
    }
}
