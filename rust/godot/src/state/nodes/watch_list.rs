//! The scene's synced properties in one flat list, for change detection.

use std::{collections::HashMap, ops::Range};

use synced_protocol::id::NodeId;

use super::{
    scene::{SceneNodes, StaleNodes},
    scene_node::SceneNode,
};
use crate::{engine::property::PropertyTarget, state::values::synced_property::PropertyKey};

/// The properties of all bound nodes, grouped by node.
///
/// The list is contiguous, because every frame iterates over it. Adding or removing a node touches
/// only its own properties: a removed node leaves a gap, and the list is compacted once half of it
/// is gaps.
#[derive(Debug, Default)]
pub(crate) struct WatchList {
    properties: Vec<WatchedProperty>,
    ranges: HashMap<NodeId, Range<usize>>,
    gaps: usize,
    /// The target that all gaps share.
    off: Option<PropertyTarget>,
    stale: StaleNodes,
}

#[derive(Debug)]
pub(crate) struct WatchedProperty {
    /// In a gap, the node is [`NodeId::ROOT`].
    pub at: PropertyKey,
    pub target: PropertyTarget,
    pub is_confirmed: bool,
    /// Whether the property must be read in the next frame.
    pub is_read: bool,
    /// Whether the property is polled round-robin for writes without permission. False while
    /// another player streams it, because the stream overwrites such writes anyway.
    pub has_turns: bool,
}

/// Holds the list while it is not in use.
#[derive(Debug)]
pub(crate) struct WatchListSlot(Option<Box<WatchList>>);

impl Default for WatchListSlot {
    fn default() -> Self {
        Self(Some(Box::default()))
    }
}

impl WatchListSlot {
    /// Takes the list, updated to match the scene. Returns `None` if called from a getter while the
    /// list is in use.
    pub(crate) fn take(&mut self, scene: &mut SceneNodes) -> Option<Box<WatchList>> {
        let mut list = self.0.take()?;
        list.update(scene);
        Some(list)
    }

    pub(crate) fn put_back(&mut self, list: Box<WatchList>) {
        self.0 = Some(list);
    }
}

impl WatchList {
    pub(crate) fn all(&self) -> &[WatchedProperty] {
        &self.properties
    }

    pub(crate) fn all_mut(&mut self) -> &mut [WatchedProperty] {
        &mut self.properties
    }

    /// The properties of one node.
    pub(crate) fn of(&self, node: NodeId) -> &[WatchedProperty] {
        let range = self.ranges.get(&node).cloned().unwrap_or_default();
        &self.properties[range]
    }

    fn update(&mut self, scene: &mut SceneNodes) {
        let mut stale = std::mem::take(&mut self.stale);
        scene.swap_stale(&mut stale);
        if std::mem::take(&mut stale.is_all) {
            *self = Self::default();
            stale.nodes = scene.iter().map(|(id, _)| id).collect();
            stale.nodes.sort_unstable();
        }
        for id in stale.nodes.drain(..) {
            self.list(id, scene.alive(id));
        }
        self.stale = stale;
        if 2 * self.gaps > self.properties.len() {
            self.close_gaps();
        }
    }

    fn list(&mut self, id: NodeId, node: Option<&SceneNode>) {
        let binding = node.and_then(SceneNode::binding);
        let synced = binding.map_or(&[][..], |binding| binding.properties());
        let watched = PropertyKey::all_of(id).zip(synced);
        let watched = watched.map(|(at, property)| WatchedProperty {
            at,
            target: property.target().clone(),
            is_confirmed: !property.is_live(),
            is_read: true,
            has_turns: true,
        });
        let range = self.ranges.get(&id).cloned().unwrap_or_default();
        let listed = &mut self.properties[range];
        if listed.len() == synced.len() {
            listed
                .iter_mut()
                .zip(watched)
                .for_each(|(old, new)| *old = new);
            return;
        }
        self.gaps += listed.len();
        for gap in listed {
            gap.at.node = NodeId::ROOT;
            // Release the target now. Releasing thousands at once during compaction takes
            // milliseconds.
            gap.target = self.off.get_or_insert_with(PropertyTarget::off).clone();
            (gap.is_read, gap.has_turns) = (false, false);
        }
        let start = self.properties.len();
        self.properties.extend(watched);
        if synced.is_empty() {
            self.ranges.remove(&id);
        } else {
            self.ranges.insert(id, start..self.properties.len());
        }
    }

    fn close_gaps(&mut self) {
        self.properties
            .retain(|watched| watched.at.node != NodeId::ROOT);
        self.gaps = 0;
        let mut start = 0;
        for properties in self.properties.chunk_by(|a, b| a.at.node == b.at.node) {
            let end = start + properties.len();
            self.ranges.insert(properties[0].at.node, start..end);
            start = end;
        }
    }
}
