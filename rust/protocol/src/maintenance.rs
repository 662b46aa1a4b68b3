//! The operator's announcement of maintenance.

use serde::{Deserialize, Serialize};

use crate::{short_text::Reason, time::Micros};

/// A period in which the servers may be unavailable. It replaces any earlier announcement, so one
/// that is over serves as a cancellation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Maintenance {
    /// The start, in session time.
    pub starts_at: Micros,
    /// The expected end, in session time.
    pub ends_at: Micros,
    /// The operator's text for the players, which may be empty.
    pub message: Reason,
}

impl Maintenance {
    /// Returns the announcement that withdraws the previous one.
    #[must_use]
    pub fn cancellation() -> Self {
        Self {
            starts_at: Micros::ZERO,
            ends_at: Micros::ZERO,
            message: Reason::new(""),
        }
    }

    /// Whether the announcement no longer applies at a session time.
    #[must_use]
    pub fn is_over(&self, now: Micros) -> bool {
        self.ends_at <= now
    }
}
