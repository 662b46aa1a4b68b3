//! Applies what the session does to nodes.

use std::collections::HashSet;

use godot::{global::Error, prelude::*};
use synced_client::event::SpawnedNode;
use synced_protocol::{
    id::{LogIndex, NodeId, PlayerId},
    mutation::ParentRef,
    value::Value,
};

use crate::{
    classes::session::with_state,
    engine::property::PropertyWrite,
    scene::{
        binding::{self, BindingTime},
        confirm::{ConfirmedProperty, ReadBack},
        confirmed_write::set_confirmed,
        host_check, instantiate, returning,
    },
    state::{OptimisticChange, PropertyKey, SessionState},
};

pub(super) fn spawn(spawned: SpawnedNode) {
    let id = spawned.spawn.node;
    let is_own = |state: &mut SessionState| {
        state.replicated.contains(id) && !host_check::has_overtaken(state, &spawned.spawn)
    };
    if with_state(is_own) {
        confirm_own(spawned);
        return;
    }
    let is_missing = with_state(|state| {
        host_check::note(state, &spawned.spawn);
        if state.replicated.contains(id) {
            state.unbind(id);
        }
        state.replicated.add_confirmed(spawned);
        let is_here = state.scene.contains(id);
        if is_here {
            state.waiting.unbound.insert(id);
        }
        let node = state.replicated.get(id);
        !is_here && node.is_some_and(|node| node.scene().is_some())
    });
    if is_missing {
        instantiate::instantiate(id);
    }
    binding::bind_if_possible(id, BindingTime::WithinCommit);
}

/// Applies the session's despawn of a node. Returns the number of engine nodes that will be freed.
///
/// A departure despawns children first, over several frames. The parts of a spawned scene wait for
/// its root, whose scripts would miss them.
pub(super) fn despawn_in_commit(id: NodeId) -> usize {
    let is_postponed = with_state(|state| {
        let scene = state.scene.get(id).and_then(|node| node.spawned_with);
        let is_part = scene.is_some_and(|scene| scene != id);
        let channel = state.connection.channel();
        is_part
            && channel.is_some_and(|channel| channel.is_within_departure())
            && state.waiting.postponed_parts.insert(id)
    });
    if is_postponed { 0 } else { despawn(id) }
}

/// Despawns the parts whose scene has outlived a departure.
pub(super) fn despawn_postponed() {
    while let Some(id) = with_state(|state| state.waiting.postponed_parts.pop_first()) {
        despawn(id);
    }
}

/// Despawns a node and all below it. Returns the number of engine nodes that will be freed.
pub(super) fn despawn(top: NodeId) -> usize {
    let nodes = with_state(|state| state.replicated.subtree(top));
    for id in &nodes {
        if let Some(home) = with_state(|state| state.scene.get(*id)?.home.clone()) {
            returning::remember(*id, home);
        }
    }
    for id in nodes.iter().rev() {
        if let Some(mut node) = with_state(|state| state.synced_node(*id)) {
            node.bind_mut().mark_despawned();
            node.signals().despawned().emit();
        }
    }
    let spawned = with_state(|state| state.spawner_of(top).zip(state.directory.root(top)));
    if let Some((spawner, root)) = spawned {
        spawner.signals().despawned().emit(&root);
    }
    free(&nodes)
}

/// Frees what was spawned in a scene that has ended. What the scene itself has is no longer in the session, and begins anew, even if it was
/// despawned.
pub(super) fn end_scene(nodes: &[NodeId]) {
    for &top in nodes {
        let known = with_state(|state| {
            state.waiting.ending.remove(&top);
            let node = state.replicated.get(top);
            // An own newer one stays.
            let is_known = node.is_some_and(|node| node.is_confirmed());
            is_known.then(|| state.replicated.subtree(top))
        });
        let known = known.unwrap_or_default();
        for &id in &known {
            let is_spawned = |state: &mut SessionState| {
                let node = state.replicated.get(id);
                node.is_some_and(|node| node.scene().is_some())
            };
            if with_state(is_spawned) {
                despawn(id);
            }
        }
        with_state(|state| {
            state.end_scene(&known);
            state.waiting.bring_back(&[top]);
            state.waiting.bring_back(&known);
        });
    }
}

/// All begins anew, in a scene that is opened again.
pub(super) fn reset_world() {
    let all: Vec<_> = with_state(|state| {
        state.waiting.ending.remove(&NodeId::ROOT);
        state.replicated.iter().map(|(id, _)| id).collect()
    });
    end_scene(&all);
    with_state(|state| {
        state.waiting.away.clear();
        state.waiting.returning.clear();
    });
    let scene_tree = instantiate::tree_root().and_then(|root| root.get_tree_or_null());
    if let Some(mut scene_tree) = scene_tree
        && scene_tree.get_current_scene().is_some()
    {
        with_state(SessionState::scene_reopened);
        let outcome = scene_tree.reload_current_scene();
        if outcome != Error::OK {
            godot_error!(
                "SyncedSession.reset_world: the scene cannot be opened again: {outcome:?}"
            );
        }
    }
}

