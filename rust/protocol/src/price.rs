//! What a change costs of an address's quota, in bytes. Servers charge it, and games stay below it.

use crate::{
    mutation::{Mutation, Origin, Transaction},
    value::Value,
};

/// The rate at which a server forwards the changes from one address, in bytes per second.
pub const CHANGE_BYTES_PER_SECOND: u32 = 512 << 10;
/// What each log entry adds to the results that a player receives.
pub const ENTRY_BYTES: usize = 32;
/// The least cost of a step that writes properties: its encoded size with one number.
pub const WRITE_BYTES: usize = 24;
/// This many bytes of a value's [memory](crate::memory) cost one byte, because every player has to
/// decode and queue the value.
const MEMORY_PER_BYTE: usize = 8;

/// Returns the cost of a value that is sent whole.
#[must_use]
pub fn of_value(value: &Value) -> usize {
    (value.encoded_len()).max(value.memory_bytes() / MEMORY_PER_BYTE)
}

/// Returns the cost of a transaction that is encoded in `bytes`.
#[must_use]
pub fn of_transaction(transaction: &Transaction, bytes: usize) -> usize {
    let step = |step: &Mutation| match step {
        Mutation::SetProperties { .. } | Mutation::Call { .. } => {
            let memory: usize = step.values().map(Value::memory_bytes).sum();
            least(step).max(memory / MEMORY_PER_BYTE)
        }
        Mutation::Note(_) | Mutation::Despawn { .. } => least(step),
        _ => least(step).max(step.memory_bytes() / MEMORY_PER_BYTE),
    };
    bytes.max(transaction.steps.iter().map(step).sum())
}

/// Like [`of_transaction`], if the large values are sent as [edits](crate::edit).
#[must_use]
pub fn of_edits(transaction: &Transaction, bytes: usize) -> usize {
    bytes.max(transaction.steps.iter().map(least).sum())
}

/// Every player has to apply a step, however short it is. The costs follow the times in which a
/// game does that: a write takes 3 µs, a call twice as long, and freeing a node 5 µs.
const fn least(step: &Mutation) -> usize {
    match step {
        Mutation::Note(_) => 0,
        Mutation::SetProperties { .. } => WRITE_BYTES,
        Mutation::Call { .. } | Mutation::Despawn { .. } => 32,
        Mutation::Spawn(spawn) if matches!(spawn.origin, Origin::Scene { .. } | Origin::Part) => {
            128
        }
        _ => 256,
    }
}
