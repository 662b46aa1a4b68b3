//! `SyncedSession.replay`: playing a recording.

mod methods;

use godot::prelude::*;

use crate::{engine::error_log, state::Replay};

/// Plays a recording of a room. Access it as [member SyncedSession.replay].
#[derive(GodotClass)]
#[class(no_init, tool, base = Object)]
pub(crate) struct SyncedSessionReplay {
    /// Whether the playback of a recording is paused. Each [method play] resets it to
    /// `false`, and it can be set right after that call.
    #[var(get = is_paused, set = set_paused)]
    paused: PhantomVar<bool>,

    /// The speed at which a recording is played, from `0.01` to `64`. Each [method play]
    /// resets it to `1`. It is multiplied by [member Engine.time_scale]. Playback is slower if the
    /// changes do not fit into `synced_node/tuning/apply_budget_usec`.
    #[var(get = get_speed_scale, set = set_speed_scale)]
    speed_scale: PhantomVar<f64>,

    base: Base<Object>,
}

#[godot_api]
impl SyncedSessionReplay {
    /// Emitted when the scene shows the position of the last [method seek].
    #[signal]
    fn seeked();

    /// Emitted when the playback of a recording has reached the end. The session continues, so
    /// [method seek] can go back. Call [method SyncedSession.leave] to end it.
    #[signal]
    fn finished();

    /// Emitted just before [signal finished] if the recording ends early, because its file
    /// is cut off or damaged there. `message` is for the user.
    #[signal]
    fn truncated(message: GString);

    #[func]
    fn is_paused(&self) -> bool {
        Self::read(Replay::is_paused).unwrap_or_default()
    }

    #[func]
    fn set_paused(&mut self, paused: bool) {
        self.control_replay("paused", |replay| replay.set_paused(paused));
    }

    #[func]
    fn get_speed_scale(&self) -> f64 {
        Self::read(Replay::speed).unwrap_or(1.0)
    }

    #[func]
    fn set_speed_scale(&mut self, speed: f64) {
        if (0.01..=64.0).contains(&speed) {
            self.control_replay("speed_scale", |replay| replay.set_speed(speed));
        } else {
            error_log::error(
                "SyncedSession.replay.speed_scale",
                &format!(
                    "it must be from 0.01 to 64, not {speed}. Use \
                 paused to stop, and seek() to go back"
                ),
            );
        }
    }
}

impl SyncedSessionReplay {
    pub(in crate::classes::session) fn new_gd() -> Gd<Self> {
        Gd::from_init_fn(|base| Self {
            paused: PhantomVar::default(),
            speed_scale: PhantomVar::default(),
            base,
        })
    }
}
