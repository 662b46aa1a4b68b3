//! What games tell each other about contacts between two players' things. Servers do not read it.
//!
//! Positions are in meters in shared space, and times are session times.

use serde::{Deserialize, Serialize};

use crate::{
    attachment::Offset,
    control::Message,
    id::{NodeId, PlayerId},
    mutation::ParentRef,
    services::TouchNotice,
    time::Micros,
};

/// The part that a collider has in a contact. Of two kinds, the greater one strikes the other.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum ColliderKind {
    /// A part of a player's body.
    Body,
    /// Something that a player holds, wears or moves by script.
    Held,
    /// A body that physics moves.
    Free,
    /// The ray of an instant shot.
    Ray,
}

/// A collider as one game has shown it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Sighting {
    /// The collider, by its nearest synced ancestor.
    pub collider: ParentRef,
    /// Its part in the contact.
    pub kind: ColliderKind,
    /// The player who moved it, or [`PlayerId::SERVER`].
    pub player: PlayerId,
    /// The time of that player which the game showed.
    pub at: Micros,
    /// The global pose.
    pub pose: Offset,
}

/// A contact that one game has seen.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ContactClaim {
    /// The collider of the node that confirms its contacts.
    pub striker: Sighting,
    /// The collider that it has met.
    pub target: Sighting,
    /// The point of contact.
    pub position: [f32; 3],
}

impl ContactClaim {
    /// The striker and the target.
    #[must_use]
    pub const fn sides(&self) -> [&Sighting; 2] {
        [&self.striker, &self.target]
    }

    /// The time that orders contacts. Each copy of a free body has a time of its own, so its target
    /// dates the contact.
    #[must_use]
    pub fn time(&self) -> Micros {
        match (self.striker.kind, self.target.kind) {
            (one, other) if one == other => self.striker.at.min(self.target.at),
            (ColliderKind::Free, _) => self.target.at,
            _ => self.striker.at,
        }
    }

    /// The player whose own view decides. Nobody can react to an instant shot.
    #[must_use]
    pub fn defender(&self) -> Option<PlayerId> {
        let is_attack = matches!(
            (self.striker.kind, self.target.kind),
            (ColliderKind::Free, ColliderKind::Held)
                | (
                    ColliderKind::Body | ColliderKind::Held | ColliderKind::Free,
                    ColliderKind::Body
                )
        );
        Some(self.target.player).filter(|player| is_attack && *player != PlayerId::SERVER)
    }
}

/// Announces that two flying bodies are about to meet in the sender's game.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
pub struct Meeting {
    /// The sender's body, and the other one.
    pub bodies: [NodeId; 2],
    /// Their positions when they are closest.
    pub places: [[f32; 3]; 2],
    /// When they get there in the sender's game.
    pub at: Micros,
    /// When the sender's body was launched. Of two announcements, the later launch counts.
    pub launched_at: Micros,
}

/// An unreliable message on the [channel](Self::CHANNEL) of the service for touches.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum ContactMessage {
    /// The sender has seen this contact.
    Claim(ContactClaim),
    /// The referee asks the defender about this contact.
    Question(ContactClaim),
    /// The defender saw no contact when its game showed the striker there, at this time.
    Miss(ContactClaim, Micros),
    /// The sender's game decides a collision of two bodies.
    Meeting(Meeting),
    /// The sender has deflected a body that the receiver owns.
    Deflection(TouchNotice),
}

impl ContactMessage {
    /// The number of the channel. Channel 0 carries plain [`TouchNotice`]s.
    pub const CHANNEL: u8 = 1;
}

impl Message for ContactMessage {}

/// A contact that counts. It is the only argument of the referee's call on the striker, as bytes.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Verdict {
    /// The contact.
    pub claim: ContactClaim,
    /// Whether other colliders of the same two nodes have just met.
    pub is_repetition: bool,
}

impl Verdict {
    /// The call's method.
    pub const METHOD: &str = "_synced_verdict";
}

impl Message for Verdict {}
