//! Applies changes of the host role. Authority moves at the change's position in the log, and
//! `host_changed` is emitted when the whole commit has been applied.

use godot::prelude::*;
use synced_protocol::{
    id::{NodeId, PlayerId},
    message::PlayerEntry,
};

use super::nodes;
use crate::{
    scene::confirm,
    state::{SessionHandle, SessionState},
};

pub(super) fn changed(session: &SessionHandle, host: PlayerId) {
    hand_over(session, |state| _ = state.roster.set_host(host));
}

/// Handles a player whose game has restarted. Its roles and rights may differ from before.
pub(super) fn player_returned(session: &SessionHandle, player: PlayerEntry) {
    let (id, is_listed) = (player.player, !player.is_game_server());
    session.with(|state| {
        let mut peer = state.peer();
        peer.forget(id);
        peer.greet(id);
    });
    let update = |state: &mut SessionState| _ = state.roster.add_player(player);
    if session.with(|state| state.roster.host() == id) {
        hand_over(session, update);
    } else {
        session.with(update);
    }
    if is_listed {
        session.emit("player_returned", &[i64::from(id.0).to_variant()]);
    }
}

/// Emits `host_changed` for a new host. The first host is announced after `session_joined`.
pub(super) fn announce_if_new(session: &SessionHandle) {
    let is_due = |state: &mut SessionState| {
        state.roster.has_new_host() && !state.waiting.outdated().is_join_postponed()
    };
    if session.with(is_due) {
        announce(session);
    }
}

/// Emits `host_changed`, unless this player is not in a session.
pub(super) fn announce(session: &SessionHandle) {
    let host = session.with(|state| {
        let is_joined = state.connection.is_joined_explicitly();
        is_joined.then(|| state.roster.announce_host())
    });
    if let Some(host) = host {
        session.emit("host_changed", &[i64::from(host.0).to_variant()]);
    }
}

/// Changes the roster, and restarts the streams of unowned nodes from their confirmed values. The
/// leader has just confirmed the previous host's last values.
fn hand_over(session: &SessionHandle, change: impl FnOnce(&mut SessionState)) {
    let restarted = session.with(|state| {
        let before = state.roster.acting_host();
        change(state);
        if [before, state.roster.acting_host()] == [PlayerId::SERVER; 2] {
            return Vec::new();
        }
        update_authority(state, before)
    });
    for id in restarted {
        // An unowned node has no last streamed value to show.
        session.with(|state| confirm::change_owner(state, id, PlayerId::SERVER));
        nodes::reset_live(session, id);
    }
}

/// Updates this player's rights. Returns the unowned nodes that the host streams.
fn update_authority(state: &mut SessionState, before: PlayerId) -> Vec<NodeId> {
    let me = state.connection.me();
    let mut streamed = Vec::new();
    for (id, replicated) in state.replicated.iter() {
        let Some(node) = state.scene.get_mut(id) else {
            continue;
        };
        node.set_governed(state.roster.rights(me).governs(replicated.spawn().policy));
        if replicated.owner() != PlayerId::SERVER || node.is_held_by(me) {
            continue;
        }
        streamed.extend(node.follows_host().then_some(id));
        if let Some(binding) = node.binding_mut().filter(|_| before == me) {
            binding.mark_lost();
        }
    }
    state.scene.all_changed();
    streamed.sort_unstable();
    streamed
}
