//! Finds the difference between a local sketch and the cells of a remote one.

use std::ops::Range;

use super::{
    cell::{Cell, Item, SketchKey, indexes},
    table::{FIRST_CELLS, Sketch, SketchCells, SketchRequest},
};
use crate::error::DecodeError;

/// The cells that decoding needs per symbol of a large difference.
const CELLS_PER_SYMBOL: f64 = 1.4;
/// The share of the expected cells that the second request asks for. The estimate errs by about
/// 20%, and a further request is cheaper than an excess.
const SECOND_REQUEST_SHARE: f64 = 0.78;
/// Each later request adds this part of the cells so far, and at least [`FIRST_CELLS`].
const GROWTH_DIVISOR: usize = 8;

const MALFORMED: DecodeError = DecodeError::OutOfRange { what: "sketch" };

/// The state of a [`Decoder`] after a message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Progress {
    /// Requested cells are still missing.
    Waiting,
    /// The cells did not suffice. The next [request](Decoder::request) must be sent.
    NeedsMore,
    /// These items differ, or exist on one side only. They are in ascending order. A forged sketch
    /// can name any items, but no more than it has cells.
    Decoded(Vec<Item>),
    /// The difference needs more cells than the limit allows.
    TooLarge,
}

/// One round of a reconciliation. Its memory and work are bounded by the limit on cells, whatever
/// the other side sends.
#[derive(Debug)]
pub struct Decoder {
    key: SketchKey,
    /// The local cells, to which the received ones have been added.
    cells: Vec<Cell>,
    counts: [u16; FIRST_CELLS],
    requested: Range<usize>,
    received: usize,
    /// The estimated number of differing symbols.
    estimate: f64,
}

impl Decoder {
    /// Begins a round that uses at most `cells_max` cells, and at least [`FIRST_CELLS`].
    #[must_use]
    pub fn new(local: &Sketch, cells_max: usize) -> Self {
        Self {
            key: local.key(),
            cells: local.cells()[..cells_max.clamp(FIRST_CELLS, local.capacity())].to_vec(),
            counts: local.counts(),
            requested: 0..FIRST_CELLS,
            received: 0,
            estimate: 0.0,
        }
    }

    /// The current request.
    #[must_use]
    pub const fn request(&self) -> SketchRequest {
        SketchRequest {
            key: self.key,
            capacity: self.cells.len() as u32,
            start: self.requested.start as u32,
            end: self.requested.end as u32,
        }
    }

    /// Adds the next cells of the other side.
    ///
    /// # Errors
    /// Returns [`DecodeError::OutOfRange`] if the message is empty, or does not fit the request.
    pub fn add(&mut self, message: &SketchCells) -> Result<Progress, DecodeError> {
        let remote = message.cells.chunks_exact(self.key.cell_bytes());
        let counts_bytes = if self.received == 0 {
            2 * FIRST_CELLS
        } else {
            0
        };
        if !(1..=self.requested.end - self.received).contains(&remote.len())
            || !remote.remainder().is_empty()
            || message.counts.len() != counts_bytes
        {
            return Err(MALFORMED);
        }
        if self.received == 0 {
            self.estimate = estimate(&self.counts, message.counts.as_chunks().0);
        }
        for bytes in remote {
            self.cells[self.received] ^= Cell::decode(bytes);
            self.received += 1;
        }
        if self.received < self.requested.end {
            return Ok(Progress::Waiting);
        }
        if let Some(items) = peel(&self.key, self.cells[..self.received].to_vec()) {
            return Ok(Progress::Decoded(items));
        }
        let expected = self.estimate * CELLS_PER_SYMBOL;
        if self.received.max(expected as usize) >= self.cells.len() {
            return Ok(Progress::TooLarge);
        }
        let grown = self.received + FIRST_CELLS.max(self.received / GROWTH_DIVISOR);
        let end = grown.max((expected * SECOND_REQUEST_SHARE) as usize);
        self.requested = self.received..end.min(self.cells.len());
        Ok(Progress::NeedsMore)
    }
}

/// Estimates the number of differing symbols. The common symbols cancel in the difference of a
/// cell's counts, so its variance is that of a binomial distribution over the others.
fn estimate(local: &[u16; FIRST_CELLS], remote: &[[u8; 2]]) -> f64 {
    let surplus = |index: usize| {
        f64::from(
            local[index]
                .wrapping_sub(u16::from_le_bytes(remote[index]))
                .cast_signed(),
        )
    };
    // The formula for the share of the symbols is too rough for the first cells.
    let used = FIRST_CELLS / 8..FIRST_CELLS;
    let variances = used.clone().map(|index| {
        let share = 1.0 / (1.0 + index as f64 / 2.0);
        (surplus(index) - surplus(0) * share).powi(2) / (share * (1.0 - share))
    });
    (variances.sum::<f64>() / used.len() as f64).max(surplus(0).abs())
}

/// Removes symbols from the cells of a difference, as long as some cell holds exactly one. Returns
/// their items if nothing remains.
fn peel(key: &SketchKey, mut cells: Vec<Cell>) -> Option<Vec<Item>> {
    let mut candidates: Vec<usize> = (0..cells.len()).collect();
    let mut items = Vec::new();
    while let Some(index) = candidates.pop() {
        let symbol = cells[index];
        let Some(seed) = key.unseal(&symbol) else {
            continue;
        };
        // Forged cells can make the same symbol appear and disappear forever.
        if items.len() == cells.len() {
            return None;
        }
        items.push(symbol.item());
        for index in indexes(seed, cells.len()) {
            cells[index] ^= symbol;
            candidates.push(index);
        }
    }
    items.sort_unstable();
    items.dedup();
    cells.iter().all(Cell::is_empty).then_some(items)
}
