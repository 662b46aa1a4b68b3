//! Levels of detail for the trackers of distant players.

use crate::{curve::HERMITE_SPAN_MAX, error::DecodeError, time::Micros};

/// The error that a headset cannot show, in meters per meter of distance: about one pixel.
pub const PIXEL_ERROR_PER_M: f32 = 0.7e-3;
/// The time between two [tracker bundles](crate::live::TrackerBundle) to one player.
pub const BUNDLE_INTERVAL: Micros = Micros::from_millis(20);
/// An orientation's error counts as the error of a point at this distance, in meters.
const LEVER_M: f32 = 0.15;
/// From the third level on, these are multiples of the longest interval between a sender's
/// datagrams, so that the updates are regular.
const INTERVALS_MS: [u64; Level::COUNT] = [0, 20, 20, 40, 80, 120, 160, 240, 320];

const _: () = assert!(Level::COARSEST.interval().0 < HERMITE_SPAN_MAX.0);

/// A level of detail. Each level after [`Level::EXACT`] serves twice the distance of the previous
/// one. Finer levels compare as smaller.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub struct Level(u8);

impl Level {
    /// The sender's own batches.
    pub const EXACT: Self = Self(0);
    /// The finest level that a server encodes.
    pub const FINEST_REDUCED: Self = Self(1);
    /// The level with the fewest bytes.
    pub const COARSEST: Self = Self(8);
    /// The number of levels.
    pub const COUNT: usize = Self::COARSEST.index() + 1;

    /// Returns the coarsest reduced level whose error is invisible from a distance in meters, or
    /// the finest reduced level if there is none.
    #[must_use]
    pub fn for_distance(distance_m: f32) -> Self {
        let quarters = ((distance_m * 4.0) as u32).max(2);
        Self(quarters.ilog2() as u8).min(Self::COARSEST)
    }

    /// Iterates over all levels, the finest first.
    pub fn all() -> impl Iterator<Item = Self> {
        (0..=Self::COARSEST.0).map(Self)
    }

    /// The position among [all](Self::all) levels.
    #[must_use]
    pub const fn index(self) -> usize {
        self.0 as usize
    }

    /// The time between two updates. It is zero for the exact level, which is relayed at once.
    #[must_use]
    pub const fn interval(self) -> Micros {
        Micros::from_millis(INTERVALS_MS[self.index()])
    }

    /// The playout delay that this level needs in addition to that of the exact level.
    #[must_use]
    pub const fn delay(self) -> Micros {
        match self {
            Self::EXACT => Micros::ZERO,
            _ => Micros(self.interval().0 + BUNDLE_INTERVAL.0),
        }
    }

    /// The maximum error of a shown position, in meters.
    #[must_use]
    pub fn position_error_m(self) -> f32 {
        PIXEL_ERROR_PER_M * f32::from(1_u16 << self.0) / 4.0
    }

    /// The maximum error of a shown orientation, in radians.
    #[must_use]
    pub fn orientation_error_rad(self) -> f32 {
        self.position_error_m() / LEVER_M
    }

    pub(crate) const fn from_code(code: u8) -> Result<Self, DecodeError> {
        if code <= Self::COARSEST.0 {
            Ok(Self(code))
        } else {
            Err(DecodeError::OutOfRange { what: "level" })
        }
    }
}
