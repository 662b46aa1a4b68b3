//! Decides what a pickable needs from the session, by what holds it here.

use synced_protocol::id::PlayerId;

use crate::features::grab::OwnershipStatus;

/// What holds a pickable on this machine.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Holder {
    Nothing,
    /// A hand of this player, or a snap zone that moves with the player.
    Player,
    /// A snap zone that every player has.
    SnapZone {
        /// Whether the session knows.
        is_known: bool,
        /// Whether the pickable has come to its place in the zone.
        is_seated: bool,
    },
}

/// What to do about a pickable.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Step {
    /// Look at it again in the next frame.
    Wait,
    /// Nothing more, until XR Tools says that something has changed.
    Done,
    Request,
    /// Tell the session what is in the snap zone.
    Announce,
    /// Release the ownership.
    Release,
    /// Let go of it: it is this player's, or nobody's if the session refused the request itself.
    Deny(PlayerId),
}

/// How far this player has come with the ownership of a pickable.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Claim {
    #[default]
    None,
    Requested,
    Granted,
}

impl Claim {
    /// The next step. `can_be_taken` tells whether a request takes the pickable from another player, too.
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

    /// The steps for a pickable that is free at first, while holder and ownership change.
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
    fn what_a_hand_takes_is_requested_once_and_released_when_it_lets_go() {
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
    fn a_hand_lets_go_of_what_is_another_players() {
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
    fn what_is_held_when_a_session_begins_is_requested() {
        let held = [
            (Holder::Player, OwnershipStatus::Mine),
            (Holder::Player, OwnershipStatus::Unknown),
            (Holder::Player, OwnershipStatus::Free),
        ];
        assert_eq!(steps(&held), [Step::Wait, Step::Wait, Step::Request]);
    }

    #[test]
    fn what_snaps_is_announced_while_it_is_owned_and_free_once_it_is_in_its_place() {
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
    fn what_another_player_has_put_into_a_zone_stays_there() {
        let known = Holder::SnapZone {
            is_known: true,
            is_seated: false,
        };
        assert_eq!(steps(&[(known, OTHER)]), [Step::Done]);
        assert_eq!(steps(&[(known, OwnershipStatus::Free)]), [Step::Done]);
    }
}
