//! This player's pending proposals and their optimistic changes.

use std::{
    collections::{HashMap, VecDeque, hash_map::Entry},
    hash::{DefaultHasher, Hash, Hasher},
    mem::discriminant,
    ops::RangeInclusive,
};

use synced_protocol::{
    id::{ClientSeq, NodeId, PlayerId},
    mutation::{Guard, Mutation, Transaction},
    simulation::SimulationClaim,
    whereabouts::SceneKey,
};

use crate::property_key::PropertyKey;

/// A change that is applied before its proposal is decided. It is reverted if the proposal is
/// rejected.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum OptimisticChange {
    /// Writes a property.
    Property(PropertyKey),
    /// Confirms the resting value of a live property.
    Settle(PropertyKey),
    /// Resets the property of an effect that has ended locally, unless it has a newer value.
    EffectEnd(PropertyKey),
    /// Spawns the scene with this root.
    Spawn(NodeId),
    /// Adds a node that is part of every player's scene to the session.
    Declare(NodeId),
    /// This player, the host, updates a node of a saved world to its scene.
    Reshape(NodeId),
    /// This player requests ownership.
    Ownership(NodeId),
    /// A hand requests ownership. Only the feature that holds the node reports the result.
    Grab(NodeId),
    /// This player transfers ownership to a player, or releases it.
    GiveAway(NodeId, PlayerId),
    /// This player claims the simulation of an unowned body.
    Simulate(NodeId, SimulationClaim),
    /// Confirms the resting pose of a body, or the last values of an unloaded node.
    Rest(NodeId),
    /// Changes nothing. Its answer shows that the commits from the time of a stall have arrived.
    CatchUp,
    /// Reports a body's contacts, or asks for its last toucher.
    Contacts,
    /// Reports this player's level.
    Whereabouts,
    /// Removes a guest whom peer 1 has disconnected.
    Kick,
    /// Gives a node another parent.
    Reparent(NodeId),
    /// Despawns a node with its descendants.
    Despawn(NodeId),
    /// The game freed an ancestor of the node. The session may have reparented the node in the
    /// meantime.
    FreedBelow(NodeId),
    /// This player, whose game runs the server, resets the world.
    Reset,
    /// This player ends a level's round, and does not show these nodes until that is decided.
    EndRound(SceneKey, Box<[NodeId]>),
    /// Declares a node again, so that a spawn below it does not depend on a round that may end.
    Anchor(NodeId),
    /// A call of the method with this name.
    Call(NodeId, Box<str>),
    /// A call of an authority-only method that only other players receive.
    AuthorityCall(NodeId, Box<str>),
    /// A step of a `SyncedTransaction`, which is applied only once it is confirmed.
    Step(NodeId),
    /// A step of a `SyncedTransaction` that changes a player's data.
    DataStep(Box<DataLabel>),
    /// A part of a transaction between rooms. It changes nothing here, and explains a rejection.
    InRoom(Box<PartLabel>),
    /// Describes a whole `SyncedTransaction`. It changes nothing, and explains a rejection.
    Transaction(Box<TransactionLabel>),
    /// Changes who sees the node. With [`NodeId::ROOT`], changes a player.
    Visibility(NodeId),
    /// Reports the locations of nodes with a radius.
    Locate,
    /// Changes what holds the node.
    Attachment(NodeId),
    /// Releases the ownership that an attachment has needed.
    Return(NodeId),
    /// Opens a section of this player's data, or sends its assignments.
    PlayerData,
}

/// What a script's transaction consists of, for messages.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TransactionLabel {
    /// The conditions of the transaction.
    pub guards: Vec<Guard>,
    /// Equal for transactions that differ only in values and in spawned nodes.
    pub kind: u64,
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

impl OptimisticChange {
    /// Whether the extension proposed the change on its own. Scripts are not notified of the
    /// result.
    pub const fn is_automatic(&self) -> bool {
        matches!(
            self,
            Self::Declare(_)
                | Self::Reshape(_)
                | Self::Grab(_)
                | Self::Simulate(..)
                | Self::Rest(_)
                | Self::CatchUp
                | Self::Whereabouts
                | Self::Contacts
                | Self::Kick
                | Self::EndRound(..)
                | Self::Anchor(_)
                | Self::EffectEnd(_)
                | Self::Locate
                | Self::Attachment(_)
                | Self::Return(_)
                | Self::Transaction(_)
                | Self::PlayerData
        )
    }

