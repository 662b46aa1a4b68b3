//! Set reconciliation by a rateless invertible Bloom lookup table.
//!
//! Two replicas find the items in which they differ, at a cost of about 1.35 cells per differing
//! symbol, whatever the size of their sets. An item whose content has changed counts as two
//! symbols. The source is Yang, Gilad and Alizadeh, "Practical Rateless Set Reconciliation",
//! SIGCOMM 2024.
//!
//! The replica with the right state runs a [`Decoder`], and asks the other one for cells until it
//! knows the difference:
//!
//! ```
//! use synced_protocol::sketch::{Decoder, Epsilon, Item, Progress, Sketch, SketchKey, Slot};
//!
//! let key = SketchKey { seed: [7; 16], epsilon: Epsilon::DEFAULT };
//! let item = |id| Item { id, slot: Slot::HEADER };
//! let (mut right, mut stale) = (Sketch::new(key, 256), Sketch::new(key, 256));
//! for id in 0..1_000 {
//!     right.insert(item(id), [1, 0]);
//!     stale.insert(item(id), [u64::from(id != 42), 0]);
//! }
//! let mut decoder = Decoder::new(&right, 256);
//! let cells = stale.answer(decoder.request()).next().unwrap();
//! assert_eq!(decoder.add(&cells)?, Progress::Decoded(vec![item(42)]));
//! # Ok::<(), synced_protocol::error::DecodeError>(())
//! ```

mod cell;
mod decoder;
mod epsilon;
mod patch;
mod table;
#[cfg(test)]
mod tests;

pub use cell::{Item, SketchKey, Slot};
pub use decoder::{Decoder, Progress};
pub use epsilon::Epsilon;
pub use patch::{Correction, Occasion};
pub use table::{FIRST_CELLS, Sketch, SketchCells, SketchRequest};
