//! Applies changes of the host role and of a level's authority. Authority moves at the change's
//! position in the log, and `host_changed` is emitted when the whole commit has been applied.

use godot::prelude::*;
use synced_protocol::{
    id::{NodeId, PlayerId},
    message::PlayerEntry,
    mutation::Policy,
    whereabouts::{LevelEntry, SceneKey},
};
use synced_scene::{LifeEvent, SessionQueries};

use super::{nodes, players};
use crate::{
    engine::placement,
    scene::{confirm, levels},
    state::{News, SessionHandle, SessionState},
};

pub(super) fn changed(session: &SessionHandle, host: PlayerId) {
    session.with(|state| {
        state.roster.set_host(host);
        if state.connection.is_joined() {
            levels::take_over(state);
        }
    });
    hand_over(session, None);
}

pub(super) fn level_changed(session: &SessionHandle, level: SceneKey, entry: Option<LevelEntry>) {
    let authority = entry.map(|entry| entry.authority);
    let (is_handed_over, file) = session.with(|state| {
        let before = state
            .levels
            .rounds()
            .level(level)
            .map(|entry| entry.authority);
        let stand_in = state.stand_in(level, Policy::default());
        state.levels.changed(level, entry);
        let is_news = before != authority && state.connection.is_joined_explicitly();
        let is_open =
            state.levels.rounds().standing(level).is_some() || state.connection.is_replaying();
        (
            is_open && stand_in != state.stand_in(level, Policy::default()),
            state.roots.file_of(level).filter(|_| is_news),
        )
    });
    if is_handed_over {
        hand_over(session, None);
    }
    session.report(LifeEvent::LevelChanged);
    if let Some((file, player)) = file.zip(authority) {
        session.emit(
            "level_authority_changed",
            vslice![file, i64::from(player.0)],
        );
    }
}

/// Handles a player whose game has restarted. Its roles and rights may differ from before.
pub(super) fn player_returned(session: &SessionHandle, player: PlayerEntry) {
    let (id, is_listed) = (player.player, !player.is_game_server());
    session.with(|state| {
        state.tell(News::PlayerRestarted(id));
        let mut peer = state.peer();
        peer.forget(id);
        peer.greet(id);
    });
    players::presence_changed(session, id, player.presence);
    session.with(|state| state.roster.add_player(player));
    if session.with(|state| state.roster.host() == id) {
        hand_over(session, Some(id));
    }
    if is_listed {
        session.emit("player_returned", &[i64::from(id.0).to_variant()]);
    }
}

/// Emits `host_changed` for a new host. The first host is announced after `session_joined`.
pub(super) fn announce_if_new(session: &SessionHandle) {
    let is_due = |state: &mut SessionState| {
        state.roster.has_new_host()
            && !state.awaits_updates()
            && !state.player_data.is_join_postponed()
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

/// Restarts the streams of unowned nodes that have a new authority, or whose authority has a new
/// client. The leader has just confirmed their last values.
fn hand_over(session: &SessionHandle, returned: Option<PlayerId>) {
    let restarted = session.with(|state| update_authority(state, returned));
    for id in restarted {
        // An unowned node has no last streamed value to show.
        session.with(|state| confirm::change_owner(state, id, PlayerId::SERVER));
        let taken_over = session.with(|state| {
            let node = state.scene.alive(id)?;
            node.is_streamed_by(state.connection.me())
                .then(|| node.root().clone())
        });
        let reset = || nodes::reset_live(session, id);
        match taken_over {
            // A script would continue from the old pose of a body that waits for the physics step.
            Some(root) => placement::teleport(&root, reset),
            None => reset(),
        }
    }
}

/// Updates this player's rights. Returns the nodes whose streams restart.
fn update_authority(state: &mut SessionState, returned: Option<PlayerId>) -> Vec<NodeId> {
    let me = state.connection.me();
    let mut streamed = Vec::new();
    // Another player can fill the session with nodes that the scene lacks.
    for id in Vec::from_iter(state.scene.iter().map(|(id, _)| id)) {
        let Some(replicated) = state.replicated.get(id) else {
            continue;
        };
        let now = state.stand_in(replicated.round().level, replicated.spawn().policy);
        let Some(node) = state.scene.get_mut(id) else {
            continue;
        };
        let before = node.set_stand_in(now, me);
        if before.is_none_or(|before| before == now && returned != Some(now))
            || replicated.owner() != PlayerId::SERVER
            || node.is_claimed_by(me)
        {
            continue;
        }
        streamed.extend(node.has_plain_stream().then_some(id));
        if let Some(binding) = node.binding_mut().filter(|_| before == Some(me)) {
            binding.mark_lost();
        }
    }
    state.scene.all_changed();
    streamed.sort_unstable();
    streamed
}
