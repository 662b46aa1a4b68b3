//! The sketch of a set, and the messages that carry its cells.

use serde::{Deserialize, Serialize};

use super::cell::{Cell, Item, SketchKey, indexes};
use crate::{bounded, limits::MAX_SKETCH_CELLS};

/// The number of cells in the first answer. They almost always decode ten changed items.
pub const FIRST_CELLS: usize = 64;
/// The number of cells that fit into any frame.
const CELLS_PER_MESSAGE: usize = 2_048;

/// Asks for a range of cells.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct SketchRequest {
    /// The key. It is the same in all requests of a round.
    pub key: SketchKey,
    /// The number of cells beyond which this round never asks.
    pub capacity: u32,
    /// The first cell. A round begins with 0.
    pub start: u32,
    /// The cell after the last one.
    pub end: u32,
}

/// The next cells of a sketch.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SketchCells {
    /// The encoded cells.
    #[serde(with = "bounded::bytes")]
    pub cells: Vec<u8>,
    /// The number of symbols in each of the [first cells](FIRST_CELLS), as 16 bits in little endian
    /// order. They tell the size of the difference. Later messages have none.
    #[serde(with = "bounded::bytes")]
    pub counts: Vec<u8>,
}

/// The first cells of a set's infinite sequence. Adding or removing an item changes about
/// 2 ln(capacity) of them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Sketch {
    key: SketchKey,
    cells: Vec<Cell>,
    counts: [u16; FIRST_CELLS],
}

impl Sketch {
    /// Creates the sketch of an empty set. The number of cells is clamped to the range from
    /// [`FIRST_CELLS`] to [`MAX_SKETCH_CELLS`].
    #[must_use]
    pub fn new(key: SketchKey, capacity: usize) -> Self {
        Self {
            key,
            cells: vec![Cell::default(); capacity.clamp(FIRST_CELLS, MAX_SKETCH_CELLS)],
            counts: [0; FIRST_CELLS],
        }
    }

    /// The key with which the items are hashed.
    #[must_use]
    pub const fn key(&self) -> SketchKey {
        self.key
    }

    /// The number of cells.
    #[must_use]
    pub const fn capacity(&self) -> usize {
        self.cells.len()
    }

    /// Adds an item that the set lacks. `content` is its version and a hash of its value.
    pub fn insert(&mut self, item: Item, content: [u64; 2]) {
        self.toggle(item, content, 1);
    }

    /// Removes an item that was inserted with this content.
    pub fn remove(&mut self, item: Item, content: [u64; 2]) {
        self.toggle(item, content, -1);
    }

    /// Returns the messages with the requested cells. Cells beyond the capacity are left out.
    pub fn answer(&self, request: SketchRequest) -> impl Iterator<Item = SketchCells> {
        let end = self.cells.len().min(request.end as usize);
        let mut counts = (request.start == 0).then(|| self.counts.map(u16::to_le_bytes).concat());
        self.cells[end.min(request.start as usize)..end]
            .chunks(CELLS_PER_MESSAGE)
            .map(move |chunk| {
                let mut cells = Vec::with_capacity(chunk.len() * self.key.cell_bytes());
                chunk
                    .iter()
                    .for_each(|cell| cell.encode(self.key.epsilon, &mut cells));
                SketchCells {
                    cells,
                    counts: counts.take().unwrap_or_default(),
                }
            })
    }

    pub(super) fn cells(&self) -> &[Cell] {
        &self.cells
    }

    pub(super) const fn counts(&self) -> [u16; FIRST_CELLS] {
        self.counts
    }

    fn toggle(&mut self, item: Item, content: [u64; 2], step: i16) {
        let (symbol, seed) = self.key.symbol(item, content);
        for index in indexes(seed, self.cells.len()) {
            self.cells[index] ^= symbol;
            if let Some(count) = self.counts.get_mut(index) {
                *count = count.wrapping_add_signed(step);
            }
        }
    }
}
