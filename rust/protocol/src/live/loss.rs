//! Packet loss.

/// A packet loss rate in units of 0.01%. Values above 10,000 are treated as total loss.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default, Hash)]
pub struct Loss(pub u16);

impl Loss {
    /// No loss.
    pub const NONE: Self = Self(0);
    /// Total loss.
    pub const ALL: Self = Self(10_000);

    /// Returns the ratio of `lost` to `sent`, or no loss if nothing was sent.
    #[must_use]
    pub fn of(lost: u64, sent: u64) -> Self {
        let whole = u128::from(sent.max(1));
        let share = u128::from(lost.min(sent)) * u128::from(Self::ALL.0) / whole;
        Self(u16::try_from(share).unwrap_or(Self::ALL.0))
    }

    /// Returns the loss as a fraction from 0 to 1.
    #[must_use]
    pub fn ratio(self) -> f32 {
        f32::from(self.0.min(Self::ALL.0)) / f32::from(Self::ALL.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn loss_is_measured_in_ten_thousandths() {
        assert_eq!(Loss::of(0, 0), Loss::NONE);
        assert_eq!(Loss::of(1, 20), Loss(500));
        assert_eq!(Loss::of(2, 3), Loss(6666));
        assert_eq!(Loss::of(5, 4), Loss::ALL);
        assert_eq!(Loss::of(u64::MAX, u64::MAX), Loss::ALL);
    }

    #[test]
    fn loss_is_clamped_to_100_percent() {
        assert_eq!(Loss(u16::MAX).ratio(), 1.0);
        assert_eq!(Loss(2500).ratio(), 0.25);
    }
}
