//! Binds `SyncedNode`s in the scene to nodes of the session.

use godot::{classes::Node, prelude::*};
use synced_physics::{BodyEvent, NodeOwnership};
use synced_protocol::{
    id::{LogIndex, NodeId, PlayerId},
    simulation::Simulator,
    view::Location,
};
use synced_transport::clock;

use super::{
    arrival, authored_record, confirm, confirmed_write::set_confirmed, declaration, host_check,
    instantiate, last_values, levels, owner_only, report, reshape, scene_export, travel, tree,
    view,
};
use crate::{
    engine::{
        hierarchy::{self, self_and_ancestors},
        placement,
        pose::GlobalPose,
        property::{PropertyTarget, PropertyWrite},
        raw::EngineValue,
        variant,
    },
    state::{OptimisticChange, PropertyKey, SessionHandle, SessionState, SyncedProperty},
};

/// The point at which a binding pass runs, relative to the received commits.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum BindingTime {
    /// More events of the current commit may follow.
    WithinCommit,
    /// All received commits are fully applied.
    BetweenCommits,
}

/// The next step for an unbound `SyncedNode`.
enum BindingAction {
    Bind,
    /// Add a node that is part of every player's scene to the session.
    Declare,
    /// Declare the successor of a node whose round this game has ended.
    Replace,
    /// Hide a node that has not arrived, because it is probably outside the view.
    Conceal,
    Wait,
    /// Free the node: it is part of a spawned scene, and was despawned before this player joined.
    Free,
    Forget,
}

/// Binds all nodes that can be bound, and declares nodes that the session does not have yet.
pub(crate) fn run(session: &SessionHandle, time: BindingTime) {
    let unbound = session.with(|state| {
        if state.connection.is_idle() {
            Vec::new()
        } else {
            state.take_unbound()
        }
    });
    bind_all(session, &unbound, time);
}

/// Binds the known nodes of a scene that was opened since the last frame, before physics finds them
/// at their places in the scene file.
pub(crate) fn bind_opened(session: &SessionHandle) {
    let opened = session.with(|state| {
        if !state.connection.is_up() || state.waiting.has_changes() {
            return Vec::new();
        }
        let is_new = |id: &NodeId| {
            state
                .scene
                .get(*id)
                .is_some_and(|node| !node.has_entered_view())
        };
        let new = state.waiting.unbound().filter(is_new);
        state.parents_first(new.filter(|id| is_bindable(state, *id)).collect())
    });
    bind_all(session, &opened, BindingTime::WithinCommit);
}

fn bind_all(session: &SessionHandle, nodes: &[NodeId], time: BindingTime) {
    // The setter of one node may change another.
    for &id in nodes {
        if session.with(|state| is_bindable(state, id)) {
            authored_record::record(session, id);
        }
    }
    for &id in nodes {
        bind_if_possible(session, id, time);
    }
    show_resolved_references(session);
}

fn is_bindable(state: &SessionState, id: NodeId) -> bool {
    state.replicated.contains(id)
        && matches!(
            next_action(state, id, BindingTime::WithinCommit),
            BindingAction::Bind
        )
}

/// Binds one node, if it can be bound now.
pub(crate) fn bind_if_possible(session: &SessionHandle, id: NodeId, time: BindingTime) {
    match session.with(|state| next_action(state, id, time)) {
        BindingAction::Bind => bind(session, id, None),
        BindingAction::Declare => declare(session, id),
        BindingAction::Replace => {
            declaration::declare_if_reloaded(session, id);
            session.with(|state| state.waiting.await_end(id));
        }
        BindingAction::Conceal => view::presume_outside(session, id),
        BindingAction::Wait => session.with(|state| state.waiting.queue_binding(id)),
        BindingAction::Free => free_part(session, id),
        BindingAction::Forget => session.with(|state| state.waiting.cancel_binding(id)),
    }
}

/// Binds a node that this player has just spawned, with the properties that were resolved for that.
pub(crate) fn bind_spawned(session: &SessionHandle, id: NodeId, targets: Vec<PropertyTarget>) {
    if session.with(|state| is_bindable(state, id)) {
        bind(session, id, Some(targets));
    } else {
        bind_if_possible(session, id, BindingTime::WithinCommit);
    }
}

/// Updates properties that refer to nodes which have since entered the scene.
pub(crate) fn show_resolved_references(session: &SessionHandle) {
    for at in session.with(|state| state.references.take_resolved()) {
        if let Some(write) = session.with(|state| confirm::confirm_again(state, at)) {
            write.apply();
        }
    }
}

