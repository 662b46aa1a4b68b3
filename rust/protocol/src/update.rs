//! The results that a server publishes into a player's view.
//!
//! A client does not execute transactions, because it may lack the nodes that they name. It
//! receives what has changed in its view.

use serde::{Deserialize, Serialize};
use smallvec::SmallVec;

use crate::{
    attachment::Attachment,
    bounded,
    contact::ConfirmedContact,
    edit::Edit,
    entry::{NodeEntry, PlayerEntry},
    hlc::HlcTimestamp,
    id::{ClientSeq, LogIndex, NodeId, PlayerId, PropertyId},
    mutation::{ParentRef, Receivers},
    presence::Presence,
    simulation::Simulator,
    value::Value,
    view::{Audience, Location, Team},
    whereabouts::{LevelEntry, Round, SceneKey, Whereabouts},
};

/// The changes of an [`Update`]. Most updates have one, which needs no allocation.
pub type ViewChanges = SmallVec<ViewChange, 1>;

/// Changes that a client applies together.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Update {
    /// The index of the last log entry that the view reflects afterwards. It is the version of the
    /// values that are [set](ViewChange::Set). Entries that do not concern the player leave gaps.
    pub log_index: LogIndex,
    /// The time at which the leader appended that entry, or at which the range changed.
    pub hlc: HlcTimestamp,
    /// What caused the changes.
    pub cause: Cause,
    /// The changes, in order. A change to a node that the client lacks is ignored.
    #[serde(deserialize_with = "bounded::list")]
    pub changes: ViewChanges,
    /// Whether this is the update's last frame. All of its frames agree in the other fields.
    pub is_last: bool,
}

/// The cause of an [`Update`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Cause {
    /// A player's proposal was committed. The proposer always receives this update.
    Proposal {
        /// The player who has made the proposal.
        player: PlayerId,
        /// The number that the player has given to the proposal.
        seq: ClientSeq,
    },
    /// Any other log entry was committed.
    Entry,
    /// Nodes have come into range or gone out of range. The log index may repeat.
    Range,
}

impl Cause {
    /// Returns the cause for a player's transaction. Its `seq` is 0 if it answers no proposal.
    /// That of the server identifies an operator's request, which does not concern players.
    #[must_use]
    pub const fn of(player: PlayerId, seq: ClientSeq) -> Self {
        if seq.0 == 0 || player.0 == PlayerId::SERVER.0 {
            Self::Entry
        } else {
            Self::Proposal { player, seq }
        }
    }
}

/// One change to a view.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum ViewChange {
    /// A property has a new value.
    Set {
        /// The node whose property was written.
        node: NodeId,
        /// The written property, by its position in the node's list.
        property: PropertyId,
        /// The value that the log has confirmed.
        value: Value,
    },
    /// A remote procedure call.
    Call {
        /// The node whose method is called.
        node: NodeId,
        /// The method's name.
        #[serde(deserialize_with = "bounded::text")]
        method: String,
        /// The values to pass, in the order of the method's parameters.
        #[serde(deserialize_with = "bounded::list")]
        arguments: Vec<Value>,
        /// The player who made the call.
        caller: PlayerId,
        /// The players who run the method. A call to one player is sent to no other.
        receivers: Receivers,
    },
    /// A node was spawned or has become visible. It replaces the client's copy, if there is one.
    /// Withheld properties are null and have the version 0.
    Enter(Box<NodeEntry>),
    /// A node and its descendants still exist, but are no longer in the view.
    Leave(NodeId),
    /// A node and its descendants were despawned. Authored nodes leave tombstones, even if they
    /// were not in the view.
    Despawn(NodeId),
    /// See [`Mutation::EndScene`](crate::mutation::Mutation::EndScene).
    EndScene(#[serde(deserialize_with = "bounded::list")] Vec<NodeId>),
    /// A node has a new parent. The node leaves the view if the client lacks that parent.
    Reparent {
        /// The node whose parent has changed.
        node: NodeId,
        /// The new parent.
        parent: ParentRef,
        /// Whether the node was moved out of an ancestor that the same update despawns.
        is_detached: bool,
    },
    /// A node has the settings and properties of an updated scene.
    Reshape(Box<NodeEntry>),
    /// A node has a new owner, or its owner has accepted it.
    Owner {
        /// The node whose ownership has changed.
        node: NodeId,
        /// The owner, or [`PlayerId::SERVER`].
        owner: PlayerId,
        /// Whether the node is now a [gift](NodeEntry::is_gift).
        is_gift: bool,
    },
    /// A physics body has a new simulator.
    Simulator(NodeId, Simulator),
    /// A node has a new audience.
    Audience(NodeId, Box<Audience>),
    /// A node has a new location, or none.
    Locate(NodeId, Option<Location>),
    /// A player joined, or a new client has taken the place of a player.
    Player(Box<PlayerEntry>),
    /// A player has a new team.
    Team(PlayerId, Team),
    /// The host role moved to this player.
    Host(PlayerId),
    /// A player left permanently.
    PlayerLeft(PlayerId),
    /// Like [`Set`](Self::Set), with the difference from the value that the client holds.
    Edit {
        /// The node whose property was written.
        node: NodeId,
        /// The written property, by its position in the node's list.
        property: PropertyId,
        /// The version of the edit's base. A client that holds another version has diverged.
        base: LogIndex,
        /// The pieces from which the client builds the new value.
        edit: Edit,
    },
    /// A player has reported its level.
    Whereabouts(PlayerId, Box<Whereabouts>),
    /// A moderator has muted or unmuted a player.
    Muted(PlayerId, bool),
    /// A level has another round or authority, or has lost its last player.
    Level(SceneKey, Option<LevelEntry>),
    /// An authored node was declared for the next round, and keeps its state until then.
    Round(NodeId, Round),
    /// A node has another holder or offset, or none.
    Attachment(NodeId, Option<Box<Attachment>>),
    /// A player has gone away, has become absent, or is back.
    Presence(PlayerId, Presence),
    /// Two things have met, or a player has touched a body.
    Contact(Box<ConfirmedContact>),
}

