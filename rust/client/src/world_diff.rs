//! The difference between two worlds as events, for a snapshot after a reconnection.

use synced_protocol::{
    id::{NodeId, PropertyId},
    mutation::Origin,
};
use synced_world::{Node, World};

use crate::event::SessionEvent;

/// Emits the events that turn `old` into `new`, in an order that is valid at every step: new
/// players first and leaving players last, parents before children, and children reparented before
/// their old parents are despawned.
pub(crate) fn emit_diff(old: &World, new: &World, mut emit: impl FnMut(SessionEvent)) {
    // An id is only reused for a different node after a server restarts without its state. In that
    // case everything is respawned.
    if new.nodes().any(|node| {
        old.node(node.id())
            .is_some_and(|before| !same_node(before, node))
    }) {
        diff(old, &World::new(), &mut emit);
        diff(&World::new(), new, &mut emit);
    } else {
        diff(old, new, &mut emit);
    }
}

fn diff(old: &World, new: &World, emit: &mut impl FnMut(SessionEvent)) {
    for (id, player) in new.players() {
        let entry = player.entry(id);
        match old.player(id).map(|before| before.entry(id)) {
            Some(before) if before == entry => {}
            Some(before) if entry.identity.is_some() && before.identity == entry.identity => {
                emit(SessionEvent::PlayerReturned(entry))
            }
            _ => emit(SessionEvent::PlayerJoined(entry)),
        }
    }
    if old.host() != new.host() {
        emit(SessionEvent::HostChanged(new.host()));
    }
    let returned = returned(old, new);
    let is_hosted = old.players().any(|(_, player)| player.hosts());
    if is_hosted && !returned.is_empty() {
        // The host has reset the world.
        let nodes = vec![NodeId::ROOT];
        emit(SessionEvent::SceneEnded { nodes });
        diff_nodes(&World::new(), new, emit);
    } else {
        if !returned.is_empty() {
            emit(SessionEvent::SceneEnded { nodes: returned });
        }
        diff_nodes(old, new, emit);
    }
    for (id, _) in old.players() {
        if new.player(id).is_none() {
            emit(SessionEvent::PlayerLeft(id));
        }
    }
}

/// Returns the authored nodes whose tombstones were cleared, so that they can be spawned again.
fn returned(old: &World, new: &World) -> Vec<NodeId> {
    let despawned = old.despawned();
    despawned.filter(|node| !new.is_despawned(*node)).collect()
}

fn diff_nodes(old: &World, new: &World, emit: &mut impl FnMut(SessionEvent)) {
    for_each_top_down(new, |node| match old.node(node.id()) {
        None => emit(SessionEvent::Spawned(Box::new(node.into()))),
        Some(before) => emit_changes(before, node, emit),
    });
    for node in topmost_removed(old, new) {
        // An authored node that was removed without a tombstone belongs to a scene that has ended.
        let is_authored = old
            .node(node)
            .is_some_and(|node| node.origin() == Origin::Authored);
        if is_authored && !new.is_despawned(node) {
            emit(SessionEvent::SceneEnded { nodes: vec![node] });
        } else {
            emit(SessionEvent::Despawned { node });
        }
    }
}

fn emit_changes(before: &Node, now: &Node, emit: &mut impl FnMut(SessionEvent)) {
    let node = now.id();
    if before.parent() != now.parent() {
        emit(SessionEvent::Reparented {
            node,
            parent: Box::new(now.parent().clone()),
        });
    }
    if before.owner() != now.owner() {
        emit(SessionEvent::OwnerChanged {
            node,
            from: before.owner(),
            to: now.owner(),
        });
    }
    if before.simulator() != now.simulator() {
        emit(SessionEvent::SimulatorChanged {
            node,
            to: now.simulator(),
        });
    }
    if !before.has_shape_of(now) {
        return emit(SessionEvent::Reshaped(Box::new(now.into())));
    }
    for ((property, before), now) in (0..).zip(before.properties()).zip(now.properties()) {
        if before.version() != now.version() || before.value() != now.value() {
            emit(SessionEvent::PropertySet {
                node,
                property: PropertyId(property),
                value: now.value().clone(),
                version: now.version(),
            });
        }
    }
}

/// Returns the removed nodes whose parents were not removed.
fn topmost_removed<'a>(old: &'a World, new: &'a World) -> impl Iterator<Item = NodeId> + 'a {
    let gone = |id: NodeId| old.node(id).is_some() && new.node(id).is_none();
    let topmost = old
        .nodes()
        .filter(move |node| gone(node.id()) && !gone(node.parent().anchor));
    topmost.map(Node::id)
}

fn for_each_top_down<'a>(world: &'a World, mut each: impl FnMut(&'a Node)) {
    let mut stack = vec![NodeId::ROOT];
    while let Some(id) = stack.pop() {
        if let Some(node) = world.node(id) {
            each(node);
        }
        stack.extend(world.children(id));
    }
}

/// Whether two nodes with the same id agree in all immutable fields.
fn same_node(a: &Node, b: &Node) -> bool {
    a.origin() == b.origin() && a.name() == b.name()
}
