//! Applies what happens to the session itself: joining, leaving, other players and the leader.

use godot::prelude::*;
use synced_client::event::{EndReason, Joined};
use synced_protocol::{
    id::{PlayerId, ServerId},
    link::{CloseCode, CloseReason},
    message::{PlayerEntry, Refusal, TokenFault},
};

use crate::{
    classes::session::{SyncedSession, with_state},
    scene::{
        binding::{self, BindingTime},
        instantiate,
    },
};

pub(super) fn joined(session: &Gd<SyncedSession>, joined: &Joined) {
    with_state(|state| {
        state.connection.joined(joined);
        state.replicated.set_log_index(joined.log_index);
        let unbound = state
            .scene
            .iter()
            .filter(|(_, node)| node.binding().is_none());
        state.waiting.unbound.extend(unbound.map(|(id, _)| id));
        for node in state.scene.iter_mut() {
            node.apply_authority(joined.player);
        }
    });
    binding::run(BindingTime::BetweenCommits);
    if joined.resumed {
        session.signals().session_resumed().emit();
    } else {
        show_joined(session);
    }
}

/// Tells the scripts of a scene that this player is in a session, once.
pub(crate) fn show_joined(session: &Gd<SyncedSession>) {
    let tree = instantiate::tree_root().and_then(|root| root.get_tree_or_null());
    let scene = tree.and_then(|tree| tree.get_current_scene());
    let scene = scene.map(|scene| scene.instance_id());
    let joined = with_state(|state| state.connection.joined_in(scene));
    if let Some(player) = joined {
        session.signals().session_joined().emit(i64::from(player.0));
    }
}

/// The first server is part of the join. Only later ones are signalled.
pub(super) fn server_changed(session: &Gd<SyncedSession>, server: ServerId) {
    let is_change = with_state(|state| {
        let before = state.roster.set_server(server);
        state.connection.is_joined() && before != server
    });
    if is_change {
        session.signals().server_changed().emit(i64::from(server.0));
    }
}

pub(super) fn changes_skipped(session: &Gd<SyncedSession>) {
    if session
        .get_signal_connection_list("changes_skipped")
        .is_empty()
    {
        godot_warn!(
            "SyncedSession: more has happened while this player was away than the server keeps. Nodes and properties are up to date, but calls of that time are missed. Connect changes_skipped if the game has to know"
        );
    }
    session.signals().changes_skipped().emit();
}

pub(super) fn reconnecting(session: &Gd<SyncedSession>, attempt: u32, reason: &CloseReason) {
    with_state(|state| state.connection.set_fault(close_code(reason)));
    if with_state(|state| state.connection.reconnecting()) {
        session
            .signals()
            .session_lost()
            .emit(&GString::from(&reason.to_string()));
    } else {
        godot_print!("SyncedSession: try {attempt} failed, trying again: {reason}");
    }
}

pub(super) fn ended(session: &Gd<SyncedSession>, reason: &EndReason) {
    let (unanswered, roots) = with_state(|state| (state.proposals.take_all(), state.end_session()));
    for mut root in roots {
        if root.is_instance_valid() {
            root.queue_free();
        }
    }
    for seq in unanswered {
        session.signals().mutation_rejected().emit(
            seq.0.cast_signed(),
            "session_ended",
            "the session ended before it was decided",
        );
    }
    with_state(|state| state.connection.set_fault(end_code(reason)));
    match reason {
        EndReason::Left => session.signals().session_left().emit(),
        reason => {
            let reason = describe(reason);
            if session
                .get_signal_connection_list("session_failed")
                .is_empty()
            {
                godot_warn!(
                    "SyncedSession: there is no session: {reason}. Connect session_failed to tell the player"
                );
            }
            let reason = GString::from(&reason);
            session.signals().session_failed().emit(&reason);
        }
    }
}

pub(super) fn player_joined(session: &Gd<SyncedSession>, player: PlayerEntry) {
    let (id, name) = (player.player, GString::from(&player.name));
    if with_state(|state| state.roster.add_player(player)) {
        session
            .signals()
            .player_joined()
            .emit(i64::from(id.0), &name);
    }
}

pub(super) fn player_left(session: &Gd<SyncedSession>, player: PlayerId) {
    with_state(|state| {
        state.roster.remove_player(player);
        state.clock.remove_player(player);
        state.simulators.remove(player);
    });
    session.signals().player_left().emit(i64::from(player.0));
}

/// What `SyncedSession.get_fault()` returns for the end of a session.
const fn end_code(reason: &EndReason) -> &'static str {
    match reason {
        EndReason::Left => "",
        EndReason::Refused(Refusal::Full { .. } | Refusal::NetworkFull) => "full",
        EndReason::Refused(Refusal::NameTooLong) => "name_too_long",
        EndReason::Refused(Refusal::Game { .. } | Refusal::ProtocolVersion { .. }) => {
            "other_version"
        }
        EndReason::Refused(Refusal::Token(fault)) => token_code(*fault),
        EndReason::Refused(Refusal::Removed { minutes: 0, .. }) => "kicked",
        EndReason::Refused(Refusal::Removed { .. }) => "banned",
        EndReason::Closed(reason) => close_code(reason),
        EndReason::Expired => "expired",
    }
}

const fn token_code(fault: TokenFault) -> &'static str {
    match fault {
        TokenFault::Missing => "token_missing",
        TokenFault::Expired => "token_expired",
        TokenFault::TooEarly => "token_too_early",
        TokenFault::OtherSession => "token_other_session",
        TokenFault::UnknownKey => "token_unknown_key",
        TokenFault::Invalid => "token_invalid",
    }
}

/// The same for a lost connection.
const fn close_code(reason: &CloseReason) -> &'static str {
    match reason {
        CloseReason::ByPeer(CloseCode::HostLeft) => "host_left",
        CloseReason::ByPeer(CloseCode::ServerStopping) => "server_stopping",
        CloseReason::ByPeer(CloseCode::Superseded) => "superseded",
        CloseReason::ByPeer(CloseCode::Flooding | CloseCode::TooSlow | CloseCode::Malformed) => {
            "kicked"
        }
        CloseReason::TimedOut => "timed_out",
        CloseReason::Unreachable(_) => "unreachable",
        CloseReason::Untrusted(_) => "untrusted",
        CloseReason::ByPeer(_) | CloseReason::ByUs(_) | CloseReason::Broken(_) => "failed",
    }
}

fn describe(reason: &EndReason) -> String {
    match reason {
        EndReason::Left => "the player left".to_owned(),
        EndReason::Refused(refusal) => format!("refused: {refusal}"),
        EndReason::Closed(reason) => reason.to_string(),
        EndReason::Expired => {
            "the session could not be resumed: this player was away too long".to_owned()
        }
    }
}