fn next_action(state: &SessionState, id: NodeId, time: BindingTime) -> BindingAction {
    let Some(node) = state.scene.alive(id) else {
        return BindingAction::Forget;
    };
    if levels::is_outdated(state, id) {
        return BindingAction::Wait;
    }
    if state.waiting.is_ending(id) {
        return if state.proposals.has(&OptimisticChange::EndScene(id)) {
            BindingAction::Wait
        } else {
            BindingAction::Replace
        };
    }
    if state.replicated.contains(id) {
        // Joints and scripts that become ready later must see the pose stored in the scene file.
        let is_opening = node.spawned_with().is_none()
            && self_and_ancestors(node.root()).any(|above| !above.is_node_ready());
        // Binding would move the node back to where it was before its freed carrier took it.
        let is_ahead =
            state.waiting.is_unloaded(id) && state.proposals.has(&OptimisticChange::Reparent(id));
        return if is_opening || is_ahead {
            BindingAction::Wait
        } else {
            BindingAction::Bind
        };
    }
    let is_confirmed = |scene: NodeId| {
        let root = state.replicated.get(scene);
        root.is_some_and(|root| root.is_confirmed())
    };
    match node.spawned_with() {
        _ if !state.connection.is_up() => BindingAction::Wait,
        _ if state.view.is_outside(id) => BindingAction::Forget,
        None if state.takes_proposals(id) || state.waiting.is_ended(id) => BindingAction::Wait,
        None if tree::awaits_anchor(state, id) => BindingAction::Wait,
        None if view::is_presumed_outside(state, id) => BindingAction::Conceal,
        None => BindingAction::Declare,
        Some(scene) if time == BindingTime::BetweenCommits && is_confirmed(scene) => {
            if node.config().may_be_outside() {
                BindingAction::Conceal
            } else {
                BindingAction::Free
            }
        }
        Some(_) => BindingAction::Wait,
    }
}

fn free_part(session: &SessionHandle, id: NodeId) {
    let root = session.with(|state| {
        let scene = state.scene.get(id)?.spawned_with()?;
        let root = state.directory.root(id)?;
        (state.directory.root(scene).as_ref() != Some(&root)).then_some(root)
    });
    if let Some(mut root) = root {
        root.queue_free();
    }
}

/// Disables the properties whose local value cannot be sent. The session stores null for them.
fn turn_off_unsendable(
    session: &SessionHandle,
    id: NodeId,
    targets: &mut [PropertyTarget],
    values: &[(EngineValue, LogIndex)],
) {
    let properties = PropertyKey::all_of(id).zip(targets).zip(values);
    for ((at, target), _) in properties.filter(|(_, (value, _))| value.is_nil()) {
        if let Some(fault) = instantiate::unsendable(session, target) {
            let path = session.with(|state| confirm::property_path(state, at).cloned());
            let path = path.unwrap_or_default();
            *target = declaration::turn_off(session, at, &format!("property \"{path}\": {fault}"));
        }
    }
}

/// Replaces null with the local value in global coordinates. The scene rules have no default for
/// them, so such a property is null after an update has added it.
fn keep_global_poses(
    session: &SessionHandle,
    id: NodeId,
    targets: &[PropertyTarget],
    values: &mut [(EngineValue, LogIndex)],
) {
    for ((at, target), (value, _)) in PropertyKey::all_of(id).zip(targets).zip(values) {
        let is_global = |state: &mut SessionState| {
            confirm::property_path(state, at).is_some_and(|path| scene_export::is_global(path))
        };
        if value.is_nil() && session.with(is_global) {
            *value = target.get();
        }
    }
}

fn bind(session: &SessionHandle, id: NodeId, targets: Option<Vec<PropertyTarget>>) {
    let before = session.with(|state| arrival::local_position(state, id));
    view::reveal(session, id);
    authored_record::record(session, id);
    declaration::inherit_saved(session, id);
    owner_only::fill(session, id);

    bind_properties(session, id, targets);
    last_values::show_pose(session, id);
    session.with(|state| arrival::begin(state, id, before));
    view::bound(session, id);
}

