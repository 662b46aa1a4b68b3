//! Nodes that wait to be bound or instantiated.

use std::{
    collections::{BTreeMap, BTreeSet},
    mem,
    ops::Bound,
};

use synced_protocol::{
    id::NodeId,
    mutation::{ParentRef, Spawn},
};

use super::{
    outdated::OutdatedNodes,
    transitions::{Departure, DetachedNode, HomeLocation, ReturnedScene, SpawnedInstance},
};

/// Nodes for which the scene or the session is not ready yet.
#[derive(Debug, Default)]
pub(crate) struct WaitingNodes {
    /// `SyncedNode`s in the scene that the next binding pass tries to bind.
    unbound: BTreeSet<NodeId>,
    /// Spawned nodes that the retry pass tries to instantiate.
    uninstantiated: BTreeSet<NodeId>,
    /// Spawned nodes whose spawner or parent was not in the local scene at the last attempt.
    blocked: BTreeSet<NodeId>,
    /// `SyncedNode`s in the local scene whose replicated parent is missing from it.
    parentless: BTreeSet<NodeId>,
    /// Despawned parts of spawned scenes, which are removed with their scene's root.
    postponed_parts: BTreeSet<NodeId>,
    /// Nodes whose removal this player has proposed, each with the declaration that follows it.
    ending: BTreeMap<NodeId, Option<Box<Spawn>>>,
    /// Scene nodes that still show a round that has ended.
    ended: BTreeSet<NodeId>,
    /// The original locations of despawned scene nodes.
    away: BTreeMap<NodeId, HomeLocation>,
    /// The despawned scene nodes that are scheduled to be restored, by path.
    returning: BTreeMap<String, HomeLocation>,
    /// The nodes that have left the tree since the last frame.
    departed: Vec<Departure>,
    /// Instances spawned while another spawned scene was entering the tree. That scene is proposed
    /// first.
    spawned_within: Option<Vec<SpawnedInstance>>,
    /// Nodes that have left the tree and come back.
    moved: BTreeSet<NodeId>,
    /// Nodes that were moved out of a carrier before the game freed it.
    unloaded: BTreeSet<NodeId>,
    /// On the host: the nodes that a guest has added and that are not bound yet, each with its
    /// declared parent.
    unchecked: BTreeMap<NodeId, ParentRef>,
    /// The nodes that were vacant, and whose settings and saved values need no such check.
    renewed: BTreeSet<NodeId>,
    /// Pooled scenes that are back in the tree and must be proposed.
    returned: Vec<ReturnedScene>,
    /// Nodes that have lost their carrier and are waiting for their new transform.
    detached: BTreeMap<NodeId, DetachedNode>,
    outdated: OutdatedNodes,
}

impl WaitingNodes {
    /// Whether any nodes have left the tree or are waiting to be restored. Both are processed at
    /// the end of the frame.
    pub(crate) fn has_changes(&self) -> bool {
        !self.departed.is_empty() || !self.returning.is_empty()
    }

    /// Schedules despawned scene nodes to be restored.
    pub(crate) fn bring_back(&mut self, nodes: &[NodeId]) {
        let locations = nodes.iter().filter_map(|id| self.away.remove(id));
        let locations = locations.map(|location| (location.path.clone(), location));
        self.returning.extend(locations);
    }

    /// Takes the locations of all despawned scene nodes.
    pub(crate) fn take_away(&mut self) -> BTreeMap<NodeId, HomeLocation> {
        mem::take(&mut self.away)
    }

    /// Returns the state for the next session, which still has the despawned scene nodes.
    pub(crate) fn for_next_session(self) -> Self {
        Self {
            away: self.away,
            returning: self.returning,
            ..Self::default()
        }
    }

    /// Schedules a node for the next binding pass.
    pub(crate) fn queue_binding(&mut self, id: NodeId) {
        self.unbound.insert(id);
    }

    pub(crate) fn is_binding_queued(&self, id: NodeId) -> bool {
        self.unbound.contains(&id)
    }

    pub(crate) fn cancel_binding(&mut self, id: NodeId) {
        self.unbound.remove(&id);
    }

    pub(crate) fn unbound(&self) -> impl Iterator<Item = NodeId> {
        self.unbound.iter().copied()
    }

