//! Keeps the proposals of this server's players until they are decided.
//!
//! A proposal is forwarded to the leader, and resent to each new leader. A proposal that exceeds a
//! limit is rejected without a log entry. Its rejection waits until all earlier proposals are
//! decided, so that each decision also acknowledges all lower sequence numbers.

use std::collections::{BTreeMap, VecDeque};

use bytes::Bytes;
use synced_protocol::{
    bundle, control,
    id::{ClientSeq, PlayerId},
    limits::{MAX_MUTATION_BYTES, MAX_MUTATION_MEMORY_BYTES},
    message::ClientMessage,
    mutation::{Limit, Rejection, Transaction},
    replica::{self, ForwardedProposal},
    versions::Format,
};

use crate::{
    config::{PROPOSAL_OVERHEAD_BYTES, UNDECIDED_BYTES_MAX, UNDECIDED_PROPOSALS_MAX},
    gateway::event::Proposal,
    stats::ServerStats,
};

/// The undecided proposals of the players who are connected to this server, or are leaving it.
#[derive(Debug, Default)]
pub(super) struct Proposals {
    players: BTreeMap<PlayerId, UndecidedProposals>,
    throttled: u64,
    duplicates: u64,
}

impl Proposals {
    /// Resets a player's state for a new connection, on which the client resends all proposals
    /// after `decided`.
    pub(super) fn open(&mut self, player: PlayerId, decided: ClientSeq) {
        self.players
            .insert(player, UndecidedProposals::after(decided));
    }

    pub(super) fn close(&mut self, player: PlayerId) {
        self.players.remove(&player);
    }

    pub(super) fn close_all(&mut self) {
        self.players.clear();
    }

    /// Whether a player has far more undecided proposals than the protocol allows.
    pub(super) fn is_flooding(&self, player: PlayerId) -> bool {
        self.players
            .get(&player)
            .is_some_and(|undecided| undecided.queue.len() >= UNDECIDED_PROPOSALS_MAX)
    }

    /// Records a proposal. Returns the proposal to forward to the leader, or `None` if it is a
    /// duplicate or exceeds a limit.
    pub(super) fn receive(
        &mut self,
        proposal: Proposal,
        format: Format,
    ) -> Option<ForwardedProposal> {
        let Proposal {
            player,
            seq,
            count,
            content,
            ..
        } = proposal;
        let undecided = self.players.get_mut(&player)?;
        // The leader skips the first proposals of a bundle if it has them already.
        let first = (seq.0.saturating_sub(count - 1)).max(undecided.received.0.saturating_add(1));
        if !undecided.receive(seq) {
            self.duplicates += 1;
            return None;
        }
        let numbers = (first..=seq.0).map(ClientSeq);
        let fits = |frame: &Bytes| undecided.bytes + frame.len() <= UNDECIDED_BYTES_MAX;
        let checked = match content {
            Ok((transaction, frame)) if fits(&frame) => {
                check_size(&transaction, &frame, format).map(|()| (transaction, frame))
            }
            excess => {
                self.throttled += count;
                Err(excess.err().unwrap_or(Rejection::TooMany))
            }
        };
        match checked {
            Ok((transaction, frame)) => Some(ForwardedProposal {
                player,
                seq,
                after: undecided.submit(numbers, &frame, count),
                transaction,
            }),
            Err(reason) => {
                numbers.for_each(|seq| undecided.reject(seq, reason));
                None
            }
        }
    }

    /// Records that the leader has refused a proposal. A refusal of a decided proposal is ignored.
    pub(super) fn on_refused(&mut self, player: PlayerId, seq: ClientSeq, reason: Rejection) {
        if let Some(undecided) = self.players.get_mut(&player)
            && undecided.position(seq).is_ok()
        {
            self.throttled += u64::from(reason == Rejection::TooMany);
            undecided.reject(seq, reason);
        }
    }

    /// Returns the next rejection without a log entry, once all earlier proposals are decided.
    pub(super) fn pop_rejected(&mut self, player: PlayerId) -> Option<(ClientSeq, Rejection)> {
        self.players.get_mut(&player)?.pop_rejected()
    }

