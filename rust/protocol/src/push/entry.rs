//! A datagram of live values, and the header of each of its entries.

use super::packed::Packed;
use crate::{
    bits::{BitReader, BitWriter},
    bytes_io::Reader,
    error::DecodeError,
    id::{NodeId, PlayerId, PropertyId},
    limits::{MAX_DATAGRAM_BYTES, MAX_PROPERTIES},
    time::Micros,
};

pub(crate) const KIND_VALUES: u8 = 8;

/// The maximum size of a datagram of values. Between servers, five more bytes name the room.
pub const MAX_VALUES_DATAGRAM_BYTES: usize = MAX_DATAGRAM_BYTES - 5;
/// The number of values for which one direction of a connection keeps baselines.
pub const MAX_ALIASES: usize = 1 << 14;

/// The sizes of the fields that give the width of a number.
const ALIAS_WIDTH_BITS: u32 = 4;
const ID_WIDTH_BITS: u32 = 6;
const STAMP_WIDTH_BITS: u32 = 7;
/// The width of an alias that ends the datagram.
const END: u32 = (1 << ALIAS_WIDTH_BITS) - 1;
/// The size of the end mark.
pub(super) const END_BITS: u32 = 1 + ALIAS_WIDTH_BITS;
const PROPERTY_BITS: u32 = MAX_PROPERTIES.ilog2();

const _: () = assert!(MAX_PROPERTIES == 1 << PROPERTY_BITS && MAX_ALIASES == 1 << (END - 1));

/// A property, and the player who streams it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct ValueName {
    /// The node that has the property.
    pub node: NodeId,
    /// The property, by its position in the node's list.
    pub property: PropertyId,
    /// The original sender. A server ignores what a player writes here.
    pub player: PlayerId,
}

/// One value of a property.
#[derive(Debug, Clone, Copy)]
pub struct ValueUpdate<'a> {
    /// The property and its sender.
    pub name: ValueName,
    /// The time at which the sender sampled the value, in session time.
    pub stamp: Micros,
    /// Whether the value was held back or repeated, so that its delay says nothing about the path.
    pub is_thinned: bool,
    /// The value in the form in which it is sent.
    pub packed: &'a Packed,
}

/// A datagram of live values, for a [`ValueReceiver`](super::ValueReceiver).
#[derive(Debug, Clone, Copy)]
pub struct ValuesDatagram<'a> {
    /// The sequence number among such datagrams in this direction. It wraps around.
    pub sequence: u32,
    /// The send time, in session time.
    pub sent_at: Micros,
    pub(super) body: &'a [u8],
}

impl<'a> ValuesDatagram<'a> {
    /// The size of the entries, in bytes.
    #[must_use]
    pub const fn entry_bytes(&self) -> usize {
        self.body.len()
    }

    pub(crate) fn take(reader: &mut Reader<'a>) -> Result<Self, DecodeError> {
        Ok(Self {
            sequence: reader.u32()?,
            sent_at: Micros(reader.u64()?),
            body: reader.take(reader.rest().len())?,
        })
    }
}

/// Everything in an entry but the value.
#[derive(Debug, Clone, Copy)]
pub(super) struct EntryHeader {
    pub(super) alias: u16,
    /// Present until the receiver has acknowledged the alias.
    pub(super) name: Option<ValueName>,
    pub(super) stamp: Micros,
    pub(super) is_thinned: bool,
    /// Which of the alias's two baselines the sender currently uses.
    pub(super) bank: bool,
    /// Whether the value is a difference from that baseline.
    pub(super) is_delta: bool,
    /// Whether the receiver keeps the name, and the value as the other baseline.
    pub(super) is_kept: bool,
}

/// What the previous entries of a datagram said. A header omits what is the same.
#[derive(Debug, Clone, Copy)]
pub(super) struct Context {
    next_alias: u16,
    player: PlayerId,
    node: NodeId,
    stamp: Micros,
    is_thinned: bool,
}

impl Context {
    pub(super) const fn new(sent_at: Micros) -> Self {
        Self {
            next_alias: 0,
            player: PlayerId::SERVER,
            node: NodeId::ROOT,
            stamp: sent_at,
            is_thinned: false,
        }
    }