    pub(crate) fn take_unbound(&mut self) -> BTreeSet<NodeId> {
        mem::take(&mut self.unbound)
    }

    /// Removes the node from the queues for binding and for missing parents.
    pub(crate) fn stop_waiting(&mut self, id: NodeId) {
        self.unbound.remove(&id);
        self.parentless.remove(&id);
    }

    pub(crate) fn await_parent(&mut self, id: NodeId) {
        self.parentless.insert(id);
    }

    /// Removes the first node after `last` that waits for its parent.
    pub(crate) fn next_parentless(&mut self, last: NodeId) -> Option<NodeId> {
        take_next(&mut self.parentless, last)
    }

    pub(crate) fn queue_instantiation(&mut self, id: NodeId) {
        self.blocked.remove(&id);
        self.uninstantiated.insert(id);
    }

    /// Keeps a node out of the retry pass until [`Self::queue_blocked`] is called.
    pub(crate) fn block_instantiation(&mut self, id: NodeId) {
        self.blocked.insert(id);
    }

    pub(crate) fn queue_blocked(&mut self) {
        // Only the few queued nodes are copied.
        mem::swap(&mut self.uninstantiated, &mut self.blocked);
        self.uninstantiated.extend(mem::take(&mut self.blocked));
    }

    /// Removes the first node after `last` that waits to be instantiated.
    pub(crate) fn next_uninstantiated(&mut self, last: NodeId) -> Option<NodeId> {
        take_next(&mut self.uninstantiated, last)
    }

    pub(crate) fn take_uninstantiated(&mut self) -> BTreeSet<NodeId> {
        self.queue_blocked();
        mem::take(&mut self.uninstantiated)
    }

    /// Returns `false` if the part was already postponed.
    pub(crate) fn postpone_part(&mut self, id: NodeId) -> bool {
        self.postponed_parts.insert(id)
    }

    pub(crate) fn next_postponed_part(&mut self) -> Option<NodeId> {
        self.postponed_parts.pop_first()
    }

    /// Records that this player has proposed removing these nodes along with their scene.
    pub(crate) fn begin_ending(&mut self, nodes: &[NodeId]) {
        for &id in nodes {
            self.finish_ending(id);
            self.ending.insert(id, None);
        }
    }

    pub(crate) fn is_ending(&self, id: NodeId) -> bool {
        self.ending.contains_key(&id)
    }

    pub(crate) fn has_ending(&self) -> bool {
        !self.ending.is_empty()
    }

    /// Records the declaration that replaces a node, if that node is ending.
    pub(crate) fn set_successor(&mut self, spawn: Spawn) {
        if let Some(successor) = self.ending.get_mut(&spawn.node) {
            *successor = Some(Box::new(spawn));
        }
    }

    /// Keeps a node with a successor out of the binding passes until it has ended, because the end
    /// of a large level takes many frames.
    pub(crate) fn await_end(&mut self, id: NodeId) {
        if !matches!(self.ending.get(&id), Some(Some(_))) {
            self.queue_binding(id);
        }
    }

    /// Returns the declaration that replaces the node, and schedules its binding.
    pub(crate) fn finish_ending(&mut self, id: NodeId) -> Option<Box<Spawn>> {
        let successor = self.ending.remove(&id)??;
        self.queue_binding(id);
        Some(successor)
    }

    pub(crate) fn add_ended(&mut self, id: NodeId) {
        self.ended.insert(id);
    }

    pub(crate) fn is_ended(&self, id: NodeId) -> bool {
        self.ended.contains(&id)
    }

    pub(crate) fn take_ended(&mut self) -> BTreeSet<NodeId> {
        mem::take(&mut self.ended)
    }

    pub(crate) fn remember_home(&mut self, id: NodeId, location: HomeLocation) {
        self.away.insert(id, location);
    }

    /// Whether this client has seen the despawn of this scene node.
    pub(crate) fn is_away(&self, id: NodeId) -> bool {
        self.away.contains_key(&id)
    }

    /// Forgets all despawned scene nodes, so that none of them is restored.
    pub(crate) fn clear_homes(&mut self) {
        self.away.clear();
        self.returning.clear();
    }

    pub(crate) fn take_returning(&mut self) -> BTreeMap<String, HomeLocation> {
        mem::take(&mut self.returning)
    }