    /// The node that counts as pending until the change is decided.
    pub const fn node(&self) -> NodeId {
        match self {
            Self::Property(at) | Self::Settle(at) | Self::EffectEnd(at) => at.node,
            Self::Spawn(node)
            | Self::Declare(node)
            | Self::Reshape(node)
            | Self::Ownership(node)
            | Self::Grab(node)
            | Self::GiveAway(node, _)
            | Self::Simulate(node, _)
            | Self::Rest(node)
            | Self::Reparent(node)
            | Self::Despawn(node)
            | Self::FreedBelow(node)
            | Self::Attachment(node)
            | Self::Return(node)
            | Self::Anchor(node)
            | Self::Call(node, _)
            | Self::AuthorityCall(node, _)
            | Self::Visibility(node)
            | Self::Step(node) => *node,
            Self::DataStep(label) => label.mirror,
            Self::InRoom(_) | Self::Reset => NodeId::ROOT,
            // No node has this id, so none counts as pending while locations are reported.
            Self::CatchUp
            | Self::Contacts
            | Self::PlayerData
            | Self::Whereabouts
            | Self::Kick
            | Self::Locate
            | Self::Transaction(_)
            | Self::EndRound(..) => NodeId(u64::MAX),
        }
    }
}

/// A transaction and its optimistic changes.
#[derive(Debug, Default)]
pub struct Proposal {
    /// What the session decides on.
    pub transaction: Transaction,
    /// What the game shows until then.
    pub changes: Vec<OptimisticChange>,
}

impl Proposal {
    /// A proposal with one step.
    pub fn new(mutation: Mutation, change: OptimisticChange) -> Self {
        Self {
            transaction: mutation.into(),
            changes: vec![change],
        }
    }

    /// Transfers a node to another player, or releases it.
    pub fn give(node: NodeId, to: PlayerId) -> Self {
        let transfer = Mutation::TransferOwnership { node, to };
        Self::new(transfer, OptimisticChange::GiveAway(node, to))
    }

    /// Adds the [`TransactionLabel`].
    pub fn labeled(mut self) -> Self {
        let hasher = &mut DefaultHasher::new();
        let lasting = |node: NodeId| node.is_derived().then_some(node);
        let guards = self.transaction.guards.clone();
        for guard in &guards {
            discriminant(guard).hash(hasher);
            match *guard {
                Guard::Exists { node } | Guard::OwnerIs { node, .. } => lasting(node).hash(hasher),
                Guard::VersionIs { node, property, .. } => (lasting(node), property).hash(hasher),
                Guard::SpawnLimit { .. } | Guard::ValueIs { .. } => {}
            }
        }
        for step in &self.transaction.steps {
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
        let label = Box::new(TransactionLabel { guards, kind });
        self.changes.push(OptimisticChange::Transaction(label));
        self
    }

    /// Despawns a node with its descendants.
    pub fn despawn(node: NodeId) -> Self {
        Self::new(Mutation::Despawn { node }, OptimisticChange::Despawn(node))
    }
}

/// This player's pending proposals, in the order in which they will be decided.
#[derive(Debug, Default)]
pub struct PendingProposals {
    queue: VecDeque<(ClientSeq, Vec<OptimisticChange>)>,
    /// The number of queued changes per node, and the proposals among which they are.
    counts: HashMap<NodeId, (u32, RangeInclusive<ClientSeq>)>,
    /// The last proposal for which `transaction_decided` was emitted.
    decided: Option<ClientSeq>,
}

impl PendingProposals {
    /// Adds a proposal, whose number must be the highest so far.
    pub fn push(&mut self, seq: ClientSeq, changes: Vec<OptimisticChange>) {
        for change in &changes {
            let (count, span) = self.counts.entry(change.node()).or_insert((0, seq..=seq));
            (*count, *span) = (*count + 1, *span.start()..=seq);
        }
        self.queue.push_back((seq, changes));
    }

    /// The number of pending proposals.
    pub fn len(&self) -> usize {
        self.queue.len()
    }

    /// Whether no proposal is pending.
    pub fn is_empty(&self) -> bool {
        self.queue.is_empty()
    }

    /// The first and the last pending proposal.
    pub fn span(&self) -> Option<RangeInclusive<ClientSeq>> {
        Some(self.queue.front()?.0..=self.queue.back()?.0)
    }

    /// Removes a decided proposal, and returns its changes.
    pub fn resolve(&mut self, seq: ClientSeq) -> Vec<OptimisticChange> {
        let index = self.queue.binary_search_by_key(&seq, |(seq, _)| *seq).ok();
        let resolved = index.and_then(|index| self.queue.remove(index));
        let changes = resolved.map(|(_, changes)| changes).unwrap_or_default();
        for change in &changes {
            if let Entry::Occupied(mut count) = self.counts.entry(change.node()) {
                count.get_mut().0 -= 1;
                if count.get().0 == 0 {
                    count.remove();
                }
            }
        }
        changes
    }