    /// Returns the number after the last proposal that has arrived on a player's connection.
    pub(super) fn next_expected(&self, player: PlayerId) -> Option<ClientSeq> {
        Some(self.players.get(&player)?.received.next())
    }

    /// Handles the commit of proposal `decided`. Returns the next earlier proposal that is missing
    /// from the log, if any.
    pub(super) fn pop_skipped(
        &mut self,
        player: PlayerId,
        decided: ClientSeq,
    ) -> Option<(ClientSeq, Rejection)> {
        self.players.get_mut(&player)?.pop_skipped(decided)
    }

    /// Removes the proposals that an entry with the number `last` has decided.
    pub(super) fn on_decided(&mut self, player: PlayerId, last: ClientSeq) {
        if let Some(undecided) = self.players.get_mut(&player) {
            while undecided.pop_skipped(last).is_some() {}
        }
    }

    /// Returns all undecided proposals for a new leader, each player's in order.
    pub(super) fn resubmit(&mut self) -> Vec<ForwardedProposal> {
        let mut proposals = Vec::new();
        for (&player, undecided) in &mut self.players {
            let forward = |(after, seq, transaction)| ForwardedProposal {
                player,
                seq,
                after,
                transaction,
            };
            proposals.extend(undecided.resubmit().into_iter().map(forward));
        }
        proposals
    }

    pub(super) const fn add_stats(&self, stats: &mut ServerStats) {
        stats.counters.proposals_throttled += self.throttled;
        stats.counters.duplicates += self.duplicates;
    }
}

fn check_size(transaction: &Transaction, frame: &Bytes, format: Format) -> Result<(), Rejection> {
    if frame.len() > MAX_MUTATION_BYTES + PROPOSAL_OVERHEAD_BYTES
        || transaction.memory_bytes() > MAX_MUTATION_MEMORY_BYTES
    {
        return Err(Rejection::TooLarge(Limit::MutationBytes));
    }
    replica::check_size(transaction, format)
}

/// The proposals of one connection, ordered by their numbers.
#[derive(Debug, Default)]
struct UndecidedProposals {
    queue: VecDeque<Undecided>,
    /// The bytes of the frames in the queue.
    bytes: usize,
    /// The highest sequence number that was received.
    received: ClientSeq,
    /// The last proposal that was forwarded to the current leader.
    submitted: ClientSeq,
}

#[derive(Debug)]
struct Undecided {
    seq: ClientSeq,
    state: UndecidedState,
}

#[derive(Debug)]
enum UndecidedState {
    /// Forwarded to the leader. Holds the client's frame, and this proposal's share of its bytes.
    Submitted(Bytes, usize),
    /// Rejected without a log entry.
    Rejected(Rejection),
}

impl UndecidedState {
    const fn bytes(&self) -> usize {
        match self {
            Self::Submitted(_, bytes) => *bytes,
            Self::Rejected(_) => 0,
        }
    }
}

impl UndecidedProposals {
    fn after(decided: ClientSeq) -> Self {
        Self {
            received: decided,
            ..Self::default()
        }
    }

    /// Records a proposal; returns false for a duplicate.
    fn receive(&mut self, seq: ClientSeq) -> bool {
        let is_new = seq > self.received;
        self.received = self.received.max(seq);
        is_new
    }

    fn position(&self, seq: ClientSeq) -> Result<usize, usize> {
        self.queue.binary_search_by_key(&seq, |entry| entry.seq)
    }

    /// Keeps the new ones of a frame's `count` proposals until they are decided. Returns the
    /// sequence number of the previously forwarded proposal.
    fn submit(
        &mut self,
        new: impl Iterator<Item = ClientSeq>,
        frame: &Bytes,
        count: u64,
    ) -> ClientSeq {
        let (after, share) = (self.submitted, frame.len() / count as usize);
        for seq in new {
            let state = UndecidedState::Submitted(frame.clone(), share);
            self.queue.push_back(Undecided { seq, state });
            (self.bytes, self.submitted) = (self.bytes + share, seq);
        }
        after
    }

