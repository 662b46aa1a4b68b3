//! Status and counters of a Raft group, for operators and tests.

use synced_protocol::{
    id::{LogIndex, ReplicaId, ServerId, Term},
    store::Members,
    time::Micros,
};

/// The role of a replica.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum RaftRole {
    /// The elected leader.
    Leader,
    /// A voter that follows the leader.
    Follower,
    /// A voter that campaigns, with pre-votes or votes.
    Candidate,
    /// Replicates the log but does not vote.
    Learner,
    /// Has stopped participating, for the reason in [`GroupStatus::failure`].
    Failed,
}

/// Whether a server has a group, and whether the group is in memory.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum GroupPresence {
    /// The group is in memory and takes part in consensus.
    Running,
    /// The group is being read from the store, or could not be read.
    Loading,
    /// The group is only in the store.
    Unloaded,
    /// This server has no replica of the group.
    Absent,
}

/// Status of one group on this server.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GroupStatus {
    /// This server's replica.
    pub replica: ReplicaId,
    /// The replica's role.
    pub role: RaftRole,
    /// The latest known term.
    pub term: Term,
    /// The candidate that this replica voted for in that term.
    pub vote: Option<ReplicaId>,
    /// The leader, if known; may be this server.
    pub leader: Option<ServerId>,
    /// The last index in the log.
    pub last: LogIndex,
    /// The term of the entry at that index.
    pub last_term: Term,
    /// The last entry known to be committed.
    pub committed: LogIndex,
    /// The last entry that was reported as an event.
    pub applied: LogIndex,
    /// The last index that the snapshot covers.
    pub snapshot: LogIndex,
    /// Bytes of log entries since that snapshot.
    pub log_bytes: usize,
    /// Whether the leader has offered a snapshot that this replica still needs.
    pub awaits_snapshot: bool,
    /// The voters and learners, as this replica knows them.
    pub members: Members,
    /// The progress of all other replicas. Empty unless this replica is the leader.
    pub peers: Vec<ReplicaStatus>,
    /// The counters since this replica started.
    pub counters: RaftCounters,
    /// The reason for the failure, if the role is [`RaftRole::Failed`].
    pub failure: Option<String>,
}

/// The position of a group's log on this server.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LogPosition {
    /// The latest known term.
    pub term: Term,
    /// The index of the last proposed entry. `None` unless this server is the leader and has
    /// reported [`RaftEvent::Leading`](crate::RaftEvent::Leading).
    pub last_led: Option<LogIndex>,
    /// The last entry that was reported as an event.
    pub applied: LogIndex,
}

/// The leader's view of another replica (raft-rs: `Progress`).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReplicaStatus {
    /// The replica that these figures describe.
    pub replica: ReplicaId,
    /// Whether the replica is a voter.
    pub voter: bool,
    /// The highest index known to be replicated to the replica.
    pub matched: LogIndex,
    /// The number of entries by which the replica lags behind the leader.
    pub lag_entries: u64,
    /// Whether a snapshot is being sent to the replica.
    pub in_snapshot: bool,
    /// The time since the last acknowledged heartbeat or ping was sent.
    pub silence: Option<Micros>,
}

/// A replica's counters for one group, since the replica started.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
pub struct RaftCounters {
    /// Campaigns, pre-votes included.
    pub elections_started: u64,
    /// The campaigns that have made this replica the leader.
    pub elections_won: u64,
    /// Times that the replica lost leadership, other than through a leader transfer or a failure.
    pub leaderships_lost: u64,
    /// Vote requests ignored because of recent contact with a leader.
    pub vote_requests_ignored: u64,
    /// Messages that were malformed or invalid.
    pub messages_refused: u64,
    /// Messages to or from an earlier incarnation of a server.
    pub messages_stale: u64,
    /// Snapshots that were too large to take.
    pub snapshots_refused: u64,
    /// Snapshots sent completely.
    pub snapshots_sent: u64,
    /// Snapshots received completely.
    pub snapshots_received: u64,
}