fn bind_properties(session: &SessionHandle, id: NodeId, targets: Option<Vec<PropertyTarget>>) {
    let is_own_proposal = session.with(|state| {
        state.waiting.stop_waiting(id);
        let node = state.replicated.get(id);
        node.is_some_and(|node| !node.is_confirmed())
    });
    if !is_own_proposal && host_check::replaces(session, id) {
        return;
    }

    if session.with(|state| state.waiting.take_moved(id)) && is_elsewhere(session, id) {
        let message = "the node was reparented only locally, so it is moved back. Use \
            reparent_synced() instead of reparent()";
        report::error_at(session, id, message);
    }
    if is_own_proposal || instantiate::follow_parent(session, id) {
        session.with(|state| state.waiting.clear_unloaded(id));
    } else if waits_for_parent(session, id) {
        return;
    }
    let Some(mut targets) = targets.or_else(|| declaration::resolve(session, id)) else {
        return;
    };
    if !is_own_proposal && reshape::waits(session, id, &targets) {
        return;
    }
    let mut values = match session.with(|state| confirmed_values(state, id)) {
        Ok(values) => values,
        Err(fault) => {
            report::remote_error(session, id, &fault);
            return;
        }
    };
    turn_off_unsendable(session, id, &mut targets, &values);
    keep_global_poses(session, id, &targets, &mut values);
    let properties = targets.iter().cloned().zip(values.iter().cloned());
    session.with(|state| attach(state, id, properties));
    if is_own_proposal {
        return;
    }
    let root = session.with(|state| {
        state.write_order.begin_applying(id);
        let is_unloaded = state.waiting.is_unloaded(id);
        state.directory.root(id).filter(|_| is_unloaded)
    });
    // If the node was taken out of a freed carrier, its confirmed transform is still relative to
    // that carrier.
    let kept = root.and_then(|root| Some((GlobalPose::of(&root)?, root)));
    let properties = targets.into_iter().zip(values);
    for (at, (target, (value, _))) in PropertyKey::all_of(id).zip(properties) {
        if target.get() != value {
            let moved = session.with(|state| state.directory.root(id));
            let moved = moved.filter(|_| target.moves_node());
            let write = || {
                let read_back = set_confirmed(session, &PropertyWrite { target, value }, at);
                session.with(|state| confirm::read_back(state, read_back));
            };
            match moved {
                Some(root) => placement::teleport(&root, write),
                None => write(),
            }
        }
    }
    session.with(|state| state.write_order.end_applying());
    if let Some((pose, root)) = kept
        && session.with(|state| tree::rehomes(state, id))
    {
        pose.apply(&root);
    }
}

/// Whether the node's parent in the session differs from its parent in the scene.
fn is_elsewhere(session: &SessionHandle, id: NodeId) -> bool {
    let Some(tree_root) = hierarchy::tree_root() else {
        return false;
    };
    session.with(|state| {
        let parent = state
            .directory
            .root(id)
            .and_then(|root| tree::parent_of(state, &root));
        let known = state.replicated.get(id).map(|node| &node.spawn().parent);
        known.is_some_and(|known| tree::resolve_parent(state, known, &tree_root) != parent)
    })
}

/// Handles a node whose replicated parent is missing from the local scene. Returns whether the node
/// must stay unbound for now.
///
/// If not, the node is synced under its current parent. This way, reparenting a node to a path that
/// only one player has does not stop it from syncing for the others.
fn waits_for_parent(session: &SessionHandle, id: NodeId) -> bool {
    let found = session.with(|state| {
        state.waiting.await_parent(id);
        let parent = &state.replicated.get(id)?.spawn().parent;
        // The game may have freed the parent. Wait until the session has despawned or kept both
        // nodes.
        let is_undecided = state.proposals.has_node(parent.anchor)
            || state.waiting.has_changes()
            || travel::is_elsewhere(state, id);
        let path = parent.path.escape_debug().to_string();
        (!is_undecided).then(|| (path, state.waiting.is_unloaded(id)))
    });
    let Some((path, is_unloaded)) = found else {
        return true;
    };
    if !is_unloaded {
        let message = format!(
            "the replicated parent \"{path}\" is not in this scene. The node keeps its current \
             parent until that parent exists"
        );
        report::remote_error(session, id, &message);
    }
    false
}

