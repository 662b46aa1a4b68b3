//! The `SyncedVoice` nodes in the tree, and the players to whom they belong.

use godot::prelude::*;
use synced_protocol::{
    id::{NodeId, PlayerId},
    voice::Scope,
};
use synced_scene::SessionQueries;
use synced_voice::SenderSettings;

use super::input::MicrophoneFault;
use crate::{
    engine::{handle::Handle, hierarchy},
    state::SessionState,
};

/// A `SyncedVoice`.
pub(crate) type VoiceHandle = Handle<dyn VoiceClass>;

/// The methods of `SyncedVoice`.
pub(crate) trait VoiceClass {
    /// The player that a script has assigned.
    fn player(&self) -> Option<PlayerId>;
    /// The settings from the inspector.
    fn config(&self) -> VoiceConfig;
    /// Whether a script has muted the voice since the last call, even if only for a moment.
    fn take_mute(&self) -> bool;
    /// Stores the status, and emits the signals for its changes. May run scripts.
    fn show(&self, status: VoiceStatus);
}

/// The settings of a `SyncedVoice`.
#[derive(Debug, Clone)]
pub(crate) struct VoiceConfig {
    pub sender: SenderSettings,
    /// Empty for none.
    pub push_to_talk_action: StringName,
    pub scope: Scope,
    /// `0` for any distance.
    pub range_m: u16,
    pub bus: StringName,
}

/// What a `SyncedVoice` tells scripts.
#[derive(Debug, Clone, Copy, PartialEq, Default)]
pub(crate) struct VoiceStatus {
    pub level: f32,
    pub is_speaking: bool,
    pub fault: Option<MicrophoneFault>,
}

/// The voices, in the order in which they entered the tree.
#[derive(Debug, Default)]
pub(crate) struct Voices {
    entries: Vec<Entry>,
    /// The player's own switch, which applies to every voice that the player gets.
    is_microphone_muted: bool,
    /// Whether a script has closed the microphone in this frame, even if only for a part of it.
    was_interrupted: bool,
    /// The players whose speech is being sent or played. A radio needs no voice in this game.
    speaking: Vec<PlayerId>,
}

#[derive(Debug)]
struct Entry {
    handle: VoiceHandle,
    /// Nearest first. Any of them may become a synced root later.
    ancestors: Vec<InstanceId>,
    /// The nearest synced root.
    node: Option<NodeId>,
    player: Option<PlayerId>,
    shown: VoiceStatus,
}

impl Voices {
    pub(crate) fn entered(&mut self, handle: VoiceHandle) {
        let ancestors = hierarchy::self_and_ancestors(handle.node());
        self.entries.push(Entry {
            ancestors: ancestors.map(|node| node.instance_id()).collect(),
            handle,
            node: None,
            player: None,
            shown: VoiceStatus::default(),
        });
    }

    pub(crate) fn left(&mut self, voice: InstanceId) {
        self.entries
            .retain(|entry| entry.handle.instance_id_unchecked() != voice);
    }

    pub(crate) const fn is_microphone_muted(&self) -> bool {
        self.is_microphone_muted
    }

    pub(crate) const fn set_microphone_muted(&mut self, is_muted: bool) {
        self.is_microphone_muted = is_muted;
        self.was_interrupted |= is_muted;
    }

    pub(crate) const fn take_interruption(&mut self) -> bool {
        std::mem::replace(&mut self.was_interrupted, false)
    }

    pub(crate) fn is_speaking(&self, player: PlayerId) -> bool {
        self.speaking.contains(&player)
    }

    /// Records who speaks. `me` does so if its voice shows it.
    pub(super) fn set_speaking(
        &mut self,
        me: Option<PlayerId>,
        others: impl Iterator<Item = PlayerId>,
    ) {
        let mut entries = self.entries.iter();
        let is_sending = entries.any(|entry| entry.player == me && entry.shown.is_speaking);
        self.speaking.clear();
        self.speaking
            .extend(others.chain(me.filter(|_| is_sending)));
    }

    pub(super) const fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    /// Finds each voice's present player.
    pub(super) fn assign(&mut self, state: &SessionState) {
        for entry in &mut self.entries {
            let mut ancestors = entry.ancestors.iter();
            entry.node = ancestors.find_map(|node| state.directory.id_of(*node));
            // A gift could otherwise switch on its owner's microphone, or move its owner's voice.
            let owner = || state.accepted_owner(entry.node?);
            let player = entry.handle.class().player().or_else(owner);
            entry.player = player.filter(|player| *player != PlayerId::SERVER);
        }
    }

    /// A player's voice and its synced root. Of several, the newest is used, so that a new avatar
    /// takes over from one that is about to be removed.
    pub(crate) fn of(&self, player: PlayerId) -> Option<(VoiceHandle, Option<NodeId>)> {
        let mut entries = self.entries.iter();
        let entry = entries.rfind(|entry| entry.player == Some(player))?;
        Some((entry.handle.clone(), entry.node))
    }

    /// Lists the voices whose status has changed. Those that are not in `active` are silent.
    pub(super) fn update(
        &mut self,
        active: &[(InstanceId, VoiceStatus)],
        changed: &mut Vec<(VoiceHandle, VoiceStatus)>,
    ) {
        for entry in &mut self.entries {
            let id = entry.handle.instance_id_unchecked();
            let status = active.iter().find(|(voice, _)| *voice == id);
            let status = status.map(|(_, status)| *status).unwrap_or_default();
            if std::mem::replace(&mut entry.shown, status) != status {
                changed.push((entry.handle.clone(), status));
            }
        }
    }
}