impl Update {
    /// The sum of the [weights](ViewChange::weight) of the changes, in bytes.
    #[must_use]
    pub fn weight(&self) -> usize {
        self.changes.iter().map(ViewChange::weight).sum()
    }
}

impl ViewChange {
    /// The node that changes, or `None` if the change concerns the room or names no node.
    #[must_use]
    pub fn node(&self) -> Option<NodeId> {
        match self {
            Self::Enter(entry) | Self::Reshape(entry) => Some(entry.spawn.node),
            Self::Set { node, .. }
            | Self::Edit { node, .. }
            | Self::Call { node, .. }
            | Self::Reparent { node, .. }
            | Self::Leave(node)
            | Self::Despawn(node)
            | Self::Owner { node, .. }
            | Self::Simulator(node, _)
            | Self::Audience(node, _)
            | Self::Attachment(node, _)
            | Self::Round(node, _)
            | Self::Locate(node, _) => Some(*node),
            Self::Contact(confirmed) => confirmed.node,
            Self::EndScene(_)
            | Self::Player(_)
            | Self::Whereabouts(..)
            | Self::Team(..)
            | Self::Muted(..)
            | Self::Presence(..)
            | Self::Level(..)
            | Self::Host(_)
            | Self::PlayerLeft(_) => None,
        }
    }

    /// The [memory](crate::memory) cost of the change's content, in bytes.
    #[must_use]
    pub fn memory_bytes(&self) -> usize {
        match self {
            Self::Set { value, .. } => value.memory_bytes(),
            Self::Call {
                method, arguments, ..
            } => method.len() + arguments.iter().map(Value::memory_bytes).sum::<usize>(),
            Self::Enter(entry) | Self::Reshape(entry) => entry.spawn.memory_bytes(),
            _ => self.weight(),
        }
    }

    /// An upper bound on the change's [frame weight](crate::memory::frame_weight), in bytes.
    #[must_use]
    pub fn weight(&self) -> usize {
        /// The tags, ids and lengths of one item.
        const ITEM: usize = 32;
        /// The fixed fields of a node or a player, with all roles.
        const ENTRY: usize = 320;
        let listed = |audience: &Audience| 2 * ITEM + 5 * audience.players.len();
        ITEM + match self {
            Self::Set { value, .. } => value.frame_weight(),
            Self::Edit { edit, .. } => edit.encoded_len(),
            Self::Call {
                method, arguments, ..
            } => {
                method.len()
                    + arguments
                        .iter()
                        .map(|value| ITEM + value.frame_weight())
                        .sum::<usize>()
            }
            Self::Enter(entry) | Self::Reshape(entry) => {
                let spawn = &entry.spawn;
                let properties = spawn
                    .properties
                    .iter()
                    .map(|spec| ITEM + spec.path.len() + spec.value.frame_weight());
                let names = spawn.name.len() + spawn.parent.path.len();
                ENTRY
                    + names
                    + properties.sum::<usize>()
                    + entry.audience.as_deref().map_or(0, listed)
                    + entry.attachment.as_deref().map_or(0, Attachment::bytes)
            }
            Self::Attachment(_, attachment) => attachment.as_deref().map_or(0, Attachment::bytes),
            Self::Contact(confirmed) => confirmed.contact.bytes(),
            Self::EndScene(nodes) => 9 * nodes.len(),
            Self::Reparent { parent, .. } => parent.path.len(),
            Self::Audience(_, audience) => listed(audience),
            Self::Player(player) => {
                let whereabouts = player.whereabouts.iter().len() * Whereabouts::BYTES_MAX;
                ENTRY + player.name.len() + ITEM * player.roles.len() + whereabouts
            }
            Self::Whereabouts(..) => Whereabouts::BYTES_MAX,
            Self::Leave(_)
            | Self::Despawn(_)
            | Self::Owner { .. }
            | Self::Simulator(..)
            | Self::Round(..)
            | Self::Locate(..)
            | Self::Team(..)
            | Self::Muted(..)
            | Self::Presence(..)
            | Self::Level(..)
            | Self::Host(_)
            | Self::PlayerLeft(_) => 0,
        }
    }
}
