//! The address of a synced property.

use std::ops::RangeInclusive;

use synced_protocol::id::{NodeId, PropertyId};

/// Identifies a property in the session.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct PropertyKey {
    /// The node.
    pub node: NodeId,
    /// The position in the node's list.
    pub property: PropertyId,
}

impl PropertyKey {
    /// The keys of a node's properties, in order.
    pub fn all_of(node: NodeId) -> impl Iterator<Item = Self> {
        (0..)
            .map(PropertyId)
            .map(move |property| Self { node, property })
    }

    /// The range of all keys of a node.
    pub fn range_of(node: NodeId) -> RangeInclusive<Self> {
        let key = |index| Self {
            node,
            property: PropertyId(index),
        };
        key(0)..=key(u8::MAX)
    }
}
