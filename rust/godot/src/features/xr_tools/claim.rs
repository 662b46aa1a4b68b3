//! Decides which session operation a pickable needs, based on its local holder.

use synced_protocol::id::PlayerId;

use crate::features::grab::OwnershipStatus;

/// The local holder of a pickable.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Holder {
    Nothing,
    /// One of this player's hands, or a snap zone that moves with this player.
    Player,
    /// A snap zone that exists in every player's scene.
    SnapZone {
        /// Whether the session knows that the pickable is in the zone.
        is_known: bool,
        /// Whether the pickable has reached its final pose in the zone.
        is_seated: bool,
    },
}

/// The next action for a pickable.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Step {
    /// Check again in the next frame.
    Wait,
    /// Do nothing until XR Tools signals a change.
    Done,
    Request,
    /// Send the snap zone's content to the session.
    Announce,
    /// Release ownership.
    Release,
    /// Drop the pickable, which the given player owns. The id is zero if the session refused the
    /// request for another reason.
    Deny(PlayerId),
}

/// The progress of this player's ownership request for a pickable.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Claim {
    #[default]
    None,
    Requested,
    Granted,
}

impl Claim {
    /// Returns the next state and action. `can_be_taken` is true if a request succeeds even while
    /// another player owns the pickable.
    pub(super) fn next(
        self,
        holder: Holder,
        status: OwnershipStatus,
        can_be_taken: bool,
    ) -> (Self, Step) {
        let is_own = matches!(status, OwnershipStatus::Mine | OwnershipStatus::Requested);
        match (holder, status) {
            (Holder::Nothing, _) if self != Self::None && is_own => (Self::None, Step::Release),
            (Holder::Nothing, _) => (Self::None, Step::Done),
            (Holder::SnapZone { is_known: true, .. }, _) if self == Self::None || !is_own => {
                (Self::None, Step::Done)
            }
            (
                Holder::SnapZone {
                    is_known: true,
                    is_seated,
                },
                _,
            ) => {
                if is_seated {
                    (Self::None, Step::Release)
                } else {
                    (self, Step::Wait)
                }
            }
            (Holder::SnapZone { .. }, OwnershipStatus::Mine) => (Self::Granted, Step::Announce),
            (_, OwnershipStatus::Mine) => (Self::Granted, Step::Wait),
            (_, OwnershipStatus::Requested) => (Self::Requested, Step::Wait),
            (_, OwnershipStatus::Unknown) => (self, Step::Wait),
            (_, OwnershipStatus::Free) if self == Self::Requested => {
                (Self::None, Step::Deny(PlayerId::SERVER))
            }
            (_, OwnershipStatus::Theirs(owner)) if self != Self::None || !can_be_taken => {
                (Self::None, Step::Deny(owner))
            }
            _ => (Self::Requested, Step::Request),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ZONE: Holder = Holder::SnapZone {
        is_known: false,
        is_seated: false,
    };
    const OTHER: OwnershipStatus = OwnershipStatus::Theirs(PlayerId(7));

    /// The steps for an initially free pickable, as its holder and ownership change.
    fn steps(seen: &[(Holder, OwnershipStatus)]) -> Vec<Step> {
        let mut claim = Claim::None;
        let mut steps = Vec::new();
        for (holder, status) in seen {
            let (next, step) = claim.next(*holder, *status, false);
            claim = next;
            steps.push(step);
        }
        steps
    }

    #[test]
    fn a_pickable_is_requested_on_pickup_and_released_on_drop() {
        let held = [
            (Holder::Player, OwnershipStatus::Free),
            (Holder::Player, OwnershipStatus::Requested),
            (Holder::Player, OwnershipStatus::Mine),
            (Holder::Nothing, OwnershipStatus::Mine),
            (Holder::Nothing, OwnershipStatus::GivenAway),
        ];
        let expected = [
            Step::Request,
            Step::Wait,
            Step::Wait,
            Step::Release,
            Step::Done,
        ];
        assert_eq!(steps(&held), expected);
    }

    #[test]
    fn a_hand_drops_a_pickable_that_another_player_owns() {
        let (requested, free) = (OwnershipStatus::Requested, OwnershipStatus::Free);
        let player = Holder::Player;
        assert_eq!(steps(&[(player, OTHER)]), [Step::Deny(PlayerId(7))]);
        assert_eq!(
            steps(&[(player, free), (player, requested), (player, OTHER)])[2],
            Step::Deny(PlayerId(7))
        );
        assert_eq!(
            steps(&[(player, free), (player, requested), (player, free)])[2],
            Step::Deny(PlayerId::SERVER)
        );
    }

    #[test]
    fn a_pickable_held_at_session_start_is_requested() {
        let held = [
            (Holder::Player, OwnershipStatus::Mine),
            (Holder::Player, OwnershipStatus::Unknown),
            (Holder::Player, OwnershipStatus::Free),
        ];
        assert_eq!(steps(&held), [Step::Wait, Step::Wait, Step::Request]);
    }

    #[test]
    fn a_snapped_pickable_is_announced_then_released_once_seated() {
        let known = |is_seated| Holder::SnapZone {
            is_known: true,
            is_seated,
        };
        let mine = OwnershipStatus::Mine;
        let held = [
            (Holder::Player, mine),
            (ZONE, mine),
            (known(false), mine),
            (known(true), mine),
        ];
        let expected = [Step::Wait, Step::Announce, Step::Wait, Step::Release];
        assert_eq!(steps(&held), expected);
    }

    #[test]
    fn a_pickable_snapped_by_another_player_stays_in_its_zone() {
        let known = Holder::SnapZone {
            is_known: true,
            is_seated: false,
        };
        assert_eq!(steps(&[(known, OTHER)]), [Step::Done]);
        assert_eq!(steps(&[(known, OwnershipStatus::Free)]), [Step::Done]);
    }
}
