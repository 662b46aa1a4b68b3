//! The persistent state of Raft: hard state, log entries, snapshots and membership.

use std::sync::Arc;

use bytes::Bytes;

use crate::{
    id::{GroupId, LogIndex, ReplicaId, ServerId, Term},
    versions::Format,
};

/// The sequence number of a write, counting from 1 without gaps.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct WriteId(pub u64);

/// The point at which a write counts as complete.
#[derive(
    Debug, Default, Clone, Copy, PartialEq, Eq, Hash, serde::Serialize, serde::Deserialize,
)]
pub enum Durability {
    /// The write has reached the operating system. It survives a process crash, but not a machine
    /// crash.
    #[default]
    Memory,
    /// The write has been flushed to disk.
    Disk,
}

/// An atomic write to one group's storage. The fields are applied in order.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoreWrite {
    /// The sequence number.
    pub id: WriteId,
    /// The Raft group.
    pub group: GroupId,
    /// The required durability.
    pub durability: Durability,
    /// No data in this write is newer. A store first records a newer format than its own durably,
    /// so that an older program refuses to open it.
    pub format: Format,
    /// Replaces the snapshot and truncates the log up to its index.
    pub snapshot: Option<Arc<LogSnapshot>>,
    /// Consecutive entries. They replace all stored entries from the first entry's index onward.
    pub entries: Vec<RaftEntry>,
    /// Replaces the hard state.
    pub hard_state: Option<HardState>,
    /// Unloads, loads or removes the group.
    pub lifecycle: Option<Lifecycle>,
}

impl StoreWrite {
    /// The size of the entries' data, in bytes.
    #[must_use]
    pub fn entry_bytes(&self) -> usize {
        self.entries.iter().map(|entry| entry.data.len()).sum()
    }
}

/// A change to whether a group is kept in memory, or stored at all.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Lifecycle {
    /// The group's latest snapshot covers its whole log, and is not read again until it is loaded.
    Unload,
    /// Reads an unloaded group. The result is reported by
    /// [`PeerEvent::Loaded`](crate::peer::PeerEvent::Loaded), before or after the write completes.
    Load,
    /// Deletes the group, if it exists. A later write with a snapshot may create it again.
    Remove,
    /// Deletes the files with entries that snapshots cover, of all groups. That happens once the
    /// snapshots so far are written, and at the latest when the store is closed.
    Erase,
}

/// Raft's persistent state other than the log.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct HardState {
    /// The current term.
    pub term: Term,
    /// The candidate that received this replica's vote in the term.
    pub vote: Option<ReplicaId>,
    /// The commit index.
    pub committed: LogIndex,
}

/// An entry in the Raft log. Not every entry changes the world, so the indexes of world changes
/// have gaps.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RaftEntry {
    /// The entry's position in the Raft log.
    pub index: LogIndex,
    /// The term of the leader that proposed it.
    pub term: Term,
    /// The type of the entry.
    pub kind: EntryKind,
    /// The payload, whose format depends on `kind`.
    pub data: Bytes,
}

/// The type of a Raft entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum EntryKind {
    /// A change to the world, or the empty entry at the start of a term.
    Normal,
    /// A membership change.
    Membership,
}

/// A snapshot that replaces the log up to an index.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LogSnapshot {
    /// The last included index.
    pub index: LogIndex,
    /// The last included term.
    pub term: Term,
    /// The members at that index.
    pub members: Members,
    /// The encoded replica, split into parts of at most
    /// [`MAX_FRAME_BYTES`](crate::limits::MAX_FRAME_BYTES).
    pub parts: Vec<Bytes>,
}

impl LogSnapshot {
    /// Returns the initial snapshot of a group, which has index 0, the given members and no parts.
    #[must_use]
    pub const fn initial(members: Members) -> Self {
        Self {
            index: LogIndex::ZERO,
            term: Term(0),
            members,
            parts: Vec::new(),
        }
    }
}

