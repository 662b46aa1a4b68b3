//! Applies the answers to this player's own proposals.

use godot::prelude::*;
use synced_client::event::CommitEnd;
use synced_protocol::{
    id::{ClientSeq, NodeId, PlayerId},
    mutation::Rejection,
    value::Value,
};

use super::nodes::{despawn, reset_live, restore, show_parent};
use crate::{
    classes::{
        node::SyncedNode,
        session::{SyncedSession, with_state},
    },
    scene::{confirmed_write::set_confirmed, report},
    send::call,
    state::{NodeError, OptimisticChange, PropertyKey, SceneNode, SessionState},
};

pub(super) fn confirmed(session: &Gd<SyncedSession>, end: &CommitEnd) {
    let Some(seq) = end.own else { return };
    let changes = with_state(|state| state.resolve(seq));
    for change in &changes {
        match *change {
            OptimisticChange::Property(at) | OptimisticChange::EffectEnd(at) => {
                if let Some(write) = with_state(|state| state.own_write_decided(at, seq)) {
                    let read_back = set_confirmed(&write, at);
                    with_state(|state| state.read_back(read_back));
                }
            }
            // It may have been moved back meanwhile, to make way for another change.
            OptimisticChange::Reparent(node) => show_parent(node),
            OptimisticChange::FreedBelow(node) => restore(node),
            OptimisticChange::AuthorityCall(node, ref method) => {
                call::check_delivered(node, method)
            }
            _ => {}
        }
    }
    if !changes.is_empty() && changes.iter().all(OptimisticChange::is_automatic) {
        return;
    }
    session
        .signals()
        .mutation_confirmed()
        .emit(seq.0.cast_signed());
}

/// The game's rules here say that another value than this player's will be confirmed.
pub(super) fn predicted(seq: ClientSeq, at: PropertyKey, value: &Value) {
    if let Some(write) = with_state(|state| state.predicted(seq, at, value)) {
        let read_back = set_confirmed(&write, at);
        with_state(|state| state.read_back(read_back));
    }
}

pub(super) fn rejected(session: &Gd<SyncedSession>, seq: ClientSeq, reason: Rejection) {
    let changes = with_state(|state| state.resolve(seq));
    // Another player was first to declare what every scene has: of no interest to a game.
    if let [OptimisticChange::Declare(node)] = changes.as_slice() {
        declare_rejected(*node, reason);
        return;
    }
    if changes.iter().all(OptimisticChange::is_automatic) {
        changes.iter().for_each(|change| revert(change, seq));
        return;
    }
    let is_meant = |change: &&OptimisticChange| !matches!(change, OptimisticChange::FreedBelow(_));
    let meant = changes.iter().filter(is_meant);
    let mut nodes: Vec<_> = meant.map(OptimisticChange::node).collect();
    nodes.dedup();
    let code = GString::from(reason.code());
    let described = describe(reason, &nodes);
    let message = GString::from(&described);
    if let Rejection::NotDespawnable(node) = reason
        && with_state(|state| state.reported.node_error(node, NodeError::RefusedDespawn))
    {
        let message = "it was not despawned: by default only the host can despawn a node of the scene. Enable players_can_despawn to let other players do so";
        report::error_at(node, message);
    }
    for change in &changes {
        if let OptimisticChange::Spawn(node) = change {
            report_refused_spawn(*node, reason, &described);
        }
        revert(change, seq);
    }
    for id in nodes {
        if let Some(node) = with_state(|state| state.synced_node(id)) {
            node.signals().write_rejected().emit(&code, &message);
        }
    }
    session
        .signals()
        .mutation_rejected()
        .emit(seq.0.cast_signed(), &code, &message);
}

/// The text of a reason, with paths in place of ids. `nodes` are those of the proposal: a reason
/// may name their spawners.
fn describe(reason: Rejection, nodes: &[NodeId]) -> String {
    let text = nodes.iter().fold(reason.to_string(), |text, node| {
        let spawner = with_state(|state| state.spawner_of(*node));
        let id = spawner.as_ref().and_then(|spawner| spawner.bind().id());
        match spawner.zip(id) {
            Some((spawner, id)) => {
                let path = report::path(&spawner.upcast());
                text.replace(&id.spawner.to_string(), &path)
            }
            None => text,
        }
    });
    report::with_paths(&text)
}

/// Each spawner that is not for this player tells so once, since its script may try again and again.
fn report_refused_spawn(node: NodeId, reason: Rejection, described: &str) {
    let message = format!("what was spawned is taken away again: {described}");
    let is_forbidden = matches!(
        reason,
        Rejection::RoleMissing { .. } | Rejection::ServerOnly(_)
    );
    let spawner = with_state(|state| state.spawner_of(node).filter(|_| is_forbidden));
    let Some(spawner) = spawner else {
        report::error_at(node, &message);
        return;
    };
    let id = spawner.bind().id();
    let is_first = |state: &mut SessionState| state.reported.forbidden_spawner(id);
    if with_state(is_first) {
        report::error(&spawner, &message);
    }
}

