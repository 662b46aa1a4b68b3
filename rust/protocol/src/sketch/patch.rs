//! The corrections that follow a reconciliation.

use serde::{Deserialize, Serialize};

use super::cell::Item;
use crate::{
    entry::Tombstone,
    entry::{NodeEntry, PlayerEntry},
    id::{LogIndex, NodeId, PropertyId},
    value::Value,
    whereabouts::{LevelEntry, SceneKey},
};

/// Makes one item of a replica equal to that of the sender. The corrections of a patch apply
/// together, and the tree is checked only after the last one.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum Correction {
    /// The sender lacks this item. A node's descendants are named separately.
    Remove(Item),
    /// A player is new or differs.
    Player(Box<PlayerEntry>),
    /// A node is new, or differs in more than its values.
    Node(Box<NodeEntry>),
    /// A value differs.
    Value {
        /// The node whose property is corrected.
        node: NodeId,
        /// The property, by its position in the node's list.
        property: PropertyId,
        /// The log index of the entry that set the value.
        version: LogIndex,
        /// The value that replaces the receiver's.
        value: Value,
    },
    /// A tombstone is new.
    Tombstone(Tombstone),
    /// A level is new or differs.
    Level(SceneKey, LevelEntry),
}

/// Why a server sends the digest of a player's view.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Occasion {
    /// A periodic audit. A mismatch indicates a fault.
    Audit,
    /// The player has resumed, and may have other nodes in range than the server has chosen.
    Resume,
    /// A patch has been sent, which may have missed a difference.
    Patch,
}
