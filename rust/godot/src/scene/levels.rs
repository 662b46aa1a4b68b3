//! Reports the scenes that this game opens, and tells scripts about its levels.

use godot::prelude::*;
use synced_protocol::mutation::Mutation;
use synced_scene::LifeEvent;
pub(crate) use synced_scene::levels::{follow_host, report, send_all_to, take_over};

use super::parts::SyncedParts;
use crate::{
    engine::error_log,
    state::{Label, Proposal, SessionHandle, SessionState},
};

/// Returns the session's path of a scene node or a spawner that is entering the tree.
pub(crate) fn enter(state: &mut SessionState, node: &Gd<Node>) -> String {
    let path = state.roots.enter(node);
    note_loaded(state);
    path
}

/// Handles the scenes that have just entered the tree, before their nodes can be bound.
pub(crate) fn note_loaded(state: &mut SessionState) {
    for (path, is_reload) in state.roots.take_loaded() {
        // A scene that the session reopens has been reset already.
        if !(is_reload && state.is_scene_reopened()) {
            state.note(LifeEvent::SceneLoaded {
                path: &path,
                is_reload,
            });
        }
    }
}

/// Gives the open levels the names that the session's world has for their files.
pub(crate) fn enter_world(session: &SessionHandle) {
    for root in session.with(|state| state.roots.enter_world()) {
        derive_ids(session, &root);
    }
}

/// Derives the ids in a scene again, after the first name of its paths has changed.
pub(crate) fn derive_ids(session: &SessionHandle, scene: &Gd<Node>) {
    let SyncedParts {
        nodes, spawners, ..
    } = SyncedParts::of(session, scene);
    nodes.iter().for_each(|node| node.class().derive_id());
    spawners
        .iter()
        .for_each(|spawner| spawner.class().derive_id());
}

/// Tells the world the files of new levels. A guest can do so only before it declares their nodes.
pub(super) fn name_levels(state: &mut SessionState) {
    while state.connection.is_joined_explicitly()
        && !state.connection.is_replaying()
        && let Some(level) = state.roots.take_unnamed()
    {
        state.propose(Proposal::labeled(
            Mutation::NameLevel(level),
            Label::LevelName,
        ));
    }
}

/// Emits `level_failed`, or prints an error if nothing is connected to it.
pub(crate) fn fail(session: &SessionHandle, file: &str, code: &str, advice: &str) {
    let message = format!("the level {file:?} {advice}");
    if !session.is_handled("level_failed") && error_log::admits_remote(&message) {
        godot_error!("SyncedSession: {message}. Connect level_failed to notify the player");
    }
    session.emit("level_failed", vslice![file, code, message]);
}
