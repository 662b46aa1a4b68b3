//! `SyncedSession.voice`: what this player hears.

mod methods;

use godot::prelude::*;
use synced_protocol::voice::MAX_SPEAKERS;

/// Controls which voices this player hears, how loud, and whether it is heard. Access it as
/// [member SyncedSession.voice].
///
/// A [SyncedVoice] captures or plays a voice. To silence a player for good or for everyone, use
/// [SyncedSessionModeration].
#[derive(GodotClass)]
#[class(no_init, tool, base = Object)]
pub(crate) struct SyncedSessionVoice {
    /// If `true`, which is the default, voices in 3D are rendered for headphones, so that front,
    /// behind and above sound different. If `false`, each [AudioStreamPlayer3D] gets mono sound and
    /// pans it, which suits loudspeakers or another spatializer.
    ///
    /// Voices are also panned with surround sound, and on a device that is too slow.
    #[var(get = is_binaural, set = set_binaural)]
    binaural: PhantomVar<bool>,

    /// The voice channels that this player listens to, as a bit mask: bit `n` stands for
    /// [member SyncedVoice.channel] `n`. Any player can listen to any channel.
    #[var(get = get_channels, set = set_channels)]
    channels: PhantomVar<i64>,

    /// The number of players that this player hears at once, from `0` to `8`; `4` by default. If
    /// more are speaking, the server forwards the loudest. With `0`, this player hears nobody.
    #[var(get = get_max_speakers, set = set_max_speakers)]
    max_speakers: PhantomVar<i64>,

    /// If `true`, this player's microphone is not sent, whichever [SyncedVoice] the player has. It
    /// outlasts avatars, levels and sessions, so use it for a mute button, as the lobby does.
    #[var(get = is_microphone_muted, set = set_microphone_muted)]
    microphone_muted: PhantomVar<bool>,

    base: Base<Object>,
}

#[godot_api]
impl SyncedSessionVoice {
    #[func]
    fn is_binaural(&self) -> bool {
        Self::listening().borrow().is_binaural()
    }

    #[func]
    fn set_binaural(&mut self, binaural: bool) {
        Self::listening().with(|listening| listening.set_binaural(binaural));
    }

    #[func]
    fn is_microphone_muted(&self) -> bool {
        Self::voices().borrow().is_microphone_muted()
    }

    #[func]
    fn set_microphone_muted(&mut self, muted: bool) {
        Self::voices().with(|voices| voices.set_microphone_muted(muted));
    }

    #[func]
    fn get_channels(&self) -> i64 {
        Self::listening().borrow().channels().into()
    }

    #[func]
    fn set_channels(&mut self, channels: i64) {
        // The higher bits are dropped, so that -1 means all channels.
        Self::listening().with(|listening| listening.set_channels(channels as u32));
    }

    #[func]
    fn get_max_speakers(&self) -> i64 {
        Self::listening().borrow().speakers_max().into()
    }

    #[func]
    fn set_max_speakers(&mut self, max_speakers: i64) {
        let speakers_max = max_speakers.clamp(0, MAX_SPEAKERS.into()) as u8;
        Self::listening().with(|listening| listening.set_speakers_max(speakers_max));
    }
}

impl SyncedSessionVoice {
    pub(in crate::classes::session) fn new_gd() -> Gd<Self> {
        Gd::from_init_fn(|base| Self {
            binaural: PhantomVar::default(),
            channels: PhantomVar::default(),
            max_speakers: PhantomVar::default(),
            microphone_muted: PhantomVar::default(),
            base,
        })
    }
}
