//! The part of a transaction that a client addresses to another room.
//!
//! A client does not have that room's world, so the part names nodes and properties by path.

use serde::{Deserialize, Serialize};

use crate::{
    bounded,
    id::NodeId,
    identity::SignedToken,
    limits::MAX_TRANSACTION_ROOMS,
    memory,
    refusal::TokenFault,
    room::{Password, RoomRefusal},
    value::Value,
};

/// The guards and steps of a transaction for one room.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct RoomPart {
    /// The room's code, its name, or `default`. It may be the player's own room. Each room may
    /// appear in only one part. Text that is a valid code is never looked up as a name.
    #[serde(deserialize_with = "bounded::text")]
    pub room: String,
    /// The room's password, if it has one.
    pub password: Password,
    /// The player's token, if the server requires one. Only that of the first part is read.
    pub token: SignedToken,
    /// Whether the player joins the room next. The room then reserves a player slot, and gives the
    /// player the transferred nodes that the player owns now. This needs an identity.
    pub is_destination: bool,
    /// The guards and steps, at most
    /// [`MAX_TRANSACTION_STEPS`](crate::limits::MAX_TRANSACTION_STEPS).
    #[serde(deserialize_with = "bounded::list")]
    pub operations: Vec<Operation>,
    /// The scenes that move from the player's room to this room, after all steps of both rooms.
    #[serde(deserialize_with = "bounded::list")]
    pub transfers: Vec<SceneTransfer>,
}

impl RoomPart {
    /// The part's [`memory`] cost, in bytes.
    #[must_use]
    pub fn memory_bytes(&self) -> usize {
        let operations: usize = self.operations.iter().map(Operation::memory_bytes).sum();
        let transfers: usize = self.transfers.iter().map(SceneTransfer::memory_bytes).sum();
        self.room.len() + self.password.0.len() + self.token.0.len() + operations + transfers
    }
}

/// A guard or a step for one node.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Operation {
    /// The path of the replicated node, relative to `/root`. For a node of a scene that players
    /// open, the path of its `SyncedNode` works too.
    #[serde(deserialize_with = "bounded::text")]
    pub path: String,
    /// The guard or the step.
    pub action: Action,
}

impl Operation {
    /// The values that the operation's action carries.
    #[must_use]
    pub fn values(&self) -> &[Value] {
        match &self.action {
            Action::RequireExists | Action::Despawn => &[],
            Action::Require { value, .. }
            | Action::Set { value, .. }
            | Action::Add { value, .. } => std::slice::from_ref(value),
            Action::Call { arguments, .. } => arguments,
        }
    }

    /// The operation's [`memory`] cost, in bytes.
    #[must_use]
    pub fn memory_bytes(&self) -> usize {
        let name = match &self.action {
            Action::RequireExists | Action::Despawn => "",
            Action::Require { property, .. }
            | Action::Set { property, .. }
            | Action::Add { property, .. } => property,
            Action::Call { method, .. } => method,
        };
        let values: usize = self.values().iter().map(Value::memory_bytes).sum();
        memory::STEP_BYTES + self.path.len() + name.len() + values
    }
}

/// What an [`Operation`] does. Guards see the state before the transaction. Steps run in order.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum Action {
    /// Guard: the node exists.
    RequireExists,
    /// Guard: a property compares to a value in this way.
    Require {
        /// The property path, relative to the node.
        #[serde(deserialize_with = "bounded::text")]
        property: String,
        /// The comparison, with the property on its left side.
        comparison: Comparison,
        /// The right side.
        value: Value,
    },
    /// Sets a property.
    Set {
        /// The property path, relative to the node.
        #[serde(deserialize_with = "bounded::text")]
        property: String,
        /// The new value.
        value: Value,
    },
    /// Adds a number to a property. An integer property takes only integers, and must not overflow.
    Add {
        /// The property path, relative to the node.
        #[serde(deserialize_with = "bounded::text")]
        property: String,
        /// The amount, which may be negative.
        value: Value,
    },
    /// Calls a method for all players of the room.
    Call {
        /// The method's name.
        #[serde(deserialize_with = "bounded::text")]
        method: String,
        /// The values to pass, in the order of the method's parameters.
        #[serde(deserialize_with = "bounded::list")]
        arguments: Vec<Value>,
    },
    /// Despawns the node.
    Despawn,
}

/// The comparison of [`Action::Require`]. Integers and floats compare by their numeric value.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Comparison {
    /// The values are equal.
    Equal,
    /// The property is a number, and is not less than the value.
    AtLeast,
    /// The property is a number, and is not greater than the value.
    AtMost,
}

