//! Warns of players who have the same scene at different paths, and so share nothing of it.

use godot::prelude::*;
use synced_protocol::whereabouts::Whereabouts;
use synced_transport::clock;

use crate::{engine::error_log, state::SessionHandle};

pub(super) fn warn(session: &SessionHandle) {
    let found = session.with(|state| {
        if !state.levels.take_comparison(clock::now()) {
            return None;
        }
        let own = state.roster.whereabouts(state.connection.me())?;
        let (player, other) = state.roster.players().iter().find_map(|(id, entry)| {
            let other = entry.whereabouts.as_deref()?;
            are_apart(own, other).then_some((*id, other))
        })?;
        let is_first = error_log::is_first(("paths", own.scope.as_str()));
        is_first.then_some((player, own.scope, other.scope))
    });
    if let Some((player, own, other)) = found {
        godot_warn!(
            "SyncedSession: this game and {player} have no node of their levels in common. The \
             synced nodes are below {own:?} here, and below {other:?} there. To share them, set \
             SyncedSession.world_root to a node that has the same name in both games"
        );
    }
}

fn are_apart(one: &Whereabouts, other: &Whereabouts) -> bool {
    let [names, others] =
        [one, other].map(|whereabouts| whereabouts.scope.as_str().split_terminator('/'));
    one.scope_file == other.scope_file && names.zip(others).any(|(a, b)| a != b)
}
