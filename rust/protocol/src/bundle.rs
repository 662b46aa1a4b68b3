//! Sends consecutive proposals of one player as one transaction.
//!
//! A bundle has the sequence number of its last proposal. Each proposal keeps its own number and
//! its own verdict: the leader decides them one by one, and only logs accepted writes and calls
//! together, with a [`Guard::Covers`].

use crate::{
    id::{ClientSeq, LogIndex},
    mutation::{Guard, Mutation, Origin, Transaction},
    note::Note,
};

/// The maximum number of proposals in a bundle.
pub const MAX_BUNDLED: usize = crate::limits::MAX_TRANSACTION_STEPS;

/// What a proposal demands of the others in its bundle.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Company {
    /// The proposal writes no property, and goes with any other.
    Any,
    /// All writes of the bundle must have this [`Guard::Seen`], or none.
    Writes(Option<LogIndex>),
}

impl Company {
    /// Returns `None` for a proposal that must travel alone.
    #[must_use]
    pub fn of(proposal: &Transaction) -> Option<Self> {
        let seen = match proposal.guards[..] {
            [] => None,
            [Guard::Seen(index)] => Some(index),
            _ => return None,
        };
        let is_plain = |step: &Mutation| match step {
            Mutation::SetProperties { node, .. } => !node.is_mirror(),
            Mutation::Spawn(spawn) => matches!(spawn.origin, Origin::Scene { .. } | Origin::Part),
            Mutation::Note(note) => matches!(**note, Note::Former(_)),
            Mutation::Call { .. } | Mutation::Despawn { .. } => true,
            _ => false,
        };
        let fits = (1..=usize::from(u8::MAX)).contains(&proposal.steps.len());
        let company = if proposal.has_writes() {
            Self::Writes(seen)
        } else {
            Self::Any
        };
        (fits && proposal.steps.iter().all(is_plain)).then_some(company)
    }

    /// Returns what both demand, or `None` if they cannot share a bundle.
    #[must_use]
    pub fn with(self, other: Self) -> Option<Self> {
        match (self, other) {
            (Self::Any, both) | (both, Self::Any) => Some(both),
            _ => (self == other).then_some(self),
        }
    }
}

/// Bundles proposals that share `company`.
pub fn join(company: Company, proposals: impl Iterator<Item = Transaction>) -> Transaction {
    let (mut counts, mut steps) = (Vec::new(), Vec::new());
    for proposal in proposals {
        counts.push(proposal.steps.len() as u8);
        steps.extend(proposal.steps);
    }
    steps.insert(0, Note::Bundle(counts).into());
    let guards = match company {
        Company::Writes(Some(index)) => vec![Guard::Seen(index)],
        _ => Vec::new(),
    };
    Transaction { guards, steps }
}

/// Returns the number of proposals that a transaction with the number `last` stands for. A
/// malformed bundle is one proposal, which the leader rejects for its note.
#[must_use]
pub fn count(transaction: &Transaction, last: ClientSeq) -> u64 {
    counts(transaction, last).map_or(1, |counts| counts.len() as u64)
}

/// Returns the proposals that a transaction with the number `last` stands for, with their numbers.
#[must_use]
pub fn split(transaction: Transaction, last: ClientSeq) -> Vec<(ClientSeq, Transaction)> {
    let Some(counts) = counts(&transaction, last).map(<[u8]>::to_vec) else {
        return vec![(last, transaction)];
    };
    let first = last.0 - (counts.len() as u64 - 1);
    let mut steps = transaction.steps.into_iter().skip(1);
    let proposals = (first..=last.0).zip(counts).map(|(seq, count)| {
        let mut proposal = Transaction {
            guards: Vec::new(),
            steps: steps.by_ref().take(count.into()).collect(),
        };
        if proposal.has_writes() {
            proposal.guards.clone_from(&transaction.guards);
        }
        (ClientSeq(seq), proposal)
    });
    proposals.collect()
}

/// Returns the number of the first proposal that a logged transaction with the number `last` holds.
#[must_use]
pub fn first_covered(transaction: &Transaction, last: ClientSeq) -> ClientSeq {
    let earlier = transaction.guards.iter().find_map(|guard| match guard {
        Guard::Covers(earlier) => Some(u64::from(*earlier)),
        _ => None,
    });
    ClientSeq(last.0.saturating_sub(earlier.unwrap_or(0)))
}

fn counts(transaction: &Transaction, last: ClientSeq) -> Option<&[u8]> {
    let (Mutation::Note(note), steps) = transaction.steps.split_first()? else {
        return None;
    };
    let Note::Bundle(counts) = &**note else {
        return None;
    };
    let is_valid = (1..=MAX_BUNDLED).contains(&counts.len())
        && counts.len() as u64 <= last.0
        && counts.iter().copied().map(usize::from).sum::<usize>() == steps.len()
        && matches!(transaction.guards[..], [] | [Guard::Seen(_)])
        && !transaction.is_between_rooms();
    is_valid.then_some(counts)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        id::{NodeId, PropertyId},
        value::Value,
    };

    fn write(seen: u64) -> Transaction {
        Transaction {
            guards: vec![Guard::Seen(LogIndex(seen))],
            steps: vec![Mutation::SetProperties {
                node: NodeId(1),
                properties: vec![(PropertyId(0), Value::Int(1))],
            }],
        }
    }

    #[test]
    fn a_bundle_is_split_into_the_proposals_that_were_joined() {
        let despawn = Transaction::from(Mutation::Despawn { node: NodeId(1) });
        let proposals = [write(5), despawn, write(5)];
        let company = proposals
            .iter()
            .try_fold(Company::Any, |company, proposal| {
                company.with(Company::of(proposal)?)
            });
        let bundle = join(company.unwrap(), proposals.iter().cloned());
        let numbered = Vec::from_iter((7..).map(ClientSeq).zip(proposals));
        assert_eq!(split(bundle, ClientSeq(9)), numbered);
    }

    #[test]
    fn writes_that_have_seen_different_states_share_no_bundle() {
        let [one, other] = [5, 6].map(|seen| Company::of(&write(seen)).unwrap());
        assert_eq!(one.with(other), None);
    }

    #[test]
    fn a_bundle_that_miscounts_its_steps_or_numbers_is_one_proposal() {
        let mut bundle = join(Company::Any, [write(1), write(1)].into_iter());
        assert_eq!([1, 2].map(|last| count(&bundle, ClientSeq(last))), [1, 2]);
        bundle.steps.pop();
        assert_eq!(count(&bundle, ClientSeq(2)), 1);
    }
}
