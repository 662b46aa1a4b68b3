//! The advanced project settings that tune a session. Few games need to change them.

use godot::{classes::ProjectSettings, prelude::*};
use synced_protocol::time::Micros;

use crate::engine::project_settings::add_number;

/// The prefix of the project settings.
pub(super) const SECTION: &str = "synced_node/tuning/";
const APPLY_BUDGET_USEC: [i64; 2] = [100, 1_000_000];
const APPLY_BUDGET_USEC_DEFAULT: i64 = 2_000;

/// Adds the settings, with their defaults and the ranges that the editor offers.
pub(crate) fn add_settings() {
    let [budget_min, budget_max] = APPLY_BUDGET_USEC;
    for (name, default, range) in [
        ("batch_interval_msec", 4.0.to_variant(), "1,50,0.1"),
        ("tracker_redundancy", 2.to_variant(), "0,8"),
        ("local_delta_max_count", 256.to_variant(), "1,16384"),
        ("local_delta_max_age_msec", 4.0.to_variant(), "0,100,0.1"),
        (
            "global_data_update_interval_msec",
            1_000.0.to_variant(),
            "100,3600000,1",
        ),
        ("standby_connections", 2.to_variant(), "0,4"),
        (
            "apply_budget_usec",
            APPLY_BUDGET_USEC_DEFAULT.to_variant(),
            &format!("{budget_min},{budget_max}"),
        ),
    ] {
        add_number(&format!("{SECTION}{name}"), &default, range);
    }
}

/// Reads a setting, with the overrides of feature tags.
///
/// # Errors
/// Returns a message that names the setting if it is no number.
pub(crate) fn number(name: &str) -> Result<f64, String> {
    let value = ProjectSettings::singleton().get_setting_with_override(&format!("{SECTION}{name}"));
    as_number(&value).ok_or_else(|| format!("the project setting {SECTION}{name} must be a number"))
}

/// Like [`number`], for a setting that must be an integer.
pub(crate) fn integer(name: &str) -> Result<i64, String> {
    let number = number(name)?;
    (number.fract() == 0.0)
        .then_some(number as i64)
        .ok_or_else(|| format!("the project setting {SECTION}{name} must be an integer"))
}

fn as_number(value: &Variant) -> Option<f64> {
    match value.get_type() {
        VariantType::INT => Some(value.to::<i64>() as f64),
        VariantType::FLOAT => Some(value.to()),
        _ => None,
    }
}

/// The setting `apply_budget_usec`. It is read in every frame, so that a game can raise it behind a
/// loading screen.
#[derive(Debug)]
pub(crate) struct ApplyBudget(StringName);

impl Default for ApplyBudget {
    fn default() -> Self {
        Self(StringName::from(&format!("{SECTION}apply_budget_usec")))
    }
}

impl ApplyBudget {
    /// The time that this frame may spend applying events.
    pub(crate) fn get(&self) -> Micros {
        let [min, max] = APPLY_BUDGET_USEC;
        let value = ProjectSettings::singleton().get_setting_with_override(&self.0);
        let usec = as_number(&value).map_or(APPLY_BUDGET_USEC_DEFAULT, |usec| usec as i64);
        Micros(usec.clamp(min, max).cast_unsigned())
    }
}
