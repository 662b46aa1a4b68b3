//! Contacts: how a game describes one, and how the log records those that count.
//!
//! Positions are in meters in shared space, and times are session times.

use serde::{Deserialize, Serialize};

use crate::{
    attachment::Offset,
    id::{LogIndex, NodeId, PlayerId},
    limits::{MAX_COORDINATE_M, MAX_NAME_BYTES},
    parent_ref::ParentRef,
    time::Micros,
    versions::Since,
    whereabouts::Round,
};

/// What has happened in a contact.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum ContactKind {
    /// Two colliders have met.
    #[default]
    Hit,
    /// A player has struck, pushed or grabbed a body. Such a contact has no target.
    Touch,
    /// A body has entered an area that belongs to no player.
    AreaEntry,
    /// An instant shot has hit.
    Shot,
}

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
    /// The player who has thrown or struck a free body, whoever simulates it. For other kinds, this
    /// is `player`.
    pub cause: PlayerId,
    /// The time of that player which the game showed.
    pub at: Micros,
    /// The global pose.
    pub pose: Offset,
}

impl Sighting {
    /// Returns a collider that no player moves, such as a wall.
    #[must_use]
    pub const fn of_scenery(collider: ParentRef, at: Micros, pose: Offset) -> Self {
        Self {
            collider,
            kind: ColliderKind::Body,
            player: PlayerId::SERVER,
            cause: PlayerId::SERVER,
            at,
            pose,
        }
    }
}

/// Returns the player who answers for a body's contacts: its `last_toucher`, or else its `owner`,
/// or else the player who has spawned it. That player may have left.
#[must_use]
pub fn cause(body: NodeId, owner: PlayerId, last_toucher: PlayerId) -> PlayerId {
    let spawner = body.spawner().filter(|id| *id != PlayerId::VISITOR);
    let mut candidates = [last_toucher, owner].into_iter().chain(spawner);
    candidates
        .find(|id| *id != PlayerId::SERVER)
        .unwrap_or(PlayerId::SERVER)
}

/// A contact that one game has seen.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ContactClaim {
    /// What has happened.
    pub kind: ContactKind,
    /// The collider of the node that confirms its contacts.
    pub striker: Sighting,
    /// The collider that it has met. The root stands for none, and for one without a name.
    pub target: Sighting,
    /// The point of contact.
    pub position: [f32; 3],
    /// Whether the striker stays in the target, at the offset between their poses.
    pub sticks: bool,
    /// The round in which the game has seen the contact, which counts in no other. Its level is
    /// [`SceneKey::NONE`](crate::whereabouts::SceneKey::NONE) outside of all levels.
    #[serde(with = "Since::<24>")]
    pub round: Round,
}

impl ContactClaim {
    /// The striker and the target.
    #[must_use]
    pub const fn sides(&self) -> [&Sighting; 2] {
        [&self.striker, &self.target]
    }

    /// Whether the numbers are safe to compute with, and the paths are within their limit.
    #[must_use]
    pub fn is_well_formed(&self) -> bool {
        let is_near = |part: &f32| part.abs() <= MAX_COORDINATE_M;
        (self.kind == ContactKind::Shot) == (self.striker.kind == ColliderKind::Ray)
            && self.position.iter().all(is_near)
            && self.sides().iter().all(|side| {
                side.pose.is_within(MAX_COORDINATE_M)
                    && side.at.0 < u64::MAX / 4
                    && side.collider.path.len() <= MAX_NAME_BYTES
            })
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

/// A contact in the log.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Contact {
    /// What has met, and where.
    pub claim: ContactClaim,
    /// On what grounds the proposer reports it.
    pub witness: Witness,
}

impl Contact {
    /// An upper bound on the size in a frame and in memory, in bytes.
    #[must_use]
    pub fn bytes(&self) -> usize {
        let paths = self.claim.sides().map(|side| side.collider.path.len());
        size_of::<Self>() + paths[0] + paths[1]
    }
}

/// The role in which a player reports a contact.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Witness {
    /// The player owns or simulates the striker, and the target is no other player's.
    Mover {
        /// The last log entry that the player had applied.
        seen: LogIndex,
    },
    /// The player has decided between the views of two games.
    Referee {
        /// Whether other colliders of the same two nodes have just met.
        is_repetition: bool,
    },
}

/// A contact that the world has admitted.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ConfirmedContact {
    /// The contact. For a mover's report, the world has filled in the players.
    pub contact: Contact,
    /// The player who has proposed it.
    pub reporter: PlayerId,
    /// The node whose viewers receive it: the striker's, or else the target's. It is `None` if both
    /// are gone.
    pub node: Option<NodeId>,
}

impl ConfirmedContact {
    /// The body whose last toucher the reporter becomes.
    #[must_use]
    pub fn touched(&self) -> Option<NodeId> {
        self.node
            .filter(|_| self.contact.claim.kind == ContactKind::Touch)
    }
}
