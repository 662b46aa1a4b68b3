//! Returns the scene's own nodes to their earlier state after a session or a round.
//!
//! The first player in a room declares its nodes with their local values. Without this, those would
//! be the values of that player's previous room.

use std::collections::BTreeSet;

use godot::prelude::*;
use synced_physics::Velocities;
use synced_protocol::view::Audience;

use super::{authored_record::record, instantiate, levels, returning};
use crate::{
    engine::{placement, raw::EngineValue, rigid_body::RigidBody, variant},
    state::{AuthoredNode, AuthoredStage, AuthoredValue, SceneNode, SessionHandle},
};

/// Prepares the scene for a session whose world is about to be applied. Runs scripts.
pub(crate) fn begin(session: &SessionHandle) {
    let is_due = session.with(|state| {
        if !state.connection.is_hosting() {
            state.authored.abandon();
        }
        !state.connection.is_implicit() && state.authored.stage() != AuthoredStage::InSession
    });
    restore_if_due(session);
    if !is_due {
        return;
    }
    // The other players have the nodes that this one has despawned while it was alone.
    returning::restore_all(session, |_| true);
    let nodes = session.with(|state| {
        let own = state
            .scene
            .iter()
            .filter(|entry| entry.1.spawned_with().is_none());
        let nodes: Vec<_> = own.map(|(id, _)| id).collect();
        state.authored.begin(&nodes);
        nodes
    });
    // All at once, because the setter of one node may change another.
    for id in nodes {
        record(session, id);
    }
}

/// Notes the end of the session, before the game is told. Runs getters.
pub(crate) fn end(session: &SessionHandle, has_lost_host: bool) {
    if session.with(|state| state.authored.stage()) != AuthoredStage::InSession {
        return;
    }
    if has_lost_host {
        return session.with(|state| state.authored.set_stage(AuthoredStage::Orphaned));
    }
    for mut node in session.with(|state| state.authored.take()) {
        for value in &mut node.values {
            // A container is not copied. If a handler only appends to it, it is still reset.
            value.last = read(&node.root, value);
        }
        session.with(|state| state.authored.insert(node));
    }
    session.with(|state| state.authored.set_stage(AuthoredStage::Due));
}

/// Restores the scene if it shows a session that has ended. Runs scripts.
pub(crate) fn restore_if_due(session: &SessionHandle) {
    if session.with(|state| state.authored.stage()) != AuthoredStage::Due {
        return;
    }
    let mut nodes = session.with(|state| {
        state.authored.set_stage(AuthoredStage::Own);
        state.authored.take()
    });
    nodes.retain(is_alive);
    for mut kept in nodes.extract_if(.., |authored| authored.node.class().carries_over()) {
        kept.values.iter_mut().for_each(|value| value.last = None);
        session.with(|state| state.authored.insert(kept));
    }
    for AuthoredNode { root, values, .. } in &mut nodes {
        values.retain(|value| value.last.is_none() || value.last == read(root, value));
    }
    returning::restore_all(session, |id| {
        session.with(|state| state.authored.is_initial(id))
    });
    restore(session, &nodes, Saved::Reset);
}

/// Resets the scene nodes whose round has ended, and has them declared again. Runs scripts.
pub(crate) fn reset_ended(session: &SessionHandle) {
    let ids = session.with(|state| {
        // The end of a commit tells in which round this game goes on.
        if state
            .connection
            .channel()
            .is_some_and(|channel| channel.is_within_commit())
        {
            return BTreeSet::new();
        }
        let mut ids = state.waiting.take_ended();
        ids.retain(|&id| {
            let is_outdated = levels::is_outdated(state, id);
            let is_due = state.scene.contains(id) && !state.takes_proposals(id) && !is_outdated;
            if is_outdated {
                state.waiting.add_ended(id);
            } else if is_due {
                state.waiting.queue_binding(id);
            }
            is_due
        });
        ids
    });
    if ids.is_empty() {
        return;
    }
    let nodes = session.with(|state| state.authored.take()).into_iter();
    let is_listed = |authored: &AuthoredNode| {
        authored
            .node
            .class()
            .id()
            .is_some_and(|id| ids.contains(&id))
    };
    let (listed, others): (Vec<_>, Vec<_>) = nodes.filter(is_alive).partition(is_listed);
    let keep = |node| session.with(|state| state.authored.insert(node));
    others.into_iter().for_each(keep);
    restore(session, &listed, Saved::Kept);
    listed.into_iter().filter(is_alive).for_each(keep);
}

