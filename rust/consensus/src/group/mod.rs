//! [`Group`]: one Raft group, driving a `RawNode` of raft-rs.

mod adaptive_timeout;
mod apply;
mod election;
mod leader_lease;
mod leader_transfer;
mod membership;
mod proposals;
mod quiescence;
mod ready;
mod receive;
mod snapshots;
mod stall_detector;
mod start;
mod status;

use std::{
    collections::{BTreeMap, VecDeque},
    sync::Arc,
};

use raft::{RawNode, StateRole};
use synced_protocol::{
    id::{GroupId, ReplicaId, ServerId},
    store::{LogSnapshot, MemberAddress, Members, StoreWrite, WriteId},
    time::Micros,
};

use self::{
    election::ElectionTimer,
    leader_lease::LeaderLease,
    leader_transfer::LeaderTransfer,
    proposals::ProposalQueue,
    ready::UnstoredReady,
    snapshots::{IncomingSnapshot, OutgoingSnapshot},
    stall_detector::StallDetector,
};
use crate::{
    config::RaftConfig, engine::RaftLog, event::RaftEvent, members, peers::PeerTable,
    status::RaftCounters,
};

/// What a group uses of its server.
pub(crate) struct GroupIo<'a> {
    pub(crate) now: Micros,
    pub(crate) config: &'a RaftConfig,
    pub(crate) peers: &'a mut PeerTable,
    pub(crate) events: &'a mut VecDeque<(GroupId, RaftEvent)>,
    pub(crate) last_write: &'a mut WriteId,
    /// Bytes of the entries that all groups have written since the start.
    pub(crate) written_bytes: &'a mut u64,
    /// How many of them there may be between two snapshots of a group that has written any.
    pub(crate) snapshot_span_bytes: u64,
    /// Whether a small batch waits until the driver has it sent.
    pub(crate) holds_proposals: bool,
}

/// One Raft group of this server.
pub(crate) struct Group {
    id: GroupId,
    own: ReplicaId,
    engine: RawNode<RaftLog>,
    members: Members,
    /// The members since each index, from the snapshot on.
    history: Vec<(u64, Members)>,
    /// The last entry that was applied.
    applied: u64,
    /// The last entry that this replica, as leader, has told its followers to be committed.
    announced: u64,
    unstored: VecDeque<UnstoredReady>,
    election: ElectionTimer,
    /// Set while the group has no ticks: since when, by the leader's clock.
    quiescent_since: Option<Micros>,
    lease: LeaderLease,
    stall_detector: StallDetector,
    /// Set while this replica is the leader.
    leadership: Option<Leadership>,
    /// Term and leader of the last `Following` event, unless a `Leading` event came later.
    reported_leader: Option<(u64, Option<ServerId>)>,
    proposals: ProposalQueue,
    leader_transfer: Option<LeaderTransfer>,
    /// The voters that an operator has requested, until the change is complete.
    target_members: Option<Vec<MemberAddress>>,
    /// Whether the servers to connect to may have changed since the last call of `take_peers_changed`.
    peers_changed: bool,
    outgoing_snapshots: BTreeMap<ReplicaId, OutgoingSnapshot>,
    incoming_snapshot: Option<IncomingSnapshot>,
    /// A complete snapshot from the leader, until raft-rs has accepted it.
    restoring_snapshot: Option<Arc<LogSnapshot>>,
    /// Set while a snapshot is requested: the last entry that was applied at that time.
    snapshot_requested_at: Option<u64>,
    /// What all groups had written when this one last requested a snapshot.
    written_bytes_before: u64,
    counters: RaftCounters,
    failure: Option<String>,
}

/// A term in which this replica leads, and whether it can serve requests yet.
#[derive(Debug, Clone, Copy)]
struct Leadership {
    term: u64,
    serving: bool,
}

impl Group {
    pub(crate) const fn members(&self) -> &Members {
        &self.members
    }

    /// Whether the servers to connect to may have changed since the last call.
    pub(crate) const fn take_peers_changed(&mut self) -> bool {
        std::mem::replace(&mut self.peers_changed, false)
    }

    /// Servers that are to become members.
    pub(crate) fn target_members(&self) -> &[MemberAddress] {
        self.target_members.as_deref().unwrap_or_default()
    }

    /// Whether this replica is not a member, or not yet.
    pub(crate) fn is_nonmember(&self) -> bool {
        !members::contains(&self.members, self.own)
    }

    /// Whether this replica is the only member.
    fn is_alone(&self) -> bool {
        self.members.voters == [self.own] && self.members.are_settled()
    }

    /// Whether this replica leads and has reported `Leading`.
    fn is_serving(&self) -> bool {
        self.leadership.is_some_and(|leadership| leadership.serving)
    }

    fn is_leader(&self) -> bool {
        self.engine.raft.state == StateRole::Leader
    }

    fn term(&self) -> u64 {
        self.engine.raft.term
    }

    /// The leader, if known; may be this server.
    fn leader(&self) -> Option<ServerId> {
        if self.failure.is_some() {
            return self.reported_leader.and_then(|(_, leader)| leader);
        }
        let leader = self.engine.raft.leader_id;
        (leader != raft::INVALID_ID).then(|| ReplicaId(leader).server())
    }

    fn emit(&self, io: &mut GroupIo<'_>, event: RaftEvent) {
        io.events.push_back((self.id, event));
    }

    fn write(&self, io: &mut GroupIo<'_>, fill: impl FnOnce(&mut StoreWrite)) -> WriteId {
        io.write(self.id, fill)
    }

    /// Begins a group in the store, without members and entries.
    pub(crate) fn store_empty(io: &mut GroupIo<'_>, group: GroupId) {
        let nothing = LogSnapshot::initial(Members::default());
        io.write(group, |write| write.snapshot = Some(Arc::new(nothing)));
    }
}

impl GroupIo<'_> {
    fn write(&mut self, group: GroupId, fill: impl FnOnce(&mut StoreWrite)) -> WriteId {
        let id = WriteId(self.last_write.0 + 1);
        *self.last_write = id;
        let mut write = StoreWrite {
            id,
            group,
            durability: self.config.durability,
            snapshot: None,
            entries: Vec::new(),
            hard_state: None,
        };
        fill(&mut write);
        self.peers.write(write);
        id
    }
}
