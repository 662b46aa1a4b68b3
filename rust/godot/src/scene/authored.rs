//! Returns the scene's own nodes to their earlier state after a session or a round.
//!
//! The first player in a room declares its nodes with their local values. Without this, those would
//! be the values of that player's previous room.

use std::{cell::RefCell, rc::Rc};

use godot::prelude::*;
use synced_physics::Velocities;
use synced_protocol::{id::NodeId, time::Micros, view::Audience};
use synced_scene::SMALL_SCENE_NODES;
use synced_transport::clock;

use super::{authored_record::record, instantiate, returning};
use crate::{
    engine::lockstep::STEP_COST,
    engine::{placement, raw::EngineValue, rigid_body::RigidBody, variant},
    state::{
        AuthoredNode, AuthoredStage, AuthoredValue, Chore, SceneNode, SessionHandle, SessionState,
    },
};

/// The estimated time that the engine takes to free a scene at the end of the frame.
const FREE_COST: Micros = Micros(100);

/// Has the scene prepared for a session whose world is about to be applied.
pub(crate) fn begin(state: &mut SessionState) {
    if !state.connection.is_hosting() {
        state.authored.abandon();
    }
    plan_restoring(state);
    if state.authored.stage() != AuthoredStage::InSession {
        state.authored.chores().push_back(Chore::Begin);
    }
}

/// Frees the scenes of a session that has just ended, unless they are many.
pub(crate) fn free_spawned(session: &SessionHandle) {
    let chores = session.with(|state| {
        let (all, is_free) = (state.authored.chores(), |chore: &Chore| {
            matches!(chore, Chore::Free(_))
        });
        let count = all.iter().rev().take_while(|chore| is_free(chore)).count();
        all.split_off(all.len() - if count > SMALL_SCENE_NODES { 0 } else { count })
    });
    chores.into_iter().for_each(|chore| perform(session, chore));
}

/// Takes the scene from one session to the next. A large one pauses at the deadline. Runs scripts.
pub(crate) fn advance(session: &SessionHandle, mut deadline: Micros) {
    let is_large = session.with(|state| {
        plan_restoring(state);
        state.scene.len() > SMALL_SCENE_NODES
    });
    while let Some(chore) = session.with(|state| state.authored.chores().pop_front()) {
        if matches!(chore, Chore::Free(_)) {
            deadline = deadline - FREE_COST;
        }
        perform(session, chore);
        if is_large && clock::now_after(STEP_COST) >= deadline {
            break;
        }
    }
}

fn perform(session: &SessionHandle, chore: Chore) {
    match chore {
        Chore::Free(mut root) if root.is_instance_valid() => root.queue_free(),
        Chore::Free(_) => {}
        Chore::Compare(node) => {
            let AuthoredNode { root, values, .. } = &mut *node.borrow_mut();
            values.retain(|value| value.last.is_none() || value.last == read(root, value));
        }
        Chore::RestoreDespawned => returning::restore_all(session, false),
        Chore::RestoreParent(node) => restore_parent(session, &node.borrow()),
        Chore::RestoreValues(node) => restore_values(session, &node.borrow(), Saved::Reset),
        Chore::Begin if session.with(|state| state.connection.is_implicit()) => {}
        Chore::Begin => {
            // The other players have the nodes that this one has despawned while it was alone.
            returning::restore_all(session, true);
            // All are recorded before any is bound, because one node's setter may change another.
            session.with(|state| {
                let own = state
                    .scene
                    .iter()
                    .filter(|entry| entry.1.spawned_with().is_none());
                state.authored.begin(&Vec::from_iter(own.map(|(id, _)| id)));
            });
        }
        Chore::Record(id) => record(session, id),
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
    let mut nodes = session.with(|state| state.authored.take());
    for node in &mut nodes {
        for value in &mut node.values {
            // A container is not copied. If a handler only appends to it, it is still reset.
            value.last = read(&node.root, value);
        }
    }
    session.with(|state| {
        nodes
            .into_iter()
            .for_each(|node| state.authored.insert(node));
        state.authored.set_stage(AuthoredStage::Due);
    });
}

/// Lists the steps that restore the scene, if it shows a session that has ended.
fn plan_restoring(state: &mut SessionState) {
    let scene = &mut state.authored;
    if scene.stage() != AuthoredStage::Due {
        return;
    }
    scene.set_stage(AuthoredStage::Own);
    let mut nodes = in_tree_order(scene.take());
    nodes.retain(is_alive);
    for mut kept in nodes.extract_if(.., |authored| authored.node.class().carries_over()) {
        kept.values.iter_mut().for_each(|value| value.last = None);
        scene.insert(kept);
    }
    let nodes = Vec::from_iter(nodes.into_iter().map(|node| Rc::new(RefCell::new(node))));
    let (each, chores) = (|| nodes.iter().cloned(), scene.chores());
    chores.extend(each().map(Chore::Compare));
    chores.push_back(Chore::RestoreDespawned);
    chores.extend(each().map(Chore::RestoreParent));
    // The second round undoes what the setters of the first have done to other properties.
    chores.extend(each().chain(each()).map(Chore::RestoreValues));
}

/// Resets the scene nodes whose round has ended. Runs scripts.
pub(crate) fn reset(session: &SessionHandle, ids: &[NodeId]) {
    let listed = session.with(|state| {
        let take = |id: &NodeId| state.authored.remove(state.scene.get(*id)?.handle());
        in_tree_order(ids.iter().filter_map(take).collect())
    });
    listed.iter().for_each(|node| restore_parent(session, node));
    for node in listed.iter().chain(&listed) {
        restore_values(session, node, Saved::Kept);
    }
    for node in listed.into_iter().filter(is_alive) {
        session.with(|state| state.authored.insert(node));
    }
}

/// What becomes of the saved properties of a restored node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Saved {
    Kept,
    Reset,
}

/// Puts parents first, and siblings in their order.
fn in_tree_order(mut nodes: Vec<AuthoredNode>) -> Vec<AuthoredNode> {
    nodes.sort_by_cached_key(|node| (node.parent_path.get_name_count(), node.index));
    nodes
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
    if !is_alive(node) {
        return;
    }
    node.node.class().show_audience(Audience {
        visibility: node.visibility,
        players: Vec::new(),
    });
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
    if !is_alive(node) {
        return;
    }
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
