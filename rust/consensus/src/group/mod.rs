//! [`Group`]: one Raft group, driving a `RawNode` of raft-rs.

mod apply;
mod election;
mod election_timer;
mod fortification;
mod io;
mod leader_lease;
mod leader_transfer;
mod log_budget;
mod membership;
mod proposal_queue;
mod proposals;

mod ready;
mod receive;
mod snapshots;
mod stall_detector;
mod start;
mod status;
mod support;

use std::{
    collections::{BTreeMap, VecDeque},
    sync::Arc,
};

use raft::{RawNode, StateRole, eraftpb::Message as EngineMessage};
use synced_protocol::{
    id::{GroupId, ReplicaId, ServerId},
    store::{LogSnapshot, MemberAddress, Members, StoreWrite, WriteId},
    time::Micros,
};

use self::{
    election_timer::ElectionTimer,
    leader_lease::LeaderLease,
    proposal_queue::ProposalQueue,
    snapshots::{IncomingSnapshot, OutgoingSnapshot},
    stall_detector::StallDetector,
};
use crate::{
    codec::{GroupMessage, Message, VoteRequest},
    engine::RaftLog,
    event::RaftEvent,
    members::{self, TargetMembers},
    output::PeerLane,
    status::RaftCounters,
};

pub(crate) use self::{
    election_timer::CLOCK_JUMP_MIN,
    io::{GroupIo, queue_write},
    log_budget::LogBudget,
};

/// One Raft group of this server.
pub(crate) struct Group {
    id: GroupId,
    own: ReplicaId,
    engine: RawNode<RaftLog>,
    members: Members,
    /// The membership history since the snapshot, with the index of each change.
    history: Vec<(u64, Members)>,
    /// The last entry that was applied.
    applied: u64,
    /// The last commit index that this replica has announced to its followers as leader.
    announced: u64,
    /// The followers that learn of each commit at once, or `None` for all of them.
    awaited_followers: Option<Vec<ServerId>>,
    unstored: VecDeque<UnstoredReady>,
    election: ElectionTimer,
    lease: LeaderLease,
    fortification: Fortification,
    support: Option<Support>,
    lost_leader: Option<LostLeader>,
    held_pre_vote: Option<HeldPreVote>,
    stall_detector: StallDetector,
    /// Set while this replica is the leader.
    leadership: Option<Leadership>,
    /// Term and leader of the last `Following` event, unless a `Leading` event came later.
    reported_leader: Option<(u64, Option<ServerId>)>,
    proposals: ProposalQueue,
    leader_transfer: Option<LeaderTransfer>,
    /// The requested members, until the change is complete.
    target_members: Option<TargetMembers>,
    /// Whether learners stay without being requested, as in the directory.
    keeps_learners: bool,
    /// Whether the servers to connect to may have changed since the last call of
    /// `take_peers_changed`.
    peers_changed: bool,
    outgoing_snapshots: BTreeMap<ReplicaId, OutgoingSnapshot>,
    incoming_snapshot: Option<IncomingSnapshot>,
    /// Whether the state machine is asked before a snapshot is downloaded.
    reports_offers: bool,
    trust: Trust,
    /// A complete snapshot from the leader, until raft-rs has accepted it.
    restoring_snapshot: Option<Arc<LogSnapshot>>,
    /// The last applied index at the time of the pending snapshot request, if any.
    snapshot_requested_at: Option<u64>,
    /// Whether the pending snapshot is to replace all entries in memory.
    is_compacting: bool,
    /// The bytes of entries to keep, if that is less than this group's share.
    log_bytes_max: usize,
    /// The bytes written by all groups when this group last requested a snapshot.
    written_bytes_before: u64,
    counters: RaftCounters,
    failure: Option<String>,
}

/// The followers that a leader pings, and whether it ticks.
#[derive(Debug, Default)]
struct Fortification {
    followers: Vec<PingedFollower>,
    is_quiescent: bool,
    /// The time at which the leader last resumed ticking.
    woke_at: Micros,
    /// The entry that all reachable followers must store before the watchdog runs.
    expected_index: u64,
    watchdog: Option<Micros>,
}

#[derive(Debug)]
struct PingedFollower {
    replica: ReplicaId,
    /// Whether it has given its support in the pair's current epoch.
    supports: bool,
    /// The ticks until Fortify may be sent again.
    retry_ticks: u32,
}

/// The leader that this replica's pongs speak for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Support {
    leader: ReplicaId,
    term: u64,
    /// Whether the leader's pings arrive.
    is_quiescent: bool,
}

/// A leader whose pings or whose leadership have ended. This replica campaigns on its next tick.
#[derive(Debug, Clone, Copy)]
struct LostLeader {
    term: u64,
    last_contact: Micros,
}

/// A pre-vote request that waits for the end of leader stickiness.
#[derive(Debug, Clone, Copy)]
struct HeldPreVote {
    from: ReplicaId,
    request: VoteRequest,
    received_at: Micros,
    until: Micros,
}

/// A term in which this replica leads, and whether it can serve requests yet.
#[derive(Debug, Clone, Copy)]
struct Leadership {
    term: u64,
    serving: bool,
}

/// What the state machine has said about its state.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Trust {
    Trusted,
    /// The state and the snapshot are wrong.
    Suspect,
    /// The state is right again, but the snapshot has not been replaced yet.
    Replacing,
}

/// A leader transfer in progress.
#[derive(Debug)]
struct LeaderTransfer {
    /// Whether TimeoutNow was sent. The transferee may receive it late and win an election at any
    /// time, so this leader has no lease for the rest of the term.
    timeout_now_sent: bool,
}

/// A `Ready` whose write is not stored yet.
#[derive(Debug)]
struct UnstoredReady {
    /// The `Ready`'s number in raft-rs.
    number: u64,
    /// The write to wait for, or `None` if it only waits for earlier writes.
    write: Option<WriteId>,
    /// Messages that may only be sent after the write.
    messages: Vec<EngineMessage>,
    /// The index of the included snapshot, if any.
    snapshot: Option<u64>,
    /// Whether the write contains only a vote or a new term.
    is_vote: bool,
}

impl Group {
    pub(crate) const fn members(&self) -> &Members {
        &self.members
    }

    /// Whether the servers to connect to may have changed since the last call.
    pub(crate) const fn take_peers_changed(&mut self) -> bool {
        std::mem::replace(&mut self.peers_changed, false)
    }

    /// Returns the addresses of the requested members.
    pub(crate) fn target_addresses(&self) -> &[MemberAddress] {
        self.target_members
            .as_ref()
            .map_or(&[], |target| &target.addresses)
    }

    /// Whether this replica is outside the group, either because it was removed or because it has
    /// not been added yet.
    pub(crate) fn is_nonmember(&self) -> bool {
        !members::contains(&self.members, self.own)
    }

    /// Whether this replica is the only member.
    fn is_only_member(&self) -> bool {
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

    fn send_frame(&self, io: &mut GroupIo<'_>, to: ReplicaId, message: GroupMessage) {
        io.peers
            .send(to, PeerLane::Frame, &Message::Group(self.id, message));
    }

    fn write(&self, io: &mut GroupIo<'_>, fill: impl FnOnce(&mut StoreWrite)) -> WriteId {
        queue_write(io, self.id, fill)
    }
}