/// The members of a Raft group. During a membership change (joint consensus), decisions need a
/// majority of both the old and the new voters.
#[derive(Debug, Default, Clone, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Members {
    /// The replicas that vote. During a change, these are the new voters.
    pub voters: Vec<ReplicaId>,
    /// The old voters, during a membership change.
    pub outgoing: Vec<ReplicaId>,
    /// Replicas that receive the log and do not vote.
    pub learners: Vec<ReplicaId>,
    /// Voters that become learners after the change.
    pub learners_next: Vec<ReplicaId>,
    /// Whether the change completes automatically.
    pub auto_leave: bool,
    /// The address of each member.
    pub addresses: Vec<MemberAddress>,
}

impl Members {
    /// Returns the member that a server has joined as last. A learner is replacing the server's
    /// voter, and a voter its outgoing voter.
    #[must_use]
    pub fn latest_of(&self, server: ServerId) -> Option<ReplicaId> {
        let lists = [
            &self.learners,
            &self.learners_next,
            &self.voters,
            &self.outgoing,
        ];
        let mut members = lists.into_iter().flatten().copied();
        members.find(|member| member.server() == server)
    }

    /// Whether the replicas that count are most of the voters, and during a change also most of the
    /// old ones. A replica that knows of no voters has no majority.
    pub fn has_majority(&self, counts: impl Fn(ReplicaId) -> bool) -> bool {
        let is_most = |all: &[ReplicaId]| {
            2 * all.iter().filter(|replica| counts(**replica)).count() > all.len()
        };
        is_most(&self.voters) && (self.outgoing.is_empty() || is_most(&self.outgoing))
    }

    /// Whether all members vote, and no change is in progress.
    #[must_use]
    pub const fn are_settled(&self) -> bool {
        self.outgoing.is_empty() && self.learners.is_empty()
    }
}

/// The addresses of a server.
#[derive(Debug, Clone, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct MemberAddress {
    /// The address for other servers.
    pub peer: PeerAddress,
    /// The address for clients, as `host:port`.
    pub players: String,
}

/// The address at which a server accepts connections from other servers.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, serde::Serialize, serde::Deserialize)]
pub struct PeerAddress {
    /// The server that listens at the address.
    pub server: ServerId,
    /// `host:port`.
    pub address: String,
}

/// The stored state of one group.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredGroup {
    /// The group that the state belongs to.
    pub group: GroupId,
    /// The group's hard state.
    pub hard_state: HardState,
    /// The snapshot that precedes the log. A new group has the [initial](LogSnapshot::initial)
    /// snapshot.
    pub snapshot: Arc<LogSnapshot>,
    /// The log entries after the snapshot, without gaps.
    pub entries: Vec<RaftEntry>,
    /// Whether the group was unloaded, or could not be read. The snapshot and the entries are then
    /// missing, and the group must be [loaded](Lifecycle::Load) before it is used.
    pub is_unloaded: bool,
}

impl StoredGroup {
    /// The last entry's term and index, by which logs are compared (Raft, section 5.4.1).
    #[must_use]
    pub fn last(&self) -> (Term, LogIndex) {
        let snapshot = (self.snapshot.term, self.snapshot.index);
        self.entries
            .last()
            .map_or(snapshot, |entry| (entry.term, entry.index))
    }

    /// Returns the encoded parts of the snapshot, and the encoded changes after it.
    pub fn messages(&self) -> impl Iterator<Item = &Bytes> {
        let changes = self
            .entries
            .iter()
            .filter(|entry| entry.kind == EntryKind::Normal);
        self.snapshot
            .parts
            .iter()
            .chain(changes.map(|entry| &entry.data))
    }

    /// Creates the state of an unloaded group. Only the index and term of its snapshot are known.
    #[must_use]
    pub fn unloaded(group: GroupId, hard_state: HardState, index: LogIndex, term: Term) -> Self {
        Self {
            group,
            hard_state,
            snapshot: Arc::new(LogSnapshot {
                index,
                term,
                ..LogSnapshot::initial(Members::default())
            }),
            entries: Vec::new(),
            is_unloaded: true,
        }
    }

    /// Creates the state of a new group with these members.
    #[must_use]
    pub fn new(group: GroupId, members: Members) -> Self {
        Self {
            group,
            hard_state: HardState::default(),
            snapshot: Arc::new(LogSnapshot::initial(members)),
            entries: Vec::new(),
            is_unloaded: false,
        }
    }
}
