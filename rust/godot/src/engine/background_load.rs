//! Loads scenes on another thread, so that a headset keeps drawing. The bindings lack these calls.
//!
//! In lockstep, a scene is loaded within one frame, because a thread would not repeat.

use godot::{classes::ResourceLoader, prelude::*};
use synced_transport::clock;

/// `ResourceLoader.THREAD_LOAD_IN_PROGRESS`.
const IN_PROGRESS: i64 = 1;

pub(crate) fn begin(file: &str) {
    if !clock::is_virtual() {
        call("load_threaded_request", file);
    }
}

pub(crate) fn is_done(file: &str) -> bool {
    clock::is_virtual() || call("load_threaded_get_status", file) != IN_PROGRESS.to_variant()
}

/// Returns `None` if the load has failed. Blocks unless it [is done](is_done).
pub(crate) fn finish(file: &str) -> Option<Gd<PackedScene>> {
    let method = if clock::is_virtual() {
        "load"
    } else {
        "load_threaded_get"
    };
    call(method, file).try_to().ok()
}

fn call(method: &str, file: &str) -> Variant {
    ResourceLoader::singleton().call(method, vslice![file])
}
