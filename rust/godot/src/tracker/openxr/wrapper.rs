//! The extension wrapper that Godot's OpenXR module calls.

use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use godot::{
    classes::{IOpenXrExtensionWrapper, OpenXrExtensionWrapper, XrServer},
    obj::{NewAlloc, Singleton},
    prelude::*,
};
use synced_capture::{
    TrackerTarget,
    openxr::{Enabled, TIME_EXTENSION},
};

use super::{capture_manager, headset, layer_setup};

/// Godot sets this flag if the instance has the extension.
static HAS_TIME: AtomicBool = AtomicBool::new(false);

/// Tracks the lifecycle of Godot's OpenXR session. Godot frees this object.
#[derive(GodotClass)]
#[class(tool, init, internal, base = OpenXrExtensionWrapper)]
pub(crate) struct SyncedOpenXrExtension {
    base: Base<OpenXrExtensionWrapper>,
}

/// Registers the wrapper. Must be called before Godot creates its OpenXR instance, and therefore
/// before its servers exist.
pub(crate) fn register() {
    // Use an untyped call: in debug builds, a typed call checks ClassDB, which does not exist yet.
    let wrapper = SyncedOpenXrExtension::new_alloc().to_variant();
    wrapper.call("register_extension_wrapper", &[]);
}

#[godot_api]
impl SyncedOpenXrExtension {
    /// Godot frees the actions right after it has removed its trackers.
    #[func(gd_self)]
    fn on_tracker_removed(_this: Gd<Self>, tracker_name: StringName, _kind: i64) {
        if TrackerTarget::parse(&tracker_name.to_string()).is_some() {
            capture_manager::with(|manager| manager.stop("the XR interface was uninitialized"));
            headset::reset();
        }
    }

    #[func(gd_self)]
    fn on_pose_recentered(_this: Gd<Self>) {
        capture_manager::with(capture_manager::CaptureManager::recentered);
    }

    #[func(gd_self)]
    fn on_user_presence_changed(_this: Gd<Self>, is_present: bool) {
        headset::set_worn(is_present);
    }

    fn listen(&self, mut to: Gd<Object>, signal: &str, method: &str) {
        let handler = self.to_gd().callable(method);
        if !to.is_connected(signal, &handler) {
            to.connect(signal, &handler);
        }
    }
}

#[godot_api]
impl IOpenXrExtensionWrapper for SyncedOpenXrExtension {
    fn get_requested_extensions(&mut self, _xr_version: u64) -> AnyDictionary {
        let mut wanted = VarDictionary::new();
        wanted.set(TIME_EXTENSION, address_of(&HAS_TIME));
        wanted.upcast_any_dictionary()
    }

    fn on_before_instance_created(&mut self) {
        layer_setup::set_up();
    }

    fn on_session_created(&mut self, _session: u64) {
        capture_manager::with(capture_manager::CaptureManager::session_created);
    }

    // Session creation is too early for this: it may happen during startup, before Godot's servers
    // exist.
    fn on_state_ready(&mut self) {
        let server = XrServer::singleton();
        self.listen(
            server.clone().upcast(),
            "tracker_removed",
            "on_tracker_removed",
        );
        if let Some(interface) = server.find_interface("OpenXR") {
            // Older versions of Godot report only the focus.
            if interface.has_signal("user_presence_changed") {
                self.listen(
                    interface.clone().upcast(),
                    "user_presence_changed",
                    "on_user_presence_changed",
                );
            }
            self.listen(interface.upcast(), "pose_recentered", "on_pose_recentered");
        }
    }

    fn on_state_focused(&mut self) {
        headset::set_focused(true);
    }

    // A session passes through this state whenever it loses the focus.
    fn on_state_visible(&mut self) {
        headset::set_focused(false);
    }

    fn on_sync_actions(&mut self) {
        let Some(api) = self.base().get_openxr_api() else {
            return;
        };
        let enabled = Enabled {
            time: HAS_TIME.load(Relaxed),
        };
        capture_manager::with(|manager| manager.synced(api, enabled));
    }

    fn on_state_stopping(&mut self) {
        capture_manager::with(|manager| manager.stop("the OpenXR session is stopping"));
    }

    fn on_state_loss_pending(&mut self) {
        capture_manager::with(|manager| manager.stop("the OpenXR session is about to be lost"));
    }

    fn on_state_exiting(&mut self) {
        capture_manager::with(|manager| manager.stop("the OpenXR session has ended"));
    }

    fn on_session_destroyed(&mut self) {
        capture_manager::with(|manager| manager.stop("the OpenXR session was destroyed"));
        headset::reset();
    }

    fn on_instance_destroyed(&mut self) {
        capture_manager::with(|manager| manager.stop("the OpenXR instance was destroyed"));
    }
}

fn address_of(flag: &'static AtomicBool) -> i64 {
    (flag.as_ptr() as usize as u64).cast_signed()
}
