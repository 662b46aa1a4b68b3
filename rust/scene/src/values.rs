//! What a value means for the engine.

use synced_protocol::{id::NodeId, memory::VALUE_BYTES, value::Value};

/// Calls `found` for each node that a value refers to.
pub fn referred_nodes(value: &Value, found: &mut impl FnMut(NodeId)) {
    match value {
        Value::Node(node) if *node != NodeId::ROOT => found(*node),
        Value::Array(items) => {
            for item in items {
                referred_nodes(item, found);
            }
        }
        Value::Dictionary(pairs) => {
            for (key, value) in pairs {
                referred_nodes(key, found);
                referred_nodes(value, found);
            }
        }
        _ => {}
    }
}

/// Estimates the heap memory of a value in the engine, in bytes. The session and the script each
/// have a copy of a container, and share a string.
pub fn engine_bytes(value: &Value) -> usize {
    const ARRAY_BYTES: usize = 160;
    /// A Variant, and its share of the spare capacity.
    const ITEM_BYTES: usize = 32;
    const DICTIONARY_BYTES: usize = 448;
    const ENTRY_BYTES: usize = 120;
    match value {
        Value::Array(items) => {
            let own = ARRAY_BYTES + items.len() * ITEM_BYTES;
            2 * own + items.iter().map(engine_bytes).sum::<usize>()
        }
        Value::Dictionary(pairs) => {
            let content = pairs
                .iter()
                .map(|(key, value)| engine_bytes(key) + engine_bytes(value));
            2 * (DICTIONARY_BYTES + pairs.len() * ENTRY_BYTES) + content.sum::<usize>()
        }
        other => other.memory_bytes() - VALUE_BYTES,
    }
}
