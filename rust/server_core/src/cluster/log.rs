//! The replicated log, on Raft.
//!
//! A committed entry is stored by a quorum and never lost. One server at a time leads: only it appends to the session's log. The others
//! ask it to, for their players.

use bytes::Bytes;
use synced_consensus::{
    Consensus, ConsensusError, ProposeError, RaftConfig, RaftEvent, RaftOutput, RaftRole,
};
use synced_protocol::{
    hlc::HlcTimestamp,
    id::{GroupId, LogIndex, ReplicaId, ServerId, Term},
    live::Loss,
    message::{Commit, Leader, LogEntry, ServerEntry},
    replica::{self, ReplicaError},
    store::{EntryKind, Members, RaftEntry, StoredGroup},
    time::Micros,
};

use super::{
    clock::ClusterClock,
    config::{GROUP, MAX_OFFSET, RegionName},
    peers::Peers,
    upstream::Upstream,
};

/// An event of the log.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum LogEvent {
    /// The next entry is committed.
    Committed(Commit),
    /// The whole state must be replaced by this snapshot, unless it is older.
    Restored { parts: Vec<Bytes> },
    /// This server leads. Everything that was committed before has been returned.
    Leading { term: Term },
    /// This server does not lead, or follows another leader than before. Entries that are appended but not committed may be
    /// lost.
    Following {
        term: Term,
        leader: Option<ServerId>,
    },
    /// The next entry is committed, but only a later version of this program can decode it.
    Unreadable(ReplicaError),
    /// The cluster's members have changed.
    MembersChanged,
    /// The log has become long: a snapshot of the state after the last event must be passed to [`ReplicatedLog::snapshot`] soon.
    SnapshotWanted,
}

/// Returns the latest timestamp in the stored logs.
pub(super) fn latest_stamp(groups: &[StoredGroup]) -> HlcTimestamp {
    let has_stamp = |entry: &&RaftEntry| entry.kind == EntryKind::Normal && !entry.data.is_empty();
    let last = groups
        .iter()
        .filter_map(|group| group.entries.iter().rev().find(has_stamp));
    let stamps = last.filter_map(|entry| replica::decode::<LogEntry>(&entry.data).ok());
    stamps.map(|entry| entry.hlc).max().unwrap_or_default()
}

/// The log of one server, and what that knows of the others.
#[derive(Debug)]
pub(crate) struct ReplicatedLog {
    pub(crate) consensus: Consensus,
    /// Whether it is not stored.
    is_in_memory: bool,
    /// This server's id; 0 without a cluster.
    pub(super) server: ServerId,
    pub(super) cluster: String,
    pub(super) region: RegionName,
    pub(super) members: Members,
    pub(super) term: Term,
    pub(super) leader: Option<ServerId>,
    pub(super) peers: Peers,
    pub(super) clock: ClusterClock,
    pub(super) upstream: Upstream,
    /// The last entry that was returned as committed.
    applied: LogIndex,
    /// The last entry in the snapshot that is being made.
    snapshot_index: LogIndex,
}

impl ReplicatedLog {
    pub(super) fn new(consensus: Consensus, cluster: String, clock: ClusterClock) -> Self {
        let server = consensus.config().replica.server();
        let status = consensus.status(GROUP);
        Self {
            is_in_memory: false,
            server,
            cluster,
            region: RegionName::default(),
            members: status.map(|status| status.members).unwrap_or_default(),
            term: Term::default(),
            leader: None,
            peers: Peers::default(),
            clock,
            upstream: Upstream::default(),
            applied: LogIndex::ZERO,
            snapshot_index: LogIndex::ZERO,
            consensus,
        }
    }

    /// The log of a server that runs alone, with a single voter.
    pub(super) fn alone(consensus: Consensus, wall_offset_us: i64) -> Self {
        let clock = ClusterClock::new(MAX_OFFSET, wall_offset_us);
        Self {
            server: ServerId(0),
            ..Self::new(consensus, String::new(), clock)
        }
    }

