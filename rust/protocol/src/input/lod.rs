//! Levels of detail for the trackers of other players.

use crate::{curve::HERMITE_SPAN_MAX, error::DecodeError, time::Micros};

/// The error that a headset cannot show, in meters per meter of distance: about one pixel.
pub const PIXEL_ERROR_PER_M: f32 = 0.7e-3;
/// An orientation's error counts as the error of a point at this distance, in meters.
const LEVER_M: f32 = 0.15;
/// The interval of each LOD in milliseconds, and how often its error is doubled. The longer
/// intervals are multiples of the longest one between a sender's datagrams, so updates are regular.
const LODS: [(u64, u8); Lod::COUNT] = [
    (0, 0),
    (10, 1),
    (10, 3),
    (10, 5),
    (20, 2),
    (40, 4),
    (60, 5),
    (80, 6),
    (120, 7),
    (160, 7),
    (240, 8),
    (320, 8),
    (400, 8),
];
const _: () = assert!(Lod::COARSEST.interval().0 < HERMITE_SPAN_MAX.0);

/// A level of detail (LOD). LODs with more bytes compare as smaller.
///
/// The first reduced LODs have the full rate, and a precision for each distance. The others have
/// lower rates, which cost time, so only a shortage selects them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub struct Lod(u8);

impl Lod {
    /// The sender's own batches.
    pub const EXACT: Self = Self(0);
    /// The finest LOD that a server encodes.
    pub const FINEST_REDUCED: Self = Self(1);
    /// The coarsest LOD at the full rate.
    pub const DISTANT: Self = Self(3);
    /// The first LOD below the full rate.
    pub const HALF_RATE: Self = Self(4);
    /// The LOD with the fewest bytes.
    pub const COARSEST: Self = Self(12);
    /// The number of LODs.
    pub const COUNT: usize = Self::COARSEST.index() + 1;

    /// Returns the coarsest LOD at the full rate whose error is invisible from a distance in
    /// meters, or the finest reduced LOD if there is none.
    #[must_use]
    pub fn for_distance(distance_m: f32) -> Self {
        let mut full_rate = (Self::FINEST_REDUCED.0..Self::HALF_RATE.0).map(Self);
        full_rate
            .rfind(|lod| lod.position_error_m() <= PIXEL_ERROR_PER_M * distance_m)
            .unwrap_or(Self::FINEST_REDUCED)
    }

    /// Iterates over all LODs, the finest first.
    pub fn all() -> impl Iterator<Item = Self> {
        (0..=Self::COARSEST.0).map(Self)
    }

    /// The position among [all](Self::all) LODs.
    #[must_use]
    pub const fn index(self) -> usize {
        self.0 as usize
    }

    /// The time between two updates. It is zero for the exact LOD, which is relayed at once.
    #[must_use]
    pub const fn interval(self) -> Micros {
        Micros::from_millis(LODS[self.index()].0)
    }

    /// The playout delay that this LOD needs in addition to that of the full rate.
    #[must_use]
    pub const fn delay(self) -> Micros {
        self.interval().since(Self::FINEST_REDUCED.interval())
    }

    /// The maximum error of a position, in meters. Below the full rate, it holds only for the
    /// samples, and not for the curve between them.
    #[must_use]
    pub fn position_error_m(self) -> f32 {
        PIXEL_ERROR_PER_M * f32::from(1_u16 << self.doublings()) / 4.0
    }

    /// The maximum error of an orientation, in radians.
    #[must_use]
    pub fn orientation_error_rad(self) -> f32 {
        self.position_error_m() / LEVER_M
    }

    /// How often the error of the exact LOD is doubled.
    pub(super) const fn doublings(self) -> u8 {
        LODS[self.index()].1
    }

    pub(crate) const fn from_code(code: u8) -> Result<Self, DecodeError> {
        if code <= Self::COARSEST.0 {
            Ok(Self(code))
        } else {
            Err(DecodeError::OutOfRange {
                what: "level of detail",
            })
        }
    }
}
