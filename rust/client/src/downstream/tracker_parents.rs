//! Finds the nodes whose live values must be shown at the same time as their sender's trackers.

use std::iter;

use synced_protocol::{
    id::{NodeId, PlayerId},
    limits::MAX_TREE_DEPTH,
    time::Micros,
};
use synced_world::{Node, World};

/// The time for which the list is kept. Searching the tree for each value would cost too much.
const LIST_LIFETIME: Micros = Micros::from_millis(100);

/// The nodes that trackers move with, such as an avatar's root or a vehicle.
#[derive(Debug, Default)]
pub(super) struct TrackerParents {
    /// Each node with the owner of a tracker below it, in ascending order.
    nodes: Vec<(NodeId, PlayerId)>,
    listed_at: Micros,
}

impl TrackerParents {
    /// Lists the nodes above `trackers`, if that is due at the session time `now`.
    pub(super) fn update(
        &mut self,
        now: Micros,
        trackers: impl Iterator<Item = NodeId>,
        world: &World,
    ) {
        if now.0.abs_diff(self.listed_at.0) < LIST_LIFETIME.0 {
            return;
        }
        let above = |node: &&Node| {
            let holder = node.attachment().map(|held| &held.mount.holder);
            world.node(holder.unwrap_or_else(|| node.parent()).anchor)
        };
        self.listed_at = now;
        self.nodes.clear();
        for tracker in trackers.filter_map(|id| world.node(id)) {
            let parents = iter::successors(above(&tracker), above).take(MAX_TREE_DEPTH);
            self.nodes
                .extend(parents.map(|node| (node.id(), tracker.owner())));
        }
        self.nodes.sort_unstable();
    }

    /// Whether a node carries a tracker of `player`, or keeps its own stream in that player's hand.
    pub(super) fn is_tied(&self, node: &Node, player: PlayerId) -> bool {
        let hand = node.attachment().and_then(|held| held.hand_of(player));
        hand.is_some_and(|mount| mount.is_streamed)
            || self.nodes.binary_search(&(node.id(), player)).is_ok()
    }
}
