//! The replicated log, on Raft.
//!
//! A committed entry is stored by a quorum and never lost. One server at a time leads: only it appends to the session's log. The others
//! ask it to, for their players, unless they have a [shard](super::shards): then all logs are merged into one order, and this is that.

use std::{collections::BTreeMap, mem};

use bytes::Bytes;
use synced_consensus::{
    Consensus, ConsensusError, ProposeError, RaftConfig, RaftEvent, RaftOutput, RaftRole,
};
use synced_protocol::{
    hlc::HlcTimestamp,
    id::{GroupId, LogIndex, ReplicaId, ServerId, Term},
    live::Loss,
    message::{Change, Commit, Leader, LogEntry, ServerEntry},
    replica::{self, ReplicaError, ReplicaPart},
    shard::{ShardChange, shard_of},
    store::{Members, StoredGroup},
    time::Micros,
};

use super::{
    clock::ClusterClock,
    closed_timestamps::OrderProgress,
    config::{GROUP, MAX_OFFSET, RegionName, SPLIT_ABOVE},
    merged_log::{MergePosition, Merged, MergedLog, WaitingEntry},
    peers::Peers,
    placement::Placement,
    routing::Router,
    shards::ShardUse,
    upstream::Upstream,
};

/// An event of the log.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum LogEvent {
    /// The next entry is committed.
    Committed(Commit),
    /// The whole state must be replaced by this snapshot, unless it is older.
    Restored { parts: Vec<Bytes> },
    /// A shard was created, opened or closed, or its leader or members have changed.
    ShardsChanged,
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

/// A log that this server leads.
#[derive(Debug, Default, Clone, Copy)]
pub(super) struct LedLog {
    /// The last entry that it has appended, and its timestamp.
    pub(super) last: (LogIndex, HlcTimestamp),
    /// Whether that closes the log.
    pub(super) is_closing: bool,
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
    pub(super) merged: MergedLog,
    pub(super) led: BTreeMap<GroupId, LedLog>,
    pub(super) order: OrderProgress,
    pub(super) shards: ShardUse,
    pub(super) router: Router,
    pub(crate) placement: Placement,
    /// The term that this server leads, once everything up to this index of the session's log is in the world.
    leading: Option<(LogIndex, Term)>,
    /// The logs that need a snapshot, and the last entry in the one that is being made.
    snapshots: BTreeMap<GroupId, Option<LogIndex>>,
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
            merged: MergedLog::default(),
            led: BTreeMap::new(),
            order: OrderProgress::default(),
            shards: ShardUse::default(),
            router: Router::default(),
            placement: Placement::new(SPLIT_ABOVE),
            leading: None,
            snapshots: BTreeMap::new(),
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

    fn on_raft_event(&mut self, group: GroupId, event: RaftEvent) -> Option<LogEvent> {
        self.order.reconsider();
        match event {
            RaftEvent::Committed { index, data, .. } => self.committed(group, index, data),
            RaftEvent::Restored { parts, .. } => Some(LogEvent::Restored { parts }),
            RaftEvent::SnapshotWanted => {
                self.snapshots.entry(group).or_default();
                Some(LogEvent::SnapshotWanted)
            }
            RaftEvent::Leading { term } => {
                self.led.insert(group, LedLog::default());
                if group != GROUP {
                    return Some(LogEvent::ShardsChanged);
                }
                self.leading = Some((self.merged.session_end(), term));
                None
            }
            RaftEvent::Following { term, leader } => {
                self.led.remove(&group);
                if group != GROUP {
                    return Some(LogEvent::ShardsChanged);
                }
                self.leading = None;
                (self.term, self.leader) = (term, leader);
                Some(LogEvent::Following { term, leader })
            }
            RaftEvent::MembersChanged(_) if group != GROUP => Some(LogEvent::ShardsChanged),
            RaftEvent::MembersChanged(members) => {
                self.members = members;
                Some(LogEvent::MembersChanged)
            }
        }
    }

