//! Turns a script's calls on a `SyncedNode` into proposals.

use godot::{classes::Node, prelude::*};
use synced_physics::BodyEvent;
use synced_protocol::{
    id::{ClientSeq, NodeId, PlayerId, PropertyId},
    mutation::{Guard, Mutation, Transaction},
};
use synced_scene::{LifeEvent, SessionQueries};

use super::{
    spawn,
    written::{self, Subject},
};
use crate::{
    engine::{
        error_log::{self, Severity},
        hierarchy::self_and_ancestors,
        property::PropertyTarget,
        raw::EngineValue,
    },
    scene::{confirm, instantiate, report, tree, view},
    state::{NodeHandle, OptimisticChange, PropertyKey, Proposal, SessionHandle, SessionState},
};

const NOT_YET_KNOWN: &str =
    "the node is not in the session yet. Wait for SyncedSession.session_joined.";
const BEING_SPAWNED: &str = "the node's scene is still being spawned. Make the request after \
    spawn() has returned, or with call_deferred()";

/// Proposes the result of `build`, and returns the proposal's sequence number. If the node is not
/// in the session yet, reports an error and returns 0.
pub(crate) fn propose(
    session: &SessionHandle,
    node: &NodeHandle,
    method: &str,
    build: impl FnOnce(NodeId, &mut SessionState) -> Proposal,
) -> i64 {
    prepare(session, node.class().id());
    propose_prepared(session, node, method, build)
}

/// Like [`propose`], for a change that also affects the node's descendants.
pub(crate) fn propose_for_subtree(
    session: &SessionHandle,
    node: &NodeHandle,
    method: &str,
    build: impl FnOnce(NodeId, &mut SessionState) -> Proposal,
) -> i64 {
    let id = node.class().id();
    make_known(session, id);
    written::begin_operation(session, Subject::Subtree(id));
    propose_prepared(session, node, method, build)
}

fn propose_prepared(
    session: &SessionHandle,
    node: &NodeHandle,
    method: &str,
    build: impl FnOnce(NodeId, &mut SessionState) -> Proposal,
) -> i64 {
    // A getter may have freed the node.
    if !node.is_instance_valid() || is_too_late(session, method, || report::place(node)) {
        return 0;
    }
    let id = node.class().id();
    let sequence = session.with(|state| {
        let id = id.filter(|id| state.takes_proposals(*id))?;
        let proposal = build(id, state);
        state.propose(proposal)
    });
    if sequence.is_none() {
        report_unsent(session, node, method);
    }
    sequence.map_or(0, |sequence| sequence.0.cast_signed())
}

/// Makes a request that is about no node, and returns its sequence number. If it cannot be sent,
/// reports the reason and returns 0. `method` is the member's path below `SyncedSession`.
pub(crate) fn for_session(
    session: &SessionHandle,
    method: &str,
    request: impl FnOnce(&SessionHandle) -> Result<i64, String>,
) -> i64 {
    if is_too_late(session, method, || "SyncedSession".to_owned()) {
        return 0;
    }
    request(session).unwrap_or_else(|fault| {
        error_log::error(&format!("SyncedSession.{method}"), &fault);
        0
    })
}

/// Whether the session is ending, so that no request reaches the server. Prints only a notice,
/// because a script cannot check for that state.
pub(crate) fn is_too_late(
    session: &SessionHandle,
    method: &str,
    place: impl FnOnce() -> String,
) -> bool {
    let is_leaving = session.with(|state| state.connection.is_leaving());
    if is_leaving {
        let fault = "nothing was sent, because this player is leaving the session";
        let advice = ". Make the request before leave() or change_room()";
        error_log::print(
            Severity::Notice,
            &place(),
            &format!("{method}: {fault}"),
            advice,
        );
    }
    is_leaving
}

/// Says why a request was not proposed.
fn report_unsent(session: &SessionHandle, node: &NodeHandle, method: &str) {
    let id = node.class().id();
    if node.class().is_despawned() || is_left_over(session, node) {
        // A node that is gone has no owner either, so these have their effect.
        if !["despawn", "give_ownership", "release_ownership"].contains(&method) {
            let fault = "the node has left the session. Check is_in_view() first";
            report::warning(node, &format!("{method}: {fault}"));
        }
    } else if is_known(session, id) {
        report::warning(node, &format!("{method}: {}", absence(session, node)));
    } else {
        report::error(node, &format!("{method}: {}", absence(session, node)));
    }
}

/// Proposes what must precede a change to a node. Runs scripts.
pub(crate) fn prepare(session: &SessionHandle, id: Option<NodeId>) {
    make_known(session, id);
    written::begin_operation(session, Subject::Node(id));
}

