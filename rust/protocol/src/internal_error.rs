//! Reports broken invariants, which no input, disk or setting should be able to cause.
//!
//! A released server logs such an error and keeps serving its other rooms. A test must fail
//! instead, so the error is also a panic in builds with debug assertions, and after [`make_fatal`].

use std::sync::atomic::{AtomicBool, Ordering};

/// The text that precedes each internal error in a log. Tests search logs for it.
pub const MARKER: &str = "internal error (a bug in SyncedNode, please report it)";

static IS_FATAL: AtomicBool = AtomicBool::new(cfg!(debug_assertions));

/// Makes every later internal error in this process a panic, also in a release build.
pub fn make_fatal() {
    IS_FATAL.store(true, Ordering::Relaxed);
}

/// The last step of [`internal_error!`](crate::internal_error!).
#[doc(hidden)]
#[track_caller]
pub fn panic_if_fatal(message: &str) {
    assert!(!IS_FATAL.load(Ordering::Relaxed), "{MARKER}: {message}");
}

/// Logs an [internal error](mod@crate::internal_error), with the arguments of [`format!`]. The
/// calling crate must depend on `tracing`.
///
/// # Panics
/// Panics in builds with debug assertions, and after [`make_fatal`].
#[macro_export]
macro_rules! internal_error {
    ($($argument:tt)+) => {{
        let message = format!($($argument)+);
        ::tracing::error!("{}: {message}", $crate::internal_error::MARKER);
        $crate::internal_error::panic_if_fatal(&message);
    }};
}
