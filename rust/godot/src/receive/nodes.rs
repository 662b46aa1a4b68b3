//! Applies the session's node events to the scene.

use std::collections::HashSet;

use godot::{global::Error, prelude::*};
use synced_client::event::SpawnedNode;
use synced_protocol::{
    id::{LogIndex, NodeId, PlayerId},
    mutation::ParentRef,
    simulation::Simulator,
    value::Value,
};
use synced_transport::clock;

use super::view;
use crate::{
    engine::{hierarchy, property::PropertyWrite},
    scene::{
        audience,
        binding::{self, BindingTime},
        confirm::{self, ConfirmedProperty, ReadBack},
        confirmed_write::{set_confirmed, show_confirmed},
        host_check, instantiate, returning, scene_export, stray_writes,
    },
    state::{OptimisticChange, PropertyKey, SessionHandle, SessionState},
};

pub(super) fn spawn(session: &SessionHandle, spawned: Box<SpawnedNode>) {
    let id = spawned.spawn.node;
    if spawned.round.is_vacant() {
        return vacate(session, spawned);
    }
    view::make_room(session, id);
    let is_own = |state: &mut SessionState| {
        state.replicated.contains(id) && !host_check::has_overtaken(state, &spawned.spawn)
    };
    if session.with(is_own) {
        confirm_own(session, *spawned);
        return;
    }
    let is_missing = session.with(|state| {
        host_check::note(state, &spawned.spawn);
        if state.replicated.contains(id) {
            state.unbind(id);
        }
        state.replicated.add_confirmed(spawned);
        let is_here = state.scene.contains(id);
        if is_here {
            state.waiting.queue_binding(id);
        }
        let node = state.replicated.get(id);
        !is_here && node.is_some_and(|node| node.scene().is_some())
    });
    if is_missing {
        instantiate::instantiate(session, id);
    }
    binding::bind_if_possible(session, id, BindingTime::WithinCommit);
}

/// Replaces a node's settings and properties, and binds it again.
pub(super) fn reshape(session: &SessionHandle, reshaped: Box<SpawnedNode>) {
    let id = reshaped.spawn.node;
    if reshaped.round.is_vacant() {
        return vacate(session, reshaped);
    }
    if session.with(|state| {
        state
            .replicated
            .get(id)
            .is_none_or(|node| !node.is_confirmed())
    }) {
        return spawn(session, reshaped);
    }
    session.with(|state| {
        state.unbind(id);
        state.references.forget(id);
        state.waiting.outdated_mut().decided(id);
        state.replicated.add_confirmed(reshaped);
    });
    binding::bind_if_possible(session, id, BindingTime::WithinCommit);
}

/// Ends the round of a scene node whose saved properties or descendants stay in the session.
fn vacate(session: &SessionHandle, vacant: Box<SpawnedNode>) {
    let id = vacant.spawn.node;
    let has_successor = session.with(|state| {
        let is_checked = !state.waiting.is_unchecked(id) || state.waiting.take_renewed(id);
        if state
            .replicated
            .get(id)
            .is_some_and(|node| node.is_confirmed())
        {
            state.end_node(id);
        }
        if is_checked {
            state.waiting.mark_renewed(id);
        }
        let has_successor = state.replicated.contains(id);
        if !has_successor {
            state.view.doubt(id);
            state.replicated.add_confirmed(vacant);
        }
        has_successor && state.waiting.is_binding_queued(id)
    });
    if has_successor {
        binding::bind_if_possible(session, id, BindingTime::WithinCommit);
    }
}

/// Applies a despawn from the log. Returns the number of engine nodes that will be freed.
///
/// The nodes of a player or a round are despawned over several frames, children first. Nodes
/// inside a spawned scene are kept until its root is despawned, because the root's scripts may
/// still use them.
pub(super) fn despawn_in_commit(session: &SessionHandle, id: NodeId) -> usize {
    let is_postponed = session.with(|state| {
        let scene = state.scene.get(id).and_then(|node| node.spawned_with());
        let is_part = scene.is_some_and(|scene| scene != id);
        let channel = state.connection.channel();
        is_part
            && channel.is_some_and(|channel| channel.left_of_removal() > 0)
            && state.waiting.postpone_part(id)
    });
    if is_postponed {
        0
    } else {
        despawn(session, id)
    }
}