fn make_known(session: &SessionHandle, id: Option<NodeId>) {
    session.ensure();
    spawn::propose_returned(session);
    if !is_known(session, id) {
        // The node may have entered the scene in this frame.
        session.report(LifeEvent::AllNeeded);
    }
    // The node of a reloaded scene is declared right behind the end of its last round.
    if let Some(id) = id.filter(|id| {
        !is_known(session, Some(*id)) || session.with(|state| state.lives.is_ending(*id))
    }) {
        session.report(LifeEvent::Needed(id));
    }
}

/// Despawns a node. It stays in the scene until that is confirmed, but not in its socket.
pub(crate) fn despawn(session: &SessionHandle, node: &NodeHandle) -> i64 {
    let id = node.class().id();
    let is_repeated = session.with(|state| id.is_some_and(|id| state.is_despawning(id)));
    let sequence = propose(session, node, "despawn", |id, _| Proposal::despawn(id));
    if is_repeated {
        let fault = "the node is being despawned already, and stays for a round trip. Check \
            is_in_view() before you count or use it, or call queue_free() instead";
        report::warning(node, &format!("despawn: {fault}"));
    } else if let Some(id) = id.filter(|_| sequence != 0) {
        session.hooks().despawn_proposed(session, id);
    }
    sequence
}

/// Requests ownership of a node. The request counts as granted while it is pending.
pub(crate) fn request_ownership(session: &SessionHandle, node: &NodeHandle) -> i64 {
    request(session, node, OptimisticChange::Ownership)
}

/// Accepts a gift. Unlike a request, this does not take back a node that was lost meanwhile.
pub(crate) fn accept_ownership(session: &SessionHandle, node: &NodeHandle) {
    propose(session, node, "accept_ownership", |node, state| {
        let owner = state.connection.me();
        let step = Mutation::TransferOwnership { node, to: owner };
        let mut proposal = Proposal::new(step, OptimisticChange::Ownership(node));
        proposal
            .transaction
            .guards
            .push(Guard::OwnerIs { node, owner });
        proposal
    });
}

/// Requests ownership of a node whose handle a hand has just grabbed.
pub(crate) fn request_grab(session: &SessionHandle, node: &NodeHandle) {
    request(session, node, OptimisticChange::Grab);
}

fn request(
    session: &SessionHandle,
    node: &NodeHandle,
    change: fn(NodeId) -> OptimisticChange,
) -> i64 {
    let id = node.class().id();
    let sequence = propose(session, node, "request_ownership", |node, state| {
        let to = state.connection.me();
        if let Some(shared) = state.scene.get_mut(node).and_then(|node| node.bound_body()) {
            shared.body.handle(BodyEvent::Requested);
        }
        Proposal::new(Mutation::TransferOwnership { node, to }, change(node))
    });
    if let Some(id) = id {
        apply_authority(session, id);
    }
    sequence
}

pub(crate) fn release_ownership(session: &SessionHandle, node: &NodeHandle) -> i64 {
    give_ownership(session, node, PlayerId::SERVER)
}

/// Transfers a node to another player, after confirming its current properties.
pub(crate) fn give_ownership(session: &SessionHandle, node: &NodeHandle, to: PlayerId) -> i64 {
    let id = node.class().id();
    if let Some(id) = id {
        written::begin_operation(session, Subject::Node(Some(id)));
        settle(session, id);
    }
    if !node.is_instance_valid() {
        // A getter has freed the node.
        return 0;
    }
    let method = match to {
        PlayerId::SERVER => "release_ownership",
        _ => "give_ownership",
    };
    propose(session, node, method, |node, _| Proposal::give(node, to))
}

/// Like [`release_ownership`], but scripts are not told the result.
pub(crate) fn give_back(session: &SessionHandle, node: NodeId) {
    settle(session, node);
    let release = Mutation::TransferOwnership {
        node,
        to: PlayerId::SERVER,
    };
    session.with(|state| state.propose(Proposal::new(release, OptimisticChange::Return(node))));
}

/// Freezes or unfreezes the node's body according to its current ownership.
pub(crate) fn apply_authority(session: &SessionHandle, id: NodeId) {
    session.with(|state| {
        let me = state.connection.me();
        if let Some(node) = state.scene.get_mut(id) {
            node.apply_authority(me);
        }
    });
}

/// Reparents a node's root: locally at once, and for other players once confirmed.
pub(crate) fn reparent(session: &SessionHandle, node: &NodeHandle, new_parent: &Gd<Node>) -> i64 {
    let id = node.class().id();
    make_known(session, id);
    written::begin_operation(session, Subject::Subtree(id));
    // A getter may have freed the node.
    if !node.is_instance_valid() || is_too_late(session, "reparent_synced", || report::place(node))
    {
        return 0;
    }
    let root = node.class().get_root();
    let Some(mut root) = root.filter(|_| !node.class().is_despawned()) else {
        report_unsent(session, node, "reparent_synced");
        return 0;
    };
    if let Some(fault) = reparent_fault(session, node, &root, new_parent) {
        report::error(node, &format!("reparent_synced: {fault}"));
        return 0;
    }
    // Do not move the node below a parent that is queued for deletion: the node would be freed too,
    // even if the session rejects the reparent.
    if !self_and_ancestors(new_parent).any(|above| above.is_queued_for_deletion()) {
        session.with(|state| state.write_order.begin_applying(id.unwrap_or_default()));
        instantiate::reparent_here(session, &mut root, new_parent);
        session.with(|state| state.write_order.end_applying());
    }
    let Some(id) = id else { return 0 };
    let values = read_all(session.with(|state| confirm::targets(state, id)));
    session
        .with(|state| propose_reparent(state, id, new_parent, values))
        .map_or(0, |seq| seq.0.cast_signed())
}

