//! How a scripted player stops playing.

use synced_protocol::time::Micros;

/// What a player does to its whole game.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Exit {
    Stall(Micros),
    Sleep(Micros),
    Leave,
}
