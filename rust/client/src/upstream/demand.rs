//! Sends less of the trackers while no receiver needs their full detail.

use synced_protocol::{
    input::Lod,
    live::DEMAND_LIFETIME,
    time::{Micros, Now},
};

use super::noise::ErrorBounds;

/// The longest interval that a server can demand. Only an overloaded one does.
const INTERVAL_MAX: Micros = Micros::from_millis(40);
/// The share of an LOD's error that the sender may use. The rest is left to the server.
const ERROR_SHARE: f32 = 0.2;

/// The finest LOD that any receiver needs. It expires, so a lost message never costs detail for
/// long.
#[derive(Debug, Clone, Copy, Default)]
pub struct TrackerDemand {
    lod: Lod,
    /// The offset of the times at which to send, in session time.
    phase_us: i64,
    until: Micros,
}

impl TrackerDemand {
    /// The datagrams are to reach the server at `phase`, after travelling for `uplink`.
    #[must_use]
    pub fn new(now: Micros, lod: Lod, phase: Micros, uplink: Micros) -> Self {
        Self {
            lod,
            phase_us: phase.offset_from(uplink),
            until: now + DEMAND_LIFETIME,
        }
    }

    pub(super) fn lod(self, now: Micros) -> Lod {
        if now < self.until {
            self.lod
        } else {
            Lod::EXACT
        }
    }

    /// Returns the interval between datagrams, which is at least the configured one.
    pub(super) fn interval(self, now: Micros, configured: Micros) -> Micros {
        self.lod(now).interval().min(INTERVAL_MAX).max(configured)
    }

    /// Returns the wait until the next datagram that arrives together with those of the other
    /// players, or `None` if the configured interval applies.
    #[must_use]
    pub fn aligned_wait(self, now: Now, configured: Micros) -> Option<Micros> {
        let interval = self.interval(now.local, configured);
        // A correction of the clock must not cause two datagrams in a row.
        let least = Micros(interval.0 / 4);
        let past = (now.session + least).shifted(-self.phase_us).0 % interval.0;
        (interval > configured).then(|| least + Micros(interval.0 - past))
    }
}

/// Widens the bounds within which samples are omitted to what an LOD allows.
pub(super) fn loosen(bounds: ErrorBounds, lod: Lod) -> ErrorBounds {
    if lod == Lod::EXACT {
        return bounds;
    }
    ErrorBounds {
        position_m: bounds.position_m.max(lod.position_error_m() * ERROR_SHARE),
        angle_rad: bounds
            .angle_rad
            .max(lod.orientation_error_rad() * ERROR_SHARE),
    }
}
