//! The values that a node keeps for properties which the running game lacks.

use serde::{Deserialize, Serialize};

use crate::{bounded, memory, value::Value};

/// The value of a property that an update has removed, or given another type. Only servers have it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct DormantValue {
    /// The property path, relative to the synced node.
    #[serde(deserialize_with = "bounded::text")]
    pub path: String,
    /// The last confirmed value.
    pub value: Value,
    /// Whether the property outlasted a round.
    pub is_saved: bool,
    /// Whether only the node's owner saw the property.
    pub is_owner_only: bool,
}

impl DormantValue {
    /// The [`memory`] cost of these values, in bytes.
    #[must_use]
    pub fn memory_bytes(values: &[Self]) -> usize {
        let each =
            |kept: &Self| memory::PROPERTY_BYTES + kept.path.len() + kept.value.memory_bytes();
        values.iter().map(each).sum()
    }
}
