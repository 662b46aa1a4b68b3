//! The requests that wait for locked nodes, in the order of their arrival.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use synced_protocol::{
    id::{ClientSeq, PlayerId, ServerId},
    intent::{ExportedNode, Rights, TransactionId},
    mutation::Transaction,
    replica::LeaderRequest,
    room_part::Operation,
    time::Micros,
};
use synced_world::Blocker;

use crate::{
    config::APPEND_QUEUE_MEMORY_BYTES_MAX,
    room::{
        rules::Trigger,
        transactions::{Contested, participant::VoteRequest},
    },
    stored_data::OperatorEdit,
};

/// The memory that any waiting request is charged, in bytes. It limits their number to 16,384.
const REQUEST_BYTES_MIN: usize = 4_096;
/// The maximum memory of one player's waiting proposals, in bytes.
const PLAYER_BYTES_MAX: usize = 2 << 20;

#[derive(Debug)]
pub(super) enum Request {
    Proposal {
        from: ServerId,
        player: PlayerId,
        seq: ClientSeq,
        transaction: Transaction,
    },
    Vote(VoteRequest),
    /// A join that must follow what its player has seen in other rooms.
    Join(ServerId, LeaderRequest),
    Departure(PlayerId),
    /// A transaction of the operator, or an update of the world.
    Server(Transaction),
    /// An edit with its key. It is planned once its nodes are free, from the values they have then.
    Edit(ClientSeq, OperatorEdit),
    /// The rules run again, because their changes were computed from values that may change.
    Reaction(Rights, Transaction, Trigger),
    Tick,
}

impl Request {
    const fn proposer(&self) -> Option<PlayerId> {
        match self {
            Self::Proposal { player, .. } => Some(*player),
            _ => None,
        }
    }

    fn memory_bytes(&self) -> usize {
        REQUEST_BYTES_MIN.max(match self {
            Self::Proposal { transaction, .. }
            | Self::Server(transaction)
            | Self::Reaction(_, transaction, _) => transaction.memory_bytes(),
            Self::Vote(VoteRequest { part, .. }) => {
                let values = part
                    .sections
                    .iter()
                    .flat_map(|section| &section.values)
                    .flatten();
                let nodes = part.scenes.iter().flat_map(|scene| &scene.nodes);
                nodes
                    .map(ExportedNode::memory_bytes)
                    .chain(part.operations.iter().map(Operation::memory_bytes))
                    .chain(values.map(|value| value.memory_bytes()))
                    .sum()
            }
            Self::Edit(..) | Self::Join(..) | Self::Departure(_) | Self::Tick => 0,
        })
    }
}

#[derive(Debug)]
pub(super) struct Waiter {
    pub(super) request: Request,
    /// The lock that the request needs. Unless a transaction holds it, the request is polled.
    pub(super) blocker: Option<Blocker>,
    /// The local time at which the request stops waiting.
    pub(super) until: Micros,
}

impl Waiter {
    pub(super) fn holder(&self) -> Option<TransactionId> {
        self.blocker?.holder
    }
}

#[derive(Debug, Default)]
pub(super) struct WaitList {
    waiters: VecDeque<(Waiter, usize)>,
    bytes: usize,
    /// The memory of each player's proposals.
    players: BTreeMap<PlayerId, usize>,
    holders: BTreeSet<TransactionId>,
    contested: Contested,
}

impl WaitList {
    pub(super) fn is_empty(&self) -> bool {
        self.waiters.is_empty()
    }

    pub(super) fn has_proposals_of(&self, player: PlayerId) -> bool {
        self.players.contains_key(&player)
    }

    pub(super) fn has(&self, is_wanted: impl Fn(&Request) -> bool) -> bool {
        self.waiters
            .iter()
            .any(|(waiter, _)| is_wanted(&waiter.request))
    }

    /// The transactions that any request waits for.
    pub(super) fn holders(&self) -> impl Iterator<Item = TransactionId> {
        self.holders.iter().copied()
    }

    pub(super) const fn contested(&self) -> &Contested {
        &self.contested
    }

    /// Whether a new request may wait.
    pub(super) fn has_space_for(&self, request: &Request) -> bool {
        let own = request
            .proposer()
            .and_then(|player| self.players.get(&player));
        self.bytes < APPEND_QUEUE_MEMORY_BYTES_MAX
            && own.is_none_or(|bytes| *bytes < PLAYER_BYTES_MAX)
    }

    pub(super) fn push(&mut self, waiter: Waiter) {
        let bytes = waiter.request.memory_bytes();
        self.push_charged(waiter, bytes);
    }

    /// Adds a waiter from [`Self::take`] again.
    pub(super) fn push_charged(&mut self, waiter: Waiter, bytes: usize) {
        self.bytes += bytes;
        if let Some(Blocker {
            node,
            holder: Some(holder),
        }) = waiter.blocker
        {
            self.holders.insert(holder);
            self.contested.insert(node, holder);
        }
        if let Some(player) = waiter.request.proposer() {
            *self.players.entry(player).or_default() += bytes;
        }
        self.waiters.push_back((waiter, bytes));
    }

    /// Removes all waiters, and returns each with its memory in bytes.
    pub(super) fn take(&mut self) -> VecDeque<(Waiter, usize)> {
        std::mem::take(self).waiters
    }

    /// Drops the proposals that `server` has begun to send again. Those of another server stay,
    /// because `server` may be the one that the player has left.
    pub(super) fn drop_resent(&mut self, server: ServerId, proposer: PlayerId, first: ClientSeq) {
        let is_resent = |request: &Request| match *request {
            Request::Proposal {
                from, player, seq, ..
            } => from == server && player == proposer && seq >= first,
            _ => false,
        };
        if self.has_proposals_of(proposer) && self.has(is_resent) {
            self.remove(is_resent);
        }
    }

    /// Returns the waiting request for a vote.
    pub(super) fn vote_request(&self, id: TransactionId) -> Option<&Waiter> {
        self.waiters
            .iter()
            .map(|(waiter, _)| waiter)
            .find(|waiter| is_vote_on(&waiter.request, id))
    }

    /// Drops the request for a vote. Returns `false` if none is waiting.
    pub(super) fn drop_vote_request(&mut self, id: TransactionId) -> bool {
        let is_waiting = self.vote_request(id).is_some();
        if is_waiting {
            self.remove(|request| is_vote_on(request, id));
        }
        is_waiting
    }

    pub(super) fn remove(&mut self, is_removed: impl Fn(&Request) -> bool) {
        for (waiter, bytes) in self
            .take()
            .into_iter()
            .filter(|(waiter, _)| !is_removed(&waiter.request))
        {
            self.push_charged(waiter, bytes);
        }
    }
}

fn is_vote_on(request: &Request, id: TransactionId) -> bool {
    matches!(request, Request::Vote(request) if request.id == id)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_late_proposal_from_a_players_previous_server_drops_nothing() {
        let (previous, current, player) = (ServerId(1), ServerId(2), PlayerId(7));
        let mut list = WaitList::default();
        for seq in [5, 6, 7].map(ClientSeq) {
            list.push(Waiter {
                request: Request::Proposal {
                    from: current,
                    player,
                    seq,
                    transaction: Transaction::default(),
                },
                blocker: None,
                until: Micros::ZERO,
            });
        }
        list.drop_resent(previous, player, ClientSeq(5));
        assert_eq!(list.waiters.len(), 3);
        list.drop_resent(current, player, ClientSeq(6));
        assert_eq!(list.waiters.len(), 1);
    }
}
