//! Time in microseconds. The logic never reads a clock, so callers pass in the current time.

use std::ops::{Add, Sub};

use serde::{Deserialize, Serialize};

/// A point in time, or a duration, in microseconds.
///
/// The clock depends on the context. *Local time* is monotonic within one process. *Session time*
/// follows the leader's clock and counts from the Unix epoch.
#[derive(
    Debug, Default, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
pub struct Micros(pub u64);

impl Micros {
    /// Zero: a clock's epoch, or an empty duration.
    pub const ZERO: Self = Self(0);

    /// A duration of milliseconds.
    #[must_use]
    pub const fn from_millis(millis: u64) -> Self {
        Self(millis.saturating_mul(1_000))
    }

    /// A duration of seconds.
    #[must_use]
    pub const fn from_secs(secs: u64) -> Self {
        Self(secs.saturating_mul(1_000_000))
    }

    /// The duration from `earlier` to `self`; saturates at zero.
    #[must_use]
    pub const fn since(self, earlier: Self) -> Self {
        Self(self.0.saturating_sub(earlier.0))
    }

    /// The signed difference `self - other` in microseconds, exact for clocks less than 292,000
    /// years apart.
    #[must_use]
    pub const fn offset_from(self, other: Self) -> i64 {
        self.0.wrapping_sub(other.0).cast_signed()
    }

    /// Returns this time shifted by a signed number of microseconds, saturating at the bounds.
    #[must_use]
    pub const fn shifted(self, offset_us: i64) -> Self {
        Self(self.0.saturating_add_signed(offset_us))
    }

    /// The duration in seconds.
    #[must_use]
    #[expect(clippy::cast_precision_loss, reason = "exact up to 285 years")]
    pub const fn as_secs_f64(self) -> f64 {
        self.0 as f64 / 1e6
    }
}

impl Add for Micros {
    type Output = Self;

    fn add(self, span: Self) -> Self {
        Self(self.0.saturating_add(span.0))
    }
}

impl Sub for Micros {
    type Output = Self;

    fn sub(self, span: Self) -> Self {
        self.since(span)
    }
}

/// The present moment on both clocks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Now {
    /// The time of this process, for timers.
    pub local: Micros,
    /// The time of the leader's clock, for the timestamps that others read.
    pub session: Micros,
}
