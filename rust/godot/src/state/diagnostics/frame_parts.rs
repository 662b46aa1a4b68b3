//! Splits the extension's time on the main thread by what it is spent on.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use synced_protocol::time::Micros;
use synced_transport::clock;

/// Not part of the session's state, because the engine runs some parts outside the passes.
static TOTALS: [AtomicU64; FramePart::ALL.len()] = [const { AtomicU64::new(0) }; _];

/// A part of the extension's work. It includes the game's setters, getters and signal handlers.
#[derive(Debug, Clone, Copy)]
pub(crate) enum FramePart {
    /// Applying changes and calls, and playing live values.
    Receive,
    /// Binding nodes, and finding and proposing their changes.
    Send,
    /// Shared bodies and contacts.
    Bodies,
    /// Trackers, grabs, sockets and attachments.
    Hands,
    /// Posing humanoids.
    Avatars,
    Voice,
}

impl FramePart {
    /// Each part with its key in statistics.
    pub(crate) const ALL: [(Self, &str); 6] = [
        (Self::Receive, "receive"),
        (Self::Send, "send"),
        (Self::Bodies, "bodies"),
        (Self::Hands, "hands"),
        (Self::Avatars, "avatars"),
        (Self::Voice, "voice"),
    ];

    /// The time that this process has spent on the part.
    pub(crate) fn total(self) -> Micros {
        Micros(TOTALS[self as usize].load(Relaxed))
    }
}

/// Measures consecutive parts.
#[derive(Debug)]
pub(crate) struct Stopwatch(Micros);

impl Stopwatch {
    pub(crate) fn start() -> Self {
        Self(clock::now())
    }

    /// Adds the time since the start or the last lap to a part.
    pub(crate) fn lap(&mut self, part: FramePart) {
        let began_at = std::mem::replace(&mut self.0, clock::now());
        TOTALS[part as usize].fetch_add(self.0.since(began_at).0, Relaxed);
    }
}
