//! The entries of the list of contacts.

use synced_protocol::{id::PlayerId, simulation::Simulator};

use crate::engine::ObjectId;

/// Something that has acted on a body since the last tick.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Contact {
    Action(Action),
    AreaEntry(ObjectId),
    Collision(ObjectId, Party),
    /// The combined effect of the other entries on the body's velocity.
    Impact(Impact),
}

/// What this player's game has done to a body without a collider, in ascending order of weight.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Action {
    /// A script has begun to push gently.
    Push,
    /// A hand or a script has taken the body.
    Grab,
    /// A script has given the body a single strong push.
    Stroke,
}

/// Who moves a collider.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Party {
    /// This player, as a hand, a character or a held node.
    Me,
    /// Another player, in the same ways.
    Player(PlayerId),
    /// This player's physics, as the simulator of an unowned body.
    OwnBody(Simulator),
    Nobody,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Impact {
    Soft,
    /// Never reported in two consecutive ticks.
    Hard,
}

/// One body's contacts in one tick, in the order in which they happened.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Contacts<'a>(pub(crate) &'a [Contact]);

impl Contacts<'_> {
    pub(crate) fn parties(self) -> impl Iterator<Item = Party> {
        self.0.iter().filter_map(|contact| match contact {
            Contact::Collision(_, party) => Some(*party),
            _ => None,
        })
    }

    pub(crate) fn has_collision_with(self, party: Party) -> bool {
        self.parties().any(|other| other == party)
    }

    pub(crate) fn has_stroke(self) -> bool {
        self.0.contains(&Contact::Action(Action::Stroke))
    }

    pub(crate) fn has_hard_impact(self) -> bool {
        self.0.contains(&Contact::Impact(Impact::Hard))
    }

    pub(crate) fn has_impact(self) -> bool {
        self.0
            .iter()
            .any(|contact| matches!(contact, Contact::Impact(_)))
    }
}
