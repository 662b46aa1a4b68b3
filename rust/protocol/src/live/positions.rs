//! The global positions of streamed nodes, from which servers choose the level of detail.

use std::iter;

use super::{KIND_POSITIONS, MAX_UP_DATAGRAM_BYTES, NodeRef, node_ref::FORM_BITS};
use crate::{
    bits::{unzigzag, zigzag},
    bytes_io::{Reader, put_varint_u32},
    error::DecodeError,
    id::PlayerId,
};

/// The resolution of a coordinate, in meters.
const STEP_M: f32 = 0.125;
/// The largest coordinate in steps, which leaves space for the form of a node reference.
const STEPS_MAX: f32 = (1 << 28) as f32;
/// Three coordinates and a node reference.
const ENTRY_BYTES_MAX: usize = 3 * 5 + 10;

/// A player's report of where its streamed nodes are. Servers pass it on to each other unchanged.
#[derive(Debug, Clone, Copy)]
pub struct Positions<'a> {
    /// The player who streams the nodes.
    pub player: PlayerId,
    /// The whole datagram.
    pub raw: &'a [u8],
    body: &'a [u8],
}

impl<'a> Positions<'a> {
    /// Replaces `out` with a datagram that has no entries.
    pub fn begin(player: PlayerId, out: &mut Vec<u8>) {
        out.clear();
        out.push(KIND_POSITIONS);
        put_varint_u32(out, player.0);
    }

    /// Appends a global position in meters. Returns `false` if the datagram is full.
    pub fn put(node: NodeRef, position: [f32; 3], out: &mut Vec<u8>) -> bool {
        if out.len() + ENTRY_BYTES_MAX > MAX_UP_DATAGRAM_BYTES {
            return false;
        }
        let steps = |meters: f32| (meters / STEP_M).clamp(-STEPS_MAX, STEPS_MAX).round() as i32;
        let [x, y, z] = position.map(steps).map(zigzag);
        for number in [x << FORM_BITS | u32::from(node.form()), y, z] {
            put_varint_u32(out, number);
        }
        node.put(out);
        true
    }

    /// Iterates over the nodes and their positions in meters, up to the first error.
    pub fn entries(&self) -> impl Iterator<Item = Result<(NodeRef, [f32; 3]), DecodeError>> + 'a {
        entries(self.body, |reader| {
            let mut number = || reader.varint_u32("coordinate");
            let [x, y, z] = [number()?, number()?, number()?];
            let node = NodeRef::take((x % (1 << FORM_BITS)) as u8, reader)?;
            Ok((
                node,
                [x >> FORM_BITS, y, z].map(|steps| unzigzag(steps) as f32 * STEP_M),
            ))
        })
    }

    pub(super) fn take(raw: &'a [u8], reader: &mut Reader<'a>) -> Result<Self, DecodeError> {
        Ok(Self {
            player: take_player(reader)?,
            raw,
            body: reader.rest(),
        })
    }
}

pub(super) fn take_player(reader: &mut Reader<'_>) -> Result<PlayerId, DecodeError> {
    let player = PlayerId(reader.varint_u32("player")?);
    (player <= PlayerId::MAX)
        .then_some(player)
        .ok_or(DecodeError::OutOfRange { what: "player" })
}

/// Calls `take` until `body` has been read, or up to the first error.
pub(super) fn entries<'a, T>(
    body: &'a [u8],
    mut take: impl FnMut(&mut Reader<'a>) -> Result<T, DecodeError> + 'a,
) -> impl Iterator<Item = Result<T, DecodeError>> + 'a {
    let mut reader = Reader::new(body);
    iter::from_fn(move || {
        let entry = (!reader.rest().is_empty()).then(|| take(&mut reader))?;
        if entry.is_err() {
            reader = Reader::new(&[]);
        }
        Some(entry)
    })
}