/// Frees despawned nodes, which are ordered parents first. Returns the number of engine nodes in
/// them.
///
/// The scene may differ from the session: these nodes are freed wherever they are, and other synced
/// nodes that are below them here are moved back.
fn free(nodes: &[NodeId]) -> usize {
    let (mut roots, mut moved_here) = (Vec::new(), Vec::new());
    let mut seen = HashSet::new();
    with_state(|state| {
        state.forget(nodes);
        for root in nodes.iter().filter_map(|id| state.directory.root(*id)) {
            if seen.contains(&root.instance_id()) {
                continue;
            }
            let mut stack = vec![root.clone()];
            while let Some(node) = stack.pop() {
                if seen.insert(node.instance_id()) {
                    let id = state.directory.id_of(node.instance_id());
                    let is_moved = |id: &NodeId| {
                        let other = state.directory.root(*id);
                        state.replicated.contains(*id) && other.is_some_and(|it| it != root)
                    };
                    moved_here.extend(id.filter(is_moved));
                    stack.extend(node.get_children().iter_shared());
                }
            }
            roots.push(root);
        }
    });
    for id in moved_here {
        instantiate::follow_parent(id);
    }
    for mut root in roots.into_iter().filter(Gd::is_instance_valid) {
        root.queue_free();
    }
    seen.len()
}

pub(super) fn reparent(id: NodeId, parent: ParentRef) {
    with_state(|state| state.replicated.set_parent(id, parent));
    show_parent(id);
}

/// As [`reparent`], but the node moves when it is bound again, at the end of the frame.
pub(super) fn reparent_later(id: NodeId, parent: ParentRef) {
    with_state(|state| {
        state.replicated.set_parent(id, parent);
        state.unbind(id);
    });
}

/// Shows a node below its confirmed parent, unless a reparenting of this player has no answer yet.
pub(super) fn show_parent(id: NodeId) {
    let is_due = with_state(|state| {
        state.replicated.contains(id) && !state.proposals.has(&OptimisticChange::Reparent(id))
    });
    if is_due && !instantiate::follow_parent(id) {
        with_state(|state| {
            // It waits for its parent as a new node does.
            state.unbind(id);
            // A spawned scene may have been freed here with its carrier.
            let is_lost = !state.scene.contains(id)
                && state.spawner_of(id).is_some()
                && !state.proposals.has_node(id)
                && !state.waiting.has_changes();
            if is_lost {
                state.waiting.uninstantiated.insert(id);
            }
        });
    }
}

/// Adds a node to the scene again that the game has freed, if the session has kept it.
pub(super) fn restore(id: NodeId) {
    let is_missing = with_state(|state| {
        let is_missing = state.replicated.contains(id)
            && !state.scene.contains(id)
            && !state.proposals.has(&OptimisticChange::Despawn(id));
        if is_missing {
            state.waiting.bring_back(&[id]);
        }
        is_missing
    });
    if is_missing {
        instantiate::instantiate(id);
        binding::bind_if_possible(id, BindingTime::WithinCommit);
    }
}

/// Shows a confirmed property and emits its signal. Returns what is still to be stored.
pub(super) fn show(confirmed: &ConfirmedProperty) -> Option<ReadBack> {
    let ConfirmedProperty {
        at,
        listened,
        write,
    } = confirmed;
    let read_back = write.as_ref().map(|write| set_confirmed(write, *at));
    let Some(node) = listened.as_ref().filter(|node| node.is_instance_valid()) else {
        return read_back;
    };
    let path = with_state(|state| {
        read_back
            .into_iter()
            .for_each(|read_back| state.read_back(read_back));
        state.property_path(*at).map(GString::from)
    });
    if let Some(path) = path {
        node.signals().property_confirmed().emit(&path);
    }
    None
}

pub(super) fn change_owner(id: NodeId, from: PlayerId, to: PlayerId) {
    let shown = with_state(|state| {
        state.replicated.set_owner(id, to);
        state.change_owner(id, to)
    });
    if to == PlayerId::SERVER {
        // Nobody will confirm what was streamed last, so everyone goes back to what is confirmed.
        reset_live(id);
    } else {
        shown.iter().for_each(PropertyWrite::apply);
    }
    if let Some(node) = with_state(|state| state.synced_node(id)) {
        node.signals()
            .ownership_changed()
            .emit(i64::from(from.0), i64::from(to.0));
    }
}

/// Resets a node's live properties to their confirmed values.
pub(super) fn reset_live(id: NodeId) {
    let confirmed = with_state(|state| state.reset_live(id));
    confirmed.iter().for_each(PropertyWrite::apply);
}

/// The session confirms a node that this player proposed itself: applies what is different.
fn confirm_own(spawned: SpawnedNode) {
    let SpawnedNode {
        spawn, versions, ..
    } = spawned;
    let id = spawn.node;
    let from = with_state(|state| {
        state.replicated.confirm(id);
        let node = state.replicated.get(id);
        node.map_or(PlayerId::SERVER, |node| node.owner())
    });
    reparent(id, spawn.parent);
    let properties = spawn.properties.into_iter().zip(versions);
    for (at, (spec, version)) in PropertyKey::all_of(id).zip(properties) {
        confirm_value(at, spec.value, version);
    }
    if from != spawn.owner {
        change_owner(id, from, spawn.owner);
    }
}

fn confirm_value(at: PropertyKey, value: Value, version: LogIndex) {
    if let Some(write) = with_state(|state| state.confirm_value(at, value, version)) {
        let read_back = set_confirmed(&write, at);
        with_state(|state| state.read_back(read_back));
    }
}
