//! Disaster recovery: recreates a group's log for new replicas from the data of one surviving
//! server.

use std::sync::Arc;

use bytes::Bytes;
use synced_protocol::{
    id::{GroupId, LogIndex, Term},
    store::{HardState, LogSnapshot, Members, StoredGroup},
};

/// The gap between the last known index and the indexes of a recreated log. The old log may have
/// been longer, and no index may be committed twice with different content. Only the most recent
/// entries can be lost, and the gap exceeds the number of entries that even an hour produces.
pub const INDEX_GAP: u64 = 1 << 32;
/// The corresponding gap for terms.
pub const TERM_GAP: u64 = 1 << 20;

/// First index, term and members of a recreated log.
///
/// The old replicas are not members, so they neither vote nor count toward quorums. The term is
/// new, so no old log matches the recreated log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RecreatedLog {
    /// The new members. None of them may keep an older log of the group.
    pub members: Members,
    /// The index of the snapshot, at least [`INDEX_GAP`] beyond every known index.
    pub index: LogIndex,
    /// The term of the snapshot, at least [`TERM_GAP`] beyond every known term.
    pub term: Term,
}

impl RecreatedLog {
    /// Returns a log that follows one whose latest known term and index are these.
    #[must_use]
    pub const fn after((term, index): (Term, LogIndex), members: Members) -> Self {
        Self {
            members,
            index: LogIndex(index.0 + INDEX_GAP),
            term: Term(term.0 + TERM_GAP),
        }
    }

    /// Returns the store that each member starts with. `parts` must hold the state after all kept
    /// entries. No entry is carried over, because its meaning can depend on its index.
    #[must_use]
    pub fn into_group(self, group: GroupId, parts: Vec<Bytes>) -> StoredGroup {
        let Self {
            members,
            index,
            term,
        } = self;
        StoredGroup {
            group,
            hard_state: HardState {
                term,
                vote: None,
                committed: index,
            },
            snapshot: Arc::new(LogSnapshot {
                index,
                term,
                members,
                parts,
            }),
            entries: Vec::new(),
            is_unloaded: false,
        }
    }
}
