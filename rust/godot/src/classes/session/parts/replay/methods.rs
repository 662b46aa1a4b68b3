//! The methods of `SyncedSession.replay`.

use godot::{global::Error, prelude::*};
use synced_protocol::time::Micros;

use super::SyncedSessionReplay;
use crate::{
    classes::{
        context,
        session::{SyncedSession, start::absolute_path},
    },
    engine::error_log,
    session::replay,
    state::Replay,
};

#[godot_api(secondary)]
impl SyncedSessionReplay {
    /// Starts a session that plays a file from `synced rooms record`. `path` is an absolute path,
    /// or starts with `user://`. A `res://` path does not work in an exported game.
    ///
    /// The scene shows the recorded room as a spectator sees it, who is not among the players, owns
    /// nothing and whose changes are all rejected. See [member paused],
    /// [member speed_scale], [method seek] and [signal finished].
    ///
    /// Returns [constant OK] if the session has started. The file is read on another thread, and
    /// then [signal SyncedSession.session_joined] is emitted, or
    /// [signal SyncedSession.session_failed] if it cannot be played.
    #[func(gd_self)]
    fn play(_this: Gd<Self>, path: GString) -> Error {
        SyncedSession::begin(
            SyncedSession::singleton(),
            "replay.play",
            |session, streams| {
                let path = absolute_path(&path.to_string());
                Ok(replay::start(path, session.game().name, streams.playout)?)
            },
        )
    }

    /// Returns `true` if the session plays a recording. Scripts should then not spawn an avatar or
    /// make other changes.
    #[func]
    fn is_active(&self) -> bool {
        context::state().borrow().connection.is_replaying()
    }

    /// Moves the playback of a recording forward or back, to `position` seconds after its start.
    /// [signal seeked] is emitted once the scene shows that time. Nodes, players and values
    /// change within `synced_node/tuning/apply_budget_usec` per frame, and the calls in
    /// between are not run.
    #[func]
    fn seek(&self, position: f64) {
        let position = Micros((position * 1e6).round() as u64);
        self.control_replay("seek", |replay| replay.seek(position));
    }

    /// Returns the position in the recording, in seconds since its start.
    /// [method SyncedSession.get_session_time_usec] returns the time at which that happened.
    #[func]
    fn get_position(&self) -> f64 {
        self.replay_seconds(Replay::position)
    }

    /// Returns the length of the recording in seconds, or `0` before
    /// [signal SyncedSession.session_joined].
    #[func]
    fn get_length(&self) -> f64 {
        self.replay_seconds(Replay::length)
    }
}

impl SyncedSessionReplay {
    /// `member` is the name used in the error message.
    pub(super) fn control_replay(&self, member: &str, control: impl FnOnce(&mut Replay)) {
        let done = context::state().with(|state| state.connection.replay_mut().map(control));
        if done.is_none() {
            error_log::error(
                &format!("SyncedSession.replay.{member}"),
                "no recording is being played. Call play() first",
            );
        }
    }

    pub(super) fn read<T>(read: impl FnOnce(&Replay) -> T) -> Option<T> {
        context::state().borrow().connection.replay().map(read)
    }

    fn replay_seconds(&self, time: impl FnOnce(&Replay) -> Micros) -> f64 {
        Self::read(time).unwrap_or_default().as_secs_f64()
    }
}
