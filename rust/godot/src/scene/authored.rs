//! Returns the scene's own nodes to their earlier state after a session.
//!
//! The first player in a room declares its nodes with their local values. Without this, those would
//! be the values of that player's previous room.

use std::collections::BTreeSet;

use godot::prelude::*;
use synced_physics::Velocities;
use synced_protocol::{id::NodeId, view::Audience};

use super::{instantiate, returning};
use crate::{
    engine::{
        placement, pose, property::PropertyTarget, raw::EngineValue, rigid_body::RigidBody, variant,
    },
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
            .filter(|it| it.1.spawned_with().is_none());
        let nodes: Vec<_> = own.map(|(id, _)| id).collect();
        state.authored.begin(&nodes);
        nodes
    });
    // All at once, because the setter of one node may change another.
    for id in nodes {
        record(session, id);
    }
}

/// Records the state of a scene node, unless that was done in this session. Runs getters.
pub(super) fn record(session: &SessionHandle, id: NodeId) -> Option<()> {
    let (mut authored, properties) = session.with(|state| {
        let node = state.scene.alive(id)?;
        if node.spawned_with().is_some()
            || !state.authored.lacks(node.handle())
            || state.view.is_outside(id)
        {
            return None;
        }
        let parent = node.root().get_parent().filter(|it| it.is_inside_tree())?;
        let authored = AuthoredNode {
            node: node.handle().clone(),
            root: node.root().clone(),
            parent_path: parent.get_path(),
            parent,
            index: node.root().get_index(),
            transform: Variant::nil(),
            visibility: node.handle().class().audience().visibility,
            values: Vec::new(),
        };
        Some((authored, node.config().properties.clone()))
    })?;
    authored.transform = authored.root.get("transform");
    let values = properties.iter().filter_map(|(path, _)| {
        let target = PropertyTarget::resolve(&authored.root, path).ok()?;
        let local = target.read()?;
        let value = session.with(|state| variant::to_value(&local, &state.directory));
        Some(AuthoredValue {
            target,
            is_global: pose::is_global(path),
            value: value.map_err(|_| variant::detached(&local, EngineValue::default).into_owned()),
            last: None,
        })
    });
    authored.values = values.collect();
    session.with(|state| state.authored.insert(authored));
    Some(())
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
    for mut kept in nodes.extract_if(.., |it| it.node.class().carries_over()) {
        kept.values.iter_mut().for_each(|it| it.last = None);
        session.with(|state| state.authored.insert(kept));
    }
    for AuthoredNode { root, values, .. } in &mut nodes {
        values.retain(|it| it.last.is_none() || it.last == read(root, it));
    }
    returning::restore_all(session, |id| {
        session.with(|state| state.authored.is_initial(id))
    });
    restore(session, &nodes);
}

/// Restores some nodes in the middle of a session. Runs scripts.
pub(super) fn restore_nodes(session: &SessionHandle, ids: &BTreeSet<NodeId>) {
    let nodes = session.with(|state| state.authored.take()).into_iter();
    let is_listed = |it: &AuthoredNode| it.node.class().id().is_some_and(|id| ids.contains(&id));
    let (listed, others): (Vec<_>, Vec<_>) = nodes.filter(is_alive).partition(is_listed);
    let keep = |node| session.with(|state| state.authored.insert(node));
    others.into_iter().for_each(keep);
    restore(session, &listed);
    listed.into_iter().filter(is_alive).for_each(keep);
}

fn restore(session: &SessionHandle, nodes: &[AuthoredNode]) {
    for node in nodes.iter().filter(|it| is_alive(it)) {
        node.node.class().show_audience(Audience {
            visibility: node.visibility,
            players: Vec::new(),
        });
        restore_parent(session, node);
    }
    // The second round undoes what the setters of the first have done to other properties.
    for node in nodes.iter().chain(nodes).filter(|it| is_alive(it)) {
        restore_values(session, node);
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

fn restore_parent(session: &SessionHandle, node: &AuthoredNode) -> Option<()> {
    let mut root = Some(node.root.clone()).filter(|it| it.is_inside_tree())?;
    if root.get_parent()?.instance_id() == node.parent.instance_id_unchecked() {
        return None;
    }
    let mut parent = if node.parent.is_instance_valid() && node.parent.is_inside_tree() {
        node.parent.clone()
    } else {
        let restored = root.get_node_or_null(&node.parent_path)?;
        let twin = restored.get_node_or_null(&root.get_name().to_string());
        if twin.is_some_and(|twin| twin != root) {
            // The parent has come back from its scene file, with a new instance of this node.
            node.node.class().mark_despawned();
            root.queue_free();
            return None;
        }
        restored
    };
    if root == parent || root.is_ancestor_of(&parent) {
        return None;
    }
    instantiate::reparent_here(session, &mut root, &parent);
    if root.is_instance_valid()
        && root.get_parent()?.instance_id() == parent.instance_id_unchecked()
    {
        let last = parent.get_child_count() - 1;
        parent.move_child(&root, node.index.min(last));
        if !node.transform.is_nil() {
            placement::teleport(&node.root, || root.set("transform", &node.transform));
        }
    }
    Some(())
}

fn restore_values(session: &SessionHandle, node: &AuthoredNode) {
    for authored in &node.values {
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
            let id = node.node.class().id();
            session.with(|state| state.scene.get_mut(id?).map(SceneNode::reset_body));
        }
    }
}
