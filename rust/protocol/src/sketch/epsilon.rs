//! The accepted probability of overlooking a difference, and what follows from it.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::error::DecodeError;

/// An upper bound on the probability that a difference goes unnoticed in one round.
///
/// Two different contents have the same checksum of `n` bits with a probability of 2^-n. The
/// setting is therefore rounded down to a power of two.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "u8", into = "u8")]
pub struct Epsilon {
    bits: u8,
}

impl Epsilon {
    /// One in a billion: checksums of 30 bits, and three rounds.
    pub const DEFAULT: Self = Self { bits: 30 };

    /// The probabilities that can be configured, for error messages.
    pub const ALLOWED: &str = "a probability from 1e-18 to 0.5, such as 1e-9";

    /// Returns `None` unless the probability is from 2^-64 to 0.5.
    #[must_use]
    pub fn new(probability: f64) -> Option<Self> {
        let mut all = (1..=64).map(|bits| Self { bits });
        all.find(|epsilon| epsilon.probability() <= probability)
            .filter(|_| probability <= 0.5)
    }

    /// Like [`Self::new`], for a setting, which must be [allowed](Self::ALLOWED). The bound leaves
    /// room for the two further bits that the refresh of live values needs.
    #[must_use]
    pub fn configured(probability: f64) -> Option<Self> {
        Self::new(probability).filter(|_| probability >= 1e-18)
    }

    /// The probability after rounding.
    #[must_use]
    pub fn probability(self) -> f64 {
        0.5_f64.powi(self.bits.into())
    }

    /// The width of a checksum, in bits.
    #[must_use]
    pub const fn bits(self) -> u8 {
        self.bits
    }

    /// The width of a checksum on the wire, in bytes.
    #[must_use]
    pub const fn bytes(self) -> usize {
        self.bits.div_ceil(8) as usize
    }

    /// The number of rounds, each with a new key, that a difference survives with a probability of
    /// at most 2^-64.
    #[must_use]
    pub const fn rounds(self) -> u8 {
        64_u8.div_ceil(self.bits)
    }

    /// Shortens a uniform hash to the width of a checksum.
    #[must_use]
    pub const fn truncate(self, hash: u64) -> u64 {
        hash >> (64 - self.bits)
    }
}

/// Describes what follows from the setting.
impl fmt::Display for Epsilon {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (probability, bits, rounds) = (self.probability(), self.bits, self.rounds());
        write!(
            f,
            "epsilon is {probability:.1e}: checksums of {bits} bits, and up to {rounds} rounds"
        )
    }
}

impl Default for Epsilon {
    fn default() -> Self {
        Self::DEFAULT
    }
}

impl TryFrom<u8> for Epsilon {
    type Error = DecodeError;

    fn try_from(bits: u8) -> Result<Self, DecodeError> {
        (1..=64)
            .contains(&bits)
            .then_some(Self { bits })
            .ok_or(DecodeError::OutOfRange {
                what: "checksum width",
            })
    }
}

impl From<Epsilon> for u8 {
    fn from(epsilon: Epsilon) -> Self {
        epsilon.bits
    }
}
