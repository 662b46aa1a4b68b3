//! Applies session-level events: joining, leaving, player changes and server changes.

use godot::prelude::*;
use synced_client::event::{EndReason, Joined};
use synced_protocol::{
    game_server::EXIT_DISMISSED,
    id::{ClientSeq, PlayerId, ServerId},
    link::{CloseCode, CloseReason},
    message::PlayerEntry,
    time::Micros,
    typed,
    versions::Release,
    whereabouts::Whereabouts,
};
use synced_scene::{LifeEvent, Work};
use synced_transport::clock;

use super::{
    answers,
    fault::{close_code, describe, end_code},
    host_role, messages, players,
    rejoin::Sequel,
};
use crate::{
    engine::{error_log, game_server, hierarchy, room},
    scene::{advice, arrival, authored, binding, levels, player_data, report},
    state::{
        ChangeStage, Chore, EndedSession, LostSession, PeerEnding, SessionHandle, SessionState,
        Urgency,
    },
};

/// How long a player who has changed rooms waits for the ownership of the carried nodes.
const CLAIM_TIME_MAX: Micros = Micros::from_secs(5);

pub(super) fn joined(session: &SessionHandle, joined: &Joined) {
    let unshown: Vec<_> = session.with(|state| {
        let players = state.roster.players().keys().copied();
        players
            .filter(|_| state.connection.is_connecting())
            .collect()
    });
    let silent_host = session.with(|state| players::silent_host(state));
    session.with(|state| {
        state.joined(joined);
        levels::follow_host(state, !joined.resumed);
        levels::take_over(state);
        levels::report(state);
    });
    // The request precedes the declarations, which may be thousands.
    player_data::send(session, Urgency::Now);
    // This frame has used its budget, so a large scene begins in the next one.
    session.report(LifeEvent::Joined {
        deadline: Micros::ZERO,
    });
    binding::show_resolved_references(session);
    session.with(arrival::run);
    for player in unshown {
        show_player(session, player);
    }
    if joined.resumed {
        session.emit("session_resumed", &[]);
        if let Some(host) = silent_host {
            session.emit("player_away_changed", vslice![i64::from(host.0), false]);
        }
    } else {
        finish_join(session);
        // A call must find the data, and must keep its place among the other changes.
        session.with(|state| state.player_data.set_holds_events(true));
    }
}

/// Tells the game that it has joined.
pub(crate) fn finish_join(session: &SessionHandle) {
    if session.with(|state| state.player_data.postpone_join(clock::now()) || state.await_updates())
    {
        return;
    }
    // A handler of `session_joined` must find a carried avatar owned, or it would spawn another.
    let is_postponed = session.with(|state| {
        let change = state.room_requests.change_mut();
        let change = change.filter(|change| change.stage() == ChangeStage::Joining);
        change
            .map(|change| change.set_stage(ChangeStage::Claiming(clock::now() + CLAIM_TIME_MAX)))
            .is_some()
    });
    if is_postponed {
        return;
    }
    let (answer, code) = session.with(|state| {
        (
            state.room_requests.take_entry(),
            room::code(state.connection.room()),
        )
    });
    show_joined(session);
    if let Some(answer) = answer {
        answer.give(code.to_variant());
    }
}

/// Emits `session_joined` and `host_changed`, once per scene.
pub(crate) fn show_joined(session: &SessionHandle) {
    let tree = hierarchy::tree_root().and_then(|root| root.get_tree_or_null());
    let scene = tree.and_then(|tree| tree.get_current_scene());
    let scene = scene.map(|scene| scene.instance_id());
    let joined = session.with(|state| state.connection.joined_in(scene));
    if let Some(player) = joined {
        session.emit("session_joined", &[i64::from(player.0).to_variant()]);
        host_role::announce(session);
    }
}

/// Emits `server_changed`, except for the first server, which is part of joining.
pub(super) fn server_changed(session: &SessionHandle, server: ServerId, release: Release) {
    let is_change = session.with(|state| {
        let before = state.roster.set_server(server, release);
        state.connection.is_joined() && before != server
    });
    if is_change {
        session.emit("server_changed", &[i64::from(server.0).to_variant()]);
    }
}

pub(super) fn changes_skipped(session: &SessionHandle) {
    if !session.is_handled("changes_skipped") {
        error_log::warning(
            "SyncedSession",
            "this client missed changes while it reconnected. Nodes and \
             properties are brought up to date, but the RPCs from that time are lost. Connect \
             changes_skipped to handle this",
        );
    }
    session.emit("changes_skipped", &[]);
}

