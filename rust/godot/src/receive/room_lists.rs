//! Answers the scripts that are awaiting a list of rooms.

use godot::prelude::*;
use synced_client::event::EndReason;

use super::fault;
use crate::{
    engine::{error_log, room},
    state::SessionHandle,
};

/// Answers every request whose list has arrived or failed.
pub(crate) fn run(session: &SessionHandle) {
    while let Some((answer, result)) = session.with(|state| state.room_requests.take_list()) {
        let rooms = result.inspect_err(|reason| failed(session, reason));
        let rooms: Array<VarDictionary> = rooms.iter().flatten().map(room::dictionary).collect();
        answer.give(rooms.to_variant());
    }
}

/// Emits `room_list_failed`.
pub(crate) fn failed(session: &SessionHandle, reason: &EndReason) {
    let message = fault::describe(reason);
    if !session.is_handled("room_list_failed") {
        error_log::warning(
            "SyncedSession.list_rooms",
            &format!("{message}. Connect room_list_failed to notify the player"),
        );
    }
    session.emit(
        "room_list_failed",
        vslice![fault::end_code(reason), message],
    );
}