    /// Skips an entry that no server can decode. One that only a later version of this program can decode stops this server.
    fn committed(&mut self, group: GroupId, index: LogIndex, data: Bytes) -> Option<LogEvent> {
        if self.has_shards()
            && let Some(hlc) = replica::transaction_timestamp(&data)
        {
            self.merged
                .push(group, index, WaitingEntry::Encoded(hlc, data));
            return None;
        }
        match replica::decode::<LogEntry>(&data) {
            Ok(entry) => {
                self.merged.push(group, index, entry);
                None
            }
            Err(error @ ReplicaError::OtherVersion(_)) => Some(LogEvent::Unreadable(error)),
            Err(error @ ReplicaError::Broken(_)) => {
                tracing::error!("the entry at {index} means nothing: {error}");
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

    /// Appends an entry to the log that this server writes. Returns its place in the order, which is final unless leadership is lost or
    /// shards are open.
    ///
    /// # Errors
    /// The entry itself, if it cannot be appended now: too much is uncommitted, or leadership is being transferred.
    pub(crate) fn append(&mut self, entry: LogEntry) -> Result<LogIndex, LogEntry> {
        let index = self.append_to(self.shards.written(), entry)?;
        Ok(self.merged.place_of(index))
    }

    /// Appends an entry to one of the logs that this server leads, and returns its index there.
    fn append_to(&mut self, group: GroupId, entry: LogEntry) -> Result<LogIndex, LogEntry> {
        let Ok(data) = replica::encode(&entry) else {
            tracing::error!("an entry is too large for the log");
            return Err(entry);
        };
        match self.consensus.propose(group, data) {
            Ok(index) => {
                let led = LedLog {
                    last: (index, entry.hlc),
                    is_closing: entry.change == Change::Shard(ShardChange::Close),
                };
                self.led.insert(group, led);
                Ok(index)
            }
            Err(error) => {
                if error == ProposeError::Size {
                    tracing::error!("the log does not take an entry: {error}");
                }
                Err(entry)
            }
        }
    }

    fn found(&mut self, shard: GroupId, voters: Vec<ReplicaId>) {
        if let Err(error) = self.consensus.create_group(shard, voters) {
            tracing::error!("a shard cannot be founded: {error}");
        }
    }

    /// Appends an entry about the order of the logs. If that fails, it is tried again.
    pub(super) fn append_order(&mut self, group: GroupId, hlc: HlcTimestamp, change: ShardChange) {
        let change = Change::Shard(change);
        let _ = self.append_to(group, LogEntry { hlc, change });
        self.consensus.send_proposals(group);
    }

    /// The latest timestamp of any committed entry: new ones must be later.
    pub(crate) const fn latest_stamp(&self) -> HlcTimestamp {
        self.merged.latest()
    }

    /// The timestamp of the last entry that this server, as leader, has appended to the session's log.
    pub(super) fn last_appended(&self) -> HlcTimestamp {
        self.led
            .get(&GROUP)
            .map(|led| led.last.1)
            .unwrap_or_default()
    }

    /// Whether all entries up to this timestamp have been returned as events.
    pub(super) fn has_merged(&self, hlc: HlcTimestamp) -> bool {
        hlc <= self.merged.last()
    }

    /// The next event, each once and in order. Nothing is published before it is returned here as committed.
    pub(crate) fn poll(&mut self, now: Micros) -> Option<LogEvent> {
        loop {
            match self.merged.next() {
                Some(Merged::Change(commit)) => return Some(LogEvent::Committed(commit)),
                Some(Merged::Created(shard, voters)) => {
                    self.found(shard, voters);
                    return Some(LogEvent::ShardsChanged);
                }
                Some(Merged::Switched) => return Some(LogEvent::ShardsChanged),
                None => {}
            }
            if let Some((until, term)) = self.leading
                && until <= self.merged.merged(GROUP)
            {
                self.leading = None;
                (self.term, self.leader) = (term, Some(self.server));
                return Some(LogEvent::Leading { term });
            }
            match self.next_event(now) {
                Some((group, event)) => {
                    if let Some(event) = self.on_raft_event(group, event) {
                        return Some(event);
                    }
                }
                None if self.close_logs() => {}
                None => return None,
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
        self.upstream.is_near(now) && !self.shards.is_cut_off()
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

    /// Tells the logs that this server leads whether there is nothing to do, so that they may rest.
    pub(crate) fn rest(&mut self, now: Micros, is_idle: bool) {
        for group in self.led.keys() {
            let is_idle = is_idle || !self.merged.is_in_order(*group);
            self.consensus.set_idle(*group, now, is_idle);
        }
    }

    /// What a snapshot of the world has to tell of the logs, if there are several.
    pub(crate) fn shard_parts(&self) -> Vec<ReplicaPart> {
        self.merged.to_parts()
    }

    /// Goes on after a snapshot of the world. Returns false if it has nothing new: the logs are restored one after the other.
    pub(crate) fn restart_at(
        &mut self,
        log_index: LogIndex,
        hlc: HlcTimestamp,
        position: Option<MergePosition>,
    ) -> bool {
        let shards = position.iter().flat_map(|position| &position.shards);
        for shard in shards.cloned().collect::<Vec<_>>() {
            self.found(shard_of(shard.server), shard.voters);
        }
        self.merged.restart_at(log_index, hlc, position)
    }

    /// Whether a log needs a snapshot, and none is being made.
    pub(crate) fn wants_snapshot(&self) -> bool {
        let mut snapshots = self.snapshots.values();
        !self.snapshots.is_empty() && snapshots.all(Option::is_none)
    }

    /// A snapshot of the state after the last event is begun, for all logs that need one.
    pub(crate) fn begin_snapshot(&mut self) {
        for (group, index) in &mut self.snapshots {
            *index = Some(self.merged.merged(*group));
        }
    }

    /// Stores the snapshot that was begun.
    pub(crate) fn snapshot(&mut self, parts: &[Bytes]) {
        for (group, index) in mem::take(&mut self.snapshots) {
            match index {
                Some(index) => self.consensus.snapshot(group, index, parts.to_vec()),
                None => {
                    self.snapshots.insert(group, None);
                }
            }
        }
    }

    /// Starts to transfer leadership to another server; returns whether there is one.
    pub(crate) fn transfer_leadership(&mut self) -> bool {
        self.consensus.transfer(GROUP, None).is_ok()
    }

    /// When [`Server::tick`](crate::Server) must be called at the latest.
    pub(crate) fn poll_deadline(&self) -> Option<Micros> {
        let deadlines = [
            self.consensus.poll_deadline(),
            self.peers.deadline(),
            self.order.deadline(),
        ];
        deadlines.into_iter().flatten().min()
    }
}