pub(super) fn reconnecting(session: &SessionHandle, attempt: u32, reason: &CloseReason) {
    session.with(|state| {
        state.connection.set_fault(close_code(reason));
        // After such a silence, the server has given this player's roles to others.
        let was_silent = *reason == CloseReason::TimedOut
            && !(state.roster.is_hosted() || game_server::has_started());
        if was_silent || *reason == CloseReason::ByUs(CloseCode::Suspended) {
            state.connection.fall_asleep();
        }
    });
    if session.with(|state| state.connection.reconnecting()) {
        session.emit(
            "session_lost",
            vslice![close_code(reason), reason.to_string()],
        );
        if let Some(host) = session.with(|state| players::silent_host(state)) {
            session.emit("player_away_changed", vslice![i64::from(host.0), true]);
        }
    } else if attempt.is_power_of_two() && *reason != CloseReason::ByUs(CloseCode::Suspended) {
        godot_print!("SyncedSession: connection attempt {attempt} failed, retrying: {reason}");
    }
}

/// What an ended session leaves behind in the scene.
#[derive(Debug)]
#[must_use]
pub(crate) struct Remains {
    had_joined: bool,
    unanswered: Vec<ClientSeq>,
    work: Work<SessionState>,
}

impl Remains {
    /// Ends the session without running a script. See [`SessionState::end_session`].
    pub(crate) fn of(state: &mut SessionState) -> Self {
        player_data::settle(state, || false);
        Self::with(state, false)
    }

    fn with(state: &mut SessionState, has_lost_host: bool) -> Self {
        let had_joined = state.connection.is_joined_explicitly();
        let unanswered = state.proposals.take_all();
        let roots = state.end_session(has_lost_host);
        state
            .authored
            .chores()
            .extend(roots.into_iter().map(Chore::Free));
        let work = synced_scene::handle(state, LifeEvent::SessionEnded);
        Self {
            had_joined,
            unanswered,
            work,
        }
    }

    /// Frees the spawned scenes, shows the hidden nodes and rejects the pending proposals.
    pub(crate) fn clear(self, session: &SessionHandle) {
        authored::free_spawned(session);
        // A script may repeat a failing start in every frame.
        if self.had_joined {
            error_log::end_session();
        }
        session.finish(self.work);
        // The scripts that hear of the session's end must not assign to its data.
        player_data::follow(session);
        for seq in self.unanswered {
            let message = "the session ended before the server confirmed or rejected the change";
            answers::emit_rejection(session, seq, "session_ended", message);
        }
    }
}

pub(super) fn ended(session: &SessionHandle, reason: &EndReason) {
    let (reason, ending) = session.with(|state| {
        state.collect_messages();
        state.peer().judge_end(reason)
    });
    let has_token_handler = session.is_handled("token_needed");
    let sequel = match ending {
        PeerEnding::Ignored => {
            session.with(|state| Sequel::of(state, reason.clone(), has_token_handler))
        }
        // Godot's multiplayer has no notion of a peer that returns with another id.
        PeerEnding::Reported | PeerEnding::Retried => Sequel::End(reason.clone()),
    };
    let reason = match &sequel {
        Sequel::End(reason) => reason,
        _ => &reason,
    };
    let (code, message) = session.with(|state| explain_end(state, reason));
    let (remains, has_lost_host) = session.with(|state| end_session(state, reason, code));
    // Taken before any signal, because a handler may already request another room.
    let answer = session.with(|state| {
        sequel.begin(state, reason);
        state.room_requests.take_entry()
    });
    remains.clear(session);
    authored::end(session, has_lost_host);
    if game_server::has_started() {
        end_game_server(reason);
    }
    match sequel {
        _ if ending == PeerEnding::Retried => {}
        Sequel::End(EndReason::Left) => session.emit("session_left", &[]),
        Sequel::End(_) => report_failure(session, (code, message), ending),
        Sequel::Rejoin(_) | Sequel::MoveOn => {
            session.emit("session_lost", vslice![code, message]);
            session.emit("session_left", &[]);
        }
        Sequel::RenewToken => session.emit("token_needed", &[]),
    }
    session.with(|state| state.connection.set_ended(None));
    authored::advance(session, Micros::ZERO);
    if let Some(answer) = answer {
        answer.give("".to_variant());
    }
}

