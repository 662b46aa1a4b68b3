//! Applies changes of the other players' settings.

use godot::prelude::*;
use synced_protocol::{id::PlayerId, presence::Presence, view::Team};

use crate::state::{SessionHandle, SessionState};

pub(super) fn muted_changed(session: &SessionHandle, player: PlayerId, is_muted: bool) {
    if session.with(|state| state.roster.set_muted(player, is_muted)) {
        session.part("moderation").emit(
            "player_muted_changed",
            vslice![i64::from(player.0), is_muted],
        );
    }
}

pub(super) fn presence_changed(session: &SessionHandle, player: PlayerId, presence: Presence) {
    let is_shown = session.with(|state| {
        if state.connection.is_mine(player) && presence != Presence::Absent {
            state.connection.end_absence();
        }
        state.roster.set_presence(player, presence) && state.connection.is_joined_explicitly()
    });
    if is_shown {
        let is_away = presence != Presence::Present;
        session.emit("player_away_changed", vslice![i64::from(player.0), is_away]);
    }
}

pub(super) fn team_changed(session: &SessionHandle, player: PlayerId, team: Team) {
    if session.with(|state| state.roster.set_team(player, team)) {
        session.emit(
            "player_team_changed",
            vslice![i64::from(player.0), i64::from(team.0)],
        );
    }
}

/// Returns the hosting player if its game does not answer, which its log cannot record.
pub(super) fn silent_host(state: &SessionState) -> Option<PlayerId> {
    let host = state.roster.players().get(&state.roster.host())?;
    let is_silent = state.roster.is_hosted() && state.connection.is_cut_off();
    (is_silent && host.presence == Presence::Present).then_some(host.player)
}