    pub(super) fn put(&mut self, header: &EntryHeader, bits: &mut BitWriter<'_>) {
        if put_flag(header.alias != self.next_alias, bits) {
            put_sized(header.alias.into(), ALIAS_WIDTH_BITS, bits);
        }
        if put_flag(
            (header.stamp, header.is_thinned) != (self.stamp, self.is_thinned),
            bits,
        ) {
            let offset = header.stamp.offset_from(self.stamp);
            put_sized(
                (offset << 1 ^ offset >> 63).cast_unsigned(),
                STAMP_WIDTH_BITS,
                bits,
            );
            put_flag(header.is_thinned, bits);
        }
        put_flag(header.bank, bits);
        put_flag(header.is_kept, bits);
        if !put_flag(header.is_delta, bits) {
            put_flag(header.name.is_some(), bits);
            if let Some(name) = header.name {
                self.put_name(name, bits);
            }
        }
        self.advance(header);
    }

    pub(super) fn put_end(bits: &mut BitWriter<'_>) {
        bits.put(1 | END << 1, END_BITS);
    }

    /// Returns `None` at the end of the datagram.
    pub(super) fn take(
        &mut self,
        bits: &mut BitReader<'_>,
    ) -> Result<Option<EntryHeader>, DecodeError> {
        let mut alias = self.next_alias;
        if take_flag(bits)? {
            match bits.take(ALIAS_WIDTH_BITS)? {
                END => return bits.finish().map(|()| None),
                width => alias = bits.take(width)? as u16,
            }
        }
        if take_flag(bits)? {
            let folded = take_sized(STAMP_WIDTH_BITS, 64, bits)?;
            self.stamp.0 = self
                .stamp
                .0
                .wrapping_add(folded >> 1 ^ (folded & 1).wrapping_neg());
            self.is_thinned = take_flag(bits)?;
        }
        let (bank, is_kept, is_delta) = (take_flag(bits)?, take_flag(bits)?, take_flag(bits)?);
        let is_named = !is_delta && take_flag(bits)?;
        let name = is_named.then(|| self.take_name(bits)).transpose()?;
        let Self {
            stamp, is_thinned, ..
        } = *self;
        let header = EntryHeader {
            alias,
            name,
            stamp,
            is_thinned,
            bank,
            is_delta,
            is_kept,
        };
        self.advance(&header);
        Ok(Some(header))
    }

    fn put_name(self, name: ValueName, bits: &mut BitWriter<'_>) {
        if put_flag(name.player != self.player, bits) {
            put_sized(name.player.0.into(), ID_WIDTH_BITS, bits);
        }
        if put_flag(name.node != self.node, bits) {
            // The ids of one player's spawned nodes differ only in a small counter.
            if put_flag(name.node.0 >> 32 != self.node.0 >> 32, bits) {
                put_sized(name.node.0 >> 32, ID_WIDTH_BITS, bits);
            }
            put_sized(name.node.counter().into(), ID_WIDTH_BITS, bits);
        }
        bits.put(name.property.0.into(), PROPERTY_BITS);
    }

    fn take_name(self, bits: &mut BitReader<'_>) -> Result<ValueName, DecodeError> {
        let Self {
            mut player,
            mut node,
            ..
        } = self;
        if take_flag(bits)? {
            player = PlayerId(take_sized(ID_WIDTH_BITS, 32, bits)? as u32);
        }
        if take_flag(bits)? {
            let high = if take_flag(bits)? {
                take_sized(ID_WIDTH_BITS, 32, bits)?
            } else {
                node.0 >> 32
            };
            node = NodeId(high << 32 | take_sized(ID_WIDTH_BITS, 32, bits)?);
        }
        let property = PropertyId(bits.take(PROPERTY_BITS)? as u8);
        Ok(ValueName {
            node,
            property,
            player,
        })
    }

    const fn advance(&mut self, header: &EntryHeader) {
        self.next_alias = (header.alias + 1) % MAX_ALIASES as u16;
        (self.stamp, self.is_thinned) = (header.stamp, header.is_thinned);
        if let Some(name) = header.name {
            (self.player, self.node) = (name.player, name.node);
        }
    }
}

fn put_flag(flag: bool, bits: &mut BitWriter<'_>) -> bool {
    bits.put(flag.into(), 1);
    flag
}

fn take_flag(bits: &mut BitReader<'_>) -> Result<bool, DecodeError> {
    Ok(bits.take(1)? == 1)
}

/// Writes the width of a number, and then the number.
fn put_sized(number: u64, width_bits: u32, bits: &mut BitWriter<'_>) {
    let width = u64::BITS - number.leading_zeros();
    bits.put(width, width_bits);
    bits.put_wide(number, width);
}

fn take_sized(
    width_bits: u32,
    width_max: u32,
    bits: &mut BitReader<'_>,
) -> Result<u64, DecodeError> {
    match bits.take(width_bits)? {
        width if width <= width_max => bits.take_wide(width),
        _ => Err(DecodeError::OutOfRange {
            what: "width of a number",
        }),
    }
}
