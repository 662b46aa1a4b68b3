//! Applies the events that only the playback of a recording has.

use godot::prelude::*;
use synced_client::event::PlaybackPoint;
use synced_protocol::time::Micros;
use synced_scene::LifeEvent;

use crate::state::SessionHandle;

/// Returns the scene to its confirmed state. The rest of the commit changes that state to the one
/// of the session time `at`.
pub(super) fn jumped(session: &SessionHandle, at: Micros) {
    let streamed = session.with(|state| {
        state.clock.jump_to_recorded(at);
        state.drop_live_data()
    });
    for id in streamed {
        session.report(LifeEvent::Rewound(id));
    }
    // A node may have been declared and despawned in the skipped time.
    session.with(|state| state.note(LifeEvent::Sought));
}

pub(super) fn played(session: &SessionHandle, point: PlaybackPoint) {
    let found = session.with(|state| {
        let replay = state.connection.replay_mut()?;
        let progress = replay.played(point)?;
        let warning = replay.warning().filter(|_| progress.has_finished);
        let warning = warning.map(GString::from);
        state.clock.set_recorded(progress.session_time);
        Some((progress, warning))
    });
    let Some((progress, warning)) = found else {
        return;
    };
    let replay = || session.part("replay");
    if progress.has_sought {
        replay().emit("seeked", &[]);
    }
    if let Some(warning) = warning {
        if !replay().is_handled("truncated") {
            godot_warn!("SyncedSession: {warning}. Connect replay.truncated to handle this");
        }
        replay().emit("truncated", &[warning.to_variant()]);
    }
    if progress.has_finished {
        replay().emit("finished", &[]);
    }
}
