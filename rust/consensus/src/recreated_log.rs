//! Disaster recovery: recreates a group's log for new replicas from the data of one surviving
//! server.

use std::sync::Arc;

use bytes::Bytes;
use synced_protocol::{
    id::{LogIndex, Term},
    store::{EntryKind, HardState, LogSnapshot, Members, RaftEntry, StoredGroup},
};

/// The gap between the last known index and the indexes of a recreated log. The old log may have
/// been longer, and no index may be committed twice with different content. Only the most recent
/// entries can be lost, and the gap exceeds the number of entries that even an hour produces.
pub const INDEX_GAP: u64 = 1 << 32;
/// The corresponding gap for terms.
pub const TERM_GAP: u64 = 1 << 20;

/// First index, term and members of a recreated log.
///
/// The old replicas are not members, so they neither vote nor count toward quorums. Every entry has
/// a new term, so no old log matches the recreated log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RecreatedLog {
    /// The new members, which must be replicas that have never existed before.
    pub members: Members,
    /// The index of the snapshot, at least [`INDEX_GAP`] beyond every known index.
    pub index: LogIndex,
    /// The term of all entries, at least [`TERM_GAP`] beyond every known term.
    pub term: Term,
}

impl RecreatedLog {
    /// Returns the store that each member starts with. It contains all entries of `former`, even
    /// uncommitted entries, because clients may have received confirmations for them. Earlier
    /// membership changes have no effect. `parts` is the content of the new snapshot.
    #[must_use]
    pub fn restore_from(&self, former: &StoredGroup, parts: Vec<Bytes>) -> StoredGroup {
        let covered = former.snapshot.index.0;
        let moved = |index: LogIndex| LogIndex(self.index.0 + index.0.saturating_sub(covered));
        let entry = |entry: &RaftEntry| RaftEntry {
            index: moved(entry.index),
            term: self.term,
            kind: EntryKind::Normal,
            data: match entry.kind {
                EntryKind::Normal => entry.data.clone(),
                EntryKind::Membership => Bytes::new(),
            },
        };
        let snapshot = LogSnapshot {
            index: self.index,
            term: self.term,
            members: self.members.clone(),
            parts,
        };
        StoredGroup {
            group: former.group,
            hard_state: HardState {
                term: self.term,
                vote: None,
                committed: moved(former.hard_state.committed),
            },
            snapshot: Arc::new(snapshot),
            entries: former.entries.iter().map(entry).collect(),
            is_unloaded: false,
        }
    }
}
