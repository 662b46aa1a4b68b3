//! The negotiation of a connection's version and features.

use super::{Features, IS_BASELINE};

/// The oldest protocol version of any release. `scripts/move-baseline` sets it.
pub const BASELINE_PROTOCOL: u16 = 36;
/// The newest protocol version that this program speaks.
pub const PROTOCOL_VERSION: u16 = BASELINE_PROTOCOL + if IS_BASELINE { 0 } else { 1 };

/// What one end of a connection speaks. Each end sends its own in the preface.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Offer {
    /// The newest protocol version.
    pub newest: u16,
    /// The oldest protocol version.
    pub oldest: u16,
    /// The additions to messages. The receiver ignores the bits that it does not know.
    pub features: Features,
}

/// What both ends of a connection speak.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Dialect {
    /// The newest common protocol version.
    pub version: u16,
    /// The common features.
    pub features: Features,
}

impl Offer {
    /// The offer of the baseline's programs.
    pub const BASELINE: Self = Self {
        newest: BASELINE_PROTOCOL,
        oldest: BASELINE_PROTOCOL,
        features: Features::NONE,
    };
    /// The offer of this program.
    pub const OURS: Self = Self {
        newest: PROTOCOL_VERSION,
        oldest: BASELINE_PROTOCOL,
        features: if IS_BASELINE {
            Features::NONE
        } else {
            Features::ALL
        },
    };

    /// Returns `None` if the two ends have no version in common. Both get the same result.
    #[must_use]
    pub fn common(self, other: Self) -> Option<Dialect> {
        let version = self.newest.min(other.newest);
        (version >= self.oldest.max(other.oldest)).then_some(Dialect {
            version,
            features: Features(self.features.0 & other.features.0),
        })
    }
}

const _: () = assert!(
    Offer::OURS.oldest == BASELINE_PROTOCOL || Offer::OURS.oldest < Offer::OURS.newest,
    "every release speaks the previous version too"
);
