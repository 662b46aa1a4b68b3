//! `SyncedVoice`: its configuration warnings in the editor.

use godot::{
    classes::{AudioServer, FileAccess, ProjectSettings},
    prelude::*,
};

use super::SyncedVoice;
use crate::{
    classes::node::SyncedNode,
    engine::hierarchy,
    features::voice::{INPUT_SETTING, is_input_enabled},
};

const PRESETS_PATH: &str = "res://export_presets.cfg";
/// Lines of an export preset with which an exported game has no microphone.
const PRESET_FAULTS: [(&str, &str); 3] = [
    (
        "permissions/record_audio=false",
        "An Android export preset lacks the microphone. Enable Permissions > Record Audio in it.",
    ),
    (
        "privacy/microphone_usage_description=\"\"",
        "An export preset lacks Privacy > Microphone Usage Description, so macOS ends the game \
         when it opens the microphone. Enter a description.",
    ),
    (
        "codesign/entitlements/audio_input=false",
        "A macOS export preset lacks the microphone. Enable Codesign > Entitlements > Audio \
         Input in it.",
    ),
];

impl SyncedVoice {
    pub(super) fn warnings(&self) -> Vec<String> {
        let mut warnings = Vec::new();
        if !is_input_enabled() {
            warnings.push(format!(
                "Audio input is disabled, so no player can speak. Enable {INPUT_SETTING} in the \
                 project settings."
            ));
        }
        if !self.has_synced_ancestor() {
            warnings.push(
                "No ancestor has a SyncedNode, so this voice has no player. Add it to an avatar, \
                 or set player_id from a script."
                    .to_owned(),
            );
        }
        let action = &self.push_to_talk_action;
        if !action.is_empty()
            && !ProjectSettings::singleton().has_setting(&format!("input/{action}"))
        {
            warnings.push(format!(
                "The action \"{action}\" does not exist. Add it to the Input Map."
            ));
        }
        if AudioServer::singleton().get_bus_index(&self.bus) < 0 {
            warnings.push(format!(
                "The audio bus \"{}\" does not exist, so Master is used.",
                self.bus
            ));
        }
        if FileAccess::file_exists(PRESETS_PATH) {
            let presets = FileAccess::get_file_as_string(PRESETS_PATH).to_string();
            let faults = PRESET_FAULTS.iter();
            let faults = faults.filter(|(line, _)| presets.lines().any(|setting| setting == *line));
            warnings.extend(faults.map(|(_, warning)| (*warning).to_owned()));
        }
        warnings
    }

    fn has_synced_ancestor(&self) -> bool {
        hierarchy::self_and_ancestors(&self.to_gd().upcast()).any(|node| {
            let children = node.get_children();
            let mut children = children.iter_shared();
            children.any(|child| child.try_cast::<SyncedNode>().is_ok())
        })
    }
}
