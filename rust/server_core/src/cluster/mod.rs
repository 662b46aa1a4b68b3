//! The cluster as one server sees it: Raft, the other servers, and the shared clock.
//!
//! Every message between servers starts with `[version u8][kind u8][hlc u64 LE]`. The kinds are:
//!
//! | kind | content |
//! |---|---|
//! | 0 | a Raft message |
//! | 1 | the latest live values of the sender's players |
//! | 2 | clock synchronization; accepted with any timestamp |
//! | 3 | the members of the cluster |
//! | 4, 5 | a request to the leader on behalf of a player, and the reply |
//! | 6 | the sender's load |
//!
//! The exception is a datagram that starts with the byte 2. It is a relayed datagram from a player,
//! in the format in which clients receive it.

mod clock;
pub mod config;
mod envelope;
mod load;
mod membership;
mod peers;
pub(crate) mod stats;

use std::{collections::VecDeque, mem};

use bytes::Bytes;
use synced_consensus::{
    ChangeError, Consensus, ConsensusError, GroupStatus, Pace, PeerLane, ProposeError, RaftConfig,
    RaftEvent, RaftOutput, RaftRole, RecreatedLog, TargetMembers,
};
use synced_protocol::{
    control,
    error::DecodeError,
    hlc::HlcTimestamp,
    id::{LogIndex, PlayerId, ReplicaId, ServerId, Term},
    live::{Datagram, LiveDatagram, Loss},
    log_throttle::LogThrottle,
    message::{Leader, LogEntry},
    peer::{PeerOutput, RequestId},
    replica::{self, LeaderReply, LeaderRequest, LiveSnapshot, ReplicaError},
    store::{EntryKind, MemberAddress, Members, RaftEntry, StoredGroup, WriteId},
    time::Micros,
};

use self::{
    clock::{ClusterClock, time_sync::TimeSync},
    config::{GROUP, MAX_OFFSET, RegionName},
    envelope::EnvelopeKind,
    load::ServerLoad,
    membership::{Membership, STANDALONE},
    peers::Peers,
};
pub use self::{
    config::ClusterConfig,
    envelope::PEER_ENVELOPE_VERSION,
    stats::{ClusterStats, PeerCounters, PeerStats},
};
use crate::timers::earliest;

/// A message from another server that the room must handle.
#[derive(Debug)]
pub(crate) enum PeerMessage<'a> {
    Request(LeaderRequest),
    Reply(LeaderReply),
    LiveValues(LiveSnapshot),
    /// A player's datagram, which the player's server has validated.
    Relayed {
        player: PlayerId,
        hlc: HlcTimestamp,
        live: LiveDatagram<'a>,
    },
}

/// This server's view of its cluster. A standalone server is a cluster with one voter.
#[derive(Debug)]
pub(crate) struct Cluster {
    consensus: Consensus,
    is_in_memory: bool,
    name: String,
    region: RegionName,
    membership: Membership,
    peers: Peers,
    clock: ClusterClock,
    outputs: VecDeque<PeerOutput>,
    counters: PeerCounters,
    log_throttle: LogThrottle,
    /// Whether the content of a leader update may have changed.
    has_changed: bool,
}

// Construction and state.
impl Cluster {
    /// Creates the cluster of a standalone server, with an empty log that is kept only in memory.
    pub(crate) fn in_memory(
        epoch_offset: Micros,
        saved: Option<(LogIndex, Vec<Bytes>)>,
    ) -> Result<Self, ConsensusError> {
        let replica = ReplicaId::new(ServerId(1), 0);
        let members = Members {
            voters: vec![replica],
            ..Members::default()
        };
        let mut group = StoredGroup::new(GROUP, members.clone());
        if let Some((index, parts)) = saved {
            let log = RecreatedLog {
                members,
                index,
                term: Term(1),
            };
            group = log.restore_from(&group, parts);
        }
        let consensus = Consensus::new(RaftConfig::new(replica), Micros::ZERO, vec![group])?;
        Ok(Self {
            is_in_memory: true,
            ..Self::standalone(consensus, epoch_offset)
        })
    }

    pub(crate) fn standalone(consensus: Consensus, epoch_offset: Micros) -> Self {
        Self::new(
            consensus,
            STANDALONE,
            ClusterClock::new(MAX_OFFSET, epoch_offset),
        )
    }