    /// As [`Self::alone`], a new log that is not stored.
    pub(super) fn in_memory(wall_offset_us: i64) -> Result<Self, ConsensusError> {
        let replica = ReplicaId::new(ServerId(1), 0);
        let members = Members {
            voters: vec![replica],
            ..Members::default()
        };
        let group = StoredGroup::new(GROUP, members);
        let consensus = Consensus::new(RaftConfig::new(replica), Micros::ZERO, vec![group])?;
        Ok(Self {
            is_in_memory: true,
            ..Self::alone(consensus, wall_offset_us)
        })
    }

    /// Whether the log is not stored.
    pub(crate) const fn is_in_memory(&self) -> bool {
        self.is_in_memory
    }

    /// Whether this server belongs to a cluster.
    pub(crate) fn is_of_cluster(&self) -> bool {
        self.server != ServerId(0)
    }

    /// Whether there is no other server.
    pub(super) fn is_alone(&self) -> bool {
        self.members.addresses.len() <= 1
    }

    /// Whether this server takes part, with a vote or without.
    pub(super) fn is_member(&self) -> bool {
        let members = &self.members;
        let mut replicas = members.voters.iter().chain(&members.learners);
        replicas.any(|replica| replica.server() == self.server)
    }

    /// Whether this server is leader according to Raft, even if that event was not handled yet.
    pub(super) fn is_raft_leader(&self) -> bool {
        let status = self.consensus.status(GROUP);
        status.is_some_and(|status| status.role == RaftRole::Leader)
    }

    fn on_raft_event(&mut self, event: RaftEvent) -> Option<LogEvent> {
        match event {
            RaftEvent::Committed { index, data, .. } => self.committed(index, &data),
            RaftEvent::Restored { parts, .. } => Some(LogEvent::Restored { parts }),
            RaftEvent::SnapshotWanted => Some(LogEvent::SnapshotWanted),
            RaftEvent::Leading { term } => {
                (self.term, self.leader) = (term, Some(self.server));
                Some(LogEvent::Leading { term })
            }
            RaftEvent::Following { term, leader } => {
                (self.term, self.leader) = (term, leader);
                Some(LogEvent::Following { term, leader })
            }
            RaftEvent::MembersChanged(members) => {
                self.members = members;
                Some(LogEvent::MembersChanged)
            }
        }
    }

    /// Skips an entry that no server can decode. An entry of a later version stops this server.
    fn committed(&mut self, log_index: LogIndex, data: &[u8]) -> Option<LogEvent> {
        match replica::decode::<LogEntry>(data) {
            Ok(entry) => {
                self.applied = log_index;
                Some(LogEvent::Committed(Commit { log_index, entry }))
            }
            Err(error @ ReplicaError::OtherVersion(_)) => Some(LogEvent::Unreadable(error)),
            Err(error @ ReplicaError::Broken(_)) => {
                tracing::error!("cannot decode log entry {log_index}: {error}");
                None
            }
        }
    }

    /// The voters with their addresses for players, the likeliest next leader first: in the order of their ids, unreachable
    /// ones behind the others, and the leader last.
    fn voters(&self) -> Vec<ServerEntry> {
        let mut voters: Vec<ServerId> = self.members.voters.iter().map(|v| v.server()).collect();
        voters.sort_unstable();
        voters.dedup();
        let is_up = |server| server == self.server || self.peers.is_up(server);
        voters.sort_by_key(|&server| (Some(server) == self.leader, !is_up(server)));
        let entry = |server| {
            let mut members = self.members.addresses.iter();
            let member = members.find(|member| member.peer.server == server)?;
            Some(ServerEntry {
                server,
                address: member.players.clone(),
                is_up: is_up(server),
            })
        };
        voters.into_iter().filter_map(entry).collect()
    }

