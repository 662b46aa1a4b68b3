//! The methods of `SyncedSession.voice`.

use godot::prelude::*;
use synced_protocol::id::PlayerId;

use super::SyncedSessionVoice;
use crate::{
    classes::{
        context,
        session::players::{other_player, read_player},
        voice::SyncedVoice,
    },
    engine::error_log,
    features::voice::{Listening, Voices},
    state::Shared,
};

/// The highest factor for a player's voice.
const VOLUME_MAX: f64 = 2.0;

#[godot_api(secondary)]
impl SyncedSessionVoice {
    /// Sets how loud this player hears another one, as a linear factor from `0.0` to `2.0`. At
    /// `0.0`, the server stops sending the voice. It lasts until either player leaves the room.
    /// Prints an error if the player is not in the session, or the volume is out of range.
    #[func]
    fn set_player_volume(&self, player_id: i64, volume: f64) {
        if let Err(fault) = self.change_volume(player_id, volume) {
            error_log::error("SyncedSession.voice.set_player_volume", &fault);
        }
    }

    /// Returns `true` while this game plays a player's speech, or sends it if that is this player.
    /// A `player_id` of `0` means this player.
    #[func]
    fn is_player_speaking(&self, #[opt(default = 0)] player_id: i64) -> bool {
        let voices = Self::voices();
        read_player(&context::state().borrow(), player_id, |entry| {
            voices.borrow().is_speaking(entry.player)
        })
    }

    /// Returns the voice that sends this player's microphone, or `null` if there is none.
    #[func]
    fn get_own_voice(&self) -> Option<Gd<SyncedVoice>> {
        let me = context::state().borrow().connection.me();
        let (voice, _) = Self::voices().borrow().of(me)?;
        voice.node().clone().try_cast().ok()
    }

    /// Returns the factor of [method set_player_volume], which is `1.0` by default.
    #[func]
    fn get_player_volume(&self, player_id: i64) -> f64 {
        let player = PlayerId(player_id.try_into().unwrap_or_default());
        let (state, listening) = (context::state(), context::features().listening);
        let state = state.borrow();
        listening
            .with(|listening| listening.volume(&state, player))
            .into()
    }
}

impl SyncedSessionVoice {
    pub(super) fn listening() -> Shared<Listening> {
        context::features().listening
    }

    pub(super) fn voices() -> Shared<Voices> {
        context::features().voices
    }

    fn change_volume(&self, player_id: i64, volume: f64) -> Result<(), String> {
        if !(0.0..=VOLUME_MAX).contains(&volume) {
            return Err(format!("the volume is {volume}: choose 0 to {VOLUME_MAX}"));
        }
        let (state, listening) = (context::state(), context::features().listening);
        let state = state.borrow();
        let player = other_player(&state, player_id)?.player;
        listening.with(|listening| listening.set_volume(&state, player, volume as f32));
        Ok(())
    }
}