/// What becomes of the saved properties of a restored node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Saved {
    Kept,
    Reset,
}

fn restore(session: &SessionHandle, nodes: &[AuthoredNode], saved: Saved) {
    for node in nodes.iter().filter(|node| is_alive(node)) {
        node.node.class().show_audience(Audience {
            visibility: node.visibility,
            players: Vec::new(),
        });
        restore_parent(session, node);
    }
    // The second round undoes what the setters of the first have done to other properties.
    for node in nodes.iter().chain(nodes).filter(|node| is_alive(node)) {
        restore_values(session, node, saved);
    }
}

fn is_alive(node: &AuthoredNode) -> bool {
    node.node.is_instance_valid()
        && node.root.is_instance_valid()
        && !node.root.is_queued_for_deletion()
}

fn read(root: &Gd<Node>, value: &AuthoredValue) -> Option<EngineValue> {
    let is_readable = root.is_instance_valid() && (!value.is_global || root.is_inside_tree());
    is_readable.then(|| value.target.read())?
}

fn restore_parent(session: &SessionHandle, node: &AuthoredNode) {
    let mut root = node.root.clone();
    let parent_id = |child: &Gd<Node>| child.get_parent().map(|parent| parent.instance_id());
    if !root.is_inside_tree()
        || parent_id(&root).is_none_or(|id| id == node.parent.instance_id_unchecked())
    {
        return;
    }
    let mut parent = if node.parent.is_instance_valid() && node.parent.is_inside_tree() {
        node.parent.clone()
    } else {
        let Some(restored) = root.get_node_or_null(&node.parent_path) else {
            return;
        };
        let twin = restored.get_node_or_null(&root.get_name().to_string());
        if twin.is_some_and(|twin| twin != root) {
            // The parent has come back from its scene file, with a new instance of this node.
            node.node.class().mark_despawned();
            root.queue_free();
            return;
        }
        restored
    };
    if root == parent || root.is_ancestor_of(&parent) {
        return;
    }
    instantiate::reparent_here(session, &mut root, &parent);
    if root.is_instance_valid() && parent_id(&root) == Some(parent.instance_id_unchecked()) {
        let last = parent.get_child_count() - 1;
        parent.move_child(&root, node.index.min(last));
        if !node.transform.is_nil() {
            placement::teleport(&node.root, || root.set("transform", &node.transform));
        }
    }
}

fn restore_values(session: &SessionHandle, node: &AuthoredNode, saved: Saved) {
    let id = node.node.class().id();
    let kept = session.with(|state| Some(state.replicated.get_any(id?)?.spawn().policy));
    let is_kept = |index| saved == Saved::Kept && kept.is_some_and(|policy| policy.is_saved(index));
    for authored in node.values.iter().filter(|value| !is_kept(value.index)) {
        let value = match &authored.value {
            Ok(value) => session.with(|state| variant::to_engine(value, &state.directory)),
            Err(value) => value.clone(),
        };
        if read(&node.root, authored).is_none_or(|present| present == value) {
            continue;
        }
        if !authored.target.moves_node() {
            authored.target.set(&value);
            continue;
        }
        placement::teleport(&node.root, || authored.target.set(&value));
        if is_alive(node)
            && let Some(mut body) = RigidBody::of(&node.root)
        {
            body.set_velocities(Velocities::default());
            body.set_sleeping(false);
            session.with(|state| state.scene.get_mut(id?).map(SceneNode::reset_body));
        }
    }
}
