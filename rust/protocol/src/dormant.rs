//! The values that a node keeps for properties which the running game lacks, or for former owners.

use serde::{Deserialize, Serialize};

use crate::{
    bounded,
    id::{NodeId, PlayerId},
    identity::PlayerIdentity,
    memory,
    value::Value,
};

/// Takes the place of an owner-only value that is sealed. It refers to no node, and a game shows
/// the scene's value instead.
pub const SEALED: Value = Value::Node(NodeId::spawned(PlayerId(1), 0));

/// The value of a property that an update has removed or given another type, or one that is sealed.
/// Only servers have it.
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
    /// The former owner to whom alone the value returns.
    pub sealed_for: Option<PlayerIdentity>,
}

impl DormantValue {
    /// Whether this is no value, but seals a private node as a whole.
    #[must_use]
    pub const fn is_mark(&self) -> bool {
        self.sealed_for.is_some() && self.path.is_empty()
    }

    /// The [`memory`] cost of these values, in bytes.
    #[must_use]
    pub fn memory_bytes(values: &[Self]) -> usize {
        let each =
            |kept: &Self| memory::PROPERTY_BYTES + kept.path.len() + kept.value.memory_bytes();
        values.iter().map(each).sum()
    }
}