/// The answer was lost with the connection, but the state after it is known: keeps what it confirms.
pub(super) fn unknown(session: &Gd<SyncedSession>, seq: ClientSeq) {
    for change in with_state(|state| state.resolve(seq)) {
        let (is_confirmed, is_granted) = with_state(|state| {
            let node = state.replicated.get(change.node());
            node.map_or((false, false), |node| {
                (node.is_confirmed(), state.connection.is_mine(node.owner()))
            })
        });
        match change {
            OptimisticChange::Spawn(_) | OptimisticChange::Declare(_) if is_confirmed => {}
            OptimisticChange::Ownership(_) if is_granted => {}
            change => revert(&change, seq),
        }
    }
    session.signals().mutation_rejected().emit(
        seq.0.cast_signed(),
        "unknown",
        "it was decided while the connection was lost, and nobody can say how: look at what is there",
    );
}

fn declare_rejected(node: NodeId, reason: Rejection) {
    match reason {
        Rejection::NodeExists(_) => {}
        // A guest has declared it with other settings, and despawned it before the host opened it.
        Rejection::NodeDespawned(_) if with_state(|state| is_wrongly_despawned(state, node)) => {
            with_state(|state| {
                state.forget(&[node]);
                state.waiting.unbound.insert(node);
                state.propose_end(&[node]);
            });
        }
        // It was despawned before this player joined.
        Rejection::NodeDespawned(_) => _ = despawn(node),
        // It is not declared again in this session: it would be rejected again.
        reason => {
            with_state(|state| state.forget(&[node]));
            let message = format!(
                "the session does not take the node: {}",
                describe(reason, &[])
            );
            report::error_at(node, &message);
        }
    }
}

/// Whether this player hosts, and has not seen the despawn of a node that only the host may
/// despawn.
fn is_wrongly_despawned(state: &SessionState, id: NodeId) -> bool {
    let node = state.scene.get(id);
    node.is_some_and(|node| !node.config.policy.players_can_despawn)
        && state.connection.is_hosting()
        && !state.waiting.away.contains_key(&id)
}

/// Reverts a change of a rejected proposal.
fn revert(change: &OptimisticChange, seq: ClientSeq) {
    match *change {
        OptimisticChange::Property(at)
        | OptimisticChange::Settle(at)
        | OptimisticChange::EffectEnd(at) => {
            if let Some(write) = with_state(|state| state.write_rejected(at, seq)) {
                let read_back = set_confirmed(&write, at);
                with_state(|state| state.read_back(read_back));
            }
        }
        OptimisticChange::Spawn(node) | OptimisticChange::Declare(node) => _ = despawn(node),
        OptimisticChange::Reparent(node) => show_parent(node),
        OptimisticChange::Ownership(node) => ownership_denied(node),
        OptimisticChange::Despawn(node) | OptimisticChange::FreedBelow(node) => restore(node),
        OptimisticChange::Rest(node) => with_state(|state| {
            let node = state.scene.get_mut(node);
            if let Some(body) = node.and_then(SceneNode::body_mut) {
                body.rest_refused();
            }
        }),
        OptimisticChange::EndScene(node) => with_state(|state| {
            state.waiting.ending.remove(&node);
            state.waiting.unbound.insert(node);
        }),
        OptimisticChange::Call(_)
        | OptimisticChange::AuthorityCall(..)
        | OptimisticChange::Step(_)
        | OptimisticChange::GiveAway(_)
        | OptimisticChange::Simulate(..) => {}
    }
}

/// Who does not listen to the signal does not see why a node cannot be moved.
fn warn_of_denial(id: NodeId, node: &Gd<SyncedNode>, owner: PlayerId) {
    let is_heard = !node
        .get_signal_connection_list("ownership_denied")
        .is_empty();
    let is_first = |state: &mut SessionState| {
        !state.grabs.are_used() && state.reported.node_error(id, NodeError::DeniedRequest)
    };
    if !is_heard && with_state(is_first) {
        let message = format!(
            "request_ownership() was denied: {owner} owns it. To let players take it from each other, set ownership_transfer to Always"
        );
        report::warning(node, &message);
    }
}

fn ownership_denied(id: NodeId) {
    let owner = with_state(|state| {
        let me = state.connection.me();
        let owner = state.replicated.get(id)?.owner();
        state.scene.recheck(id);
        let node = state.scene.get_mut(id)?;
        node.apply_authority(me);
        if let Some(binding) = node.binding_mut() {
            binding.has_just_lost = true;
        }
        Some(owner)
    });
    reset_live(id);
    let node = with_state(|state| state.synced_node(id));
    if let Some((node, owner)) = node.zip(owner) {
        warn_of_denial(id, &node, owner);
        node.signals().ownership_denied().emit(i64::from(owner.0));
    }
    // What has let go of the body here was told to by that signal. It would fall until its owner moves it.
    with_state(|state| {
        let me = state.connection.me();
        if let Some(node) = state.scene.get_mut(id) {
            node.body_let_go(me);
        }
    });
}
