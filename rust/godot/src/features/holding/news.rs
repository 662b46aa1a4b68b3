//! Keeps attachments and journeys up to date with the session.

use godot::prelude::*;
use synced_client::event::MethodCall;
use synced_protocol::{
    id::{ClientSeq, NodeId, PlayerId},
    value::Value,
};
use synced_scene::Answer;

use super::{
    state::{HoldingState, pull},
    travel::leaving,
};
use crate::state::{AuthoredStage, News, OptimisticChange, SceneNode, SessionState};

/// The method of the calls that report the action of a held node.
pub(crate) const ACTION: &str = "_synced_action";

pub(crate) fn hear(state: &mut SessionState, news: News<'_>) {
    let attachments = state.features.attachments_mut();
    match news {
        News::Registered(id) => attachments.activate(id),
        News::Bound(id)
            if state.scene.get(id).is_some_and(SceneNode::is_attachable)
                && let Some(node) = state.replicated.get(id) =>
        {
            attachments.bound(id, !node.is_confirmed(), &state.replicated);
        }
        News::Renamed(former, id) => {
            attachments.rename(former, id);
            state.features.holder_changes().rename(former, id);
            state.features.travelers_mut().rename(former, id);
        }
        News::PoseConfirmed(id) if let Some(mounted) = attachments.mounted_mut(id) => {
            mounted.has_final_pose = true;
        }
        News::AttachmentChanged => pull(state),
        News::Despawning(id, seq) if let Some(machine) = attachments.get_mut(id) => {
            machine.despawning(seq)
        }
        News::Decided(seq, answer, changes) => decide(state, seq, answer, changes),
        News::Reporting => leaving::depart(state),
        News::PlayerRestarted(player) => attachments.holder_restarted(player),
        _ => {}
    }
}

fn decide(state: &mut SessionState, seq: ClientSeq, answer: Answer, changes: &[OptimisticChange]) {
    pull(state);
    let me = state.connection.me();
    for change in changes {
        let journey = state.features.travelers().journey(change.node());
        let id = journey.map_or(change.node(), |journey| journey.id);
        if let Some(machine) = state.features.attachments_mut().get_mut(id) {
            let owner = state.replicated.get(id).map(|node| node.owner());
            let verdict = match answer {
                Answer::Confirmed => Ok(()),
                Answer::Unknown if machine.logged_hand(me).is_some() => Ok(()),
                _ => Err(owner
                    .filter(|owner| *owner != me)
                    .unwrap_or(PlayerId::SERVER)),
            };
            machine.resolve(seq, verdict);
        }
    }
}

/// Returns `false` unless the call reports an action.
pub(crate) fn take_action(state: &mut SessionState, call: &MethodCall) -> bool {
    let is_action = call.method == ACTION;
    if is_action
        && let [Value::Bool(is_pressed)] = call.arguments[..]
        && let Some(held) = state
            .replicated
            .get(call.node)
            .and_then(|node| node.attachment())
        && held.hand_of(call.caller).is_some()
    {
        state
            .features
            .attachments_mut()
            .add_action(call.node, is_pressed);
    }
    is_action
}

/// Returns the nodes that the caller must free.
pub(crate) fn end_session(state: &mut SessionState, has_lost_host: bool) -> Vec<Gd<Node>> {
    let is_implicit = state.connection.is_implicit();
    if is_implicit {
        leaving::await_next_hands(state);
    }
    let keeps_scene =
        is_implicit || has_lost_host || state.authored.stage() == AuthoredStage::Orphaned;
    state
        .features
        .attachments_mut()
        .end_session(state.connection.me(), keeps_scene);
    state.features.travelers_mut().end_session()
}

/// Whether a node is a tracker, or moves with one as a descendant or an attachment.
pub(crate) fn follows_tracker(state: &SessionState, id: NodeId) -> bool {
    let holders = state.features.attachments().chain(id, &state.replicated);
    let holders = holders.map(|(_, held)| held.mount.holder.anchor);
    std::iter::once(id)
        .chain(holders)
        .flat_map(|link| state.replicated.ancestry(link))
        .any(|node| {
            state
                .scene
                .get(node.spawn().node)
                .and_then(SceneNode::tracker)
                .is_some()
        })
}

/// Whether a node is in another player's hand that has no place.
pub(crate) fn is_stowed(state: &SessionState, id: NodeId) -> bool {
    let mut holders = state.features.attachments().chain(id, &state.replicated);
    holders.any(|(_, held)| {
        !held.mount.has_frame()
            && !held.mount.is_loose()
            && held.mount.player != state.connection.me()
    })
}
