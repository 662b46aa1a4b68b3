//! This player's pending proposals and their optimistic changes.

use std::{
    collections::{HashMap, VecDeque, hash_map::Entry},
    mem::{Discriminant, discriminant},
    ops::RangeInclusive,
};

use synced_protocol::{
    id::{ClientSeq, NodeId, PlayerId},
    mutation::{Mutation, Transaction},
    simulation::SimulationClaim,
    whereabouts::SceneKey,
};

use crate::{
    label::{Label, TransactionLabel},
    property_key::PropertyKey,
};

/// What a proposal does to a node or to this player's level. The game shows or expects the change
/// until the proposal is decided, and reverts it after a rejection.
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
    /// Reports this player's level.
    Whereabouts,
    /// Gives a node another parent.
    Reparent(NodeId),
    /// Despawns a node with its descendants.
    Despawn(NodeId),
    /// The game freed an ancestor of the node. The session may have reparented the node in the
    /// meantime.
    FreedBelow(NodeId),
    /// This player ends a level's round, and does not show these nodes until that is decided.
    EndRound(SceneKey, Box<[NodeId]>),
    /// Declares a node again, so that a spawn below it does not depend on a round that may end.
    Anchor(NodeId),
    /// Calls a method of the node.
    Call(NodeId),
    /// A step of a `SyncedTransaction`, which is applied only once it is confirmed.
    Step(NodeId),
    /// Changes who sees the node.
    Visibility(NodeId),
    /// Changes what holds the node.
    Attachment(NodeId),
    /// Releases the ownership that an attachment has needed.
    Return(NodeId),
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
                | Self::Whereabouts
                | Self::EndRound(..)
                | Self::Anchor(_)
                | Self::EffectEnd(_)
                | Self::Attachment(_)
                | Self::Return(_)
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
            | Self::Call(node)
            | Self::Visibility(node)
            | Self::Step(node) => *node,
            // No node has this id.
            Self::Whereabouts | Self::EndRound(..) => NodeId(u64::MAX),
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
    /// What the proposal is for.
    pub label: Label,
}

impl Proposal {
    /// A proposal with one step.
    pub fn new(mutation: Mutation, change: OptimisticChange) -> Self {
        Self::with_changes(mutation.into(), vec![change])
    }

    /// A proposal whose changes tell its purpose.
    pub const fn with_changes(transaction: Transaction, changes: Vec<OptimisticChange>) -> Self {
        Self {
            transaction,
            changes,
            label: Label::Changes,
        }
    }

    /// A proposal that changes no node in this game.
    pub fn labeled(transaction: impl Into<Transaction>, label: Label) -> Self {
        Self {
            transaction: transaction.into(),
            changes: Vec::new(),
            label,
        }
    }

    /// Separates what is sent from what is kept until the answer.
    pub fn split(self) -> (Transaction, Pending) {
        let Self {
            transaction,
            changes,
            label,
        } = self;
        (transaction, Pending { changes, label })
    }

    /// Transfers a node to another player, or releases it.
    pub fn give(node: NodeId, to: PlayerId) -> Self {
        let transfer = Mutation::TransferOwnership { node, to };
        Self::new(transfer, OptimisticChange::GiveAway(node, to))
    }

    /// Despawns a node with its descendants.
    pub fn despawn(node: NodeId) -> Self {
        Self::new(Mutation::Despawn { node }, OptimisticChange::Despawn(node))
    }
}

/// A proposal that has been sent.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Pending {
    /// What the game shows until the answer.
    pub changes: Vec<OptimisticChange>,
    /// What the proposal is for.
    pub label: Label,
}

impl Pending {
    /// Whether the extension has made the proposal on its own. Scripts are not told the result.
    pub fn is_automatic(&self) -> bool {
        match self.label {
            Label::Changes => self.changes.iter().all(OptimisticChange::is_automatic),
            Label::Call { .. } | Label::Transaction(_) | Label::Moderation | Label::Reset => false,
            Label::CatchUp
            | Label::Contacts
            | Label::Action
            | Label::Disconnect
            | Label::Locations
            | Label::LevelName
            | Label::Holds
            | Label::PlayerData => true,
        }
    }

    /// The description of a script's `SyncedTransaction`, if the proposal is one.
    pub fn transaction(&self) -> Option<&TransactionLabel> {
        match &self.label {
            Label::Transaction(label) => Some(label),
            _ => None,
        }
    }
}

