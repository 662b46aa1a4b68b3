//! Registers numbers in Godot's project settings.

use godot::{classes::ProjectSettings, prelude::*};

/// `PROPERTY_HINT_RANGE`.
const HINT_RANGE: i64 = 1;

/// Adds an advanced setting of the type of `default`. `range` is the hint for the editor.
pub(crate) fn add_number(setting: &str, default: &Variant, range: &str) {
    let mut settings = ProjectSettings::singleton();
    if !settings.has_setting(setting) {
        settings.set_setting(setting, default);
    }
    settings.set_initial_value(setting, default);
    let info: VarDictionary = vdict! {
        "name" => setting,
        "type" => default.get_type().ord(),
        "hint" => HINT_RANGE,
        "hint_string" => format!("{range},hide_slider").as_str(),
    };
    settings.add_property_info(&info);
}
