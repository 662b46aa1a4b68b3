//! Applies changes of the other players' settings.

use godot::prelude::*;
use synced_protocol::{id::PlayerId, view::Team};

use crate::state::SessionHandle;

pub(super) fn muted_changed(session: &SessionHandle, player: PlayerId, is_muted: bool) {
    if session.with(|state| state.roster.set_muted(player, is_muted)) {
        session.part("moderation").emit(
            "player_muted_changed",
            vslice![i64::from(player.0), is_muted],
        );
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
