//! What a proposal is for. A label names it in messages, and has nothing to undo.

use std::{
    hash::{DefaultHasher, Hash, Hasher},
    mem::discriminant,
};

use synced_protocol::{
    id::NodeId,
    mutation::{Guard, Mutation, Transaction},
};

/// The purpose of a proposal as a whole.
#[derive(Debug, Default, Clone, PartialEq, Eq)]
pub enum Label {
    /// The proposal's changes tell its purpose.
    #[default]
    Changes,
    /// A script calls a method.
    Call {
        /// The name of the method.
        method: Box<str>,
        /// Whether only other players receive the call, and only from the node's authority.
        needs_authority: bool,
    },
    /// A script commits a `SyncedTransaction`.
    Transaction(Box<TransactionLabel>),
    /// A script sets a player's team, or mutes, kicks or unbans a player.
    Moderation,
    /// A script of the hosting game resets the world.
    Reset,
    /// The answer shows that the commits from the time of a stall have arrived.
    CatchUp,
    /// The extension reports a body's contacts, or asks for its last toucher.
    Contacts,
    /// The extension passes on the action of an XR Tools pickable.
    Action,
    /// The extension removes a guest whom peer 1 has disconnected.
    Disconnect,
    /// The extension reports the locations of nodes with a radius.
    Locations,
    /// The extension tells the world which file a level has.
    LevelName,
    /// The extension tells the leader which of the nodes that scripts build this game has.
    Holds,
    /// The extension opens a section of this player's data, or sends its assignments.
    PlayerData,
}

/// What a script's transaction consists of, for messages.
#[derive(Debug, Default, Clone, PartialEq, Eq)]
pub struct TransactionLabel {
    /// The conditions of the transaction.
    pub guards: Vec<Guard>,
    /// Equal for transactions that differ only in values and in spawned nodes.
    pub kind: u64,
    /// The steps that change players' data.
    pub data: Vec<DataLabel>,
    /// The parts in other rooms, in their order.
    pub parts: Vec<PartLabel>,
}

/// The property of a player's data that a step changes, for messages.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DataLabel {
    /// The node that stands for the section of the data.
    pub mirror: NodeId,
    /// The path of the `SyncedPlayerData`.
    pub path: String,
    /// The name of the property.
    pub property: String,
}

/// What a script has asked of another room, for messages.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PartLabel {
    /// The code of the room.
    pub room: String,
    /// The guards and the steps, in their order.
    pub operations: Vec<OperationLabel>,
    /// Describes each transfer.
    pub transfers: Vec<String>,
}

/// A guard or a step in another room, for messages.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OperationLabel {
    /// The path of the node.
    pub path: String,
    /// The property or the method, or an empty string.
    pub member: String,
    /// Whether the operation only checks something.
    pub is_guard: bool,
}

impl TransactionLabel {
    /// Completes the label with the guards and the kind of the finished `transaction`.
    #[must_use]
    pub fn of(self, transaction: &Transaction) -> Label {
        let hasher = &mut DefaultHasher::new();
        let lasting = |node: NodeId| node.is_derived().then_some(node);
        let guards = transaction.guards.clone();
        for guard in &guards {
            discriminant(guard).hash(hasher);
            match *guard {
                Guard::Exists { node } | Guard::OwnerIs { node, .. } => lasting(node).hash(hasher),
                Guard::VersionIs { node, property, .. } => (lasting(node), property).hash(hasher),
                _ => {}
            }
        }
        for step in &transaction.steps {
            discriminant(step).hash(hasher);
            match step {
                Mutation::SetProperties { properties, .. } => properties
                    .iter()
                    .for_each(|(property, _)| property.hash(hasher)),
                Mutation::Add(addition) => addition.property.hash(hasher),
                Mutation::Call { method, .. } => method.hash(hasher),
                _ => {}
            }
        }
        let kind = hasher.finish();
        Label::Transaction(Box::new(Self {
            guards,
            kind,
            ..self
        }))
    }
}
