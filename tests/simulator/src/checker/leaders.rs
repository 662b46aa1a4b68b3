//! Raft's Election Safety: at most one leader in each term.

use std::collections::BTreeMap;

use synced_protocol::id::{ReplicaId, Term};

use super::violation::{Invariant, Violation};
use crate::trace::replica_name;

/// The leader of each term.
#[derive(Debug, Default)]
pub struct Leaders(BTreeMap<Term, ReplicaId>);

impl Leaders {
    /// Records that a replica is the leader of a term.
    ///
    /// # Errors
    /// Returns a violation if another replica was the leader of the same term.
    pub fn check(&mut self, term: Term, replica: ReplicaId) -> Result<(), Violation> {
        let leader = *self.0.entry(term).or_insert(replica);
        if leader == replica {
            return Ok(());
        }
        let [one, other] = [leader, replica].map(replica_name);
        let what = format!("{one} and {other} were both elected in {term} ");
        Err(Violation::new(Invariant::OneLeader, what))
    }
}
