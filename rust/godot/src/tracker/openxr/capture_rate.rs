//! The project setting for the rate of the capture thread.

use godot::{classes::ProjectSettings, prelude::*};
use synced_protocol::time::Micros;

use crate::engine::project_settings::add_number;

pub(super) const SETTING: &str = "synced_node/openxr/capture_rate_hz";
const RATE_MIN: i64 = 100;
const RATE_MAX: i64 = 1_000;
/// A headset on a battery gets one sample per network batch.
const RATE_ON_ANDROID: i64 = 250;

pub(super) fn add_setting() {
    let range = format!("0,{RATE_MAX},1,suffix:Hz");
    for (feature, rate) in [("", RATE_MAX), (".android", RATE_ON_ANDROID)] {
        add_number(&format!("{SETTING}{feature}"), &rate.to_variant(), &range);
    }
}

/// The setting. It is read in every frame, so that a game can offer it to its players.
#[derive(Debug)]
pub(super) struct CaptureRate(StringName);

impl Default for CaptureRate {
    fn default() -> Self {
        Self(SETTING.into())
    }
}

impl CaptureRate {
    /// The time between two samples, or `None` if the project has turned the thread off.
    pub(super) fn interval(&self) -> Option<Micros> {
        let rate = ProjectSettings::singleton().get_setting_with_override(&self.0);
        let rate = rate.try_to_relaxed::<i64>().unwrap_or(RATE_MAX);
        (rate > 0).then(|| Micros(1_000_000 / rate.clamp(RATE_MIN, RATE_MAX).cast_unsigned()))
    }
}
