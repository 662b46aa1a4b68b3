//! Decides who simulates a mechanism after the last hand has let go of it.

use synced_protocol::{id::PlayerId, time::Micros};

/// Releases that are closer than this count as simultaneous. Both players then claim the parts, and
/// the log decides.
const RELEASE_TOLERANCE: Micros = Micros::from_millis(100);

/// What one game has seen since the first hand took a mechanism. All times are session times.
#[derive(Debug, Default, Clone, Copy)]
pub struct HandOver {
    /// Whether this player has claimed the parts for its present hold.
    has_claimed: bool,
    own_release: Option<Micros>,
    /// Whether the log has ended this player's hold, or this game was behind at its release.
    is_doubtful: bool,
    /// The last release of any other player.
    other_release: Option<(Micros, PlayerId)>,
}

/// Who moves a mechanism that no hand holds any more.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Successor {
    /// This player, who has to claim the parts.
    Me,
    /// Another player, who has let go last.
    Other(PlayerId),
    /// Whoever the log names.
    Unknown,
}

impl HandOver {
    /// Records that this player holds the mechanism. Returns `true` once per hold, when the parts
    /// have to be claimed.
    pub const fn hold(&mut self) -> bool {
        !std::mem::replace(&mut self.has_claimed, true)
    }

    /// Records the end of this player's hold. It `is_doubtful` if others may have moved the
    /// mechanism without this game's knowledge.
    pub const fn release(&mut self, at: Micros, is_doubtful: bool) {
        (self.has_claimed, self.own_release, self.is_doubtful) = (false, Some(at), is_doubtful);
    }

    /// Records that another player's hand has let go, at the time that this game shows of it.
    pub fn see_release(&mut self, player: PlayerId, at: Micros) {
        self.other_release = self.other_release.max(Some((at, player)));
    }

    /// Chooses the player who has let go last. Must wait until this game has caught up with the
    /// log, which tells whether any part [`is_superseded`](crate::Body::is_superseded).
    #[must_use]
    pub fn successor(&self, is_superseded: impl FnOnce() -> bool) -> Successor {
        let other_at = self.other_release.map(|(at, _)| at);
        let is_last = self
            .own_release
            .is_some_and(|at| Some(at + RELEASE_TOLERANCE) >= other_at);
        if is_last && !(self.is_doubtful && is_superseded()) {
            return Successor::Me;
        }
        self.other_release
            .map_or(Successor::Unknown, |(_, player)| Successor::Other(player))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const OTHER: PlayerId = PlayerId(2);

    fn released(own_ms: u64, other_ms: u64, is_doubtful: bool) -> HandOver {
        let mut hand_over = HandOver::default();
        hand_over.release(Micros::from_millis(own_ms), is_doubtful);
        hand_over.see_release(OTHER, Micros::from_millis(other_ms));
        hand_over
    }

    #[test]
    fn a_player_claims_unless_another_has_let_go_clearly_later() {
        let successors =
            [900, 1_100, 1_101].map(|ms| released(1_000, ms, false).successor(|| true));
        assert_eq!(
            successors,
            [Successor::Me, Successor::Me, Successor::Other(OTHER)]
        );
    }

    #[test]
    fn a_returning_player_claims_only_what_nobody_has_moved_on() {
        let hand_over = released(9_000, 1_000, true);
        assert_eq!(hand_over.successor(|| false), Successor::Me);
        assert_eq!(hand_over.successor(|| true), Successor::Other(OTHER));
    }

    #[test]
    fn each_hold_claims_once() {
        let mut hand_over = HandOver::default();
        assert_eq!([hand_over.hold(), hand_over.hold()], [true, false]);
        hand_over.release(Micros::ZERO, false);
        assert!(hand_over.hold());
    }
}
