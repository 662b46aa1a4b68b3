//! Applies confirmations and rejections of this player's proposals.

use godot::prelude::*;

use synced_physics::{BodyEvent, Mover};
use synced_protocol::{
    id::{ClientSeq, NodeId},
    mutation::Rejection,
    value::Value,
};
use synced_transport::clock;

use super::{
    fault::{self, rejection_code},
    nodes::{despawn, discard, leave, reset_live, restore, show_parent},
    rejections::{self, Rejected},
    rpc_call,
    view::withheld,
};
use crate::{
    scene::{
        audience, confirm, confirmed_write::show_confirmed, ending, host_check, levels,
        player_data, report, view,
    },
    state::{OptimisticChange, PropertyKey, SceneNode, SessionHandle, SessionState},
};

pub(super) fn confirmed(session: &SessionHandle, seq: ClientSeq) {
    let changes = session.with(|state| state.resolve(seq));
    for change in &changes {
        match *change {
            OptimisticChange::Property(at) | OptimisticChange::EffectEnd(at) => {
                show_confirmed(session, at, |state| {
                    confirm::own_write_decided(state, at, seq)
                });
            }
            // The node may have been moved back temporarily, so that another reparent could be
            // applied.
            OptimisticChange::Reparent(node) => show_parent(session, node),
            OptimisticChange::EndRound(_, ref nodes) => {
                session.with(|state| levels::show_survivors(state, nodes))
            }
            OptimisticChange::PlayerData => answer_player_data(session, seq, Ok(())),
            OptimisticChange::FreedBelow(node) => restore(session, node),
            OptimisticChange::Spawn(node) | OptimisticChange::Declare(node) => {
                hide_withheld(session, node)
            }
            OptimisticChange::Visibility(node) => {
                session.with(|state| audience::reconcile(state, node))
            }
            OptimisticChange::AuthorityCall(node, ref method) => {
                rpc_call::check_delivered(session, node, method)
            }
            _ => {}
        }
    }
    if !changes.is_empty() && changes.iter().all(OptimisticChange::is_automatic) {
        return;
    }
    session.emit("mutation_confirmed", &[seq.0.cast_signed().to_variant()]);
}

fn answer_player_data(session: &SessionHandle, seq: ClientSeq, answer: Result<(), Rejection>) {
    session.with(|state| state.player_data.on_answer(clock::now(), seq, answer));
}

/// Takes the nodes of a decided spawn or declaration out of the view, unless they have arrived.
fn hide_withheld(session: &SessionHandle, top: NodeId) {
    for id in session.with(|state| withheld(state, top)) {
        leave(session, id);
    }
}

/// Shows the value that the local mods predict, which differs from the proposed value.
pub(super) fn predicted(session: &SessionHandle, seq: ClientSeq, at: PropertyKey, value: &Value) {
    show_confirmed(session, at, |state| {
        confirm::predicted(state, seq, at, value)
    });
}

