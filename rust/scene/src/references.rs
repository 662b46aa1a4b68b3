//! Tracks properties that refer to nodes which are not in the local scene yet.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::RangeInclusive,
};

use synced_protocol::{
    id::{NodeId, PropertyId},
    limits::MAX_NODES,
    value::Value,
};

use crate::{property_key::PropertyKey, values::referred_nodes};

const LAST_NODE: NodeId = NodeId(u64::MAX);
/// The maximum number of tracked references. A world full of arrays could have six times as many.
const REFERENCES_MAX: usize = 2 * MAX_NODES;

/// References to missing nodes. A property is set again once the node it refers to enters the
/// scene.
///
/// Only the current values of existing nodes are tracked, up to twice the limit of nodes.
#[derive(Debug, Default)]
pub struct NodeReferences {
    by_missing: BTreeSet<(NodeId, PropertyKey)>,
    /// References to nodes in the scene, which are missing again once they leave the view.
    by_present: BTreeSet<(NodeId, PropertyKey)>,
    by_property: BTreeSet<(PropertyKey, NodeId)>,
    resolved: BTreeSet<PropertyKey>,
    /// This player's last write of each property, if it refers to nodes, and those of them that the
    /// scene lacked then.
    written: BTreeMap<PropertyKey, (Value, BTreeSet<NodeId>)>,
}

impl NodeReferences {
    /// Records the nodes that a property's new value refers to, replacing those of its
    /// previous value.
    pub fn add(&mut self, at: PropertyKey, value: &Value, is_present: impl Fn(NodeId) -> bool) {
        self.remove(at..=at);
        referred_nodes(value, &mut |node| {
            if self.by_property.len() >= REFERENCES_MAX {
                return;
            }
            let index = if is_present(node) {
                &mut self.by_present
            } else {
                &mut self.by_missing
            };
            index.insert((node, at));
            self.by_property.insert((at, node));
        });
    }

    /// Records a write by this player, which is the base of its next edit until it is decided.
    pub fn wrote(&mut self, at: PropertyKey, value: &Value, is_present: impl Fn(NodeId) -> bool) {
        let mut nodes = BTreeSet::new();
        referred_nodes(value, &mut |node| _ = nodes.insert(node));
        if nodes.is_empty() {
            self.written.remove(&at);
        } else {
            nodes.retain(|node| !is_present(*node));
            self.written.insert(at, (value.clone(), nodes));
        }
    }

    /// A property's recorded value, and the nodes that it refers to.
    pub fn written(&self, at: PropertyKey) -> Option<&(Value, BTreeSet<NodeId>)> {
        self.written.get(&at)
    }

    /// Forgets the references of a despawned node.
    pub fn forget(&mut self, node: NodeId) {
        self.remove(key(node, 0)..=key(node, u8::MAX));
        let all = PropertyKey::range_of(node);
        self.written.extract_if(all, |_, _| true).for_each(drop);
    }

    /// Marks the references to a node that has entered the scene as resolved.
    pub fn resolve(&mut self, node: NodeId) {
        for (_, at) in self.by_missing.extract_if(all_to(node), |_| true) {
            self.by_present.insert((node, at));
            self.resolved.insert(at);
        }
    }

    /// Records that a node is freed because it has left the view.
    pub fn left(&mut self, node: NodeId) {
        self.by_missing
            .extend(self.by_present.extract_if(all_to(node), |_| true));
    }

    /// Takes the properties whose referenced node has entered the scene since the last call.
    pub fn take_resolved(&mut self) -> BTreeSet<PropertyKey> {
        std::mem::take(&mut self.resolved)
    }

    fn remove(&mut self, properties: RangeInclusive<PropertyKey>) {
        let all = (*properties.start(), NodeId(0))..=(*properties.end(), LAST_NODE);
        for (at, node) in self.by_property.extract_if(all, |_| true) {
            self.by_missing.remove(&(node, at));
            self.by_present.remove(&(node, at));
        }
    }
}

const fn all_to(node: NodeId) -> RangeInclusive<(NodeId, PropertyKey)> {
    (node, key(NodeId(0), 0))..=(node, key(LAST_NODE, u8::MAX))
}

const fn key(node: NodeId, property: u8) -> PropertyKey {
    let property = PropertyId(property);
    PropertyKey { node, property }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn references_beyond_the_limit_are_not_tracked() {
        let mut references = NodeReferences::default();
        let nodes = (0..=REFERENCES_MAX as u64).map(NodeId).map(Value::Node);
        references.add(key(NodeId(1), 0), &Value::Array(nodes.collect()), |_| false);
        assert_eq!(references.by_missing.len(), REFERENCES_MAX);
    }

    #[test]
    fn only_the_current_references_of_existing_nodes_are_tracked() {
        let mut references = NodeReferences::default();
        let [kept, despawned] = [1, 2].map(|node| key(NodeId(node), 3));
        for missing in 100..200 {
            let value = Value::Array(vec![Value::Node(NodeId(missing)); 2]);
            references.add(kept, &value, |_| false);
            references.add(despawned, &value, |_| false);
        }
        references.forget(despawned.node);
        assert_eq!(references.by_missing.len(), 1);
        references.resolve(NodeId(100));
        assert!(references.take_resolved().is_empty());
        references.resolve(NodeId(199));
        assert_eq!(references.take_resolved(), [kept].into());
        assert!(references.by_missing.is_empty());
        references.left(NodeId(199));
        references.resolve(NodeId(199));
        assert_eq!(references.take_resolved(), [kept].into());
        references.forget(kept.node);
        assert!(references.by_present.is_empty() && references.by_property.is_empty());
    }
}
