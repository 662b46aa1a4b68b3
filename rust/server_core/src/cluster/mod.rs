//! The cluster as one server sees it: Raft, the other servers, and the shared clock.
//!
//! Every message between servers starts with `[version u8][kind u8][hlc u64 LE][format u8]`. The
//! kinds are:
//!
//! | kind | content |
//! |---|---|
//! | 0 | a Raft message |
//! | 1 | the latest live values of the sender's players |
//! | 2 | clock synchronization; accepted with any timestamp |
//! | 3 | the members of the cluster |
//! | 4, 5 | a request to a room's leader on behalf of a player, and the reply |
//! | 6 | the sender's state |
//! | 7 | the sender's players in a room |
//! | 8 | a change to the directory |
//! | 9, 10 | the sender has unloaded or opened a room |
//! | 11 | a step of a transaction between rooms |
//! | 12 | the digest of a room, or a step of an exchange that aligns two replicas |
//!
//! The content of a message that concerns one room starts with `[group u32 LE]`.
//!
//! The exception is a relayed datagram from a player, which has the format in which clients receive
//! it. Unless it belongs to the default room, it follows the prefix `[255][group u32 LE]`.

mod clock;
pub mod config;
mod envelope;
pub(crate) mod formats;
pub(crate) mod load;
pub(crate) mod membership;
pub(crate) mod outbox;
mod peers;
pub(crate) mod room_group;
pub(crate) mod stats;

use std::{collections::VecDeque, mem};

use bytes::{Bytes, BytesMut};
use synced_consensus::{
    ChangeError, Consensus, ConsensusError, Pace, PeerLane, ProposeError, RaftConfig, RaftEvent,
    RaftOutput, RaftRole, RecreatedLog, TargetMembers,
};
use synced_protocol::messaging::Packets;
use synced_protocol::{
    bytes_io::Reader,
    control,
    error::DecodeError,
    hlc::HlcTimestamp,
    id::{GroupId, LogIndex, PlayerId, ReplicaId, ServerId, Term},
    intent::TransactionMessage,
    internal_error,
    live::{Datagram, Demand, LiveDatagram, Positions},
    log_throttle::LogThrottle,
    message::ServerEntry,
    peer::{PeerOutput, RequestId},
    push::ValuesDatagram,
    refusal::GameId,
    replica::{self, AgreementMessage, LeaderReply, LeaderRequest, LiveSnapshot, ReplicaError},
    store::{MemberAddress, Members, StoreWrite, StoredGroup},
    time::Micros,
    versions::{Format, UnknownFormat},
    voice::RelayedSpeech,
};

use self::{
    clock::{ClusterClock, time_sync::TimeSync},
    config::{DIRECTORY_VOTERS, MAX_OFFSET, RegionName},
    envelope::EnvelopeKind,
    formats::Formats,
    load::{Presence, ServerLoad},
    membership::{Membership, STANDALONE},
    outbox::OutgoingMessage,
    peers::Peers,
};
pub use self::{
    config::ClusterConfig,
    envelope::PEER_ENVELOPE_VERSION,
    stats::{ClusterStats, PeerCounters, PeerStats},
};
use crate::timers::earliest;

/// The first byte of a relayed datagram that names its room.
const ROOM_PREFIX: u8 = u8::MAX;
/// The budget of the directory's log, in bytes, unless its snapshot is larger. With the budget of a
/// room, its few small entries would accumulate for many hours.
const DIRECTORY_LOG_BYTES: usize = 256 * 1024;

/// A message from another server that the cluster does not handle itself.
#[derive(Debug)]
pub(crate) enum PeerMessage<'a> {
    Room(GroupId, RoomMessage<'a>),
    /// An encoded change to the directory.
    Directory(Bytes),
    /// A message from another room. This server need not hold the addressed room.
    Transaction(GroupId, Box<TransactionMessage>),
}