/// This player's pending proposals, in the order in which they will be decided.
#[derive(Debug, Default)]
pub struct PendingProposals {
    queue: VecDeque<(ClientSeq, Pending)>,
    /// The number of queued changes per node, and the proposals among which they are.
    counts: HashMap<NodeId, (u32, RangeInclusive<ClientSeq>)>,
    /// The number of queued proposals with each kind of label.
    labels: HashMap<Discriminant<Label>, u32>,
    /// The last proposal for which `transaction_decided` was emitted.
    decided: Option<ClientSeq>,
}

impl PendingProposals {
    /// Adds a proposal, whose number must be the highest so far.
    pub fn push(&mut self, seq: ClientSeq, pending: Pending) {
        *self.labels.entry(discriminant(&pending.label)).or_default() += 1;
        for change in &pending.changes {
            let (count, span) = self.counts.entry(change.node()).or_insert((0, seq..=seq));
            (*count, *span) = (*count + 1, *span.start()..=seq);
        }
        self.queue.push_back((seq, pending));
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

    /// Removes and returns a decided proposal, unless it is not pending.
    pub fn resolve(&mut self, seq: ClientSeq) -> Option<Pending> {
        let index = self.queue.binary_search_by_key(&seq, |(seq, _)| *seq).ok();
        let (_, pending) = self.queue.remove(index?)?;
        self.labels
            .entry(discriminant(&pending.label))
            .and_modify(|count| *count -= 1);
        for change in &pending.changes {
            if let Entry::Occupied(mut count) = self.counts.entry(change.node()) {
                count.get_mut().0 -= 1;
                if count.get().0 == 0 {
                    count.remove();
                }
            }
        }
        Some(pending)
    }

    /// Records that a transaction between rooms is certain to commit. Returns whether that is news
    /// for a script.
    pub fn decide(&mut self, seq: ClientSeq) -> bool {
        let is_automatic =
            |(proposed, pending): &(_, Pending)| *proposed == seq && pending.is_automatic();
        self.decided.replace(seq) != Some(seq) && !self.queue.iter().any(is_automatic)
    }

    /// Returns the pending proposals that open or write players' data.
    pub fn of_player_data(&self) -> Vec<ClientSeq> {
        let found = self.queue.iter().filter(|(_, Pending { changes, label })| {
            *label == Label::PlayerData || changes.iter().any(|change| change.node().is_mirror())
        });
        found.map(|(seq, _)| *seq).collect()
    }

    /// The nodes to which a pending proposal may give another parent.
    pub fn reparented(&self) -> impl Iterator<Item = NodeId> {
        let changes = self.queue.iter().flat_map(|(_, pending)| &pending.changes);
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
        use OptimisticChange::{Call, EffectEnd, Property, Rest, Settle, Simulate};
        self.any(id, |change| {
            let is_write = matches!(change, Property(_) | Settle(_) | EffectEnd(_) | Rest(_));
            !is_write && !matches!(change, Simulate(..) | Call(_))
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
        let changes = self
            .queue
            .iter()
            .rev()
            .flat_map(|(_, pending)| &pending.changes);
        let mut later = changes.take_while(|change| !declares(change));
        let is_declared = self.any(id, declares);
        later.any(|change| matches!(change, EndRound(..)) || is_declared && *change == Whereabouts)
    }

    /// Whether a pending proposal makes this change.
    pub fn has(&self, wanted: &OptimisticChange) -> bool {
        self.any(wanted.node(), |change| change == wanted)
    }

    /// Whether a pending proposal has a label of this kind.
    pub fn has_label(&self, label: &Label) -> bool {
        self.labels
            .get(&discriminant(label))
            .is_some_and(|count| *count > 0)
    }

    /// Removes all proposals. Returns their sequence numbers, except for automatic proposals, which
    /// the game does not know about.
    pub fn take_all(&mut self) -> Vec<ClientSeq> {
        self.counts.clear();
        self.labels.clear();
        self.decided = None;
        let pending = self
            .queue
            .drain(..)
            .filter(|(_, pending)| !pending.is_automatic());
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
        let mut changes = within.flat_map(|(_, pending)| &pending.changes);
        changes.any(|change| change.node() == node && is_wanted(change))
    }
}
