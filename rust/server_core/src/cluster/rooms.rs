//! Rooms: the nodes that ask for a shard of their own. Where there are too many, those that have one keep it.

use std::collections::BTreeSet;

use synced_protocol::{id::NodeId, limits::MAX_NAME_BYTES};
use synced_world::{Effect, Node, World};

use super::{config::SCENE_SUBTREES_MAX, shard_map::ShardMap};
use crate::node_path;

/// All rooms of a world.
#[derive(Debug, Default)]
pub(super) struct RoomSet {
    /// Those that get a shard.
    admitted: BTreeSet<NodeId>,
    waiting: BTreeSet<NodeId>,
}

impl RoomSet {
    /// Looks at every node.
    pub(super) fn find(world: &World, map: &ShardMap) -> Self {
        let mut rooms = Self::default();
        for room in world.nodes().filter(|it| is_room(it)).map(Node::id) {
            if rooms.has_place() && map.get(&node_path::of(world, room)).is_some() {
                rooms.admitted.insert(room);
            } else {
                rooms.waiting.insert(room);
            }
        }
        rooms
    }

    /// Follows an effect that the world has had.
    pub(super) fn observe(&mut self, world: &World, effect: &Effect) {
        match *effect {
            Effect::Spawned { node } if world.node(node).is_some_and(is_room) => {
                self.waiting.insert(node);
            }
            Effect::Despawned { node } => {
                self.admitted.remove(&node);
                self.waiting.remove(&node);
            }
            _ => {}
        }
    }

    /// The paths of those that get a shard. Free places go to nodes of the scenes first, which have greater ids than what players spawn.
    pub(super) fn admit(&mut self, world: &World) -> BTreeSet<String> {
        while self.has_place()
            && let Some(room) = self.waiting.pop_last()
        {
            self.admitted.insert(room);
        }
        let paths = self.admitted.iter().map(|it| node_path::of(world, *it));
        paths
            .filter(|it| (1..=MAX_NAME_BYTES).contains(&it.len()))
            .collect()
    }

    /// The path of one that has no shard.
    pub(super) fn unplaced(&self, world: &World, map: &ShardMap) -> Option<String> {
        let rooms = self.admitted.iter().chain(self.waiting.last());
        rooms
            .map(|it| node_path::of(world, *it))
            .find(|it| map.get(it).is_none())
    }

    fn has_place(&self) -> bool {
        self.admitted.len() < SCENE_SUBTREES_MAX
    }
}

const fn is_room(node: &Node) -> bool {
    node.policy().has_own_shard
}
