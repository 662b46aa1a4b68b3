//! Applies confirmations and rejections of this player's proposals.

use godot::prelude::*;

use synced_client::player_data::SaveFault;
use synced_physics::{BodyEvent, Mover};
use synced_protocol::{
    id::{ClientSeq, NodeId},
    mutation::Rejection,
    value::Value,
};
use synced_scene::{Answer, LifeEvent, is_of_ended_round};
use synced_transport::clock;

use super::{
    fault::{self, rejection_code},
    nodes::reset_live,
    rejections::{self, Rejected},
    rpc_call,
};
use crate::{
    engine::error_log,
    scene::{audience, confirm, confirmed_write::show_confirmed, levels, player_data, report},
    state::{
        Label, OptimisticChange, Pending, PropertyKey, SceneNode, ScriptAnswer, SessionHandle,
    },
};

pub(super) fn confirmed(session: &SessionHandle, seq: ClientSeq) {
    let pending = session.with(|state| state.resolve(seq, Answer::Confirmed));
    if let Some(pending) = &pending {
        apply_confirmation(session, seq, pending);
    }
    if pending.as_ref().is_some_and(Pending::is_automatic) {
        return;
    }
    session.with(|state| {
        let (me, data) = (state.connection.me(), &mut state.player_data);
        let mut changes = pending.iter().flat_map(|pending| &pending.changes);
        let is_only_data = changes.all(|change| data.is_mirror_of(me, change.node()));
        data.hold_confirmation(seq, is_only_data);
    });
    emit_due(session);
}

/// Emits `mutation_rejected`, after the answers that precede it.
pub(super) fn emit_rejection(
    session: &SessionHandle,
    seq: ClientSeq,
    code: &'static str,
    message: &str,
) {
    session.with(|state| {
        state
            .player_data
            .hold_rejection(seq, code, message.to_owned())
    });
    emit_due(session);
}

/// Emits the answers that no longer wait for the device's disk.
pub(crate) fn emit_due(session: &SessionHandle) {
    while let Some(answer) = session.with(|state| state.player_data.next_answer()) {
        let (seq, code, message) = match answer {
            ScriptAnswer::Confirmed { seq, is_saved } => {
                if is_saved {
                    session.emit("transaction_decided", vslice![seq.0.cast_signed()]);
                }
                session.emit("mutation_confirmed", vslice![seq.0.cast_signed()]);
                continue;
            }
            ScriptAnswer::Rejected { seq, code, message } => (seq, code, message),
            ScriptAnswer::Unsaved {
                seq,
                fault,
                is_only_data,
            } => {
                let (code, message) = report_unsaved(session, &fault, is_only_data);
                (seq, code, message)
            }
        };
        session.emit(
            "mutation_rejected",
            vslice![seq.0.cast_signed(), code, message],
        );
    }
}

/// Returns the code and the message for a transaction that the room has applied and the device has
/// not. Prints them unless a script handles them.
fn report_unsaved(
    session: &SessionHandle,
    fault: &SaveFault,
    is_only_data: bool,
) -> (&'static str, String) {
    let (mut code, mut message) = player_data::describe_unsaved(fault);
    if !is_only_data {
        // Any other code would promise that nothing has happened.
        code = player_data::NOT_SAVED;
        message = format!("only the changes to the room were applied: {message}");
    }
    if !session.is_handled("mutation_rejected") {
        let text = format!("the player's data was not saved ({code}): {message}");
        error_log::error("SyncedTransaction.commit", &text);
    }
    (code, message)
}

fn apply_confirmation(session: &SessionHandle, seq: ClientSeq, pending: &Pending) {
    match (&pending.label, &pending.changes[..]) {
        (Label::PlayerData, _) => answer_player_data(session, seq, Ok(())),
        (
            Label::Call {
                method,
                needs_authority: true,
            },
            [call],
        ) => {
            rpc_call::check_delivered(session, call.node(), &StringName::from(&**method));
        }
        _ => {}
    }
    for change in &pending.changes {
        match *change {
            OptimisticChange::Property(at) | OptimisticChange::EffectEnd(at) => {
                show_confirmed(session, at, |state| {
                    confirm::own_write_decided(state, at, seq)
                });
            }
            OptimisticChange::Visibility(node) => {
                session.with(|state| audience::reconcile(state, node))
            }
            _ => _ = session.report(LifeEvent::Answered(change, Answer::Confirmed)),
        }
    }
}

