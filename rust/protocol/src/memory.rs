//! The memory that decoded data counts towards the limits.
//!
//! One encoded byte can decode to a hundred, so every limit of encoded bytes has a counterpart in
//! memory. A value counts one decoded copy plus one Godot Variant, with the overhead of their
//! allocations. The numbers are those of a 64-bit machine and are part of the protocol: all
//! replicas must reach the same decision.

use std::cell::Cell;

use crate::{
    error::DecodeError,
    limits::{MAX_FRAME_BYTES, MAX_MESSAGE_MEMORY_BYTES, MAX_NODE_BYTES, MAX_NODE_MEMORY_BYTES},
};

/// Every value: 56 bytes decoded, and 24 as a Variant.
pub const VALUE_BYTES: usize = 80;
/// A node without its names and properties.
pub const NODE_BYTES: usize = 512;
/// A property or an argument without its path and value.
pub const PROPERTY_BYTES: usize = 128;
/// A step of a transaction without its content.
pub(crate) const STEP_BYTES: usize = 512;
/// A guard, a node id in a list, or a string in a packed array without its text.
pub(crate) const ITEM_BYTES: usize = 32;
/// A basis or a transform, which a Variant stores on the heap.
pub(crate) const TRANSFORM_BYTES: usize = 64;
/// An array or a packed array without its items.
pub(crate) const ARRAY_BYTES: usize = 160;
/// A dictionary with its smallest hash table.
pub(crate) const DICTIONARY_BYTES: usize = 512;
/// A dictionary's entry without its key and value.
pub(crate) const ENTRY_BYTES: usize = 64;
/// A `StringName` or a part of a `NodePath`, which Godot interns, without its text.
pub(crate) const NAME_BYTES: usize = 160;

/// How many bytes of memory count as one byte of a frame.
const MEMORY_PER_FRAME_BYTE: usize = 24;

const _: () = assert!(MAX_NODE_MEMORY_BYTES <= MAX_NODE_BYTES * MEMORY_PER_FRAME_BYTE);
// The remaining quarter is for the lists of the message.
const _: () = assert!(4 * MAX_FRAME_BYTES * MEMORY_PER_FRAME_BYTE <= 3 * MAX_MESSAGE_MEMORY_BYTES);

/// The heap memory of a string: UTF-8 when decoded, and four bytes per character in Godot.
pub(crate) const fn text_bytes(text: &str) -> usize {
    96 + 5 * text.len()
}

/// The bytes that an item takes of a frame that is being filled. A frame of items that weigh at
/// most [`MAX_FRAME_BYTES`] in total also decodes within [`MAX_MESSAGE_MEMORY_BYTES`].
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

    /// Counts `bytes`, and fails if the total exceeds the limit.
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
    /// The budget of the message that is being decoded. Derived deserializers take no context.
    static MESSAGE_BUDGET: Cell<Option<MemoryBudget>> = const { Cell::new(None) };
}

/// Runs the decoder of one message with a budget of [`MAX_MESSAGE_MEMORY_BYTES`].
pub(crate) fn with_message_budget<T>(decode: impl FnOnce() -> T) -> Result<T, DecodeError> {
    let budget = MemoryBudget::new("the memory of a message", MAX_MESSAGE_MEMORY_BYTES);
    MESSAGE_BUDGET.set(Some(budget));
    let decoded = decode();
    let verdict = charge_message(0);
    MESSAGE_BUDGET.set(None);
    verdict.map(|()| decoded)
}

/// Counts `bytes` towards the message that is being decoded, if there is one.
pub(crate) fn charge_message(bytes: usize) -> Result<(), DecodeError> {
    let Some(mut budget) = MESSAGE_BUDGET.get() else {
        return Ok(());
    };
    let verdict = budget.charge(bytes);
    MESSAGE_BUDGET.set(Some(budget));
    verdict
}
