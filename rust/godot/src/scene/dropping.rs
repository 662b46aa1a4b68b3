//! Keeps a node in place when its holder or the parent that carries it disappears.
//!
//! The server cannot compute transforms, so the confirmed transform is outdated. Every player
//! therefore computes a provisional transform that keeps the node in place, and one player proposes
//! it. If no new transform is confirmed, all players revert to the old transform, which late
//! joiners also see.

use synced_protocol::{
    id::{LogIndex, NodeId, PlayerId},
    mutation::{Guard, Mutation, Transaction},
    time::Micros,
};
use synced_scene::SessionQueries;
use synced_transport::clock;

use crate::{
    engine::{
        pose::{self, GlobalPose},
        variant,
    },
    scene::{confirm, confirmed_write::show_confirmed},
    state::{DetachedNode, OptimisticChange, PropertyKey, Proposal, SessionHandle, SessionState},
};

/// How long a player waits for another player to propose the transform.
const PATIENCE: Micros = Micros::from_secs(1);

/// Handles a node that the session has detached. `reparent` moves it to its new parent.
pub(crate) fn detach(session: &SessionHandle, id: NodeId, reparent: impl FnOnce()) {
    let root = session.with(|state| state.directory.root(id));
    let pose = root.as_ref().and_then(GlobalPose::of);
    reparent();
    if pose.is_none()
        || session.with(|state| {
            state
                .replicated
                .get(id)
                .is_some_and(|node| node.attachment().is_some())
        })
    {
        return;
    }
    session.with(|state| {
        let earlier = state.detached().remove(&id);
        let node = DetachedNode {
            pose,
            replaced: earlier.map(|node| node.replaced).unwrap_or_default(),
            due_at: clock::now() + PATIENCE,
            has_proposed: false,
        };
        state.detached().insert(id, node);
    });
    advance(session, id, |node, id| assume_pose(session, node, id));
}

/// Proposes or reverts provisional transforms. Runs between commits, when ownership is final.
pub(crate) fn run(session: &SessionHandle) {
    let detached: Vec<_> = session.with(|state| {
        let channel = state.connection.channel();
        let is_final = channel.is_some_and(|channel| !channel.is_within_commit());
        let ids = state.detached().keys().copied();
        ids.take_while(|_| is_final).collect()
    });
    for id in detached {
        advance(session, id, |node, id| {
            assume_pose(session, node, id) && settle(session, node, id)
        });
    }
}

/// Calls `step`, which may run scripts, on a detached node. The node stays in the list of detached
/// nodes if `step` returns true.
fn advance(
    session: &SessionHandle,
    id: NodeId,
    step: impl FnOnce(&mut DetachedNode, NodeId) -> bool,
) {
    if let Some(mut node) = session.with(|state| state.detached().remove(&id))
        && step(&mut node, id)
    {
        session.with(|state| state.detached().insert(id, node));
    }
}

/// Applies the provisional transform once the node is bound. Returns false if the node no longer
/// needs to be tracked.
fn assume_pose(session: &SessionHandle, detached: &mut DetachedNode, id: NodeId) -> bool {
    let Some(pose) = detached.pose else {
        return true;
    };
    if session.with(|state| state.proposals.has(&OptimisticChange::Reparent(id))) {
        // The pending reparent carries its own values.
        return false;
    }
    let bound = session.with(|state| {
        let node = state
            .scene
            .alive(id)
            .filter(|node| node.binding().is_some())?;
        let listed = &node.config().properties;
        let mut targets = confirm::targets(state, id);
        targets.retain(|(property, _)| {
            let index = usize::from(property.0);
            pose::is_local_of_root(&listed[index].0)
                || node.config().is_pose(index) && pose::is_global(&listed[index].0)
        });
        Some((node.root().clone(), targets))
    });
    let Some((root, targets)) = bound else {
        return clock::now() < detached.due_at;
    };
    detached.pose = None;
    pose.apply(&root);
    let is_first = detached.replaced.is_empty();
    for (property, target) in targets {
        let (at, kept) = (PropertyKey { node: id, property }, target.get());
        let replaced = session.with(|state| {
            let kept = variant::to_value(&kept, &state.directory).ok()?;
            let replaced = (
                property,
                state.replicated.value(at)?.clone(),
                version(state, at)?,
            );
            confirm::confirm_value(state, at, kept, replaced.2);
            Some(replaced)
        });
        detached.replaced.extend(replaced.filter(|_| is_first));
    }
    true
}

/// Proposes the provisional transform, or reverts it after the timeout. Returns false if the node
/// no longer needs to be tracked.
fn settle(session: &SessionHandle, detached: &mut DetachedNode, node: NodeId) -> bool {
    if detached.pose.is_some() {
        return true;
    }
    let is_due = clock::now() >= detached.due_at;
    let is_waiting = session.with(|state| {
        detached.replaced.retain(|(property, _, replaced)| {
            let property = *property;
            version(state, PropertyKey { node, property }) == Some(*replaced)
        });
        if detached.replaced.is_empty() {
            return false;
        }
        if !detached.has_proposed
            && (is_due || state.is_first_choice(node))
            && let Some(transaction) = transaction(detached, state, node)
        {
            detached.has_proposed = true;
            let changes = vec![OptimisticChange::Rest(node)];
            state.propose(Proposal::with_changes(transaction, changes));
        }
        !is_due || state.proposals.has(&OptimisticChange::Rest(node))
    });
    if !is_waiting {
        give_up(session, detached, node);
    }
    is_waiting
}

/// Builds the transaction that confirms the provisional values, if this player may write them.
fn transaction(detached: &DetachedNode, state: &SessionState, node: NodeId) -> Option<Transaction> {
    let (me, known) = (state.connection.me(), state.replicated.get(node)?);
    let (owner, policy) = (known.owner(), known.spawn().policy);
    if ![me, PlayerId::SERVER].contains(&owner) {
        return None;
    }
    let mut guards = vec![Guard::OwnerIs { node, owner }];
    let mut properties = Vec::new();
    for &(property, _, version) in &detached.replaced {
        let assumed = state.replicated.value(PropertyKey { node, property })?;
        properties.push((property, assumed.clone()));
        guards.push(Guard::VersionIs {
            node,
            property,
            version,
        });
    }
    let set = Mutation::SetProperties { node, properties };
    let myself = state.myself();
    let ownership = state.scene.get(node)?.ownership()?;
    let steps = if state.may_write(node) {
        vec![set]
    } else if ownership.owner() == PlayerId::SERVER && myself.may_come_to_write(policy) {
        let give = |to| Mutation::TransferOwnership { node, to };
        vec![give(me), set, give(PlayerId::SERVER)]
    } else {
        return None;
    };
    Some(Transaction { guards, steps })
}

/// Restores the old confirmed values of properties that received no new value.
fn give_up(session: &SessionHandle, detached: &mut DetachedNode, node: NodeId) {
    for (property, value, version) in detached.replaced.drain(..) {
        let at = PropertyKey { node, property };
        show_confirmed(session, at, |state| {
            confirm::confirm_value(state, at, value, version)
        });
    }
}

fn version(state: &SessionState, at: PropertyKey) -> Option<LogIndex> {
    let versions = state.replicated.get(at.node)?.versions();
    versions.get(usize::from(at.property.0)).copied()
}
