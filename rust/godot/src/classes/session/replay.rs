//! `SyncedSession`: playing a recording.

use godot::{global::Error, prelude::*};
use synced_protocol::time::Micros;

use super::{SyncedSession, start::absolute_path};
use crate::{session::replay, state::Replay};

#[godot_api(secondary)]
impl SyncedSession {
    /// Starts a session that plays a file from `synced record`. `path` is an absolute path, or
    /// starts with `user://`. A `res://` path does not work in an exported game.
    ///
    /// The scene shows the recorded room as a spectator sees it, who is not among the players, owns
    /// nothing and whose changes are all rejected. See [member replay_paused],
    /// [member replay_speed], [method seek_replay] and [signal replay_finished].
    ///
    /// Returns [constant OK] if the session has started. The file is read on another thread, and
    /// then [signal session_joined] is emitted, or [signal session_failed] if it cannot be played.
    #[func(gd_self)]
    fn play_recording(this: Gd<Self>, path: GString) -> Error {
        Self::begin(this, "play_recording", |session, streams| {
            let path = absolute_path(&path.to_string());
            Ok(replay::start(path, session.game().name, streams.playout)?)
        })
    }

    /// Returns `true` if the session plays a recording. Scripts should then not spawn an avatar or
    /// make other changes.
    #[func]
    fn is_replaying(&self) -> bool {
        self.state.borrow().connection.is_replaying()
    }

    /// Moves the playback of a recording forward or back, to `position` seconds after its start.
    /// [signal replay_seeked] is emitted once the scene shows that time. Nodes, players and values
    /// change within [member apply_budget_usec] per frame, and the calls in between are not run.
    #[func]
    fn seek_replay(&self, position: f64) {
        let position = Micros((position * 1e6).round() as u64);
        self.control_replay("seek_replay", |replay| replay.seek(position));
    }

    /// Returns the position in the recording, in seconds since its start.
    /// [method get_session_time_usec] returns the time at which that happened.
    #[func]
    fn get_replay_position(&self) -> f64 {
        self.replay_seconds(Replay::position)
    }

    /// Returns the length of the recording in seconds, or `0` before [signal session_joined].
    #[func]
    fn get_replay_length(&self) -> f64 {
        self.replay_seconds(Replay::length)
    }
}

impl SyncedSession {
    /// `member` is the name used in the error message.
    pub(super) fn control_replay(&self, member: &str, control: impl FnOnce(&mut Replay)) {
        let done = self
            .state
            .with(|state| state.connection.replay_mut().map(control));
        if done.is_none() {
            godot_error!(
                "SyncedSession.{member}: no recording is being played. Call play_recording() first"
            );
        }
    }

    fn replay_seconds(&self, time: impl FnOnce(&Replay) -> Micros) -> f64 {
        let state = self.state.borrow();
        let time = state.connection.replay().map(time);
        time.unwrap_or_default().as_secs_f64()
    }
}
