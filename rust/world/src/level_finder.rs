//! Finds the levels of many nodes without walking up the tree for each of them.

use std::collections::BTreeMap;

use synced_protocol::{id::NodeId, whereabouts::SceneKey};

use crate::{node::Node, world::World};

/// Remembers the level of each ancestor that it has passed. It is valid until a node of the world
/// is reparented.
#[derive(Debug, Default)]
pub struct LevelFinder {
    by_anchor: BTreeMap<NodeId, SceneKey>,
}

impl LevelFinder {
    /// Returns the level in which a body is simulated: the one that contains it now, or that of its
    /// round if no player is in the former.
    pub fn of_body(&mut self, world: &World, body: &Node) -> SceneKey {
        let around = self.around(world, body);
        world.level(around).map_or(body.round().level, |_| around)
    }

    /// Returns the level that a node is in now, which need not be that of its round.
    pub(crate) fn around(&mut self, world: &World, node: &Node) -> SceneKey {
        let parent = node.parent();
        if parent.anchor == NodeId::ROOT {
            return SceneKey::around(&parent.path, node.name());
        }
        if let Some(level) = self.by_anchor.get(&parent.anchor) {
            return *level;
        }
        let anchor = world.node(parent.anchor);
        let level = anchor.map_or(SceneKey::NONE, |anchor| self.around(world, anchor));
        self.by_anchor.insert(parent.anchor, level);
        level
    }
}
