//! Keeps Android's Wi-Fi out of power saving during a session. Its radio would otherwise sleep
//! between packets, and delay some of them by more than 100 ms.

use godot::{classes::Engine, prelude::*};

use crate::engine::error_log;

/// `WIFI_MODE_FULL_LOW_LATENCY`, and `WIFI_MODE_FULL_HIGH_PERF` for Android 9 and older.
const MODES: [i64; 2] = [4, 3];

/// A `WifiManager.WifiLock`. Nothing is held on other platforms.
#[derive(Debug, Default)]
pub(crate) struct WifiLock {
    is_wanted: bool,
    lock: Option<Gd<Object>>,
}

impl WifiLock {
    /// Acquires or releases the lock, if the wish has changed.
    pub(crate) fn set_wanted(&mut self, is_wanted: bool) {
        if std::mem::replace(&mut self.is_wanted, is_wanted) == is_wanted {
            return;
        }
        if let Some(lock) = self.lock.take() {
            call(&lock, "release", &[]);
        }
        if is_wanted && let Some(runtime) = singleton("AndroidRuntime") {
            self.lock = acquire(&runtime);
            if self.lock.is_none() {
                let text = "Wi-Fi stays in power saving, which delays hands and voice. Enable \
                    Permissions > Wake Lock in the export preset";
                error_log::warning("SyncedSession", text);
            }
        }
    }
}

fn acquire(runtime: &Gd<Object>) -> Option<Gd<Object>> {
    let object = |of: &Gd<Object>, method, arguments: &[Variant]| {
        call(of, method, arguments)?.try_to::<Gd<Object>>().ok()
    };
    let context = object(runtime, "getApplicationContext", &[])?;
    let manager = object(&context, "getSystemService", vslice!["wifi"])?;
    MODES.into_iter().find_map(|mode| {
        let lock = object(&manager, "createWifiLock", vslice![mode, "SyncedNode"])?;
        // Godot swallows the exception that a missing permission causes.
        call(&lock, "acquire", &[]);
        call(&lock, "isHeld", &[])?.booleanize().then_some(lock)
    })
}

fn singleton(name: &str) -> Option<Gd<Object>> {
    let engine = Engine::singleton();
    engine
        .has_singleton(name)
        .then(|| engine.get_singleton(name))?
}

fn call(object: &Gd<Object>, method: &str, arguments: &[Variant]) -> Option<Variant> {
    object.clone().try_call(method, arguments).ok()
}
