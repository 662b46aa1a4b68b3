//! Keeps the proposals of this server's players until they are decided.
//!
//! A proposal is forwarded to the leader, and resent to each new leader. A proposal that exceeds a
//! limit is rejected without a log entry. Its rejection waits until all earlier proposals are
//! decided, so that each decision also acknowledges all lower sequence numbers.

use std::collections::{BTreeMap, VecDeque};

use bytes::Bytes;
use synced_protocol::{
    control,
    id::{ClientSeq, PlayerId},
    limits::{MAX_MUTATION_BYTES, MAX_MUTATION_MEMORY_BYTES},
    message::ClientMessage,
    mutation::{Limit, Rejection},
    replica::ForwardedProposal,
};

use crate::{
    config::{PROPOSAL_OVERHEAD_BYTES, UNDECIDED_BYTES_MAX, WAITING_PROPOSALS_MAX},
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
            .is_some_and(|undecided| undecided.queue.len() >= WAITING_PROPOSALS_MAX)
    }

    /// Records a proposal. Returns the proposal to forward to the leader, or `None` if it is a
    /// duplicate or exceeds a limit.
    pub(super) fn receive(&mut self, proposal: Proposal) -> Option<ForwardedProposal> {
        let Proposal {
            player,
            seq,
            content,
            ..
        } = proposal;
        let undecided = self.players.get_mut(&player)?;
        if !undecided.receive(seq) {
            self.duplicates += 1;
            return None;
        }
        let fits = |frame: &Bytes| undecided.bytes + frame.len() <= UNDECIDED_BYTES_MAX;
        let (transaction, frame) = match content {
            Ok((transaction, frame)) if fits(&frame) => (transaction, frame),
            excess => {
                self.throttled += 1;
                undecided.reject(seq, excess.err().unwrap_or(Rejection::TooMany));
                return None;
            }
        };
        if frame.len() > MAX_MUTATION_BYTES + PROPOSAL_OVERHEAD_BYTES
            || transaction.memory_bytes() > MAX_MUTATION_MEMORY_BYTES
        {
            undecided.reject(seq, Rejection::TooLarge(Limit::MutationBytes));
            return None;
        }
        let after = undecided.submit(seq, frame);
        Some(ForwardedProposal {
            player,
            seq,
            after,
            transaction,
        })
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

    /// Returns all undecided proposals for a new leader, each player's in order.
    pub(super) fn resubmit(&mut self) -> Vec<ForwardedProposal> {
        let mut proposals = Vec::new();
        for (&player, undecided) in &mut self.players {
            for (after, frame) in undecided.resubmit() {
                if let Ok(ClientMessage::Propose { seq, transaction }) = control::decode(frame) {
                    proposals.push(ForwardedProposal {
                        player,
                        seq,
                        after,
                        transaction,
                    });
                }
            }
        }
        proposals
    }

    pub(super) const fn add_stats(&self, stats: &mut ServerStats) {
        stats.counters.proposals_throttled += self.throttled;
        stats.counters.duplicates += self.duplicates;
    }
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
    /// Forwarded to the leader. Holds the client's frame.
    Submitted(Bytes),
    /// Rejected without a log entry.
    Rejected(Rejection),
}

impl UndecidedState {
    fn bytes(&self) -> usize {
        match self {
            Self::Submitted(frame) => frame.len(),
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

    /// Keeps a proposal until it is decided. Returns the sequence number of the previously
    /// forwarded proposal.
    fn submit(&mut self, seq: ClientSeq, frame: Bytes) -> ClientSeq {
        self.bytes += frame.len();
        let state = UndecidedState::Submitted(frame);
        self.queue.push_back(Undecided { seq, state });
        std::mem::replace(&mut self.submitted, seq)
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
            UndecidedState::Submitted(_) => None,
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
            UndecidedState::Submitted(_) => Some((first.seq, Rejection::TooMany)),
            UndecidedState::Rejected(reason) => Some((first.seq, reason)),
        }
    }

    /// Returns each forwarded proposal in order: the number of its predecessor, and its frame.
    fn resubmit(&mut self) -> impl Iterator<Item = (ClientSeq, &Bytes)> {
        self.submitted = ClientSeq::default();
        self.queue.iter().filter_map(|entry| {
            let UndecidedState::Submitted(frame) = &entry.state else {
                return None;
            };
            let after = std::mem::replace(&mut self.submitted, entry.seq);
            Some((after, frame))
        })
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
                undecided.submit(seq, Bytes::from(vec![seq.0 as u8]));
            }
        }
        undecided
    }

    fn resubmitted(undecided: &mut UndecidedProposals) -> Vec<(u64, u8)> {
        let all = undecided.resubmit();
        all.map(|(after, frame)| (after.0, frame[0])).collect()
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
        assert_eq!(undecided.submit(ClientSeq(6), Bytes::new()), ClientSeq(5));
    }

    #[test]
    fn rejected_proposals_are_not_named_as_predecessors() {
        let mut undecided = five();
        undecided.reject(ClientSeq(5), TOO_MANY);
        assert_eq!(resubmitted(&mut undecided), [(0, 1), (1, 2), (2, 4)]);
        assert_eq!(undecided.submit(ClientSeq(6), Bytes::new()), ClientSeq(4));
    }

    #[test]
    fn a_submitted_proposal_that_the_leader_rejects_is_not_submitted_again() {
        let mut undecided = five();
        undecided.reject(ClientSeq(2), TOO_MANY);
        assert_eq!(resubmitted(&mut undecided), [(0, 1), (1, 4), (4, 5)]);
        undecided.pop_skipped(ClientSeq(1));
        assert_eq!((undecided.queue.len(), undecided.bytes), (4, 2));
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
        assert_eq!(undecided.submit(ClientSeq(3), Bytes::new()), ClientSeq(0));
    }
}