/// Ends the session without running a script. Also returns whether a hosting game was lost.
fn end_session(
    state: &mut SessionState,
    reason: &EndReason,
    code: &'static str,
) -> (Remains, bool) {
    let has_lost_host = state.roster.is_hosted()
        && !state.connection.is_replaying()
        && matches!(reason, EndReason::Closed(_))
        && !["kicked", "superseded"].contains(&end_code(reason));
    if state.connection.is_joined_explicitly()
        && !state.connection.is_replaying()
        && *reason != EndReason::Left
    {
        let current = hierarchy::scene_tree().and_then(|tree| tree.get_current_scene());
        state.lost = LostSession::new(current.into_iter().chain(state.roots.level()));
    }
    let me = state.roster.players().get(&state.connection.me());
    let ended = EndedSession {
        room: state.connection.room().cloned(),
        identity: me.and_then(|me| me.identity),
    };
    let remains = Remains::with(state, has_lost_host);
    state.connection.set_ended(Some(ended));
    state.connection.set_fault(code);
    (remains, has_lost_host)
}

/// Emits `session_failed`, and prints the failure if no script handles it.
fn report_failure(session: &SessionHandle, (code, message): (&str, String), ending: PeerEnding) {
    let is_unheard = !session.is_handled("session_failed") && !game_server::has_started();
    if is_unheard && ending == PeerEnding::Reported {
        let text = format!("the session has ended: {message}");
        error_log::print(
            error_log::Severity::Notice,
            "SyncedMultiplayerPeer",
            &text,
            "",
        );
    } else if is_unheard {
        let advice = report::sentence(advice::for_code(code).unwrap_or_default());
        let text = format!(
            "the session failed: {message}{advice}. Connect session_failed to notify the player"
        );
        error_log::warning("SyncedSession", &text);
    }
    session.emit("session_failed", vslice![code, message]);
}

/// Returns the code and the message for the end of the running session.
fn explain_end(state: &SessionState, reason: &EndReason) -> (&'static str, String) {
    let is_foreign = state
        .connection
        .threads()
        .is_some_and(|threads| threads.route().is_foreign);
    match end_code(reason) {
        // The usual advice, to pass the secret, would never work.
        "wrong_password" | "token_missing" if is_foreign => (
            "foreign_server",
            "the invitation leads to another server than the game's own, so no password or token \
             was sent"
                .to_owned(),
        ),
        code => (code, describe(reason)),
    }
}

/// Quits with an exit code that tells the supervisor whether this game server has failed.
fn end_game_server(reason: &EndReason) {
    let (exit_code, why) = match end_code(reason) {
        "" => (0, "it has left the room".to_owned()),
        "superseded" => (EXIT_DISMISSED, "another one has replaced it".to_owned()),
        "room_closed" => (EXIT_DISMISSED, "the room has ended".to_owned()),
        "token_invalid" => (
            1,
            "its ticket was refused. Get a new one with `synced rooms ticket`".to_owned(),
        ),
        _ => (1, describe(reason)),
    };
    godot_print!("SyncedSession: the game server quits: {why}");
    game_server::quit(exit_code);
}

pub(super) fn player_joined(session: &SessionHandle, player: PlayerEntry) {
    let id = player.player;
    session.with(|state| state.peer().greet(id));
    if session.with(|state| state.roster.add_player(player)) {
        show_player(session, id);
    }
}

/// Emits `player_joined`. Those who are there at the join are shown only by [`joined`], so that a
/// handler finds the world and can change it.
fn show_player(session: &SessionHandle, id: PlayerId) {
    let name = session.with(|state| {
        let player = state.roster.players().get(&id)?;
        let is_shown = !player.is_game_server()
            && !state.connection.is_implicit()
            && !state.connection.is_connecting();
        is_shown.then(|| GString::from(&typed::displayable(&player.name)))
    });
    if let Some(name) = name {
        session.emit("player_joined", vslice![i64::from(id.0), name]);
    }
}

pub(super) fn player_left(session: &SessionHandle, player: PlayerId) {
    // The player's last messages precede `player_left`.
    messages::run(session, None);
    if !session.with(|state| state.roster.is_game_server(player)) {
        session.emit("player_left", &[i64::from(player.0).to_variant()]);
    }
    session.with(|state| {
        state.peer().forget(player);
        state.roster.remove_player(clock::now(), player);
        state.clock.remove_player(player);
        state.simulators().remove(player);
    });
}

pub(super) fn player_moved(session: &SessionHandle, player: PlayerId, to: Box<Whereabouts>) {
    let level = to.level_file;
    let is_shown = session.with(|state| {
        let from = &state
            .roster
            .whereabouts(player)
            .cloned()
            .unwrap_or_default();
        let is_other = from.level != to.level || from.levels().ne(to.levels());
        state
            .levels
            .moved(from, &to, state.connection.is_mine(player), clock::now());
        state.roster.set_whereabouts(player, to);
        // The host may leave within this frame.
        levels::follow_host(state, state.connection.is_connecting());
        is_other && !state.roster.is_game_server(player)
    });
    if is_shown {
        session.emit(
            "player_level_changed",
            vslice![i64::from(player.0), level.as_str()],
        );
    }
}