fn answer_player_data(session: &SessionHandle, seq: ClientSeq, answer: Result<(), Rejection>) {
    session.with(|state| state.player_data.on_answer(clock::now(), seq, answer));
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
    in_other_room: impl FnOnce(&Pending) -> Option<String>,
) {
    let Some(pending) = &session.with(|state| state.resolve(seq, Answer::Rejected(reason))) else {
        return;
    };
    if pending.label == Label::PlayerData {
        return answer_player_data(session, seq, Err(reason));
    }
    session.with(|state| state.player_data.untrack(seq));
    let changes = &pending.changes[..];
    for change in changes {
        if let OptimisticChange::Grab(node) = *change {
            session.hooks().grab_rejected(session, node);
        }
    }
    if pending.is_automatic() {
        return automatic_rejected(session, seq, pending, reason);
    }
    if let Rejection::Conflict { node, property, .. } = reason
        && !undo_writes(session, pending, PropertyKey { node, property }, seq)
    {
        return;
    }
    let code = rejection_code(reason);
    let is_meant = |change: &&OptimisticChange| !matches!(change, OptimisticChange::FreedBelow(_));
    let meant = changes.iter().filter(is_meant);
    let mut nodes: Vec<_> = meant.map(OptimisticChange::node).collect();
    nodes.dedup();
    let in_other_room = in_other_room(pending).or_else(|| player_data::explain(reason));
    let is_here = in_other_room.is_none();
    let described = in_other_room
        .or_else(|| session.with(|state| rejections::failed_guard(state, pending, reason)))
        .or_else(|| session.with(|state| rejections::conflict(state, reason)))
        .unwrap_or_else(|| describe(session, reason, &nodes));
    let described = with_data_properties(described, pending, reason);
    let message = GString::from(&described);
    report::rejection(session, nodes.first().copied(), code, |_| described.clone());
    let is_spawn = matches!(*changes, [OptimisticChange::Spawn(_)]);
    if !(is_spawn && session.with(|state| is_of_ended_round(state, reason))) {
        let described = &described;
        rejections::print(
            session,
            Rejected {
                pending,
                reason,
                described,
                is_here,
            },
        );
    }
    for change in changes {
        revert(session, change, seq, Answer::Rejected(reason));
    }
    for id in nodes {
        if let Some(node) = session.with(|state| state.synced_node(id)) {
            node.emit("write_rejected", &[code.to_variant(), message.to_variant()]);
        }
    }
    emit_rejection(session, seq, code, &described);
}

/// Undoes the pending writes to a property that has had a conflict, so that the script's next write
/// builds on the confirmed value. Returns `false` if the game has been told of this one already.
fn undo_writes(
    session: &SessionHandle,
    pending: &Pending,
    at: PropertyKey,
    seq: ClientSeq,
) -> bool {
    if !pending.changes.contains(&OptimisticChange::Property(at)) {
        return true;
    }
    let undone_until = session.with(|state| Some(state.scene.property(at)?.basis().undone_until));
    if Some(seq) <= undone_until {
        return pending.changes.len() > 1;
    }
    show_confirmed(session, at, |state| {
        state.scene.property_mut(at)?.undo_pending()
    });
    true
}

/// Reverts a proposal that the extension has made on its own.
fn automatic_rejected(
    session: &SessionHandle,
    seq: ClientSeq,
    pending: &Pending,
    reason: Rejection,
) {
    let changes = &pending.changes[..];
    if let [OptimisticChange::Grab(node)] = *changes {
        let described = &describe(session, reason, &[node]);
        rejections::print(
            session,
            Rejected {
                pending,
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
        .for_each(|change| revert(session, change, seq, Answer::Rejected(reason)));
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
pub(crate) fn describe(session: &SessionHandle, reason: Rejection, nodes: &[NodeId]) -> String {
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
fn with_data_properties(text: String, pending: &Pending, reason: Rejection) -> String {
    let blamed = rejections::blamed(reason);
    let steps = pending
        .transaction()
        .into_iter()
        .flat_map(|label| &label.data);
    let steps = steps.filter(|step| blamed.is_none_or(|id| id == step.mirror));
    let mut names = Vec::from_iter(steps.map(|step| format!("\"{}\"", step.property)));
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
    let pending = session
        .with(|state| state.resolve(seq, Answer::Unknown))
        .unwrap_or_default();
    // The request is repeated unless its mirror has arrived.
    if pending.label == Label::PlayerData {
        return answer_player_data(session, seq, Err(Rejection::TooMany));
    }
    rejections::print_unknown(session, &pending);
    for change in pending.changes {
        let is_granted = session.with(|state| {
            state
                .replicated
                .is_owned_by(change.node(), state.connection.me())
        });
        match change {
            OptimisticChange::Ownership(_) | OptimisticChange::Grab(_) if is_granted => {}
            change => revert(session, &change, seq, Answer::Unknown),
        }
    }
    let message = "the result was lost with the connection. Check the current state to see \
                   whether the change was applied";
    emit_rejection(session, seq, "unknown", message);
}

/// Reverts a change of a rejected proposal.
fn revert(session: &SessionHandle, change: &OptimisticChange, seq: ClientSeq, answer: Answer) {
    match *change {
        OptimisticChange::Property(at)
        | OptimisticChange::Settle(at)
        | OptimisticChange::EffectEnd(at) => {
            show_confirmed(session, at, |state| confirm::write_rejected(state, at, seq));
        }
        OptimisticChange::Ownership(node) => ownership_denied(session, node, true),
        OptimisticChange::Grab(node) => ownership_denied(session, node, false),
        OptimisticChange::Rest(node) => session.with(|state| {
            let node = state.scene.get_mut(node);
            if let Some(body) = node.and_then(SceneNode::body_mut) {
                body.handle(BodyEvent::RestRefused);
            }
        }),
        OptimisticChange::Visibility(node) => {
            session.with(|state| audience::reconcile(state, node))
        }
        _ => _ = session.report(LifeEvent::Answered(change, answer)),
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
