//! Checks that each of a bot's proposals is answered once, and that confirmations keep their order.

use std::collections::VecDeque;

use synced_client::event::{CommitEnd, SessionEvent};
use synced_protocol::{
    id::{ClientSeq, LogIndex},
    mutation::Transaction,
    time::Micros,
};

use crate::{Failure, Outcome};

/// The answers that a bot accepts besides confirmations and the outcomes of transactions between
/// rooms.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Tolerance {
    /// Every proposal must be confirmed.
    #[default]
    Strict,
    /// A proposal may have been decided while the bot was disconnected.
    UnknownOutcomes,
    /// A proposal may also be rejected.
    Rejections,
}

/// A confirmed proposal.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Confirmation {
    /// The number that proposing returned.
    pub seq: ClientSeq,
    /// The index of the commit, which is the version of the values that it wrote.
    pub log_index: LogIndex,
    /// The time from the proposal until the network thread received the commit.
    pub latency: Micros,
}

/// The proposals of one bot.
#[derive(Debug, Default)]
pub struct Proposals {
    tolerance: Tolerance,
    pending: VecDeque<Pending>,
    confirmed: u64,
    last_confirmation: Option<Confirmation>,
}

#[derive(Debug)]
struct Pending {
    seq: ClientSeq,
    scope: Scope,
    proposed_at: Micros,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Scope {
    OneRoom,
    /// The outcome may follow the answers to later proposals.
    BetweenRooms,
}

impl Scope {
    pub(super) fn of(transaction: &Transaction) -> Self {
        if transaction.is_between_rooms() {
            Self::BetweenRooms
        } else {
            Self::OneRoom
        }
    }
}

impl Proposals {
    /// How many proposals have no answer yet.
    #[must_use]
    pub fn pending(&self) -> usize {
        self.pending.len()
    }

    /// How many proposals were confirmed, without transactions between rooms.
    #[must_use]
    pub const fn confirmed(&self) -> u64 {
        self.confirmed
    }

    /// The newest of the confirmed proposals.
    #[must_use]
    pub const fn last_confirmation(&self) -> Option<Confirmation> {
        self.last_confirmation
    }

    pub(super) const fn tolerate(&mut self, tolerance: Tolerance) {
        self.tolerance = tolerance;
    }

    pub(super) fn add(&mut self, seq: ClientSeq, scope: Scope, proposed_at: Micros) {
        self.pending.push_back(Pending {
            seq,
            scope,
            proposed_at,
        });
    }

    pub(super) fn apply(&mut self, event: &SessionEvent) -> Outcome {
        match event {
            SessionEvent::CommitEnd(end) => end.own.map_or(Ok(()), |seq| self.confirm(seq, end)),
            SessionEvent::Rejected { seq, reason } if self.tolerance != Tolerance::Rejections => {
                Err(fault(*seq, &format!("was rejected: {reason}")))
            }
            SessionEvent::OutcomeUnknown { seq } if self.tolerance == Tolerance::Strict => {
                Err(fault(*seq, "has an unknown outcome"))
            }
            SessionEvent::Rejected { seq, .. }
            | SessionEvent::OutcomeUnknown { seq }
            | SessionEvent::Outcome { seq, .. } => self.remove(*seq).map(drop),
            _ => Ok(()),
        }
    }

    fn confirm(&mut self, seq: ClientSeq, end: &CommitEnd) -> Outcome {
        let pending = self.remove(seq)?;
        if self.last_confirmation.is_some_and(|last| last.seq > seq) {
            return Err(fault(seq, "was confirmed after a later one"));
        }
        self.confirmed += 1;
        self.last_confirmation = Some(Confirmation {
            seq,
            log_index: end.log_index,
            latency: end.received_at.since(pending.proposed_at),
        });
        Ok(())
    }

    fn remove(&mut self, seq: ClientSeq) -> Outcome<Pending> {
        let index = self.pending.iter().position(|pending| pending.seq == seq);
        let pending = index.and_then(|index| self.pending.remove(index));
        let pending = pending.ok_or_else(|| fault(seq, "was answered twice, or never made"))?;
        // A rejection does not wait for the log, so it can overtake earlier proposals.
        let is_ordered = pending.scope == Scope::OneRoom && self.tolerance != Tolerance::Rejections;
        let mut earlier = self.pending.iter().take_while(|pending| pending.seq < seq);
        if is_ordered && earlier.any(|pending| pending.scope == Scope::OneRoom) {
            return Err(fault(seq, "was answered before an earlier one"));
        }
        Ok(pending)
    }
}

fn fault(seq: ClientSeq, what: &str) -> Failure {
    Failure::new(format_args!("{seq} {what}"))
}

#[cfg(test)]
mod tests {
    use synced_protocol::{hlc::HlcTimestamp, mutation::Rejection};

    use super::*;

    fn three(tolerance: Tolerance) -> Proposals {
        let mut proposals = Proposals::default();
        proposals.tolerate(tolerance);
        for seq in 1..=3 {
            proposals.add(ClientSeq(seq), Scope::OneRoom, Micros(seq));
        }
        proposals
    }

    fn confirmed(seq: u64) -> SessionEvent {
        SessionEvent::CommitEnd(CommitEnd {
            log_index: LogIndex(10 + seq),
            hlc: HlcTimestamp::ZERO,
            own: Some(ClientSeq(seq)),
            received_at: Micros(100),
        })
    }

    fn rejected(seq: u64) -> SessionEvent {
        let (seq, reason) = (ClientSeq(seq), Rejection::TooMany);
        SessionEvent::Rejected { seq, reason }
    }

    fn accepts(tolerance: Tolerance, events: &[SessionEvent]) -> bool {
        let mut proposals = three(tolerance);
        events.iter().all(|event| proposals.apply(event).is_ok())
    }

    #[test]
    fn repeated_reordered_and_invented_confirmations_are_faults() {
        for tolerance in [Tolerance::Strict, Tolerance::Rejections] {
            assert!(accepts(tolerance, &[1, 2, 3].map(confirmed)));
            for order in [[1, 1, 2], [1, 3, 2], [1, 2, 4]] {
                assert!(!accepts(tolerance, &order.map(confirmed)), "{order:?}");
            }
        }
        assert!(!accepts(Tolerance::UnknownOutcomes, &[confirmed(2)]));
    }

    #[test]
    fn other_answers_are_faults_unless_they_are_tolerated() {
        let unknown = [SessionEvent::OutcomeUnknown { seq: ClientSeq(1) }];
        assert!(!accepts(Tolerance::Strict, &unknown));
        assert!(accepts(Tolerance::UnknownOutcomes, &unknown));
        assert!(!accepts(Tolerance::UnknownOutcomes, &[rejected(1)]));
        assert!(accepts(Tolerance::Rejections, &[rejected(2), confirmed(1)]));
        assert!(!accepts(
            Tolerance::Rejections,
            &[rejected(1), confirmed(1)]
        ));
    }

    #[test]
    fn a_confirmation_may_overtake_a_transaction_between_rooms() {
        let mut proposals = Proposals::default();
        proposals.add(ClientSeq(1), Scope::BetweenRooms, Micros(10));
        proposals.add(ClientSeq(2), Scope::OneRoom, Micros(30));
        proposals.apply(&confirmed(2)).unwrap();
        assert_eq!((proposals.pending(), proposals.confirmed()), (1, 1));
        assert_eq!(proposals.last_confirmation().unwrap().latency, Micros(70));
    }
}