    /// Rejects a new or forwarded proposal without a log entry.
    fn reject(&mut self, seq: ClientSeq, reason: Rejection) {
        let state = UndecidedState::Rejected(reason);
        match self.position(seq) {
            Ok(index) => {
                self.bytes -= std::mem::replace(&mut self.queue[index].state, state).bytes()
            }
            Err(index) => self.queue.insert(index, Undecided { seq, state }),
        }
    }

    fn pop_rejected(&mut self) -> Option<(ClientSeq, Rejection)> {
        match self.queue.front()?.state {
            UndecidedState::Submitted(..) => None,
            UndecidedState::Rejected(reason) => {
                let seq = self.queue.pop_front()?.seq;
                Some((seq, reason))
            }
        }
    }

    fn pop_skipped(&mut self, decided: ClientSeq) -> Option<(ClientSeq, Rejection)> {
        self.received = self.received.max(decided);
        let first = self.queue.pop_front_if(|entry| entry.seq <= decided)?;
        self.bytes -= first.state.bytes();
        match first.state {
            _ if first.seq == decided => None,
            UndecidedState::Submitted(..) => Some((first.seq, Rejection::TooMany)),
            UndecidedState::Rejected(reason) => Some((first.seq, reason)),
        }
    }

    /// Returns each forwarded proposal in order, after the numbers of its predecessor and its own.
    fn resubmit(&mut self) -> Vec<(ClientSeq, ClientSeq, Transaction)> {
        self.submitted = ClientSeq::default();
        let submitted = self.submitted_transactions().into_iter();
        let link = |(seq, transaction)| {
            (
                std::mem::replace(&mut self.submitted, seq),
                seq,
                transaction,
            )
        };
        submitted.map(link).collect()
    }

