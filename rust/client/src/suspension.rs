//! The stages of a game's sleep.

use synced_protocol::time::Micros;

/// What a session knows about the sleep of its own game.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Suspension {
    #[default]
    Running,
    /// The game has announced that it is suspended.
    Announced,
    /// The game runs again, and has not heard yet what has happened meanwhile.
    Woken,
    /// The game has left while it was suspended, and connects until this time to say so.
    Leaving(Micros),
}

impl Suspension {
    pub(crate) const fn leaves_at(self) -> Option<Micros> {
        match self {
            Self::Leaving(at) => Some(at),
            _ => None,
        }
    }
}