    pub(crate) fn member(
        config: ClusterConfig,
        groups: Vec<StoredGroup>,
        epoch_offset: Micros,
        now: Micros,
    ) -> Result<Self, ConsensusError> {
        let mut clock = ClusterClock::new(config.max_offset, epoch_offset);
        clock.adopt(latest_stored_stamp(&groups));
        let own_id = config.server();
        let consensus = Consensus::new(config.consensus, now, groups)?;
        Ok(Self {
            name: config.cluster,
            region: config.region,
            ..Self::new(consensus, own_id, clock)
        })
    }

    fn new(consensus: Consensus, own_id: ServerId, clock: ClusterClock) -> Self {
        let members = consensus.members(GROUP).cloned().unwrap_or_default();
        Self {
            consensus,
            is_in_memory: false,
            name: String::new(),
            region: RegionName::default(),
            membership: Membership::new(own_id, members),
            peers: Peers::default(),
            clock,
            outputs: VecDeque::new(),
            counters: PeerCounters::default(),
            log_throttle: LogThrottle::default(),
            has_changed: false,
        }
    }

    pub(crate) const fn consensus(&self) -> &Consensus {
        &self.consensus
    }

    pub(crate) const fn membership(&self) -> &Membership {
        &self.membership
    }

    pub(crate) const fn is_in_memory(&self) -> bool {
        self.is_in_memory
    }

    pub(crate) const fn is_leader(&self) -> bool {
        self.membership.is_leader()
    }

    pub(crate) const fn has_other_leader(&self) -> bool {
        !self.is_leader() && self.membership.leader().is_some()
    }

    /// Whether Raft has elected this server, even if the election event has not been handled yet.
    pub(crate) fn is_elected(&self) -> bool {
        self.status()
            .is_some_and(|status| status.role == RaftRole::Leader)
    }

    /// Whether the leader lease is valid, so that no other server can have committed an entry.
    pub(crate) fn holds_lease(&self, now: Micros) -> bool {
        self.consensus.holds_lease(GROUP, now)
    }

    /// Whether this server is the leader, with a valid lease and a synchronized clock.
    pub(crate) fn leads(&self, now: Micros) -> bool {
        self.is_leader() && self.is_synced() && self.holds_lease(now)
    }

    pub(crate) fn leader_update(&self) -> Leader {
        self.membership
            .leader_update(|server| self.peers.contains(server))
    }

    /// Returns whether the leader, the members or their availability changed since the last call.
    pub(crate) fn take_changed(&mut self) -> bool {
        mem::take(&mut self.has_changed)
    }

    pub(crate) fn status(&self) -> Option<GroupStatus> {
        self.consensus.status(GROUP)
    }

    /// Returns the cluster statistics, or `None` for a standalone server.
    pub(crate) fn stats(&self) -> Option<ClusterStats> {
        let status = self.status().filter(|_| self.membership.is_clustered())?;
        let own_id = self.membership.own_id();
        let region = self.region.split(|byte| *byte == 0).next();
        let mut stats = ClusterStats {
            cluster: self.name.clone(),
            server: own_id.0,
            region: String::from_utf8_lossy(region.unwrap_or_default()).into_owned(),
            counters: self.counters,
            ..stats::from_raft(&status, own_id, |server| self.peers.contains(server))
        };
        self.clock.add_stats(&mut stats);
        Some(stats)
    }

    pub(crate) fn deadline(&self) -> Option<Micros> {
        earliest([self.consensus.poll_deadline(), self.clock.next_probe_at()])
    }
}

// The clock.
impl Cluster {
    pub(crate) const fn session_time(&self, now: Micros) -> Micros {
        self.clock.session_time(now)
    }

    pub(crate) const fn is_synced(&self) -> bool {
        self.clock.is_synced()
    }

    /// Returns the timestamp for an event at local time `now`.
    pub(crate) fn stamp(&mut self, now: Micros) -> HlcTimestamp {
        self.clock.stamp(now)
    }

    /// Makes all later timestamps greater than a committed one.
    pub(crate) fn adopt_stamp(&mut self, committed: HlcTimestamp) {
        self.clock.adopt(committed);
    }

    /// Records the local time of an event, to detect a suspended process.
    pub(crate) fn record_time(&mut self, now: Micros) {
        self.clock
            .record_time(now, self.membership.peer_count() > 0);
    }

    pub(crate) fn last_event_at(&self) -> Micros {
        self.clock.last_event_at()
    }