    /// Returns the forwarded proposals in order. A bundle stays whole while all of it is undecided.
    fn submitted_transactions(&self) -> Vec<(ClientSeq, Transaction)> {
        let is_submitted = |seq| {
            let entry = self.position(seq).map(|index| &self.queue[index].state);
            matches!(entry, Ok(UndecidedState::Submitted(..)))
        };
        let (mut transactions, mut last) = (Vec::new(), None);
        for entry in &self.queue {
            if let UndecidedState::Submitted(frame, _) = &entry.state
                && Some(entry.seq) > last
                && let Ok(ClientMessage::Propose { seq, transaction }) = control::decode(frame)
            {
                last = Some(seq);
                let mut earlier = 0..bundle::count(&transaction, seq);
                if earlier.all(|distance| is_submitted(ClientSeq(seq.0 - distance))) {
                    transactions.push((seq, transaction));
                } else {
                    let proposals = bundle::split(transaction, seq).into_iter();
                    transactions.extend(proposals.filter(|(seq, _)| is_submitted(*seq)));
                }
            }
        }
        transactions
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TOO_MANY: Rejection = Rejection::TooMany;

    /// Proposals 1 to 5, of which 3 exceeded a limit.
    fn five() -> UndecidedProposals {
        let mut undecided = UndecidedProposals::default();
        for seq in (1..=5).map(ClientSeq) {
            assert!(undecided.receive(seq) && !undecided.receive(seq));
            if seq == ClientSeq(3) {
                undecided.reject(seq, TOO_MANY);
            } else {
                submit(&mut undecided, seq.0);
            }
        }
        undecided
    }

    fn frame(seq: u64, transaction: Transaction) -> Bytes {
        let seq = ClientSeq(seq);
        control::encode(&ClientMessage::Propose { seq, transaction }).unwrap()
    }

    fn submit(undecided: &mut UndecidedProposals, seq: u64) -> ClientSeq {
        let frame = frame(seq, Transaction::default());
        undecided.submit([ClientSeq(seq)].into_iter(), &frame, 1)
    }

    fn resubmitted(undecided: &mut UndecidedProposals) -> Vec<(u64, u64)> {
        let all = undecided.resubmit().into_iter();
        all.map(|(after, seq, _)| (after.0, seq.0)).collect()
    }

    #[test]
    fn a_bundle_is_resubmitted_whole_or_else_without_its_decided_proposals() {
        let proposals = std::iter::repeat_n(synced_protocol::mutation::Mutation::NOTHING.into(), 4);
        let frame = frame(4, bundle::join(bundle::Company::Any, proposals));
        let mut undecided = UndecidedProposals::default();
        undecided.submit((1..=4).map(ClientSeq), &frame, 4);
        assert_eq!(resubmitted(&mut undecided), [(0, 4)]);
        undecided.pop_skipped(ClientSeq(1));
        undecided.reject(ClientSeq(3), TOO_MANY);
        assert_eq!(resubmitted(&mut undecided), [(0, 2), (2, 4)]);
    }

    #[test]
    fn a_rejection_waits_until_all_earlier_proposals_are_decided() {
        let mut undecided = five();
        assert_eq!(undecided.pop_rejected(), None);
        assert_eq!(undecided.pop_skipped(ClientSeq(1)), None);
        assert_eq!(undecided.pop_rejected(), None);
        assert_eq!(undecided.pop_skipped(ClientSeq(2)), None);
        assert_eq!(undecided.pop_rejected(), Some((ClientSeq(3), TOO_MANY)));
        assert_eq!(undecided.pop_rejected(), None);
    }

    #[test]
    fn each_resubmission_names_its_predecessor() {
        let mut undecided = five();
        assert_eq!(
            resubmitted(&mut undecided),
            [(0, 1), (1, 2), (2, 4), (4, 5)]
        );
        undecided.pop_skipped(ClientSeq(1));
        assert_eq!(resubmitted(&mut undecided), [(0, 2), (2, 4), (4, 5)]);
        assert_eq!(submit(&mut undecided, 6), ClientSeq(5));
    }

    #[test]
    fn rejected_proposals_are_not_named_as_predecessors() {
        let mut undecided = five();
        undecided.reject(ClientSeq(5), TOO_MANY);
        assert_eq!(resubmitted(&mut undecided), [(0, 1), (1, 2), (2, 4)]);
        assert_eq!(submit(&mut undecided, 6), ClientSeq(4));
    }

    #[test]
    fn a_submitted_proposal_that_the_leader_rejects_is_not_submitted_again() {
        let mut undecided = five();
        undecided.reject(ClientSeq(2), TOO_MANY);
        assert_eq!(resubmitted(&mut undecided), [(0, 1), (1, 4), (4, 5)]);
        undecided.pop_skipped(ClientSeq(1));
        assert_eq!(
            (undecided.queue.len(), undecided.bytes),
            (4, 2 * frame(1, Transaction::default()).len())
        );
        let rejected = [undecided.pop_rejected(), undecided.pop_rejected()];
        assert_eq!(
            rejected.map(|rejection| rejection.map(|(seq, _)| seq.0)),
            [Some(2), Some(3)]
        );
    }

    #[test]
    fn proposals_that_the_log_skipped_are_rejected() {
        let mut undecided = five();
        let skipped = std::iter::from_fn(|| undecided.pop_skipped(ClientSeq(4)));
        let skipped: Vec<_> = skipped.map(|(seq, _)| seq.0).collect();
        assert_eq!(skipped, [1, 2, 3]);
        assert_eq!(resubmitted(&mut undecided), [(0, 5)]);
    }

    #[test]
    fn a_proposal_that_is_repeated_after_its_decision_is_a_duplicate() {
        let mut undecided = UndecidedProposals::default();
        assert_eq!(undecided.pop_skipped(ClientSeq(3)), None);
        assert!(!undecided.receive(ClientSeq(3)) && undecided.receive(ClientSeq(4)));
    }

    #[test]
    fn a_new_connection_can_resubmit_only_undecided_proposals() {
        let mut undecided = UndecidedProposals::after(ClientSeq(2));
        assert_eq!(resubmitted(&mut undecided), []);
        assert!(!undecided.receive(ClientSeq(2)) && undecided.receive(ClientSeq(3)));
        assert_eq!(submit(&mut undecided, 3), ClientSeq(0));
    }
}