/// After such a removal, despawns the postponed nodes whose spawned scene still exists.
pub(super) fn despawn_postponed(session: &SessionHandle) {
    while let Some(id) = session.with(|state| state.waiting.next_postponed_part()) {
        despawn(session, id);
    }
}

/// Despawns a node and its descendants. Returns the number of engine nodes that will be freed.
pub(super) fn despawn(session: &SessionHandle, top: NodeId) -> usize {
    remove(session, top, false)
}

/// Frees a scene node that was despawned before this player had it. It emits no `despawned`,
/// because a handler would repeat an explosion or a score.
pub(super) fn discard(session: &SessionHandle, top: NodeId) {
    remove(session, top, true);
}

fn remove(session: &SessionHandle, top: NodeId, is_past: bool) -> usize {
    let nodes = session.with(|state| {
        let is_outside = state.view.is_outside(top) && !state.replicated.contains(top);
        if is_outside {
            vec![top]
        } else {
            state.replicated.subtree(top)
        }
    });
    for id in &nodes {
        if let Some(home) = session.with(|state| state.scene.get(*id)?.home().map(str::to_owned)) {
            returning::remember(session, *id, home);
        }
    }
    for id in nodes.iter().rev() {
        if let Some(node) = session.with(|state| state.synced_node(*id)) {
            node.class().mark_despawned();
            if !is_past {
                node.emit("despawned", &[]);
            }
        }
    }
    let spawned = session.with(|state| state.spawner_of(top).zip(state.directory.root(top)));
    if let Some((spawner, root)) = spawned {
        spawner.emit("despawned", &[root.to_variant()]);
    }
    free(session, &nodes)
}

/// Removes a node and its descendants from the view. Returns the number of engine nodes that will
/// be freed.
pub(super) fn leave(session: &SessionHandle, top: NodeId) -> usize {
    free(session, &view::leave(session, top))
}

/// Frees the nodes that were spawned in an unloaded scene. Nodes from the scene file are removed
/// from the session so that they can be declared again, and are restored if they were despawned.
pub(super) fn end_scene(session: &SessionHandle, nodes: &[NodeId]) {
    for &top in nodes {
        let known = session.with(|state| {
            if !top.is_part() {
                state.view.doubt(top);
            }
            // The answers to this player's pending spawns and declarations decide on those.
            let is_confirmed = |id: &NodeId| {
                state
                    .replicated
                    .get_any(*id)
                    .is_some_and(|node| node.is_confirmed())
            };
            let mut known = if is_confirmed(&top) {
                state.replicated.subtree(top)
            } else {
                Vec::new()
            };
            known.retain(is_confirmed);
            known
        });
        for &id in &known {
            let is_spawned = |state: &mut SessionState| {
                let node = state.replicated.get(id);
                node.is_some_and(|node| node.scene().is_some())
            };
            if session.with(is_spawned) {
                despawn(session, id);
            }
        }
        let has_successor = session.with(|state| {
            known.iter().for_each(|id| state.end_node(*id));
            state.waiting.finish_ending(top);
            state.waiting.bring_back(&[top]);
            state.waiting.bring_back(&known);
            !known.is_empty() && state.replicated.contains(top)
        });
        if has_successor {
            binding::bind_if_possible(session, top, BindingTime::WithinCommit);
        }
    }
}

