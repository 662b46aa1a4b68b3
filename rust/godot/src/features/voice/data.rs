//! Reads the noise model and the head-related responses. They are files of the addon, because each
//! platform's library would otherwise have a copy.

use godot::{classes::FileAccess, prelude::*};
use synced_voice::{Hrtf, NoiseModel, VoiceError};

const FOLDER: &str = "res://addons/synced_node/voice";

pub(super) fn noise_model() -> Option<NoiseModel> {
    read(
        "rnnoise.bin",
        "Noise is sent like speech",
        NoiseModel::from_bytes,
    )
}

pub(super) fn hrtf() -> Option<Hrtf> {
    read("kemar.bin", "Voices are only panned", Hrtf::from_bytes)
}

fn read<T>(name: &str, consequence: &str, parse: fn(&[u8]) -> Result<T, VoiceError>) -> Option<T> {
    let path = format!("{FOLDER}/{name}");
    let report = |error: &VoiceError| {
        godot_error!(
            "SyncedVoice: {path}: {error}. {consequence}. Install the addon again, and enable its \
             plugin before you export the game."
        );
    };
    parse(FileAccess::get_file_as_bytes(&path).as_slice())
        .inspect_err(report)
        .ok()
}