/// `in_other_room` returns the message if the reason is that of another room.
pub(super) fn rejected(
    session: &SessionHandle,
    seq: ClientSeq,
    reason: Rejection,
    in_other_room: impl FnOnce(&[OptimisticChange]) -> Option<String>,
) {
    let changes = session.with(|state| state.resolve(seq));
    if changes == [OptimisticChange::PlayerData] {
        return answer_player_data(session, seq, Err(reason));
    }
    // Another player declared this scene node first. The game does not need to be notified.
    if let [OptimisticChange::Declare(node)] = changes.as_slice() {
        declare_rejected(session, *node, reason);
        return;
    }
    if changes.iter().all(OptimisticChange::is_automatic) {
        return automatic_rejected(session, seq, &changes, reason);
    }
    let code = rejection_code(reason);
    let is_meant = |change: &&OptimisticChange| !matches!(change, OptimisticChange::FreedBelow(_));
    let meant = changes.iter().filter(is_meant);
    let mut nodes: Vec<_> = meant.map(OptimisticChange::node).collect();
    nodes.dedup();
    let in_other_room = in_other_room(&changes).or_else(|| player_data::explain(reason));
    let is_here = in_other_room.is_none();
    let described = in_other_room
        .or_else(|| session.with(|state| rejections::failed_guard(state, &changes, reason)))
        .unwrap_or_else(|| describe(session, reason, &nodes));
    let described = with_data_properties(described, &changes, reason);
    let message = GString::from(&described);
    report::rejection(session, nodes.first().copied(), code, |_| described.clone());
    let is_spawn = matches!(*changes, [OptimisticChange::Spawn(_)]);
    if !(is_spawn && session.with(|state| is_of_ended_round(state, reason))) {
        let (changes, described) = (&changes, &described);
        rejections::print(
            session,
            Rejected {
                changes,
                reason,
                described,
                is_here,
            },
        );
    }
    for change in &changes {
        revert(session, change, seq);
    }
    for id in nodes {
        if let Some(node) = session.with(|state| state.synced_node(id)) {
            node.emit("write_rejected", &[code.to_variant(), message.to_variant()]);
        }
    }
    session.emit(
        "mutation_rejected",
        &[
            seq.0.cast_signed().to_variant(),
            code.to_variant(),
            message.to_variant(),
        ],
    );
}

/// Reverts a proposal that the extension has made on its own.
fn automatic_rejected(
    session: &SessionHandle,
    seq: ClientSeq,
    changes: &[OptimisticChange],
    reason: Rejection,
) {
    if let [OptimisticChange::Grab(node) | OptimisticChange::Attachment(node)] = *changes {
        session.with(|state| state.attachments.refuse(node));
    }
    if let [OptimisticChange::Grab(node)] = *changes {
        let described = &describe(session, reason, &[node]);
        rejections::print(
            session,
            Rejected {
                changes,
                reason,
                described,
                is_here: true,
            },
        );
        report::rejection(session, Some(node), rejection_code(reason), |_| {
            described.clone()
        });
    }
    changes
        .iter()
        .for_each(|change| revert(session, change, seq));
    if let [OptimisticChange::EndRound(level, _)] = *changes
        && let Some(file) = session.with(|state| state.roots.file_of(level))
    {
        session.with(|state| state.levels.end_refused(level));
        let advice = format!("was not restarted: {}", describe(session, reason, &[]));
        levels::fail(session, &file, "restart_refused", &advice);
    }
}

/// Formats a rejection with node paths instead of ids. `nodes` are the nodes in the proposal; their
/// spawners' ids are replaced too.
fn describe(session: &SessionHandle, reason: Rejection, nodes: &[NodeId]) -> String {
    let text = nodes.iter().fold(fault::cause(reason), |text, node| {
        let spawner = session.with(|state| state.spawner_of(*node));
        let id = spawner.as_ref().and_then(|spawner| spawner.class().id());
        match spawner.zip(id) {
            Some((spawner, id)) => {
                let path = report::path(&spawner);
                text.replace(&id.spawner.to_string(), &path)
            }
            None => text,
        }
    });
    report::with_paths(session, &text)
}

/// Adds the properties of players' data that may have caused a rejection. The server names none.
fn with_data_properties(text: String, changes: &[OptimisticChange], reason: Rejection) -> String {
    let blamed = rejections::blamed(reason);
    let names = changes.iter().filter_map(|change| match change {
        OptimisticChange::DataStep(label) if blamed.is_none_or(|id| id == label.mirror) => {
            Some(format!("\"{}\"", label.property))
        }
        _ => None,
    });
    let mut names: Vec<_> = names.collect();
    names.dedup();
    // A mod's reason is meant for the player.
    if names.is_empty() || matches!(reason, Rejection::AgainstRules(_)) {
        return text;
    }
    format!("{text} (player data: {})", names.join(", "))
}