/// Resets the world and reloads the current scene.
pub(super) fn reset_world(session: &SessionHandle) {
    let all: Vec<_> = session.with(|state| {
        state.waiting.finish_ending(NodeId::ROOT);
        state.replicated.subtree(NodeId::ROOT)
    });
    end_scene(session, &all);
    session.with(|state| state.waiting.clear_homes());
    let scene_tree = hierarchy::tree_root().and_then(|root| root.get_tree_or_null());
    if let Some(mut scene_tree) = scene_tree
        && scene_tree.get_current_scene().is_some()
    {
        session.with(SessionState::scene_reopened);
        let outcome = scene_tree.reload_current_scene();
        if outcome != Error::OK {
            godot_error!("SyncedSession.reset_world: cannot reload the scene: {outcome:?}");
        }
    }
}

/// Frees despawned nodes. `nodes` lists parents first. Returns the number of engine nodes freed.
///
/// The local tree may differ from the session's. Each node is freed wherever it is. Other synced
/// nodes that are its descendants only locally are first moved back to their replicated parents.
fn free(session: &SessionHandle, nodes: &[NodeId]) -> usize {
    let (mut roots, mut moved_here) = (Vec::new(), Vec::new());
    let mut seen = HashSet::new();
    session.with(|state| {
        for &id in nodes {
            state.keep_last_owner(id);
            if !id.is_derived() {
                state.waiting.finish_ending(id);
            }
        }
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
                        state.replicated.contains(*id) && other.is_some_and(|other| other != root)
                    };
                    moved_here.extend(id.filter(is_moved));
                    stack.extend(node.get_children().iter_shared());
                }
            }
            roots.push(root);
        }
    });
    for id in moved_here {
        instantiate::follow_parent(session, id);
    }
    for mut root in roots.into_iter().filter(Gd::is_instance_valid) {
        root.queue_free();
    }
    seen.len()
}

pub(super) fn reparent(session: &SessionHandle, id: NodeId, parent: ParentRef) {
    session.with(|state| state.replicated.set_parent(id, parent));
    show_parent(session, id);
}

/// Like [`reparent`], but defers the move until the node is rebound at the end of the frame.
pub(super) fn reparent_later(session: &SessionHandle, id: NodeId, parent: ParentRef) {
    session.with(|state| {
        state.replicated.set_parent(id, parent);
        state.unbind(id);
    });
}

/// Moves a node to its confirmed parent, unless this player has a pending reparent for it.
pub(super) fn show_parent(session: &SessionHandle, id: NodeId) {
    let is_due = session.with(|state| {
        state.replicated.contains(id) && !state.proposals.has(&OptimisticChange::Reparent(id))
    });
    if is_due && !instantiate::follow_parent(session, id) {
        session.with(|state| {
            // The node waits for its parent, like a new node.
            state.unbind(id);
            // A spawned scene may have been freed locally along with its carrier.
            let is_lost = !state.scene.contains(id)
                && state.spawner_of(id).is_some()
                && !state.proposals.has_node(id)
                && !state.waiting.has_changes();
            if is_lost {
                state.waiting.queue_instantiation(id);
            }
        });
    }
}

/// Restores a node that the game freed but the session kept.
pub(super) fn restore(session: &SessionHandle, id: NodeId) {
    let is_missing = session.with(|state| {
        let is_missing =
            state.replicated.contains(id) && !state.scene.contains(id) && !state.is_despawning(id);
        if is_missing {
            state.waiting.bring_back(&[id]);
        }
        is_missing
    });
    if is_missing {
        instantiate::instantiate(session, id);
        binding::bind_if_possible(session, id, BindingTime::WithinCommit);
    }
}

