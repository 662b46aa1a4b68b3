//! `SyncedSession`: muting and blocking other players' voices.

use godot::prelude::*;
use synced_protocol::id::PlayerId;

use super::SyncedSession;
use crate::features::voice::Silencing;

#[godot_api(secondary)]
impl SyncedSession {
    /// Mutes or unmutes another player's voice, for this player only. The server stops sending it,
    /// and the other player is not told. It lasts until either player leaves the room. At most 128
    /// players can be muted. Prints an error if the player is not in the session.
    #[func]
    fn mute_voice(&self, player_id: i64, #[opt(default = true)] muted: bool) {
        if let Err(fault) = self.set_silenced(Silencing::Mute, player_id, muted) {
            godot_error!("SyncedSession.mute_voice: {fault}");
        }
    }

    /// Returns `true` if this player has muted the other player with [method mute_voice].
    #[func]
    fn is_voice_muted(&self, player_id: i64) -> bool {
        self.is_silenced(Silencing::Mute, player_id)
    }

    /// Like [method mute_voice], but the other player does not hear this player either.
    #[func]
    fn block_voice(&self, player_id: i64, #[opt(default = true)] blocked: bool) {
        if let Err(fault) = self.set_silenced(Silencing::Block, player_id, blocked) {
            godot_error!("SyncedSession.block_voice: {fault}");
        }
    }

    /// Returns `true` if this player has blocked the other player with [method block_voice].
    #[func]
    fn is_voice_blocked(&self, player_id: i64) -> bool {
        self.is_silenced(Silencing::Block, player_id)
    }
}

impl SyncedSession {
    fn set_silenced(&self, how: Silencing, player_id: i64, is_set: bool) -> Result<(), String> {
        let id = u32::try_from(player_id).map_err(|_| format!("{player_id} is no player id"))?;
        let (state, listening) = (self.state.borrow(), &self.features.listening);
        listening.with(|listening| listening.set_silenced(&state, how, PlayerId(id), is_set))
    }

    fn is_silenced(&self, how: Silencing, player_id: i64) -> bool {
        let (state, listening) = (self.state.borrow(), &self.features.listening);
        u32::try_from(player_id)
            .is_ok_and(|id| listening.with(|it| it.is_silenced(&state, how, PlayerId(id))))
    }
}
