//! The sketch of a world, which follows that world at the cost of its changes.

use std::{collections::BTreeMap, sync::Arc};

use synced_protocol::{
    id::NodeId,
    limits::MAX_SKETCH_CELLS,
    sketch::{Epsilon, Item, Sketch, SketchKey, Slot},
    versions::Format,
};

use crate::{digest, node::Node, world::World};

/// Adding or removing an item costs about as much as skipping this many unchanged nodes.
const WORK_PER_ITEM: usize = 32;
/// The work of one step, which takes about a millisecond.
const WORK_PER_STEP: usize = 100_000;

/// A [`Sketch`] of the nodes, values, tombstones, players and levels of a world.
///
/// Nodes are copy-on-write, so a comparison of pointers finds those that have changed since the
/// last update. A commit therefore does no work for the sketch, and a value that is written many
/// times is hashed once.
#[derive(Debug)]
pub struct WorldSketch {
    sketch: Sketch,
    nodes: BTreeMap<NodeId, Arc<Node>>,
    /// The players, tombstones and levels, with their hashes.
    others: BTreeMap<Item, u64>,
    /// The node at which the next step begins.
    cursor: NodeId,
}

impl WorldSketch {
    /// Creates the sketch of an empty world, with `capacity` cells.
    #[must_use]
    pub fn new(key: SketchKey, capacity: usize) -> Self {
        Self {
            sketch: Sketch::new(key, capacity),
            nodes: BTreeMap::new(),
            others: BTreeMap::new(),
            cursor: NodeId(0),
        }
    }

    /// Returns the number of cells beyond which a snapshot of the world is cheaper.
    #[must_use]
    pub fn cells_worth(world: &World, epsilon: Epsilon) -> usize {
        // The size of the nodes is an upper bound, about twice that of a typical snapshot. The
        // corrections need space too, and the cells of an abandoned exchange are wasted.
        (world.bytes() / 6 / SketchKey::cell_bytes_for(epsilon)).min(MAX_SKETCH_CELLS)
    }

    /// Returns the complete sketch of a world in one call.
    #[must_use]
    pub fn of(world: &World, key: SketchKey, capacity: usize) -> Sketch {
        let mut own = Self::new(key, capacity);
        while own.step(world).is_none() {}
        own.sketch
    }

    /// The number of cells.
    #[must_use]
    pub const fn capacity(&self) -> usize {
        self.sketch.capacity()
    }

    /// Does about a millisecond of work toward the sketch of `world`, and returns it once it is
    /// complete. Until then, each call must pass the same world, or follow [`Self::restart`].
    pub fn step(&mut self, world: &World) -> Option<&Sketch> {
        let (changes, next) = self.find_changes(world);
        for (id, node) in changes {
            self.replace(id, node);
        }
        self.cursor = next.unwrap_or(NodeId(0));
        next.is_none().then(|| {
            self.update_others(world);
            &self.sketch
        })
    }

    /// Abandons an incomplete update, so that the next step may pass another world.
    pub const fn restart(&mut self) {
        self.cursor = NodeId(0);
    }

    /// Returns the new state of the next changed nodes, and the node at which to continue.
    fn find_changes(&self, world: &World) -> (Vec<NodeChange>, Option<NodeId>) {
        let mut old = self.nodes.range(self.cursor..).peekable();
        let mut new = world.tree().shared_nodes(self.cursor).peekable();
        let (mut changes, mut work) = (Vec::new(), 0);
        while let Some(id) = old
            .peek()
            .into_iter()
            .chain(new.peek())
            .map(|(id, _)| **id)
            .min()
        {
            if work >= WORK_PER_STEP {
                return (changes, Some(id));
            }
            let before = old.next_if(|(next, _)| **next == id).map(|(_, node)| node);
            let now = new.next_if(|(next, _)| **next == id).map(|(_, node)| node);
            work += 1;
            if !before
                .zip(now)
                .is_some_and(|(before, now)| Arc::ptr_eq(before, now))
            {
                work += before
                    .into_iter()
                    .chain(now)
                    .map(|node| WORK_PER_ITEM * (1 + node.properties().len()))
                    .sum::<usize>();
                changes.push((id, now.cloned()));
            }
        }
        (changes, None)
    }

    fn replace(&mut self, id: NodeId, node: Option<Arc<Node>>) {
        let before = match &node {
            Some(node) => self.nodes.insert(id, Arc::clone(node)),
            None => self.nodes.remove(&id),
        };
        let mut old = before.iter().flat_map(|node| node.items());
        let mut new = node.iter().flat_map(|node| node.items());
        // Both nodes list their items in the same order.
        loop {
            match (old.next(), new.next()) {
                (None, None) => return,
                (old, new) if old == new => {}
                (old, new) => {
                    if let Some((item, content)) = old {
                        self.sketch.remove(item, content);
                    }
                    if let Some((item, content)) = new {
                        self.sketch.insert(item, content);
                    }
                }
            }
        }
    }

    fn update_others(&mut self, world: &World) {
        let players = world.players().map(|(id, player)| {
            (
                Item {
                    id: id.0.into(),
                    slot: Slot::PLAYER,
                },
                player.hash(id),
            )
        });
        let tombstones = world.despawned().map(|node| {
            (
                Item {
                    id: node.0,
                    slot: Slot::TOMBSTONE,
                },
                0,
            )
        });
        let levels = world.levels().map(|(level, entry)| {
            (
                Item {
                    id: level.0,
                    slot: Slot::LEVEL,
                },
                digest::hash_level(level, entry, Format::NEWEST),
            )
        });
        let others: BTreeMap<_, _> = players.chain(tombstones).chain(levels).collect();
        for (item, hash) in self
            .others
            .iter()
            .filter(|(item, hash)| others.get(item) != Some(hash))
        {
            self.sketch.remove(*item, [0, *hash]);
        }
        for (item, hash) in others
            .iter()
            .filter(|(item, hash)| self.others.get(item) != Some(hash))
        {
            self.sketch.insert(*item, [0, *hash]);
        }
        self.others = others;
    }
}

/// A node with its new state, or `None` if it is gone.
type NodeChange = (NodeId, Option<Arc<Node>>);
