//! Memory accounting for decoded data.
//!
//! One encoded byte can decode to a hundred bytes, so every limit on encoded size has a matching
//! memory limit. The cost of a value is one decoded copy plus one Godot Variant, including
//! allocation overhead. The costs are based on a 64-bit machine and are part of the protocol,
//! because all replicas must reach the same decision.

use std::cell::Cell;

use crate::{
    error::DecodeError,
    limits::{MAX_FRAME_BYTES, MAX_MESSAGE_MEMORY_BYTES, MAX_NODE_BYTES, MAX_NODE_MEMORY_BYTES},
};

/// The base cost of a value: 56 bytes decoded plus 24 bytes as a Variant.
pub const VALUE_BYTES: usize = 80;
/// The cost of a node, excluding its names and properties.
pub const NODE_BYTES: usize = 512;
/// The cost of a property or argument, excluding its path and value.
pub const PROPERTY_BYTES: usize = 128;
/// The cost of a transaction step, excluding its content.
pub(crate) const STEP_BYTES: usize = 512;
/// The cost of a guard, a node id in a list, or a string in a packed array excluding its text.
pub(crate) const ITEM_BYTES: usize = 32;
/// The cost of a basis or transform, which a Variant stores on the heap.
pub(crate) const TRANSFORM_BYTES: usize = 64;
/// The cost of an array or packed array, excluding its items.
pub(crate) const ARRAY_BYTES: usize = 160;
/// The cost of a dictionary with its smallest hash table.
pub(crate) const DICTIONARY_BYTES: usize = 512;
/// The cost of a dictionary entry, excluding its key and value.
pub(crate) const ENTRY_BYTES: usize = 64;
/// The cost of an interned `StringName` or `NodePath` component, excluding its text.
pub(crate) const NAME_BYTES: usize = 160;

/// When filling a frame, this many bytes of memory cost count as one encoded byte.
const MEMORY_PER_FRAME_BYTE: usize = 24;

const _: () = assert!(MAX_NODE_MEMORY_BYTES <= MAX_NODE_BYTES * MEMORY_PER_FRAME_BYTE);
// The remaining quarter is for the lists of the message.
const _: () = assert!(4 * MAX_FRAME_BYTES * MEMORY_PER_FRAME_BYTE <= 3 * MAX_MESSAGE_MEMORY_BYTES);

/// The heap memory of a string: UTF-8 when decoded, and four bytes per character in Godot.
pub(crate) const fn text_bytes(text: &str) -> usize {
    96 + 5 * text.len()
}

/// Returns an item's weight, which is the number of bytes it is charged when filling a frame. If
/// the total weight is at most [`MAX_FRAME_BYTES`], the frame also decodes within
/// [`MAX_MESSAGE_MEMORY_BYTES`].
#[must_use]
pub fn frame_weight(encoded_bytes: usize, memory_bytes: usize) -> usize {
    encoded_bytes.max(memory_bytes.div_ceil(MEMORY_PER_FRAME_BYTE))
}

/// The memory that a decoder may still allocate.
#[derive(Debug, Clone, Copy)]
pub(crate) struct MemoryBudget {
    what: &'static str,
    limit: usize,
    used: usize,
}

impl MemoryBudget {
    /// `what` names the decoded item in the error.
    pub(crate) const fn new(what: &'static str, limit: usize) -> Self {
        Self {
            what,
            limit,
            used: 0,
        }
    }

    pub(crate) const fn used(self) -> usize {
        self.used
    }

    /// Charges `bytes` to the budget, and fails if the total exceeds the limit.
    pub(crate) const fn charge(&mut self, bytes: usize) -> Result<(), DecodeError> {
        self.used = self.used.saturating_add(bytes);
        if self.used <= self.limit {
            return Ok(());
        }
        let (what, limit) = (self.what, self.limit);
        Err(DecodeError::TooLong { what, limit })
    }
}

thread_local! {
    /// The budget of the message being decoded. It is thread-local because derived deserializers
    /// take no context.
    static MESSAGE_BUDGET: Cell<Option<MemoryBudget>> = const { Cell::new(None) };
}

/// Runs the decoder of one message with a budget of [`MAX_MESSAGE_MEMORY_BYTES`].
pub(crate) fn with_message_budget<T>(decode: impl FnOnce() -> T) -> Result<T, DecodeError> {
    let budget = MemoryBudget::new("message memory", MAX_MESSAGE_MEMORY_BYTES);
    MESSAGE_BUDGET.set(Some(budget));
    let decoded = decode();
    let verdict = charge_message(0);
    MESSAGE_BUDGET.set(None);
    verdict.map(|()| decoded)
}

/// Charges `bytes` to the budget of the message being decoded, if any.
pub(crate) fn charge_message(bytes: usize) -> Result<(), DecodeError> {
    let Some(mut budget) = MESSAGE_BUDGET.get() else {
        return Ok(());
    };
    let verdict = budget.charge(bytes);
    MESSAGE_BUDGET.set(Some(budget));
    verdict
}
