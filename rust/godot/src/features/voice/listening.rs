//! Whom this player wants to hear, and how loud.

use std::collections::{BTreeMap, BTreeSet};

use synced_protocol::{
    id::PlayerId,
    voice::{MAX_SILENCED, VoiceSettings},
};

use crate::state::SessionState;

/// This player's settings as a listener.
#[derive(Debug)]
pub(crate) struct Listening {
    channels: u32,
    speakers_max: u8,
    is_binaural: bool,
    /// The session to which the fields below belong.
    session: u64,
    volumes: BTreeMap<PlayerId, f32>,
    /// The settings that the session has been told.
    reported: Option<VoiceSettings>,
}

impl Default for Listening {
    fn default() -> Self {
        let defaults = VoiceSettings::default();
        Self {
            channels: defaults.channels,
            speakers_max: defaults.speakers_max,
            is_binaural: true,
            session: 0,
            volumes: BTreeMap::new(),
            reported: None,
        }
    }
}

impl Listening {
    pub(crate) const fn channels(&self) -> u32 {
        self.channels
    }

    pub(crate) const fn set_channels(&mut self, channels: u32) {
        self.channels = channels;
    }

    pub(crate) const fn speakers_max(&self) -> u8 {
        self.speakers_max
    }

    pub(crate) const fn set_speakers_max(&mut self, speakers_max: u8) {
        self.speakers_max = speakers_max;
    }

    pub(crate) const fn is_binaural(&self) -> bool {
        self.is_binaural
    }

    pub(crate) const fn set_binaural(&mut self, is_binaural: bool) {
        self.is_binaural = is_binaural;
    }

    /// The factor for a player's samples.
    pub(crate) fn volume(&mut self, state: &SessionState, player: PlayerId) -> f32 {
        self.follow_session(state);
        self.volumes.get(&player).copied().unwrap_or(1.0)
    }

    pub(crate) fn set_volume(&mut self, state: &SessionState, player: PlayerId, volume: f32) {
        self.follow_session(state);
        let players = state.roster.players();
        self.volumes.retain(|id, _| players.contains_key(id));
        self.volumes.insert(player, volume);
    }

    /// Tells the server of any change. A game without any voice has nowhere to play speech, so it
    /// asks for none. Players beyond the limit of a list are silenced only on this device.
    pub(super) fn report(
        &mut self,
        state: &mut SessionState,
        blocked: &BTreeSet<PlayerId>,
        has_voices: bool,
    ) {
        self.follow_session(state);
        let speakers_max = if has_voices { self.speakers_max } else { 0 };
        let muted = self.volumes.iter().filter(|(_, volume)| **volume == 0.0);
        let muted = muted.map(|(id, _)| id).take(MAX_SILENCED);
        let blocked = blocked.iter().take(MAX_SILENCED);
        let is_known = match &self.reported {
            Some(reported) => {
                (reported.speakers_max, reported.channels) == (speakers_max, self.channels)
                    && muted.clone().eq(&reported.muted)
                    && blocked.clone().eq(&reported.blocked)
            }
            None => !has_voices && blocked.len() == 0,
        };
        if !is_known && let Some(channel) = state.connection.channel() {
            let settings = VoiceSettings {
                speakers_max,
                channels: self.channels,
                muted: muted.copied().collect(),
                blocked: blocked.copied().collect(),
            };
            channel.set_voice_settings(settings.clone());
            self.reported = Some(settings);
        }
    }

    /// In another session, the same ids belong to other players.
    fn follow_session(&mut self, state: &SessionState) {
        let session = state.connection.session_number();
        if std::mem::replace(&mut self.session, session) != session {
            self.volumes.clear();
            self.reported = None;
        }
    }
}
