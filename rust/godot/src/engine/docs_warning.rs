//! Keeps gdext from warning in every exported game that the library contains its class reference.
//!
//! The editor and exports share one library, and the editor's help needs that text.

#![allow(unsafe_code)]

use godot::{classes::Os, obj::Singleton};

/// gdext has no other way to suppress a warning.
const VARIABLE: &str = "GDRUST_SUPPRESSED_WARNINGS";
const WARNING: &str = "RegisterDocsInExport";

/// Must be called at the core level, because gdext warns before it reports the scene level.
pub(crate) fn suppress() {
    if Os::singleton().has_feature("editor") {
        return;
    }
    let value = match std::env::var(VARIABLE) {
        Ok(given) => format!("{given},{WARNING}"),
        Err(_) => WARNING.to_owned(),
    };
    // SAFETY: Godot is still starting. It has not yet started its servers and drivers, whose
    // threads may read the environment, and neither has this library started a thread.
    unsafe { std::env::set_var(VARIABLE, value) };
}