/// Returns the confirmed values as Variants, or an error if the scene and the session list
/// different properties.
fn confirmed_values(
    state: &mut SessionState,
    id: NodeId,
) -> Result<Vec<(EngineValue, LogIndex)>, String> {
    let (Some(replicated), Some(node)) = (state.replicated.get(id), state.scene.get(id)) else {
        return Ok(Vec::new());
    };
    let specs = &replicated.spawn().properties;
    let ours = node.config().properties.iter();
    // The synced properties are followed by any additional spawn properties.
    let synced = match replicated.scene() {
        Some(_) => &specs[..specs.len().min(ours.len())],
        None => specs,
    };
    let theirs = synced.iter().map(|spec| (spec.path.as_str(), spec.lane));
    if !theirs.eq(ours.clone().map(|(path, lane)| (path.as_str(), *lane))) {
        let theirs: Vec<_> = synced.iter().map(|spec| spec.path.as_str()).collect();
        let ours: Vec<_> = ours.map(|(path, _)| path.as_str()).collect();
        return Err(format!(
            "property list mismatch: the server has [{}], this scene has [{}]. Check that all \
             players run the same version of the game",
            theirs.join(", ").escape_debug(),
            ours.join(", ")
        ));
    }
    let mut values = Vec::with_capacity(synced.len());
    let properties = synced.iter().zip(replicated.versions());
    for (at, (spec, version)) in PropertyKey::all_of(id).zip(properties) {
        state.references.add(at, &spec.value, &state.directory);
        values.push((variant::to_engine(&spec.value, &state.directory), *version));
    }
    Ok(values)
}

fn attach(
    state: &mut SessionState,
    id: NodeId,
    properties: impl Iterator<Item = (PropertyTarget, (EngineValue, LogIndex))>,
) {
    let me = state.connection.me();
    let Some(replicated) = state.replicated.get(id) else {
        return;
    };
    if state.scene.get(id).is_some_and(|node| node.is_attachable()) {
        state
            .attachments
            .bound(id, !replicated.is_confirmed(), &state.replicated);
    }
    let ownership = NodeOwnership::new(replicated.owner(), replicated.simulator());
    let is_held = replicated.owner() != PlayerId::SERVER;
    let stand_in = state.stand_in(replicated.round().level, replicated.spawn().policy);
    let is_at_rest = replicated.is_confirmed()
        && !matches!(replicated.location(), Some(Location::Left(..)))
        && (is_held || replicated.simulator() == Simulator::default());
    // The simulator's updates were not tracked while the node was outside the scene, so restart the
    // simulator's timeout.
    state
        .simulators()
        .record_activity(ownership.simulator().player, clock::now());
    let Some(node) = state.scene.get_mut(id) else {
        return;
    };
    let lanes = node.config().properties.iter().map(|(_, lane)| *lane);
    let properties = properties.zip(lanes);
    let properties = properties.map(|((target, (shown, version)), lane)| {
        SyncedProperty::new(target, lane, shown, version)
    });
    let properties = properties.collect();
    node.bind(ownership, properties);
    node.set_stand_in(stand_in, me);
    node.apply_authority(me);
    if let Some(body) = node.body_mut().filter(|_| is_at_rest) {
        body.handle(BodyEvent::Confirmed);
    }
    if let Some(body) = node.body_mut().filter(|_| state.connection.is_replaying()) {
        body.follow_recording();
    }
    let receives_live = node.receives_live();
    state.scene.changed(id);
    if let Some(span) = state.span() {
        state.write_order.bound(id, span);
    }
    if let Some(channel) = state.connection.channel().filter(|_| !receives_live) {
        channel.set_interest(id, false);
    }
}

/// Adds a scene node to the session. If another player declares it first, that declaration wins.
fn declare(session: &SessionHandle, id: NodeId) {
    // A recording rejects the node, but its answer tells whether the node was despawned.
    let is_replaying = session.with(|state| state.connection.is_replaying());
    if let Some(spawn) = declaration::propose_declared(session, id).filter(|_| !is_replaying) {
        session.with(|state| state.replicated.add_proposed(spawn));
        bind(session, id, None);
    }
}

/// Redeclares the nodes outside the current scene right after this player resets the world, so that
/// scripts can keep calling their methods.
pub(crate) fn redeclare(session: &SessionHandle) {
    let scene = hierarchy::tree_root()
        .and_then(|root| root.get_tree_or_null())
        .and_then(|tree| tree.get_current_scene());
    let is_outside = |root: &Gd<Node>| {
        let scene = scene.as_ref();
        scene.is_none_or(|scene| scene != root && !scene.is_ancestor_of(root))
    };
    let outside = session.with(|state| {
        let nodes = state.scene.iter();
        let declared = nodes.filter(|(_, node)| node.spawned_with().is_none());
        let outside = declared.filter(|(_, node)| is_outside(node.root()));
        let outside = outside.map(|(id, _)| id).collect();
        state.parents_first(outside)
    });
    for id in outside {
        declaration::propose_declared(session, id);
    }
}
