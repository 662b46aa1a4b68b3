//! Reports the scenes that this game opens, and tells scripts about its levels.

use godot::prelude::*;
use synced_scene::LifeEvent;
pub(crate) use synced_scene::levels::{follow_host, report, send_all_to};

use crate::{
    engine::error_log,
    state::{SessionHandle, SessionState},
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

/// Emits `level_failed`, or prints an error if nothing is connected to it.
pub(crate) fn fail(session: &SessionHandle, file: &str, code: &str, advice: &str) {
    let message = format!("the level {file:?} {advice}");
    if !session.is_handled("level_failed") && error_log::admits_remote(&message) {
        godot_error!("SyncedSession: {message}. Connect level_failed to notify the player");
    }
    session.emit("level_failed", vslice![file, code, message]);
}
