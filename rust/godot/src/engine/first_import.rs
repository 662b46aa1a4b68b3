//! Avoids the crash at the end of a project's first headless import (godotengine/godot#111048).
//!
//! An editor that finds a new extension rebuilds its help on a thread, which ends with a deferred
//! call. If the import finishes first, that call runs after the help has been freed.

use godot::{
    classes::{Engine, ProjectSettings},
    prelude::*,
};

const SIGNAL: &str = "extensions_reloaded";

/// Keeps a headless editor from rebuilding its help for the extensions that it is loading now. Does
/// nothing if the extension is loaded at startup, when there is no editor yet.
pub(crate) fn skip_help_update() {
    let engine = Engine::singleton();
    let singleton = |name: &str| {
        let exists = engine.has_singleton(name);
        exists.then(|| engine.get_singleton(name)).flatten()
    };
    let is_headless = singleton("DisplayServer")
        .is_some_and(|mut display| display.call("get_name", &[]).to_string() == "headless");
    let Some(mut manager) = singleton("GDExtensionManager").filter(|_| is_headless) else {
        return;
    };
    for connection in manager.get_signal_connection_list(SIGNAL).iter_shared() {
        let handler = connection.get_or_nil("callable");
        let target = handler
            .try_to::<Callable>()
            .ok()
            .and_then(|callable| callable.object());
        if target.is_some_and(|target| target.is_class("EditorNode")) {
            let arguments = [SIGNAL.to_variant(), handler];
            manager.call("disconnect", &arguments);
            manager.call_deferred("connect", &arguments);
            hide_new_settings();
        }
    }
}

/// Drops the pending `settings_changed` for the addon's settings. The editor would look up the main
/// scene's UID before it has scanned the files, and print an error.
fn hide_new_settings() {
    let mut settings = ProjectSettings::singleton();
    settings.set_block_signals(true);
    settings.call_deferred("set_block_signals", vslice![false]);
}
