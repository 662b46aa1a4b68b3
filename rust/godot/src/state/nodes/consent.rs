//! Which nodes this game wants to own.
//!
//! Any owner can give a node to any player, so ownership alone must not start a tracker.

use std::collections::{BTreeSet, HashSet};

use synced_protocol::{
    id::{ClientSeq, NodeId, PlayerId},
    mutation::{Mutation, Transaction},
};

/// A consent covers one period of ownership. Another owner may move or reveal the node, so a node
/// that comes back needs a new consent.
#[derive(Debug, Default)]
pub(crate) struct OwnershipConsent {
    accepted: HashSet<NodeId>,
    /// The nodes that pending proposals spawn for this player, or request.
    requested: BTreeSet<(NodeId, ClientSeq)>,
    by_proposal: BTreeSet<(ClientSeq, NodeId)>,
}

impl OwnershipConsent {
    pub(crate) fn covers(&self, id: NodeId) -> bool {
        let requests = (id, ClientSeq(0))..=(id, ClientSeq(u64::MAX));
        self.accepted.contains(&id) || self.requested.range(requests).next().is_some()
    }

    pub(crate) fn accept(&mut self, id: NodeId) {
        self.accepted.insert(id);
    }

    /// Ends a consent. A pending request stays valid, because it is decided later.
    pub(crate) fn end(&mut self, id: NodeId) {
        self.accepted.remove(&id);
    }

    /// Ends the consents for nodes that have not become this player's.
    pub(crate) fn keep_owned(&mut self, is_owned: impl Fn(NodeId) -> bool) {
        self.accepted.retain(|id| is_owned(*id));
    }

    /// The nodes that a transaction leaves with the player `me`.
    pub(in crate::state) fn wanted_by(transaction: &Transaction, me: PlayerId) -> Vec<NodeId> {
        let mut wanted = Vec::new();
        for step in &transaction.steps {
            match step {
                Mutation::Spawn(spawn) if spawn.owner == me => wanted.push(spawn.node),
                Mutation::TransferOwnership { node, to } if *to == me => wanted.push(*node),
                Mutation::TransferOwnership { node, .. } => wanted.retain(|id| id != node),
                _ => {}
            }
        }
        wanted
    }

    pub(in crate::state) fn request(&mut self, seq: ClientSeq, wanted: &[NodeId]) {
        self.requested.extend(wanted.iter().map(|id| (*id, seq)));
        self.by_proposal.extend(wanted.iter().map(|id| (seq, *id)));
    }

    /// Accepts the nodes that a decided proposal has obtained, and forgets its other ones.
    pub(in crate::state) fn resolve(&mut self, seq: ClientSeq, is_owned: impl Fn(NodeId) -> bool) {
        let all = (seq, NodeId(0))..=(seq, NodeId(u64::MAX));
        for (_, id) in self.by_proposal.extract_if(all, |_| true) {
            self.requested.remove(&(id, seq));
            self.accepted.extend(is_owned(id).then_some(id));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_outlasts_an_earlier_release_but_not_its_denial() {
        let (mut consent, hand) = (OwnershipConsent::default(), NodeId(1));
        for is_granted in [true, false] {
            consent.request(ClientSeq(1), &[hand]);
            consent.end(hand);
            assert!(consent.covers(hand));
            consent.resolve(ClientSeq(1), |_| is_granted);
            assert_eq!(consent.covers(hand), is_granted);
        }
    }
}
