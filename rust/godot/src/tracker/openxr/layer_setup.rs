//! Registers this library as an OpenXR API layer, if the project enables it.

#![allow(unsafe_code)]

use std::{
    ffi::OsString,
    fs, io,
    path::{Path, PathBuf},
};

use godot::{classes::ProjectSettings, obj::Singleton, prelude::*};
use serde_json::json;
use synced_capture::openxr::LAYER_NAME;

/// The setting that enables 1 kHz sampling of buttons and axes. This costs an additional runtime
/// call per sample, and makes the capture thread sync actions between Godot's own syncs.
const SETTING: &str = "synced_node/openxr/actions_at_1khz";

/// Adds the setting to the project settings.
pub(super) fn add_setting() {
    let mut settings = ProjectSettings::singleton();
    if !settings.has_setting(SETTING) {
        settings.set_setting(SETTING, &false.to_variant());
    }
    settings.set_initial_value(SETTING, &false.to_variant());
    settings.set_as_basic(SETTING, false);
    settings.set_restart_if_changed(SETTING, true);
}

/// Must be called before Godot creates its OpenXR instance. If it fails, buttons and axes are
/// sampled at the frame rate.
pub(super) fn set_up() {
    let wanted = ProjectSettings::singleton().get_setting(SETTING);
    if !wanted.try_to::<bool>().unwrap_or(false) {
        return;
    }
    if cfg!(target_os = "android") {
        godot_warn!(
            "Buttons and axes are not sampled at 1 kHz: Android's OpenXR loader does not load \
             API layers from a game."
        );
        return;
    }
    if let Err(fault) = install() {
        godot_warn!("Buttons and axes are not sampled at 1 kHz: {fault}.");
    }
}

fn install() -> io::Result<()> {
    if cfg!(windows) {
        return Err(io::Error::other(format!(
            "{SETTING} is not supported on Windows"
        )));
    }
    let library = own_path()
        .ok_or_else(|| io::Error::other("cannot determine the path of the extension's library"))?;
    let folder = ProjectSettings::singleton().globalize_path("user://synced_node/openxr");
    let folder = PathBuf::from(folder.to_string());
    fs::create_dir_all(&folder)?;
    fs::write(folder.join("layer.json"), manifest(&library))?;
    // SAFETY: Godot is still starting, and reads these variables on this thread. Its other threads
    // do not read the environment.
    unsafe {
        prepend("XR_API_LAYER_PATH", folder.as_os_str().to_owned());
        prepend("XR_ENABLE_API_LAYERS", LAYER_NAME.into());
    }
    Ok(())
}

fn manifest(library: &Path) -> String {
    json!({
        "file_format_version": "1.0.0",
        "api_layer": {
            "name": LAYER_NAME,
            "library_path": library,
            "api_version": "1.0",
            "implementation_version": "1",
            "description": "Repeats xrSyncActions to sample buttons and axes at 1 kHz",
        },
    })
    .to_string()
}

/// # Safety
/// No other thread may read the environment during the call.
unsafe fn prepend(name: &str, mut value: OsString) {
    if let Some(given) = std::env::var_os(name).filter(|given| !given.is_empty()) {
        value.push(":");
        value.push(given);
    }
    // SAFETY: the caller guarantees exclusive access to the environment.
    unsafe { std::env::set_var(name, value) };
}

/// The path of this shared library.
#[cfg(unix)]
fn own_path() -> Option<PathBuf> {
    use std::{ffi::CStr, os::unix::ffi::OsStringExt};
    static HERE: u8 = 0;
    let mut info = libc::Dl_info {
        dli_fname: std::ptr::null(),
        dli_fbase: std::ptr::null_mut(),
        dli_sname: std::ptr::null(),
        dli_saddr: std::ptr::null_mut(),
    };
    // SAFETY: the address is in this library, and the call fills in the structure.
    let name = unsafe {
        let found = libc::dladdr((&raw const HERE).cast(), &raw mut info) != 0;
        (found && !info.dli_fname.is_null()).then(|| CStr::from_ptr(info.dli_fname))
    }?;
    let path = PathBuf::from(OsString::from_vec(name.to_bytes().to_vec()));
    fs::canonicalize(path).ok()
}

#[cfg(not(unix))]
fn own_path() -> Option<PathBuf> {
    None
}
