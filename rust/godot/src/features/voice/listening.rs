//! Whom this player wants to hear.

use synced_protocol::{
    id::PlayerId,
    voice::{MAX_SILENCED, VoiceSettings},
};

use crate::state::SessionState;

/// A way to silence another player.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Silencing {
    /// This player does not hear the other.
    Mute,
    /// Neither hears the other.
    Block,
}

/// This player's settings as a listener.
#[derive(Debug, Default)]
pub(crate) struct Listening {
    settings: VoiceSettings,
    /// The session to which the ids in the settings belong.
    session: u64,
}

impl Listening {
    pub(crate) const fn channels(&self) -> u32 {
        self.settings.channels
    }

    pub(crate) const fn set_channels(&mut self, channels: u32) {
        self.settings.channels = channels;
    }

    pub(crate) const fn speakers_max(&self) -> u8 {
        self.settings.speakers_max
    }

    pub(crate) const fn set_speakers_max(&mut self, speakers_max: u8) {
        self.settings.speakers_max = speakers_max;
    }

    pub(crate) fn is_silenced(
        &mut self,
        state: &SessionState,
        how: Silencing,
        player: PlayerId,
    ) -> bool {
        self.list(state, how).contains(&player)
    }

    /// Silences a player, or ends that.
    ///
    /// # Errors
    /// Fails if the player is not another player of the session, or if the list is full.
    pub(crate) fn set_silenced(
        &mut self,
        state: &SessionState,
        how: Silencing,
        player: PlayerId,
        is_silenced: bool,
    ) -> Result<(), String> {
        let players = state.roster.players();
        let list = self.list(state, how);
        list.retain(|other| *other != player && players.contains_key(other));
        if !is_silenced {
            return Ok(());
        }
        if state.connection.is_mine(player) {
            return Err("this is the local player. Use SyncedVoice.microphone_muted".to_owned());
        }
        if !players.contains_key(&player) {
            return Err(format!("player {} is not in the session", player.0));
        }
        if list.len() == MAX_SILENCED {
            return Err(format!("the list is full, with {MAX_SILENCED} players"));
        }
        list.push(player);
        Ok(())
    }

    /// The settings for the present session.
    pub(super) fn settings(&mut self, state: &SessionState) -> &VoiceSettings {
        self.follow_session(state);
        &self.settings
    }

    fn list(&mut self, state: &SessionState, how: Silencing) -> &mut Vec<PlayerId> {
        self.follow_session(state);
        match how {
            Silencing::Mute => &mut self.settings.muted,
            Silencing::Block => &mut self.settings.blocked,
        }
    }

    /// In another session, the same ids belong to other players.
    fn follow_session(&mut self, state: &SessionState) {
        let session = state.connection.session_number();
        if std::mem::replace(&mut self.session, session) != session {
            self.settings.muted.clear();
            self.settings.blocked.clear();
        }
    }
}
