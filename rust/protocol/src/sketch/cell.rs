//! Items, their symbols, and the cells that sum them.

use std::{iter, ops::BitXorAssign};

use serde::{Deserialize, Serialize};
use siphasher::sip::SipHasher13;

use super::epsilon::Epsilon;
use crate::{
    id::{PropertyId, mix},
    limits::MAX_PROPERTIES,
};

/// The bytes of a cell without its checksum: the id, the slot and the seal.
const FIXED_BYTES: usize = 8 + 1 + 4;

/// The name of a part of a replica's state that can differ on its own.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Item {
    /// The id of a node, or of a player.
    pub id: u64,
    /// The part of the node, or the kind of the item.
    pub slot: Slot,
}

/// The kind of an [`Item`].
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Slot(u8);

impl Slot {
    /// A node without the values of its properties.
    pub const HEADER: Self = Self(0);
    /// The round and the authority of a level.
    pub const LEVEL: Self = Self(u8::MAX - 2);
    /// The tombstone of a despawned authored node.
    pub const TOMBSTONE: Self = Self(u8::MAX - 1);
    /// The slot of an item that describes a player.
    pub const PLAYER: Self = Self(u8::MAX);

    /// The value of a property, whose id must be below [`MAX_PROPERTIES`].
    #[must_use]
    pub const fn of(property: PropertyId) -> Self {
        Self(property.0 + 1)
    }

    /// Returns the property, if this is the slot of one.
    #[must_use]
    pub fn property(self) -> Option<PropertyId> {
        self.0
            .checked_sub(1)
            .filter(|id| usize::from(*id) < MAX_PROPERTIES)
            .map(PropertyId)
    }
}

/// What two sketches must share to be compared.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct SketchKey {
    /// The key of the hash. It must be unpredictable, so that nobody can prepare colliding items.
    pub seed: [u8; 16],
    /// Determines the width of the checksums.
    pub epsilon: Epsilon,
}

impl SketchKey {
    /// Returns the keyed hash of some bytes, shortened to the width of a checksum.
    #[must_use]
    pub fn checksum(&self, bytes: &[u8]) -> u64 {
        self.epsilon.truncate(self.hash(bytes))
    }

    /// The size of a cell on the wire, in bytes.
    #[must_use]
    pub const fn cell_bytes(&self) -> usize {
        Self::cell_bytes_for(self.epsilon)
    }

    /// The size of a cell with any key that has this epsilon, in bytes.
    #[must_use]
    pub const fn cell_bytes_for(epsilon: Epsilon) -> usize {
        FIXED_BYTES + epsilon.bytes()
    }

    /// Returns the cell that holds only this item, and the seed of its indexes.
    pub(super) fn symbol(&self, item: Item, [version, content]: [u64; 2]) -> (Cell, u64) {
        let words = [item.id, item.slot.0.into(), version, content].map(u64::to_le_bytes);
        let mut cell = Cell {
            item,
            checksum: self.checksum(words.as_flattened()),
            seal: 0,
        };
        let hash = self.hash_of(&cell);
        cell.seal = hash as u32;
        (cell, hash)
    }

    /// Returns the seed of a cell's indexes if the cell holds exactly one symbol.
    pub(super) fn unseal(&self, cell: &Cell) -> Option<u64> {
        (!cell.is_empty())
            .then(|| self.hash_of(cell))
            .filter(|hash| *hash as u32 == cell.seal)
    }

    fn hash_of(&self, cell: &Cell) -> u64 {
        self.hash(
            [cell.item.id, cell.item.slot.0.into(), cell.checksum]
                .map(u64::to_le_bytes)
                .as_flattened(),
        )
    }

    fn hash(&self, bytes: &[u8]) -> u64 {
        SipHasher13::new_with_key(&self.seed).hash(bytes)
    }
}

/// The exclusive or of some symbols. It needs no count, because a decoder can look up which side
/// has an item.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
pub(super) struct Cell {
    item: Item,
    /// Stands for the item's content.
    checksum: u64,
    /// A hash of the other fields. A sum of several symbols almost never matches its seal.
    seal: u32,
}

impl Cell {
    pub(super) const fn item(&self) -> Item {
        self.item
    }

    pub(super) fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    pub(super) fn encode(&self, epsilon: Epsilon, out: &mut Vec<u8>) {
        out.extend(self.item.id.to_le_bytes());
        out.push(self.item.slot.0);
        out.extend(self.seal.to_le_bytes());
        out.extend(&self.checksum.to_le_bytes()[..epsilon.bytes()]);
    }

    /// `bytes` must have the [size of a cell](SketchKey::cell_bytes).
    pub(super) fn decode(bytes: &[u8]) -> Self {
        let number = |bytes: &[u8]| {
            bytes
                .iter()
                .rev()
                .fold(0, |number, byte| number << 8 | u64::from(*byte))
        };
        Self {
            item: Item {
                id: number(&bytes[..8]),
                slot: Slot(bytes[8]),
            },
            seal: number(&bytes[9..FIXED_BYTES]) as u32,
            checksum: number(&bytes[FIXED_BYTES..]),
        }
    }
}

impl BitXorAssign for Cell {
    fn bitxor_assign(&mut self, other: Self) {
        self.item.id ^= other.item.id;
        self.item.slot.0 ^= other.item.slot.0;
        self.checksum ^= other.checksum;
        self.seal ^= other.seal;
    }
}

/// Returns the ascending indexes of a symbol's cells below `end`. Cell `i` is among them with a
/// probability of about 1 / (1 + i / 2). All operations are exactly rounded, so every platform
/// finds the same cells.
pub(super) fn indexes(mut seed: u64, end: usize) -> impl Iterator<Item = usize> {
    let next = move |index: &usize| {
        seed = seed.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let uniform = ((mix(seed) >> 32) + 1) as f64 / (1_u64 << 32) as f64;
        let gap = (*index as f64 + 1.5) * (1.0 / uniform.sqrt() - 1.0);
        index.checked_add(gap as usize + 1)
    };
    iter::successors(Some(0), next).take_while(move |index| *index < end)
}