/// Handles a proposal whose result was lost with the connection. Keeps the changes that the current
/// state confirms, and reverts the others.
pub(super) fn unknown(session: &SessionHandle, seq: ClientSeq) {
    let changes = session.with(|state| state.resolve(seq));
    rejections::print_unknown(session, &changes);
    for change in changes {
        let (is_confirmed, is_granted) = session.with(|state| {
            let node = state.replicated.get(change.node());
            node.map_or((false, false), |node| {
                (node.is_confirmed(), state.connection.is_mine(node.owner()))
            })
        });
        match change {
            // The request is repeated unless its mirror has arrived.
            OptimisticChange::PlayerData => {
                return answer_player_data(session, seq, Err(Rejection::TooMany));
            }
            OptimisticChange::Spawn(_) | OptimisticChange::Declare(_) if is_confirmed => {}
            OptimisticChange::Ownership(_) | OptimisticChange::Grab(_) if is_granted => {}
            // The node may be missing only from the view, so it is declared again instead of freed.
            OptimisticChange::Declare(node)
                if session.with(|state| may_be_outside(state, node)) =>
            {
                hide_withheld(session, node);
                session.with(|state| state.view.doubt(node));
            }
            change => revert(session, &change, seq),
        }
    }
    session.emit(
        "mutation_rejected",
        &[
            seq.0.cast_signed().to_variant(),
            "unknown".to_variant(),
            "the result was lost with the connection. Check the current state to see whether the \
             change was applied"
                .to_variant(),
        ],
    );
}

fn may_be_outside(state: &SessionState, id: NodeId) -> bool {
    state.view.is_outside(id)
        || state
            .scene
            .get(id)
            .is_some_and(|node| node.config().may_be_outside())
}

fn declare_rejected(session: &SessionHandle, node: NodeId, reason: Rejection) {
    match reason {
        Rejection::NodeExists(_) => hide_withheld(session, node),
        Rejection::NodeMissing(missing) if missing == node => hide_withheld(session, node),
        // The node is declared again once its parent is in the view.
        Rejection::NodeMissing(_) if session.with(|state| view::is_covered(state, node)) => {
            hide_withheld(session, node);
            session.with(|state| state.view.doubt(node));
        }
        _ if session.with(|state| is_of_ended_round(state, reason)) => session.with(|state| {
            if state
                .replicated
                .get(node)
                .is_none_or(|known| !known.is_confirmed())
            {
                state.end_node(node);
            }
        }),
        // A guest declared the node with different settings, and then despawned it before the host
        // had loaded the node's scene.
        Rejection::NodeDespawned(_) if session.with(|state| is_wrongly_despawned(state, node)) => {
            session.with(|state| {
                state.forget(&[node]);
                state.waiting.queue_binding(node);
                ending::propose_end(state, &[node]);
            });
        }
        // The node was despawned before this player joined.
        Rejection::NodeDespawned(_) => discard(session, node),
        // The node stays under local control until it appears in the recording.
        _ if session.with(|state| state.connection.is_replaying()) => {}
        // Do not declare the node again in this session: it would be rejected again.
        reason => {
            session.with(|state| state.forget(&[node]));
            let message = format!(
                "the server rejected the node: {}",
                describe(session, reason, &[])
            );
            report::error_at(session, node, &message);
        }
    }
}

/// Whether a spawn or a declaration has failed only because its round had ended, with its anchor.
fn is_of_ended_round(state: &SessionState, reason: Rejection) -> bool {
    match reason {
        Rejection::RoundEnded(_) => true,
        Rejection::NodeMissing(anchor) => {
            state.waiting.is_ended(anchor)
                || state.proposals.has(&OptimisticChange::Declare(anchor))
        }
        _ => false,
    }
}

/// Whether the despawn must be undone: only the host may despawn the node, but this player is the
/// host and never saw the despawn.
fn is_wrongly_despawned(state: &SessionState, id: NodeId) -> bool {
    let node = state.scene.get(id);
    node.is_some_and(|node| !node.config().policy.players_can_despawn)
        && state.connection.is_hosting()
        && !state.waiting.is_away(id)
        && !state
            .connection
            .hosted_world()
            .is_some_and(|world| world.despawned.contains(&id))
}