    /// Appends an entry and returns its index, which is final unless leadership is lost.
    ///
    /// # Errors
    /// Returns the entry if too much is uncommitted, or leadership is being transferred.
    pub(crate) fn append(&mut self, entry: LogEntry) -> Result<LogIndex, LogEntry> {
        let Ok(data) = replica::encode(&entry) else {
            tracing::error!("an entry is too large for the log");
            return Err(entry);
        };
        self.consensus.propose(GROUP, data).map_err(|error| {
            if error == ProposeError::Size {
                tracing::error!("the log does not take an entry: {error}");
            }
            entry
        })
    }

    /// The next event, each once and in order.
    pub(crate) fn poll(&mut self, now: Micros) -> Option<LogEvent> {
        loop {
            let (group, event) = self.next_event(now)?;
            if group == GROUP
                && let Some(event) = self.on_raft_event(event)
            {
                return Some(event);
            }
        }
    }

    fn next_event(&mut self, now: Micros) -> Option<(GroupId, RaftEvent)> {
        let event = self.consensus.poll_event();
        if event.is_some() || !self.is_in_memory {
            return event;
        }
        // Nothing is stored, so there is nothing to wait for.
        while let Some(output) = self.consensus.poll_output() {
            if let RaftOutput::Store(write) = output {
                self.consensus.stored(now, write.id);
            }
        }
        self.consensus.poll_event()
    }

    /// Whether this server has a valid leader lease: no other server can have committed anything newer.
    pub(crate) fn holds_lease(&self, now: Micros) -> bool {
        self.consensus.holds_lease(GROUP, now)
    }

    /// The current leader, as clients are told.
    pub(crate) fn leader(&self) -> Leader {
        Leader {
            from: self.server,
            term: self.term,
            leader: self.leader,
            serves: false,
            go_to: None,
            servers: self.voters(),
        }
    }

    /// This server's id; 0 without a cluster.
    pub(crate) const fn server_id(&self) -> ServerId {
        self.server
    }

    /// Whether this server can serve players though another one leads: it reaches the leader, or did until just now.
    pub(crate) fn serves_as_follower(&self, now: Micros) -> bool {
        self.upstream.is_near(now)
    }

    /// A server of the same region that has clearly fewer players than this one, which has so many.
    pub(crate) fn emptier_server(&mut self, now: Micros, players: usize) -> Option<ServerId> {
        self.peers.emptier_than(now, players, self.region)
    }

    /// Relays a player's datagram to the other servers that have players.
    pub(crate) fn relay(&mut self, now: Micros, datagram: &Bytes) {
        self.peers.relay(now, datagram);
    }

    /// The highest loss that players of other servers reported lately.
    pub(crate) fn loss(&self, now: Micros) -> Loss {
        let peers = self.peers.iter();
        let losses = peers.map(|(_, peer)| peer.load(now).loss);
        losses.max().unwrap_or(Loss::NONE)
    }

    /// Continues after a snapshot that ends at `log_index`.
    pub(crate) const fn restart_at(&mut self, log_index: LogIndex) {
        self.applied = log_index;
    }

    /// Begins a snapshot of the state after the last event.
    pub(crate) const fn begin_snapshot(&mut self) {
        self.snapshot_index = self.applied;
    }

    /// Stores the snapshot that was begun.
    pub(crate) fn snapshot(&mut self, parts: &[Bytes]) {
        self.consensus
            .snapshot(GROUP, self.snapshot_index, parts.to_vec());
    }

    /// Starts to transfer leadership to another server; returns whether there is one.
    pub(crate) fn transfer_leadership(&mut self) -> bool {
        self.consensus.transfer(GROUP, None).is_ok()
    }

    /// When [`Server::tick`](crate::Server) must be called at the latest.
    pub(crate) fn poll_deadline(&self) -> Option<Micros> {
        let deadlines = [self.consensus.poll_deadline(), self.peers.deadline()];
        deadlines.into_iter().flatten().min()
    }
}