/// A message from another replica of a room.
#[derive(Debug)]
pub(crate) enum RoomMessage<'a> {
    Request(GameId, LeaderRequest),
    Reply(LeaderReply),
    LiveValues(LiveSnapshot),
    /// A player's datagram, which the player's server has validated.
    Relayed {
        player: PlayerId,
        hlc: HlcTimestamp,
        live: LiveDatagram<'a>,
    },
    /// The positions that a player has reported to its server.
    Positions(Positions<'a>),
    /// Live values, which their senders' server has validated.
    Values(ValuesDatagram<'a>),
    /// The detail at which the players of another server need trackers.
    Demand(Demand<'a>),
    /// Parts of messages, for which their sender's server has charged.
    Messages(Packets<'a>),
    /// A frame of speech, which its speaker's server has accepted.
    Speech(RelayedSpeech<'a>),
    /// A message with its encoded size, in bytes.
    Agreement(Box<AgreementMessage>, usize),
    Presence(Presence),
    Unload,
    Opened,
}

/// This server's view of its cluster. A standalone server is a cluster with one voter.
#[derive(Debug)]
pub(crate) struct Cluster {
    consensus: Consensus,
    is_in_memory: bool,
    name: String,
    region: RegionName,
    /// The digest of the games and versions that this server carries.
    games: u64,
    formats: Formats,
    /// The directory's members are the servers of the cluster, and its leader keeps session time.
    directory: Membership,
    peers: Peers,
    clock: ClusterClock,
    outputs: VecDeque<PeerOutput>,
    /// The memory for the next messages to other servers.
    buffer: BytesMut,
    outbox: VecDeque<OutgoingMessage>,
    counters: PeerCounters,
    log_throttle: LogThrottle,
    is_drained: bool,
    is_overloaded: bool,
    has_store_failed: bool,
    /// Whether the content of every room's leader update may have changed.
    has_changed: bool,
}

// Construction and state.
impl Cluster {
    /// Creates the cluster of a standalone server, with logs that are kept only in memory.
    pub(crate) fn in_memory(
        epoch_offset: Micros,
        saved: Option<(LogIndex, Vec<Bytes>)>,
    ) -> Result<Self, ConsensusError> {
        let replica = ReplicaId::new(ServerId(1), 0);
        let members = Members {
            voters: vec![replica],
            ..Members::default()
        };
        let mut group = StoredGroup::new(GroupId::DEFAULT_ROOM, members.clone());
        if let Some((index, parts)) = saved {
            let log = RecreatedLog {
                members,
                index,
                term: Term(1),
            };
            group = log.into_group(GroupId::DEFAULT_ROOM, parts);
        }
        let cluster = Self::standalone(
            RaftConfig::new(replica),
            vec![group],
            epoch_offset,
            Micros::ZERO,
        )?;
        Ok(Self {
            is_in_memory: true,
            ..cluster
        })
    }

    pub(crate) fn standalone(
        raft: RaftConfig,
        groups: Vec<StoredGroup>,
        epoch_offset: Micros,
        now: Micros,
    ) -> Result<Self, ConsensusError> {
        Self::new(
            raft,
            groups,
            STANDALONE,
            ClusterClock::new(MAX_OFFSET, epoch_offset),
            now,
        )
    }

    pub(crate) fn member(
        config: ClusterConfig,
        groups: Vec<StoredGroup>,
        epoch_offset: Micros,
        now: Micros,
    ) -> Result<Self, ConsensusError> {
        let clock = ClusterClock::new(config.max_offset, epoch_offset);
        let own_id = config.server();
        Ok(Self {
            name: config.cluster,
            region: config.region,
            ..Self::new(config.consensus, groups, own_id, clock, now)?
        })
    }

    fn new(
        raft: RaftConfig,
        mut groups: Vec<StoredGroup>,
        own_id: ServerId,
        clock: ClusterClock,
        now: Micros,
    ) -> Result<Self, ConsensusError> {
        // A new store has only the default room. The directory comes first, so that it is stored
        // before the members of that room can change.
        if groups
            .iter()
            .all(|stored| stored.group != GroupId::DIRECTORY)
        {
            let members = groups.first().map(|room| room.snapshot.members.clone());
            groups.insert(
                0,
                StoredGroup::new(GroupId::DIRECTORY, members.unwrap_or_default()),
            );
        }
        let raft = RaftConfig {
            directory: Some(GroupId::DIRECTORY),
            ..raft
        };
        let mut consensus = Consensus::new(raft, now, groups)?;
        consensus.set_pace(GroupId::DIRECTORY, now, Pace::Idle);
        consensus.limit_log(GroupId::DIRECTORY, DIRECTORY_LOG_BYTES);
        let members = consensus
            .members(GroupId::DIRECTORY)
            .cloned()
            .unwrap_or_default();
        Ok(Self {
            consensus,
            is_in_memory: false,
            games: 0,
            formats: Formats::new(Format::NEWEST, Format::NEWEST),
            name: String::new(),
            region: RegionName::default(),
            directory: Membership::new(own_id, members),
            peers: Peers::default(),
            clock,
            outputs: VecDeque::new(),
            buffer: BytesMut::new(),
            outbox: VecDeque::new(),
            counters: PeerCounters::default(),
            log_throttle: LogThrottle::default(),
            is_drained: false,
            is_overloaded: false,
            has_store_failed: false,
            has_changed: false,
        })
    }

    pub(crate) const fn consensus(&self) -> &Consensus {
        &self.consensus
    }

    pub(crate) const fn consensus_mut(&mut self) -> &mut Consensus {
        &mut self.consensus
    }

    pub(crate) const fn directory(&self) -> &Membership {
        &self.directory
    }

    /// This server's replica in every group.
    pub(crate) const fn replica(&self) -> ReplicaId {
        self.consensus.config().replica
    }

    pub(crate) fn is_clustered(&self) -> bool {
        self.directory.is_clustered()
    }

    pub(crate) const fn is_in_memory(&self) -> bool {
        self.is_in_memory
    }

    /// See [`Consensus::erase_history`].
    pub(crate) fn erase_history(&mut self, group: Option<GroupId>) {
        if !self.is_in_memory {
            self.consensus.erase_history(group);
        }
    }

    /// Stops accepting players and replicas until the process is restarted.
    pub(crate) fn begin_drain(&mut self, now: Micros) {
        (self.is_drained, self.has_changed) = (true, true);
        for peer in self.peers.ids().collect::<Vec<_>>() {
            self.send_load(now, peer);
        }
    }

    /// Records whether this server is too busy for new players, who should then go to another one.
    pub(crate) const fn set_overloaded(&mut self, is_overloaded: bool) {
        self.is_overloaded = is_overloaded;
    }

    /// Stops all groups. The server may still hear of their next leaders, but applies no more
    /// commits, so its players must move.
    pub(crate) fn on_store_failed(&mut self, now: Micros, reason: String) {
        self.consensus.store_failed(now, reason);
        (self.has_store_failed, self.has_changed) = (true, true);
    }

    /// Returns whether the servers or their availability changed since the last call.
    pub(crate) fn take_changed(&mut self) -> bool {
        mem::take(&mut self.has_changed)
    }

    /// Returns the reason why the store has failed, if it has.
    pub(crate) fn failure(&self) -> Option<String> {
        [GroupId::DEFAULT_ROOM, GroupId::DIRECTORY]
            .into_iter()
            .find_map(|group| self.consensus.failure(group).map(str::to_owned))
    }

    /// Whether this server has stopped following the directory, as after a failure of its store.
    pub(crate) fn has_failed(&self) -> bool {
        self.consensus.failure(GroupId::DIRECTORY).is_some()
    }

    /// Returns whether this replica of a group has a leader, has applied all that it knows of, and
    /// has its vote. Only the directory of a large cluster has members without a vote.
    pub(crate) fn has_caught_up(&self, group: GroupId) -> bool {
        self.consensus.status(group).is_some_and(|status| {
            let Members {
                voters, learners, ..
            } = &status.members;
            let needs_no_vote = group == GroupId::DIRECTORY
                && learners.contains(&status.replica)
                && voters.len() >= DIRECTORY_VOTERS
                && voters.iter().all(|voter| !self.is_own(voter.server()));
            (voters.contains(&status.replica) || needs_no_vote)
                && status.members.outgoing.is_empty()
                && status.failure.is_none()
                && status.leader.is_some()
                && status.applied >= status.committed
                && !status.awaits_snapshot
        })
    }

    /// Returns the cluster statistics, or `None` for a standalone server.
    pub(crate) fn stats(&self) -> Option<ClusterStats> {
        if !self.is_clustered() {
            return None;
        }
        let own_id = self.directory.own_id();
        let others = self
            .directory
            .addresses()
            .iter()
            .filter(|member| member.peer.server != own_id);
        let status = self.consensus.status(GroupId::DEFAULT_ROOM);
        let mut stats = ClusterStats {
            cluster: self.name.clone(),
            server: own_id.0,
            region: self.own_region(),
            incarnation: self.replica().incarnation(),
            drained: self.is_drained,
            failure: self.failure(),
            servers: stats::servers(&self.directory.latest_replicas()),
            directory_leader: self.directory.leader().map(|leader| leader.0),
            counters: self.counters,
            ..stats::from_raft(status.as_ref(), others, |server| self.is_up(server))
        };
        self.clock.add_stats(&mut stats);
        Some(stats)
    }

    pub(crate) fn deadline(&self) -> Option<Micros> {
        earliest([self.consensus.poll_deadline(), self.clock.next_probe_at()])
    }
}

// The state of each server, including this one.
impl Cluster {
    fn is_own(&self, server: ServerId) -> bool {
        server == self.replica().server()
    }

    pub(crate) fn is_up(&self, server: ServerId) -> bool {
        self.is_own(server) || self.peers.up_since(server).is_some()
    }

    /// Returns the present replica of a server that is up and has not failed. The connection shows
    /// a new disk before the directory does.
    pub(crate) fn live_replica(&self, server: ServerId) -> Option<ReplicaId> {
        if self.load(server)?.has_failed {
            None
        } else if self.is_own(server) {
            Some(self.replica())
        } else {
            self.consensus.peer_replica(server)
        }
    }

    /// Returns the local time since which another server has been connected.
    pub(crate) fn up_since(&self, server: ServerId) -> Option<Micros> {
        self.peers.up_since(server)
    }

    fn load(&self, server: ServerId) -> Option<ServerLoad> {
        if self.is_own(server) {
            Some(self.own_load())
        } else {
            self.peers.load(server)
        }
    }

    fn own_load(&self) -> ServerLoad {
        ServerLoad {
            is_drained: self.is_drained,
            accepts_players: !(self.is_drained || self.is_overloaded || self.has_store_failed)
                && self.is_synced(),
            has_failed: self.has_failed(),
            region: self.region,
            games: self.games,
            newest_format: self.formats.newest().number(),
        }
    }

    pub(crate) const fn with_games(mut self, digest: u64) -> Self {
        self.games = digest;
        self
    }

    pub(crate) const fn with_formats(mut self, formats: Formats) -> Self {
        self.formats = formats;
        self
    }

    /// The format of all that this server stores, or sends to other servers.
    pub(crate) const fn format(&self) -> Format {
        self.formats.active()
    }

    /// Returns the number of the newest format that a connected server reads.
    pub(crate) fn newest_format_of(&self, server: ServerId) -> Option<u8> {
        Some(self.load(server)?.newest_format)
    }

    /// Changes to a format that every server reads. The others follow with the next message.
    pub(crate) fn finalize(&mut self, number: u8) -> Result<(), UnknownFormat> {
        self.formats.adopt(number)
    }

    /// Whether a server has reported other games or versions than this one carries.
    pub(crate) fn has_other_games(&self, server: ServerId) -> bool {
        self.load(server)
            .is_some_and(|load| load.games != self.games)
    }

    /// Whether every connected member has reported the games and versions that this one carries.
    pub(crate) fn agrees_on_games(&self) -> bool {
        let mut members = self.peers.ids().filter(|id| self.directory.contains(*id));
        members.all(|id| self.load(id).is_some_and(|load| load.games == self.games))
    }

    pub(crate) fn is_drained(&self, server: ServerId) -> bool {
        self.load(server).is_some_and(|load| load.is_drained)
    }

    pub(crate) fn region_of(&self, server: ServerId) -> Option<String> {
        self.load(server).map(|load| region_text(&load.region))
    }

    pub(crate) fn own_region(&self) -> String {
        region_text(&self.region)
    }

    /// Whether another server accepts players.
    pub(crate) fn accepts_players(&self, now: Micros, server: ServerId) -> bool {
        self.peers.accepts_players(now, server)
    }

    pub(crate) fn any_peer_accepts_players(&self, now: Micros) -> bool {
        self.peers
            .ids()
            .any(|server| self.accepts_players(now, server))
    }

    pub(crate) fn address_of(&self, server: ServerId) -> Option<&MemberAddress> {
        self.directory.address_of(server)
    }

    /// Returns a server's entry for a leader update.
    pub(crate) fn entry(&self, server: ServerId) -> Option<ServerEntry> {
        Some(ServerEntry {
            server,
            address: self.address_of(server)?.players.clone(),
            is_up: self.is_up(server),
        })
    }
}

// The clock.
impl Cluster {
    pub(crate) const fn session_time(&self, now: Micros) -> Micros {
        self.clock.session_time(now)
    }

    /// Lets session time continue after the latest timestamp of this server's store.
    pub(crate) fn resuming(mut self, now: Micros, stored: HlcTimestamp) -> Self {
        self.clock.resume(now, stored);
        self
    }

    /// Converts a date from outside, such as the expiry of a token, to session time.
    pub(crate) const fn session_time_of(&self, date: Micros) -> Micros {
        date.shifted(-self.clock.wall_lead_us())
    }

    /// Converts a session time to the date that this server's wall clock shows at that time.
    pub(crate) const fn date_of(&self, session_time: Micros) -> Micros {
        session_time.shifted(self.clock.wall_lead_us())
    }

    /// Returns a message for the operator if session time is far from the wall clock.
    pub(crate) fn calendar_error(&self) -> Option<String> {
        self.clock.calendar_error()
    }

    pub(crate) const fn is_synced(&self) -> bool {
        self.clock.is_synced()
    }

    /// Returns the timestamp for an event at local time `now`.
    pub(crate) fn stamp(&mut self, now: Micros) -> HlcTimestamp {
        self.clock.stamp(now)
    }

    /// Like [`Self::stamp`], for an event that the counters of other timestamps must not reveal.
    pub(crate) fn read_stamp(&mut self, now: Micros) -> HlcTimestamp {
        self.clock.read_stamp(now)
    }

    /// Makes all later timestamps greater than a committed one.
    pub(crate) fn adopt_stamp(&mut self, committed: HlcTimestamp) {
        self.clock.adopt(committed);
    }

    /// Records the local time of an event, to detect a suspended process.
    pub(crate) fn record_time(&mut self, now: Micros) {
        self.consensus.set_now(now);
        self.clock.record_time(now, self.directory.peer_count() > 0);
    }

    pub(crate) fn last_event_at(&self) -> Micros {
        self.clock.last_event_at()
    }

    pub(crate) fn set_wall_clock(&mut self, now: Micros, wall: Micros) {
        self.clock.set_wall_clock(now, wall);
        self.sync_clock(now);
    }

    /// Sends the clock probes that are due, each with this server's state.
    fn send_probes(&mut self, now: Micros) {
        while let Some(peer) = self.clock.take_due_probe(now) {
            let probe = TimeSync::Request { requested_at: now }.encode();
            self.send(
                now,
                peer,
                PeerLane::Datagram,
                EnvelopeKind::TimeSync,
                &probe,
            );
            self.send_load(now, peer);
        }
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
        let must_step_down = self.clock.sync(now, &self.directory);
        self.has_changed |= was_synced != self.is_synced();
        let is_elected = || {
            self.consensus
                .status(GroupId::DIRECTORY)
                .is_some_and(|status| status.role == RaftRole::Leader)
        };
        if must_step_down && is_elected() {
            // A failed transfer is repeated after the next clock sample.
            for group in self.consensus.stored_groups().collect::<Vec<_>>() {
                let _ = self.consensus.transfer(group, None);
            }
        }
    }
}

// Raft.
impl Cluster {
    /// Runs Raft's timers and the clock's probes.
    pub(crate) fn tick(&mut self, now: Micros) {
        self.consensus.advance(now);
        self.send_probes(now);
    }

    pub(crate) fn propose(
        &mut self,
        group: GroupId,
        entry: Bytes,
    ) -> Result<LogIndex, ProposeError> {
        self.consensus.propose(group, entry)
    }

    /// Compacts a log with a snapshot whose last entry is `index`.
    pub(crate) fn store_snapshot(&mut self, group: GroupId, index: LogIndex, parts: Vec<Bytes>) {
        self.consensus.snapshot(group, index, parts);
    }

    /// Starts a membership change. The caller repeats a change that does not take effect.
    pub(crate) fn change_members(&mut self, group: GroupId, target: TargetMembers) {
        if let Err(ChangeError::Members(what)) = self.consensus.change_members(group, target)
            && self.log_throttle.allows(self.last_event_at())
        {
            tracing::error!("cannot change the members of {group}: {what}");
        }
    }

    /// Returns the next Raft event. An event of the directory is first applied to the cluster's
    /// members and the clock.
    pub(crate) fn poll_event(&mut self, now: Micros) -> Option<(GroupId, RaftEvent)> {
        // If the directory finds that the disk is an old copy, no room may vote with it either.
        if !self.has_store_failed
            && let Some(reason) = self.consensus.failure(GroupId::DIRECTORY)
        {
            self.on_store_failed(now, reason.to_owned());
        }

        let (group, event) = self.consensus.poll_event().or_else(|| {
            self.acknowledge_in_memory_writes(now);
            self.consensus.poll_event()
        })?;
        if group == GroupId::DIRECTORY && self.directory.update(&event) {
            self.has_changed |= matches!(event, RaftEvent::MembersChanged(_));
            self.sync_clock(now);
        }
        Some((group, event))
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
        self.peers.add(now, server);
        self.clock.add_peer(now, server);
        self.consensus.peer_up(now, server);
        self.has_changed = true;
        // Send the current members: a server with an empty disk knows only the initial members,
        // which may all have left.
        if let Some(roster) = self.consensus.roster(GroupId::DIRECTORY) {
            self.send(now, server, PeerLane::Bulk, EnvelopeKind::Roster, &roster);
        }
    }

    pub(crate) fn on_peer_down(&mut self, now: Micros, server: ServerId) {
        self.peers.remove(server);
        self.clock.remove_peer(server);
        self.consensus.peer_down(now, server);
        self.has_changed = true;
    }

    /// Handles a message from another server. Returns it if a room or the directory must handle it.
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
            return self.read_relayed(now, from, bytes);
        }
        let envelope = envelope::decode(bytes).map_err(ReplicaError::Broken)?;
        if envelope.format < Format::OLDEST_WRITTEN.number() {
            return Err(ReplicaError::Outdated);
        }
        self.formats.adopt(envelope.format)?;
        let body = envelope.body;
        let handled = match envelope.kind {
            // These messages are used to compare the clocks, so their timestamps cannot be
            // validated yet.
            EnvelopeKind::TimeSync => self.on_time_sync(now, from, &body),
            _ if !self.observe(now, from, envelope.hlc) => Ok(()),
            EnvelopeKind::LiveValues => {
                return read_for_room(&body, |rest| {
                    replica::decode(rest).map(RoomMessage::LiveValues)
                });
            }
            EnvelopeKind::Request => {
                return read_for_room(&body, |rest| {
                    replica::decode(rest).map(|(game, request)| RoomMessage::Request(game, request))
                });
            }
            EnvelopeKind::Reply => {
                return read_for_room(&body, |rest| replica::decode(rest).map(RoomMessage::Reply));
            }
            EnvelopeKind::Presence => {
                return read_for_room(&body, |rest| {
                    Presence::decode(rest)
                        .map(RoomMessage::Presence)
                        .map_err(ReplicaError::Broken)
                });
            }
            EnvelopeKind::Agreement => {
                return read_for_room(&body, |rest| {
                    Ok(RoomMessage::Agreement(
                        Box::new(replica::decode(rest)?),
                        rest.len(),
                    ))
                });
            }
            EnvelopeKind::Unload => return read_for_room(&body, |_| Ok(RoomMessage::Unload)),
            EnvelopeKind::Opened => return read_for_room(&body, |_| Ok(RoomMessage::Opened)),
            EnvelopeKind::Transaction => {
                let (room, rest) = split_room(&body)?;
                return Ok(Some(PeerMessage::Transaction(
                    room,
                    Box::new(replica::decode(rest)?),
                )));
            }
            EnvelopeKind::Directory => return Ok(Some(PeerMessage::Directory(body))),
            EnvelopeKind::Load => {
                ServerLoad::decode(&body).map(|load| self.peers.set_load(now, from, load))
            }
            EnvelopeKind::Roster => self.consensus.receive_roster(now, &body),
            EnvelopeKind::Consensus => self.consensus.receive(now, from, body),
        };
        handled.map(|()| None).map_err(ReplicaError::Broken)
    }

    /// Reads a relayed datagram, which has no envelope.
    fn read_relayed<'a>(
        &mut self,
        now: Micros,
        from: ServerId,
        bytes: &'a [u8],
    ) -> Result<Option<PeerMessage<'a>>, ReplicaError> {
        let (room, datagram) = match bytes {
            [ROOM_PREFIX, rest @ ..] => split_room(rest)?,
            all => (GroupId::DEFAULT_ROOM, all),
        };
        let message = match Datagram::decode(datagram).map_err(ReplicaError::Broken)? {
            Datagram::Down { player, hlc, live } => self
                .observe(now, from, hlc)
                .then_some(RoomMessage::Relayed { player, hlc, live }),
            Datagram::Messages(packets) => Some(RoomMessage::Messages(packets)),
            Datagram::RelayedSpeech(speech) => Some(RoomMessage::Speech(speech)),
            Datagram::Demand(demand) => Some(RoomMessage::Demand(demand)),
            Datagram::Positions(report) => Some(RoomMessage::Positions(report)),
            Datagram::Values(values) => self
                .observe(now, from, HlcTimestamp::from_physical(values.sent_at))
                .then_some(RoomMessage::Values(values)),
            _ => return Err(ReplicaError::Broken(DecodeError::BadMessage)),
        };
        Ok(message.map(|message| PeerMessage::Room(room, message)))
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

    /// Sends a change to the directory's leader, if there is one.
    pub(crate) fn send_to_directory(&mut self, now: Micros, change: &impl control::Message) {
        if let (Some(leader), Ok(body)) = (
            self.directory.leader(),
            replica::encode(self.format(), change),
        ) {
            self.send(now, leader, PeerLane::Frame, EnvelopeKind::Directory, &body);
        }
    }

    pub(crate) fn has_outbox(&self) -> bool {
        !self.outbox.is_empty()
    }

    /// Returns the next message that a room has written to another room.
    pub(crate) fn poll_outbox(&mut self) -> Option<OutgoingMessage> {
        self.outbox.pop_front()
    }

    pub(crate) fn send_transaction(
        &mut self,
        now: Micros,
        to: ServerId,
        room: GroupId,
        message: &TransactionMessage,
    ) {
        match replica::encode(self.format(), message) {
            Ok(body) => self.send(
                now,
                to,
                PeerLane::Frame,
                EnvelopeKind::Transaction,
                &[&room.0.to_le_bytes(), &body[..]].concat(),
            ),
            Err(error) => internal_error!("cannot encode a message about {}: {error}", message.id),
        }
    }

    fn send_load(&mut self, now: Micros, to: ServerId) {
        self.send(
            now,
            to,
            PeerLane::Datagram,
            EnvelopeKind::Load,
            &self.own_load().encode(),
        );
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
            RaftOutput::Store(write) => PeerOutput::Store(StoreWrite {
                format: self.format(),
                ..write
            }),
            RaftOutput::Connect { peers } => PeerOutput::Connect { peers },
        })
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
        let hlc = self.stamp(now);
        let bytes = envelope::encode(&mut self.buffer, kind, hlc, self.formats.active(), body);
        match lane {
            PeerLane::Frame => PeerOutput::Frame { server, bytes },
            PeerLane::Bulk => PeerOutput::Bulk { server, bytes },
            PeerLane::Datagram => PeerOutput::Datagram { server, bytes },
        }
    }
}

fn split_room(bytes: &[u8]) -> Result<(GroupId, &[u8]), ReplicaError> {
    let mut reader = Reader::new(bytes);
    Ok((
        GroupId(reader.u32().map_err(ReplicaError::Broken)?),
        reader.rest(),
    ))
}

fn read_for_room<'a>(
    body: &[u8],
    decode: impl FnOnce(&[u8]) -> Result<RoomMessage<'a>, ReplicaError>,
) -> Result<Option<PeerMessage<'a>>, ReplicaError> {
    let (room, rest) = split_room(body)?;
    Ok(Some(PeerMessage::Room(room, decode(rest)?)))
}

fn region_text(region: &RegionName) -> String {
    String::from_utf8_lossy(region.split(|byte| *byte == 0).next().unwrap_or_default()).into_owned()
}