    pub(crate) fn postpone_return(&mut self, path: String, location: HomeLocation) {
        self.returning.insert(path, location);
    }

    pub(crate) fn add_departure(&mut self, departure: Departure) {
        self.departed.push(departure);
    }

    pub(crate) fn departures(&self) -> &[Departure] {
        &self.departed
    }

    pub(crate) fn take_departures(&mut self) -> Vec<Departure> {
        mem::take(&mut self.departed)
    }

    /// Replaces the list that collects nested spawns, and returns the previous list.
    pub(crate) const fn replace_nested_spawns(
        &mut self,
        list: Option<Vec<SpawnedInstance>>,
    ) -> Option<Vec<SpawnedInstance>> {
        mem::replace(&mut self.spawned_within, list)
    }

    /// Whether a scene that this player spawns is entering the tree.
    pub(crate) const fn is_spawning(&self) -> bool {
        self.spawned_within.is_some()
    }

    /// Defers the spawns if another spawned scene is entering the tree. Otherwise returns them.
    pub(crate) fn defer_if_nested(
        &mut self,
        spawns: impl Iterator<Item = SpawnedInstance>,
    ) -> Vec<SpawnedInstance> {
        match &mut self.spawned_within {
            Some(outer) => {
                outer.extend(spawns);
                Vec::new()
            }
            None => spawns.collect(),
        }
    }

    pub(crate) fn mark_moved(&mut self, id: NodeId) {
        self.moved.insert(id);
    }

    /// Clears the flag set by [`Self::mark_moved`], and returns whether it was set.
    pub(crate) fn take_moved(&mut self, id: NodeId) -> bool {
        self.moved.remove(&id)
    }

    /// Records that the node was moved out of a freed carrier, and discards its departure.
    pub(crate) fn mark_unloaded(&mut self, id: NodeId) {
        self.departed.retain(|other| other.id != id);
        self.unloaded.insert(id);
    }

    pub(crate) fn is_unloaded(&self, id: NodeId) -> bool {
        self.unloaded.contains(&id)
    }

    pub(crate) fn clear_unloaded(&mut self, id: NodeId) {
        self.unloaded.remove(&id);
    }

    pub(crate) fn add_unchecked(&mut self, id: NodeId, parent: ParentRef) {
        self.unchecked.insert(id, parent);
    }

    pub(crate) fn mark_renewed(&mut self, id: NodeId) {
        self.renewed.insert(id);
    }

    pub(crate) fn take_renewed(&mut self, id: NodeId) -> bool {
        self.renewed.remove(&id)
    }

    pub(crate) fn is_unchecked(&self, id: NodeId) -> bool {
        self.unchecked.contains_key(&id)
    }

    pub(crate) fn take_unchecked(&mut self, id: NodeId) -> Option<ParentRef> {
        self.unchecked.remove(&id)
    }

    pub(crate) fn add_returned(&mut self, scene: ReturnedScene) {
        self.returned.push(scene);
    }

    pub(crate) fn take_returned(&mut self) -> Vec<ReturnedScene> {
        mem::take(&mut self.returned)
    }

    pub(crate) fn add_detached(&mut self, id: NodeId, node: DetachedNode) {
        self.detached.insert(id, node);
    }

    pub(crate) fn detached(&self) -> impl Iterator<Item = NodeId> {
        self.detached.keys().copied()
    }

    pub(crate) fn take_detached(&mut self, id: NodeId) -> Option<DetachedNode> {
        self.detached.remove(&id)
    }

    pub(crate) const fn outdated(&self) -> &OutdatedNodes {
        &self.outdated
    }

    pub(crate) const fn outdated_mut(&mut self) -> &mut OutdatedNodes {
        &mut self.outdated
    }

    /// Removes the entries of a despawned node.
    pub(crate) fn forget(&mut self, id: NodeId) {
        self.uninstantiated.remove(&id);
        self.blocked.remove(&id);
        self.postponed_parts.remove(&id);
        self.unloaded.remove(&id);
        self.unchecked.remove(&id);
        self.renewed.remove(&id);
        self.outdated.remove(id);
    }
}

fn take_next(waiting: &mut BTreeSet<NodeId>, last: NodeId) -> Option<NodeId> {
    let mut later = waiting.range((Bound::Excluded(last), Bound::Unbounded));
    let id = *later.next()?;
    waiting.take(&id)
}