/// Reverts a change of a rejected proposal.
fn revert(session: &SessionHandle, change: &OptimisticChange, seq: ClientSeq) {
    match *change {
        OptimisticChange::Property(at)
        | OptimisticChange::Settle(at)
        | OptimisticChange::EffectEnd(at) => {
            show_confirmed(session, at, |state| confirm::write_rejected(state, at, seq));
        }
        OptimisticChange::Spawn(node) | OptimisticChange::Declare(node) => {
            _ = despawn(session, node)
        }
        OptimisticChange::Reparent(node) => show_parent(session, node),
        OptimisticChange::Ownership(node) => ownership_denied(session, node, true),
        OptimisticChange::Grab(node) => ownership_denied(session, node, false),
        OptimisticChange::Despawn(node) | OptimisticChange::FreedBelow(node) => {
            restore(session, node)
        }
        OptimisticChange::Rest(node) => session.with(|state| {
            let node = state.scene.get_mut(node);
            if let Some(body) = node.and_then(SceneNode::body_mut) {
                body.handle(BodyEvent::RestRefused);
            }
        }),
        OptimisticChange::Reshape(node) => session.with(|state| {
            state.waiting.outdated_mut().decided(node);
            host_check::on_reshape_rejected(state, node);
            state.unbind(node);
        }),
        OptimisticChange::EndScene(node) => session.with(|state| {
            state.waiting.finish_ending(node);
            state.waiting.queue_binding(node);
            state.waiting.queue_instantiation(node);
        }),
        OptimisticChange::EndRound(_, ref nodes) => {
            session.with(|state| levels::show_survivors(state, nodes))
        }
        OptimisticChange::Whereabouts => {
            session.with(|state| state.levels.report_rejected(clock::now()))
        }
        OptimisticChange::Visibility(node) => {
            session.with(|state| audience::reconcile(state, node))
        }
        OptimisticChange::Attachment(_)
        | OptimisticChange::Return(_)
        | OptimisticChange::PlayerData
        | OptimisticChange::Locate
        | OptimisticChange::Anchor(_)
        | OptimisticChange::CatchUp
        | OptimisticChange::Contacts
        | OptimisticChange::Kick
        | OptimisticChange::Call(..)
        | OptimisticChange::DataStep(_)
        | OptimisticChange::AuthorityCall(..)
        | OptimisticChange::Step(_)
        | OptimisticChange::InRoom(_)
        | OptimisticChange::Transaction(_)
        | OptimisticChange::GiveAway(..)
        | OptimisticChange::Simulate(..) => {}
    }
}

fn ownership_denied(session: &SessionHandle, id: NodeId, is_signaled: bool) {
    let owner = session.with(|state| {
        let me = state.connection.me();
        let owner = state.replicated.get(id)?.owner();
        state.scene.recheck(id);
        let node = state.scene.get_mut(id)?;
        node.apply_authority(me);
        if let Some(binding) = node.binding_mut() {
            binding.mark_lost();
        }
        if node.mover(me) != Some(Mover::Me)
            && !node.is_streamed_by(me)
            && let Some(channel) = state.connection.channel()
        {
            channel.forget_live(id);
        }
        Some(owner)
    });
    reset_live(session, id);
    let node = session.with(|state| state.synced_node(id));
    if let Some((node, owner)) = node.zip(owner).filter(|_| is_signaled) {
        node.emit("ownership_denied", &[i64::from(owner.0).to_variant()]);
    }
    // The signal made the holder drop the body. Freeze the body again, or it would fall until its
    // owner moves it.
    session.with(|state| {
        let me = state.connection.me();
        if let Some(node) = state.scene.get_mut(id) {
            node.body_let_go(me);
        }
    });
}