/// Sets a confirmed property and emits `property_confirmed`. Returns the read-back value if the
/// caller still has to store it.
pub(super) fn show(session: &SessionHandle, confirmed: &ConfirmedProperty) -> Option<ReadBack> {
    let ConfirmedProperty {
        at,
        listened,
        write,
        expected,
    } = confirmed;
    if let Some((write, expected)) = write.as_ref().zip(expected.as_ref()) {
        stray_writes::check_confirmed(session, *at, expected, write);
    }
    let read_back = write
        .as_ref()
        .map(|write| set_confirmed(session, write, *at));
    let Some(node) = listened.as_ref().filter(|node| node.is_instance_valid()) else {
        return read_back;
    };
    let path = session.with(|state| {
        read_back
            .into_iter()
            .for_each(|read_back| confirm::read_back(state, read_back));
        confirm::property_path(state, *at).map(GString::from)
    });
    if let Some(path) = path {
        node.emit("property_confirmed", &[path.to_variant()]);
    }
    None
}

/// A change of owner that the game has yet to be told of.
#[derive(Debug)]
#[must_use]
pub(super) struct OwnerChange {
    id: NodeId,
    from: PlayerId,
    to: PlayerId,
}

impl OwnerChange {
    /// Whether this player is about to receive the node's owner-only values, which a handler needs.
    pub(super) fn precedes_values(&self, state: &SessionState) -> bool {
        let node = state.replicated.get(self.id);
        node.is_some_and(|node| node.spawn().policy.visibility.owner_only != 0)
            && state.is_authority(self.id, state.connection.me())
    }

    pub(super) fn emit(self, session: &SessionHandle) {
        if let Some(node) = session.with(|state| state.synced_node(self.id)) {
            let (from, to) = (i64::from(self.from.0), i64::from(self.to.0));
            node.emit("ownership_changed", vslice![from, to]);
        }
    }
}

pub(super) fn change_owner(
    session: &SessionHandle,
    id: NodeId,
    from: PlayerId,
    to: PlayerId,
    is_gift: bool,
) -> OwnerChange {
    let shown = session.with(|state| {
        state.replicated.set_owner(id, to);
        state.replicated.set_gift(id, is_gift);
        state.expect_movement(id);
        confirm::change_owner(state, id, to)
    });
    if to == PlayerId::SERVER {
        // The last streamed values will never be confirmed, so every player reverts to the
        // confirmed values.
        reset_live(session, id);
    } else {
        shown.iter().for_each(PropertyWrite::apply);
    }
    OwnerChange { id, from, to }
}

/// Resets a node's live properties to their confirmed values.
pub(super) fn reset_live(session: &SessionHandle, id: NodeId) {
    let confirmed = session.with(|state| confirm::reset_live(state, id));
    confirmed.iter().for_each(PropertyWrite::apply);
}

/// Handles the confirmation of a node that this player proposed, and applies any differences.
fn confirm_own(session: &SessionHandle, spawned: SpawnedNode) {
    let SpawnedNode {
        spawn,
        versions,
        simulator,
        audience,
        location,
        attachment,
        is_gift,
        round,
    } = spawned;
    let id = spawn.node;
    let from = session.with(|state| {
        state.replicated.confirm(id, round);
        state.replicated.set_gift(id, is_gift);
        state.replicated.set_audience(id, audience);
        state.replicated.set_location(id, location);
        state.replicated.set_attachment(id, attachment);
        if simulator != Simulator::default() {
            state.set_simulator(id, simulator, clock::now());
        }
        let node = state.replicated.get(id);
        node.map_or(PlayerId::SERVER, |node| node.owner())
    });
    reparent(session, id, spawn.parent);
    let properties = spawn.properties.into_iter().zip(versions);
    for (at, (spec, version)) in PropertyKey::all_of(id).zip(properties) {
        // The scene rules have no value for global coordinates, so the local one stays.
        if spec.value != Value::Nil || !scene_export::is_global(&spec.path) {
            confirm_value(session, at, spec.value, version);
        }
    }
    if from != spawn.owner {
        change_owner(session, id, from, spawn.owner, is_gift).emit(session);
    }
    session.with(|state| audience::reconcile(state, id));
}

fn confirm_value(session: &SessionHandle, at: PropertyKey, value: Value, version: LogIndex) {
    show_confirmed(session, at, |state| {
        confirm::confirm_value(state, at, value, version)
    });
}
