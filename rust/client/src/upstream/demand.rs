//! Sends less of the trackers while no receiver needs their full detail.

use synced_protocol::{input::Level, live::DEMAND_LIFETIME, time::Micros};

use super::noise::ErrorBounds;

/// A longer interval would delay a receiver who comes closer, and lose more with each datagram.
const INTERVAL_MAX: Micros = Micros::from_millis(40);
/// The share of a level's error that the sender may use. The rest is left to the server.
const ERROR_SHARE: f32 = 0.2;

/// The finest level that any receiver needs. It expires, so a lost message never costs detail for
/// long.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct TrackerDemand {
    level: Level,
    until: Micros,
}

impl TrackerDemand {
    pub(super) fn new(now: Micros, level: Level) -> Self {
        Self {
            level,
            until: now + DEMAND_LIFETIME,
        }
    }

    pub(super) fn level(self, now: Micros) -> Level {
        if now < self.until {
            self.level
        } else {
            Level::EXACT
        }
    }

    /// Returns the interval between datagrams, which is at least the configured one.
    pub(super) fn interval(self, now: Micros, configured: Micros) -> Micros {
        self.level(now).interval().min(INTERVAL_MAX).max(configured)
    }
}

/// Widens the bounds within which samples are omitted to what a level allows.
pub(super) fn loosen(bounds: ErrorBounds, level: Level) -> ErrorBounds {
    if level == Level::EXACT {
        return bounds;
    }
    ErrorBounds {
        position_m: bounds
            .position_m
            .max(level.position_error_m() * ERROR_SHARE),
        angle_rad: bounds
            .angle_rad
            .max(level.orientation_error_rad() * ERROR_SHARE),
    }
}
