//! Refuses settings that need a Cargo feature which this build lacks.

use super::settings::Settings;
use crate::exit::Failure;

/// A Cargo feature of this crate, and the setting that needs it.
struct Feature {
    name: &'static str,
    is_built: bool,
    setting: &'static str,
    is_set: fn(&Settings) -> bool,
}

const FEATURES: [Feature; 2] = [
    Feature {
        name: "jit",
        is_built: cfg!(feature = "jit"),
        setting: "mod_key_file (--mod-key)",
        is_set: |settings| settings.mod_key_file.is_some(),
    },
    Feature {
        name: "redis",
        is_built: cfg!(feature = "redis"),
        setting: "export.redis (--export-redis)",
        is_set: |settings| settings.export.redis.is_some(),
    },
];

/// # Errors
/// Fails if a setting needs a feature that this build lacks. The message names both.
pub(super) fn check(settings: &Settings) -> Result<(), Failure> {
    FEATURES
        .iter()
        .try_for_each(|feature| feature.check(settings))
}

impl Feature {
    fn check(&self, settings: &Settings) -> Result<(), Failure> {
        if self.is_built || !(self.is_set)(settings) {
            return Ok(());
        }
        let Self { name, setting, .. } = self;
        Err(Failure::configuration(format_args!(
            "{setting} needs the feature `{name}`, but this server was built without it; remove \
             the setting, or build the server with `cargo build --release --package synced-server`"
        )))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_missing_feature_is_named_only_if_a_setting_needs_it() {
        let needs_jit = Settings::parse("mod_key_file = \"public.pem\"").unwrap();
        let needs_redis = Settings::parse("[export]\nredis = \"redis://localhost\"").unwrap();
        let [jit, redis] = FEATURES;
        for (feature, needs_it, needs_other) in [
            (jit, &needs_jit, &needs_redis),
            (redis, &needs_redis, &needs_jit),
        ] {
            assert_eq!(check(needs_it).is_ok(), feature.is_built);
            let missing = Feature {
                is_built: false,
                ..feature
            };
            let error = missing.check(needs_it).unwrap_err().to_string();
            assert!(error.contains(&format!("`{}`", missing.name)), "{error}");
            assert!(missing.check(needs_other).is_ok());
        }
    }
}
