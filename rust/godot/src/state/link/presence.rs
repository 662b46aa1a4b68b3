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
pub(crate) struct Presence {
    reasons: u8,
}

impl Presence {
    pub(crate) const fn is_away(&self) -> bool {
        self.reasons != 0
    }

    /// Returns whether this has changed [`Self::is_away`].
    pub(crate) const fn set(&mut self, reason: AwayReason, applies: bool) -> bool {
        let (was_away, bit) = (self.is_away(), 1 << reason as u8);
        self.reasons = if applies {
            self.reasons | bit
        } else {
            self.reasons & !bit
        };
        was_away != self.is_away()
    }
}
