//! A player's proposals until they are decided: by the log, or before it by a limit.
//!
//! Their server sends them to one log at a time, and again to the next log or leader. A rejection by a limit has to wait until all
//! proposals before it are decided, so that the last decided number acknowledges all up to it.

use std::collections::VecDeque;

use bytes::Bytes;
use synced_protocol::{id::ClientSeq, mutation::Rejection};

/// The proposals of one connection, ordered by their numbers.
#[derive(Debug, Default)]
pub(crate) struct UndecidedProposals {
    queue: VecDeque<Undecided>,
    /// The bytes of the frames in the queue.
    bytes: usize,
    /// The last one received.
    received: ClientSeq,
    /// The last one submitted to this leader, over this connection.
    submitted: ClientSeq,
}

#[derive(Debug)]
struct Undecided {
    seq: ClientSeq,
    state: UndecidedState,
}

#[derive(Debug)]
enum UndecidedState {
    /// Submitted to the leader, in this frame of the client.
    Submitted(Bytes),
    /// Rejected without the log.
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

/// A proposal that the leader may not have received.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Resubmission {
    /// The one before it; 0 for the first.
    pub(crate) after: ClientSeq,
    /// The client's frame.
    pub(crate) frame: Bytes,
}

impl UndecidedProposals {
    /// For a new connection, on which the client repeats whatever was not decided at `decided`.
    pub(crate) fn restart(&mut self, decided: ClientSeq) {
        *self = Self {
            received: decided,
            ..Self::default()
        };
    }

    /// Records a proposal; returns false for a duplicate.
    pub(crate) fn receive(&mut self, seq: ClientSeq) -> bool {
        let is_new = seq > self.received;
        self.received = self.received.max(seq);
        is_new
    }

    /// The number of undecided proposals.
    pub(crate) fn count(&self) -> usize {
        self.queue.len()
    }

    /// The bytes of their frames.
    pub(crate) const fn bytes(&self) -> usize {
        self.bytes
    }

    /// Whether a proposal is undecided.
    pub(crate) fn contains(&self, seq: ClientSeq) -> bool {
        self.queue
            .binary_search_by_key(&seq, |entry| entry.seq)
            .is_ok()
    }

    /// Keeps a received proposal until it is decided; returns the one that was submitted before it.
    pub(crate) fn submit(&mut self, seq: ClientSeq, frame: Bytes) -> ClientSeq {
        self.bytes += frame.len();
        let state = UndecidedState::Submitted(frame);
        self.queue.push_back(Undecided { seq, state });
        std::mem::replace(&mut self.submitted, seq)
    }

    /// Rejects a proposal without the log: one that was received just now, or submitted before.
    pub(crate) fn reject(&mut self, seq: ClientSeq, reason: Rejection) {
        let state = UndecidedState::Rejected(reason);
        match self.queue.binary_search_by_key(&seq, |entry| entry.seq) {
            Ok(index) => {
                self.bytes -= std::mem::replace(&mut self.queue[index].state, state).bytes()
            }
            Err(index) => self.queue.insert(index, Undecided { seq, state }),
        }
    }

    /// The next rejection without the log, once everything before it is decided.
    pub(crate) fn pop_rejected(&mut self) -> Option<(ClientSeq, Rejection)> {
        match self.queue.front()?.state {
            UndecidedState::Submitted(_) => None,
            UndecidedState::Rejected(reason) => {
                let seq = self.queue.pop_front()?.seq;
                Some((seq, reason))
            }
        }
    }

    /// The log has decided this proposal. Returns one before it that the log skipped, if there is any left: it will never be
    /// decided there.
    pub(crate) fn pop_skipped(&mut self, decided: ClientSeq) -> Option<(ClientSeq, Rejection)> {
        self.received = self.received.max(decided);
        let first = self.queue.pop_front_if(|entry| entry.seq <= decided)?;
        self.bytes -= first.state.bytes();
        match first.state {
            _ if first.seq == decided => None,
            UndecidedState::Submitted(_) => Some((first.seq, Rejection::TooMany)),
            UndecidedState::Rejected(reason) => Some((first.seq, reason)),
        }
    }

    /// For another leader or log, all that were submitted, in order.
    pub(crate) fn resubmit(&mut self) -> impl Iterator<Item = Resubmission> + '_ {
        self.submitted = ClientSeq::default();
        self.queue.iter().filter_map(|entry| {
            let UndecidedState::Submitted(frame) = &entry.state else {
                return None;
            };
            let after = std::mem::replace(&mut self.submitted, entry.seq);
            let frame = frame.clone();
            Some(Resubmission { after, frame })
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
        all.map(|it| (it.after.0, it.frame[0])).collect()
    }

    #[test]
    fn a_rejection_waits_until_all_before_it_are_decided() {
        let mut undecided = five();
        assert_eq!(undecided.pop_rejected(), None);
        assert_eq!(undecided.pop_skipped(ClientSeq(1)), None);
        assert_eq!(undecided.pop_rejected(), None);
        assert_eq!(undecided.pop_skipped(ClientSeq(2)), None);
        assert_eq!(undecided.pop_rejected(), Some((ClientSeq(3), TOO_MANY)));
        assert_eq!(undecided.pop_rejected(), None);
    }

    #[test]
    fn each_resubmission_names_the_one_before_it() {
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
    fn another_leader_is_not_told_of_proposals_that_it_never_gets() {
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
        assert_eq!((undecided.count(), undecided.bytes()), (4, 2));
        let rejected = [undecided.pop_rejected(), undecided.pop_rejected()];
        assert_eq!(
            rejected.map(|it| it.map(|(seq, _)| seq.0)),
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
    fn a_new_connection_repeats_what_is_not_decided() {
        let mut undecided = five();
        undecided.restart(ClientSeq(2));
        assert_eq!(resubmitted(&mut undecided), []);
        assert!(!undecided.receive(ClientSeq(2)) && undecided.receive(ClientSeq(3)));
        assert_eq!(undecided.submit(ClientSeq(3), Bytes::new()), ClientSeq(0));
    }
}