/// Moves a spawned scene to another room, with its confirmed state and with all descendants that a
/// despawn would remove. The nodes get new ids there, and have no owner.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct SceneTransfer {
    /// The root of the spawned scene.
    pub node: NodeId,
    /// The path of its new parent, relative to `/root`.
    #[serde(deserialize_with = "bounded::text")]
    pub parent: String,
    /// The name of the child of `/root` that contains the scene's spawner, or an empty string. The
    /// transfer is refused if the other room is known not to have that scene open.
    #[serde(deserialize_with = "bounded::text")]
    pub spawner_scene: String,
    /// All parts among the moved nodes. The parts of one scene are in the order of their spawn.
    #[serde(deserialize_with = "bounded::list")]
    pub parts: Vec<PartPath>,
}

impl SceneTransfer {
    fn memory_bytes(&self) -> usize {
        let parts: usize = self
            .parts
            .iter()
            .map(|part| memory::PROPERTY_BYTES + part.path.len())
            .sum();
        memory::STEP_BYTES + self.parent.len() + self.spawner_scene.len() + parts
    }
}

/// The arguments from which the id of a part is [derived](NodeId::derived). The world does not
/// store them, and the other room needs them to derive the part's new id.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PartPath {
    /// The root of the spawned scene that contains the part.
    pub scene: NodeId,
    /// The path of the part's `SyncedNode`, relative to that root.
    #[serde(deserialize_with = "bounded::text")]
    pub path: String,
}

/// Why a room takes no part in a transaction. An index counts the operations or the transfers of
/// the room's [`RoomPart`], from 0.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum RoomFault {
    /// The transaction has too many rooms.
    #[error(
        "a transaction can involve at most {MAX_TRANSACTION_ROOMS} rooms, including the player's \
         own"
    )]
    TooManyRooms,
    /// The game has no room with this code or name.
    #[error("no room has this code or name")]
    Unknown,
    /// Two parts name the same room, or a scene is transferred to the room that it is in.
    #[error("the room is named twice, or the node is already in it")]
    SameRoom,
    /// The player could not join the room.
    #[error("{0}")]
    Refused(RoomRefusal),
    /// The player's token is not valid, or belongs to another account.
    #[error("{0}")]
    Token(TokenFault),
    /// The player is banned.
    #[error("this player is banned")]
    Banned,
    /// The room runs another version of the game.
    #[error("the room runs another version of the game")]
    OtherVersion,
    /// The room has no free player slot.
    #[error("the room is full")]
    Full,
    /// The room did not vote before the deadline.
    #[error("the room did not answer in time, because most of its servers are down or unreachable")]
    Unavailable,
    /// The transaction gave way to an older one, to rule out a deadlock.
    #[error("another transaction needed the same nodes: try again")]
    Conflict,
    /// The room has no synced node at the path of this operation.
    #[error("the room has no synced node at this path")]
    PathMissing(u8),
    /// The node of this operation does not sync the property.
    #[error("the node has no such synced property")]
    PropertyMissing(u8),
    /// The property or the value of this operation is not a suitable number, or the sum overflows.
    #[error("the property or the value is not a number of a suitable type and range")]
    NotANumber(u8),
    /// The comparison of this operation is false.
    #[error("the requirement is not met")]
    RequirementFailed(u8),
    /// The node of this transfer is not the root of a spawned scene, its spawner is inside a scene
    /// that stays, or its list of parts is incomplete.
    #[error(
        "only a scene that was spawned by a spawner outside of other spawned scenes can be \
         transferred"
    )]
    NotTransferable(u8),
    /// The room does not have the spawner or the scene of this transfer.
    #[error(
        "the room cannot spawn this scene: it needs a SyncedSpawner at the same path, with the \
         same list of scenes"
    )]
    CannotSpawn(u8),
    /// The player has no identity under which its data could be stored.
    #[error(
        "a player without an identity has no data on a server: remove `identity = false`, or \
         follow the warning about the device key"
    )]
    NoIdentity,
}

impl RoomFault {
    /// A stable identifier for game scripts.
    #[must_use]
    pub const fn code(self) -> &'static str {
        match self {
            Self::TooManyRooms => "too_many_rooms",
            Self::Unknown => "unknown_room",
            Self::SameRoom => "same_room",
            Self::Refused(RoomRefusal::Closed) => "room_closed",
            Self::Refused(RoomRefusal::WrongPassword) => "wrong_password",
            Self::Refused(RoomRefusal::TooManyAttempts) => "too_many_attempts",
            Self::Refused(RoomRefusal::Disabled) => "rooms_disabled",
            Self::Refused(RoomRefusal::Exhausted(resource)) => resource.code(),
            Self::Refused(_) | Self::Banned => "not_allowed",
            Self::Token(_) => "token_refused",
            Self::OtherVersion => "other_version",
            Self::Full => "room_full",
            Self::Unavailable => "room_unavailable",
            Self::Conflict => "conflict",
            Self::PathMissing(_) => "node_missing",
            Self::PropertyMissing(_) => "property_missing",
            Self::NotANumber(_) => "not_a_number",
            Self::RequirementFailed(_) => "guard_failed",
            Self::NotTransferable(_) => "not_transferable",
            Self::CannotSpawn(_) => "cannot_spawn",
            Self::NoIdentity => "no_identity",
        }
    }
}