/// Whether the node is in the session, or there is no session.
fn is_known(session: &SessionHandle, id: Option<NodeId>) -> bool {
    session
        .with(|state| state.connection.is_idle() || id.is_some_and(|id| state.takes_proposals(id)))
}

/// Whether the node was spawned in a session that has ended, and is about to be freed.
fn is_left_over(session: &SessionHandle, node: &NodeHandle) -> bool {
    node.class().spawned_with().is_some() && session.with(|state| state.connection.is_offline())
}

/// Explains why a node takes no proposals.
pub(crate) fn absence(session: &SessionHandle, node: &NodeHandle) -> &'static str {
    let id = node.class().id();
    if session.with(|state| id.is_some_and(|id| state.lives.is_hidden(id))) {
        view::OUTSIDE
    } else if let Some(fault) = unfinished_spawn(session, node) {
        fault
    } else if !node.is_inside_tree() {
        "the node is not in the tree. Call add_child() first"
    } else {
        NOT_YET_KNOWN
    }
}

/// Explains that a node belongs to a scene that is entering the tree, if that is so. The spawn is
/// proposed only afterwards, so that it includes what `_ready()` has set.
pub(crate) fn unfinished_spawn(session: &SessionHandle, node: &NodeHandle) -> Option<&'static str> {
    let scene = node.class().spawned_with()?;
    let is_unfinished =
        session.with(|state| state.spawns.nested().is_some() && !state.replicated.contains(scene));
    is_unfinished.then_some(BEING_SPAWNED)
}

/// Proposes the current values of the live properties of a node that this player holds.
pub(crate) fn settle(session: &SessionHandle, id: NodeId) {
    let values = read_all(session.with(|state| confirm::held_live_targets(state, id)));
    session.with(|state| confirm::propose_settled(state, id, values));
}

fn reparent_fault(
    session: &SessionHandle,
    node: &NodeHandle,
    root: &Gd<Node>,
    new_parent: &Gd<Node>,
) -> Option<&'static str> {
    if !new_parent.is_instance_valid() {
        // The engine can pass a freed object if a script's typed variable still refers to it.
        Some("the new parent was freed")
    } else if root == new_parent || root.is_ancestor_of(new_parent) {
        Some("a node cannot become its own descendant")
    } else if node.class().spawned_with().is_none()
        && session.with(|state| state.roots.is_root(root))
    {
        Some("levels, the current scene and autoloads cannot be reparented")
    } else if !new_parent.is_inside_tree() {
        Some("the new parent is not in the tree")
    } else if !is_known(session, node.class().id()) {
        Some(absence(session, node))
    } else if session.with(|state| tree::is_hidden(state, &new_parent.clone().into())) {
        Some("the new parent is outside this player's view")
    } else {
        None
    }
}

/// Proposes a reparent and the new local coordinates in one transaction, so that players apply both
/// together. Proposes nothing if a script has freed the node or its new parent.
fn propose_reparent(
    state: &mut SessionState,
    id: NodeId,
    new_parent: &Gd<Node>,
    values: Vec<(PropertyId, EngineValue)>,
) -> Option<ClientSeq> {
    state
        .scene
        .alive(id)
        .filter(|_| new_parent.is_instance_valid())?;
    let parent = tree::parent_ref(state, &new_parent.clone().into());
    let properties = confirm::unconfirmed(state, id, values);
    let mut steps = vec![Mutation::Reparent { node: id, parent }];
    let mut changes = vec![OptimisticChange::Reparent(id)];
    changes.extend(properties.iter().map(|(property, _)| {
        let (node, property) = (id, *property);
        OptimisticChange::Property(PropertyKey { node, property })
    }));
    if !properties.is_empty() {
        steps.push(Mutation::SetProperties {
            node: id,
            properties: properties.clone(),
        });
    }
    let guards = Vec::new();
    let seq = state.propose(Proposal::with_changes(
        Transaction { guards, steps },
        changes,
    ))?;
    confirm::wrote(state, id, properties, seq);
    Some(seq)
}

fn read_all(targets: Vec<(PropertyId, PropertyTarget)>) -> Vec<(PropertyId, EngineValue)> {
    let targets = targets.into_iter();
    targets
        .map(|(property, target)| (property, target.get()))
        .collect()
}