    /// Records that a transaction between rooms is certain to commit. Returns whether that is news
    /// for a script.
    pub fn decide(&mut self, seq: ClientSeq) -> bool {
        let is_automatic = |(proposed, changes): &(_, Vec<_>)| {
            *proposed == seq && changes[..] == [OptimisticChange::PlayerData]
        };
        self.decided.replace(seq) != Some(seq) && !self.queue.iter().any(is_automatic)
    }

    /// Returns the pending proposals that open or write players' data.
    pub fn of_player_data(&self) -> Vec<ClientSeq> {
        let is_data = |change: &OptimisticChange| {
            *change == OptimisticChange::PlayerData || change.node().is_mirror()
        };
        let found = self
            .queue
            .iter()
            .filter(|(_, changes)| changes.iter().any(is_data));
        found.map(|(seq, _)| *seq).collect()
    }

    /// The nodes to which a pending proposal may give another parent.
    pub fn reparented(&self) -> impl Iterator<Item = NodeId> {
        let changes = self.queue.iter().flat_map(|(_, changes)| changes);
        changes.filter_map(|change| match change {
            OptimisticChange::Reparent(node) | OptimisticChange::Step(node) => Some(*node),
            _ => None,
        })
    }

    /// Whether a pending proposal changes the node.
    pub fn has_node(&self, id: NodeId) -> bool {
        self.counts.contains_key(&id)
    }

    /// Whether a pending proposal transfers or releases the node.
    pub fn gives_away(&self, id: NodeId) -> bool {
        use OptimisticChange::{GiveAway, Return};
        self.any(id, |change| matches!(change, GiveAway(..) | Return(_)))
    }

    /// Whether a pending proposal may change the node's owner.
    pub fn may_transfer(&self, id: NodeId) -> bool {
        use OptimisticChange::{GiveAway, Grab, Ownership, Return, Step};
        self.any(id, |change| {
            matches!(
                change,
                Ownership(_) | Grab(_) | GiveAway(..) | Return(_) | Step(_)
            )
        })
    }

    /// Whether a pending proposal may change who has the node, who sees it, or who may call it.
    pub fn may_change_access(&self, id: NodeId) -> bool {
        use OptimisticChange::{AuthorityCall, Call, EffectEnd, Property, Rest, Settle, Simulate};
        self.any(id, |change| {
            let is_write = matches!(change, Property(_) | Settle(_) | EffectEnd(_) | Rest(_));
            !is_write && !matches!(change, Simulate(..) | Call(..) | AuthorityCall(..))
        })
    }

    /// Whether a pending proposal writes the property.
    pub fn has_write(&self, at: PropertyKey) -> bool {
        self.any(at.node, |change| match change {
            OptimisticChange::Property(written)
            | OptimisticChange::Settle(written)
            | OptimisticChange::EffectEnd(written) => *written == at,
            OptimisticChange::Spawn(node)
            | OptimisticChange::Declare(node)
            | OptimisticChange::Rest(node) => *node == at.node,
            _ => false,
        })
    }

    /// Whether the end of a round is pending, and no declaration of the node follows it. A report
    /// may also end the round of an earlier declaration.
    pub(crate) fn may_end(&self, id: NodeId) -> bool {
        use OptimisticChange::{Anchor, Declare, EndRound, Whereabouts};
        let declares = |change: &OptimisticChange| *change == Declare(id) || *change == Anchor(id);
        let changes = self.queue.iter().rev().flat_map(|(_, changes)| changes);
        let mut later = changes.take_while(|change| !declares(change));
        let is_declared = self.any(id, declares);
        later.any(|change| matches!(change, EndRound(..)) || is_declared && *change == Whereabouts)
    }

    /// Whether a pending proposal makes this change.
    pub fn has(&self, wanted: &OptimisticChange) -> bool {
        self.any(wanted.node(), |change| change == wanted)
    }

    /// Removes all proposals. Returns their sequence numbers, except for automatic proposals, which
    /// the game does not know about.
    pub fn take_all(&mut self) -> Vec<ClientSeq> {
        let is_given = |changes: &[OptimisticChange]| {
            let mut changes = changes.iter();
            changes.any(|change| !change.is_automatic())
        };
        self.counts.clear();
        self.decided = None;
        let pending = self
            .queue
            .drain(..)
            .filter(|(_, changes)| is_given(changes));
        pending.map(|(seq, _)| seq).collect()
    }

    fn any(&self, node: NodeId, is_wanted: impl Fn(&OptimisticChange) -> bool) -> bool {
        let Some((_, span)) = self.counts.get(&node) else {
            return false;
        };
        let first = self.queue.partition_point(|(seq, _)| seq < span.start());
        let within = self
            .queue
            .range(first..)
            .take_while(|(seq, _)| span.contains(seq));
        let mut changes = within.flat_map(|(_, changes)| changes);
        changes.any(|change| change.node() == node && is_wanted(change))
    }
}