    pub(crate) fn set_wall_clock(&mut self, now: Micros, wall: Micros) {
        self.clock.set_wall_clock(now, wall);
        self.sync_clock(now);
    }

    /// Sends the next clock probe that is due, and returns the peer that it was sent to.
    pub(crate) fn send_next_probe(&mut self, now: Micros) -> Option<ServerId> {
        let peer = self.clock.take_due_probe(now)?;
        let probe = TimeSync::Request { requested_at: now }.encode();
        self.send(
            now,
            peer,
            PeerLane::Datagram,
            EnvelopeKind::TimeSync,
            &probe,
        );
        Some(peer)
    }

    fn on_time_sync(
        &mut self,
        now: Micros,
        from: ServerId,
        body: &[u8],
    ) -> Result<(), DecodeError> {
        match TimeSync::decode(body)? {
            TimeSync::Request { requested_at } => {
                let response = self.clock.respond(now, requested_at).encode();
                self.send(
                    now,
                    from,
                    PeerLane::Datagram,
                    EnvelopeKind::TimeSync,
                    &response,
                );
            }
            TimeSync::Response(response) => {
                if self.clock.add_sample(now, from, &response)? {
                    self.sync_clock(now);
                }
            }
        }
        Ok(())
    }

    fn sync_clock(&mut self, now: Micros) {
        let was_synced = self.is_synced();
        let must_step_down = self.clock.sync(now, &self.membership);
        self.has_changed |= !was_synced && self.is_synced();
        if must_step_down && self.is_elected() {
            // A failed transfer is repeated after the next clock sample.
            let _ = self.transfer_leadership(None);
        }
    }
}

// Raft.
impl Cluster {
    pub(crate) fn tick(&mut self, now: Micros) {
        self.consensus.advance(now);
    }

    pub(crate) fn propose(&mut self, entry: Bytes) -> Result<LogIndex, ProposeError> {
        self.consensus.propose(GROUP, entry)
    }

    /// Compacts the log with a snapshot whose last entry is `index`.
    pub(crate) fn store_snapshot(&mut self, index: LogIndex, parts: Vec<Bytes>) {
        self.consensus.snapshot(GROUP, index, parts);
    }

    /// Marks the group as idle or active. The leader of an idle group sends fewer heartbeats.
    pub(crate) fn set_idle(&mut self, now: Micros, is_idle: bool) {
        let pace = if is_idle { Pace::Idle } else { Pace::Fast };
        self.consensus.set_pace(GROUP, now, pace);
    }

    pub(crate) fn transfer_leadership(
        &mut self,
        to: Option<ServerId>,
    ) -> Result<ServerId, ChangeError> {
        self.consensus.transfer(GROUP, to)
    }

    pub(crate) fn change_members(
        &mut self,
        servers: Vec<MemberAddress>,
    ) -> Result<(), ChangeError> {
        self.consensus
            .change_members(GROUP, TargetMembers::of_voters(servers))
    }

    pub(crate) fn on_stored(&mut self, now: Micros, write: WriteId) {
        self.consensus.stored(now, write);
    }

    pub(crate) fn on_store_failed(&mut self, now: Micros, reason: String) {
        self.consensus.store_failed(now, reason);
    }

    /// Returns the next Raft event, after applying it to the membership and the clock.
    pub(crate) fn poll_event(&mut self, now: Micros) -> Option<RaftEvent> {
        loop {
            let (group, event) = self.consensus.poll_event().or_else(|| {
                self.acknowledge_in_memory_writes(now);
                self.consensus.poll_event()
            })?;
            if group != GROUP {
                continue;
            }
            if self.membership.update(&event) {
                self.has_changed = true;
                self.sync_clock(now);
            }
            return Some(event);
        }
    }

    fn acknowledge_in_memory_writes(&mut self, now: Micros) {
        while self.is_in_memory
            && let Some(output) = self.consensus.poll_output()
        {
            if let RaftOutput::Store(write) = output {
                self.consensus.stored(now, write.id);
            }
        }
    }
}

// The other servers.
impl Cluster {
    pub(crate) fn on_peer_up(&mut self, now: Micros, server: ServerId) {
        self.peers.add(server);
        self.clock.add_peer(now, server);
        self.consensus.peer_up(now, server);
        self.has_changed = true;
        // Send the current members: a server with an empty disk knows only the initial members,
        // which may all have left.
        if let Some(roster) = self.consensus.roster(GROUP) {
            self.send(now, server, PeerLane::Bulk, EnvelopeKind::Roster, &roster);
        }
    }

