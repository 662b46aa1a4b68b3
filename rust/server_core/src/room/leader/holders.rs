//! Finds the nodes that scripts have built, and that every game has freed.
//!
//! Only the leader knows who holds a node. It must have heard from every holder, so it does not
//! follow a node that was declared before its term, unless the room was empty then.

use std::collections::{BTreeMap, BTreeSet};

use synced_protocol::{
    id::{LogIndex, NodeId, PlayerId},
    limits::{MAX_NODES, MAX_TREE_DEPTH},
    mutation::{Mutation, Origin, Transaction},
    whereabouts::SceneKey,
};
use synced_world::{Node, World};

/// How many more nodes than the world has are followed. They wait for their declaration, or have
/// ended with their round.
const UNKNOWN_MAX: usize = MAX_NODES / 4;

#[derive(Debug)]
pub(super) struct Holders {
    nodes: BTreeMap<NodeId, Held>,
    /// Whether every player has joined in this term.
    knows_all: bool,
    /// The size of `nodes` from which the unknown ones are dropped.
    prune_at: usize,
}

#[derive(Debug, Default)]
struct Held {
    players: Vec<PlayerId>,
    /// The entry that has declared the node, if that was in this term.
    declared: Option<LogIndex>,
    /// A node stays for the next game if its holders have only left the room.
    was_freed: bool,
}

impl Holders {
    pub(super) fn new(world: &World) -> Self {
        Self {
            nodes: BTreeMap::new(),
            knows_all: world.players().next().is_none(),
            prune_at: UNKNOWN_MAX,
        }
    }

    pub(super) fn hold(&mut self, world: &World, player: PlayerId, nodes: &[NodeId]) {
        for &id in nodes.iter().filter(|id| id.is_derived() && !id.is_part()) {
            if self.nodes.len() >= self.prune_at {
                self.nodes.retain(|id, _| is_known(world, *id));
                self.prune_at = self.nodes.len() + UNKNOWN_MAX;
            }
            if self.knows_all || !is_known(world, id) || self.nodes.contains_key(&id) {
                let held = self.nodes.entry(id).or_default();
                if !held.players.contains(&player) {
                    held.players.push(player);
                }
            }
        }
    }

    /// Records a transaction that is about to be appended to `world` at `index`.
    pub(super) fn record(&mut self, world: &World, index: LogIndex, transaction: &Transaction) {
        if let Some(Mutation::Spawn(spawn)) = transaction.steps.first()
            && let Some(held) = self.nodes.get_mut(&spawn.node)
            && !is_known(world, spawn.node)
        {
            held.declared.get_or_insert(index);
        }
    }

    /// Returns the nodes that no game holds any more.
    pub(super) fn free(&mut self, player: PlayerId, nodes: &[NodeId]) -> Vec<Unheld> {
        let release = |id: &NodeId| {
            let held = self.nodes.get_mut(id)?;
            let index = held.players.iter().position(|other| *other == player)?;
            held.players.swap_remove(index);
            held.was_freed = true;
            let (id, declared) = (*id, held.declared);
            held.players.is_empty().then_some(Unheld { id, declared })
        };
        let unheld = Vec::from_iter(nodes.iter().filter_map(release));
        unheld
            .iter()
            .for_each(|node| _ = self.nodes.remove(&node.id));
        unheld
    }

    /// Returns the nodes that only this player has kept.
    pub(super) fn on_left(&mut self, player: PlayerId) -> Vec<Unheld> {
        let unheld = self.nodes.extract_if(.., |_, held| {
            held.players.retain(|other| *other != player);
            held.players.is_empty() && held.was_freed
        });
        let unheld = unheld.map(|(id, Held { declared, .. })| Unheld { id, declared });
        unheld.collect()
    }
}

/// A node that every game has freed.
#[derive(Debug, Clone, Copy)]
pub(super) struct Unheld {
    id: NodeId,
    declared: Option<LogIndex>,
}

impl Unheld {
    fn is_changed(self, node: &Node) -> bool {
        let mut versions = node.properties().iter().map(|known| Some(known.version()));
        node.parent().anchor != node.home() || versions.any(|version| version > self.declared)
    }
}

/// Returns the nodes and the tombstones to remove, children first. A world that `is_lasting` keeps
/// every change. `is_in_scenes` tells the nodes that no script has built, whatever a player claims.
pub(super) fn forgettable(
    world: &World,
    mut unheld: Vec<Unheld>,
    is_lasting: bool,
    is_in_scenes: impl Fn(NodeId) -> bool,
) -> Vec<NodeId> {
    let depth = |id| {
        let above = |node: &&Node| world.node(node.parent().anchor);
        let lineage = std::iter::successors(world.node(id), above);
        lineage.take(MAX_TREE_DEPTH).count()
    };
    unheld.sort_by_cached_key(|node| std::cmp::Reverse(depth(node.id)));
    let mut gone = BTreeSet::new();
    unheld.retain(|unheld| {
        let goes = world.node(unheld.id).map_or_else(
            || {
                // That of a saved node has no level, because no round brings the node back.
                let tombstone = world.tombstone(unheld.id);
                !is_lasting && tombstone.is_some_and(|gone| gone.level != SceneKey::NONE)
            },
            |node| {
                let is_kept = node.policy().saved != 0
                    || node.attachment().is_some()
                    || is_lasting && (unheld.is_changed(node) || !node.dormant().is_empty());
                let mut children = world.children(unheld.id);
                node.origin() == Origin::Authored
                    && !is_kept
                    && children.all(|child| gone.contains(&child))
            },
        );
        goes && !is_in_scenes(unheld.id) && gone.insert(unheld.id)
    });
    unheld.iter().map(|node| node.id).collect()
}

fn is_known(world: &World, id: NodeId) -> bool {
    world.node(id).is_some() || world.is_despawned(id)
}
