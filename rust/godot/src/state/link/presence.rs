//! Whether this player is away from the game.

/// A reason for which a player counts as away.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum AwayReason {
    /// A script has called `set_away(true)`.
    Script,
    /// The operating system has paused the application.
    Paused,
    /// The headset is off, or shows something else.
    Headset,
}

/// The reasons that currently apply. They outlast a session.
#[derive(Debug, Default)]
pub(crate) struct AwayReasons {
    reasons: u8,
}

impl AwayReasons {
    pub(crate) const fn is_away(&self) -> bool {
        self.reasons != 0
    }

    pub(crate) const fn is_suspended(&self) -> bool {
        self.reasons & 1 << AwayReason::Paused as u8 != 0
    }

    /// Returns whether this has changed the reasons.
    pub(crate) const fn set(&mut self, reason: AwayReason, applies: bool) -> bool {
        let (before, bit) = (self.reasons, 1 << reason as u8);
        self.reasons = if applies {
            self.reasons | bit
        } else {
            self.reasons & !bit
        };
        before != self.reasons
    }
}