    pub(crate) fn on_peer_down(&mut self, now: Micros, server: ServerId) {
        self.peers.remove(server);
        self.clock.remove_peer(server);
        self.consensus.peer_down(now, server);
        self.has_changed = true;
    }

    pub(crate) fn peer_ids(&self) -> Vec<ServerId> {
        self.peers.ids().collect()
    }

    /// Returns the highest downlink loss that players of other servers reported recently.
    pub(crate) fn highest_loss(&self, now: Micros) -> Loss {
        self.peers
            .loads(now)
            .map(|(_, load)| load.loss)
            .max()
            .unwrap_or(Loss::NONE)
    }

    pub(crate) fn any_peer_accepts_players(&self, now: Micros) -> bool {
        self.peers.loads(now).any(|(_, load)| load.accepts_players)
    }

    /// Returns a server in this region that has significantly fewer than `players` players.
    pub(crate) fn reserve_less_loaded(&mut self, now: Micros, players: usize) -> Option<ServerId> {
        self.peers.reserve_less_loaded(now, players, self.region)
    }

    /// Handles a message from another server. Returns the message if the room must handle it.
    pub(crate) fn receive<'a>(
        &mut self,
        now: Micros,
        from: ServerId,
        bytes: &'a Bytes,
    ) -> Option<PeerMessage<'a>> {
        self.read(now, from, bytes).unwrap_or_else(|error| {
            self.report_malformed(now, from, error);
            None
        })
    }

    pub(crate) fn report_malformed(&mut self, now: Micros, from: ServerId, error: ReplicaError) {
        self.counters.malformed += 1;
        if self.log_throttle.allows(now) {
            tracing::warn!(
                server = from.0,
                "cannot decode a message from another server: {error}"
            );
        }
    }

    fn read<'a>(
        &mut self,
        now: Micros,
        from: ServerId,
        bytes: &'a Bytes,
    ) -> Result<Option<PeerMessage<'a>>, ReplicaError> {
        if bytes.first() != Some(&PEER_ENVELOPE_VERSION) {
            let datagram = Datagram::decode(bytes).map_err(ReplicaError::Broken)?;
            let Datagram::Down { player, hlc, live } = datagram else {
                return Err(ReplicaError::Broken(DecodeError::BadMessage));
            };
            let is_accepted = self.observe(now, from, hlc);
            return Ok(is_accepted.then_some(PeerMessage::Relayed { player, hlc, live }));
        }
        let envelope = envelope::decode(bytes).map_err(ReplicaError::Broken)?;
        let body = envelope.body;
        let handled = match envelope.kind {
            // These messages are used to compare the clocks, so their timestamps cannot be
            // validated yet.
            EnvelopeKind::TimeSync => self.on_time_sync(now, from, &body),
            _ if !self.observe(now, from, envelope.hlc) => Ok(()),
            EnvelopeKind::LiveValues => {
                return Ok(Some(PeerMessage::LiveValues(replica::decode(&body)?)));
            }
            EnvelopeKind::Request => {
                return Ok(Some(PeerMessage::Request(replica::decode(&body)?)));
            }
            EnvelopeKind::Reply => return Ok(Some(PeerMessage::Reply(replica::decode(&body)?))),
            EnvelopeKind::Load => {
                ServerLoad::decode(&body).map(|load| self.peers.set_load(now, from, load))
            }
            EnvelopeKind::Roster => self.consensus.receive_roster(now, &body),
            EnvelopeKind::Consensus => self.consensus.receive(now, from, body),
        };
        handled.map(|()| None).map_err(ReplicaError::Broken)
    }

    /// Advances the hybrid logical clock. Returns `false` if the timestamp is too far ahead.
    fn observe(&mut self, now: Micros, from: ServerId, hlc: HlcTimestamp) -> bool {
        let Err(ahead) = self.clock.observe(now, hlc) else {
            return true;
        };
        self.counters.stamps_refused += 1;
        if self.log_throttle.allows(now) {
            tracing::warn!(
                server = from.0,
                "ignoring messages from another server: {ahead}"
            );
        }
        false
    }

    pub(crate) fn send_request(&mut self, now: Micros, to: ServerId, request: &LeaderRequest) {
        self.send_encoded(now, to, PeerLane::Frame, EnvelopeKind::Request, request);
    }

    pub(crate) fn send_reply(&mut self, now: Micros, to: ServerId, reply: LeaderReply) {
        self.send_encoded(now, to, PeerLane::Frame, EnvelopeKind::Reply, &reply);
    }

    /// Sends live values on the same ordered stream as requests.
    pub(crate) fn hand_over_live_values(
        &mut self,
        now: Micros,
        to: ServerId,
        values: &LiveSnapshot,
    ) {
        self.send_encoded(now, to, PeerLane::Frame, EnvelopeKind::LiveValues, values);
    }

    /// Sends live values at a low priority.
    pub(crate) fn replicate_live_values(
        &mut self,
        now: Micros,
        to: ServerId,
        values: &LiveSnapshot,
    ) {
        self.counters.standby_frames_sent += 1;
        self.send_encoded(now, to, PeerLane::Bulk, EnvelopeKind::LiveValues, values);
    }

    pub(crate) fn send_load(
        &mut self,
        now: Micros,
        to: ServerId,
        players: usize,
        loss: Loss,
        accepts_players: bool,
    ) {
        let players = u32::try_from(players).unwrap_or(u32::MAX);
        let load = ServerLoad {
            players,
            loss,
            accepts_players,
            region: self.region,
        };
        self.send(
            now,
            to,
            PeerLane::Datagram,
            EnvelopeKind::Load,
            &load.encode(),
        );
    }

    /// Relays a player's datagram to the servers that have players.
    pub(crate) fn relay(&mut self, now: Micros, datagram: &Bytes) {
        for (server, _) in self.peers.loads(now).filter(|(_, load)| load.players > 0) {
            let bytes = datagram.clone();
            self.outputs
                .push_back(PeerOutput::Datagram { server, bytes });
        }
    }

    /// Answers an operator's request.
    pub(crate) fn respond(&mut self, request: RequestId, bytes: Bytes) {
        self.outputs
            .push_back(PeerOutput::Respond { request, bytes });
    }

    pub(crate) fn poll_output(&mut self) -> Option<PeerOutput> {
        if !self.outputs.is_empty() || self.is_in_memory {
            return self.outputs.pop_front();
        }
        Some(match self.consensus.poll_output()? {
            RaftOutput::Send { to, lane, bytes } => self.wrap(
                self.last_event_at(),
                to,
                lane,
                EnvelopeKind::Consensus,
                &bytes,
            ),
            RaftOutput::Store(write) => PeerOutput::Store(write),
            RaftOutput::Connect { peers } => PeerOutput::Connect { peers },
        })
    }

    fn send_encoded(
        &mut self,
        now: Micros,
        to: ServerId,
        lane: PeerLane,
        kind: EnvelopeKind,
        message: &impl control::Message,
    ) {
        match replica::encode(message) {
            Ok(body) => self.send(now, to, lane, kind, &body),
            Err(error) => tracing::error!(?kind, "cannot encode a message for {to}: {error}"),
        }
    }

    fn send(&mut self, now: Micros, to: ServerId, lane: PeerLane, kind: EnvelopeKind, body: &[u8]) {
        let output = self.wrap(now, to, lane, kind, body);
        self.outputs.push_back(output);
    }

    fn wrap(
        &mut self,
        now: Micros,
        server: ServerId,
        lane: PeerLane,
        kind: EnvelopeKind,
        body: &[u8],
    ) -> PeerOutput {
        let bytes = envelope::encode(kind, self.stamp(now), body);
        match lane {
            PeerLane::Frame => PeerOutput::Frame { server, bytes },
            PeerLane::Bulk => PeerOutput::Bulk { server, bytes },
            PeerLane::Datagram => PeerOutput::Datagram { server, bytes },
        }
    }
}

fn latest_stored_stamp(groups: &[StoredGroup]) -> HlcTimestamp {
    let has_stamp = |entry: &&RaftEntry| entry.kind == EntryKind::Normal && !entry.data.is_empty();
    let last = groups
        .iter()
        .filter_map(|group| group.entries.iter().rev().find(has_stamp));
    let entries = last.filter_map(|entry| replica::decode::<LogEntry>(&entry.data).ok());
    entries.map(|entry| entry.hlc).max().unwrap_or_default()
}
