//! [`Consensus`]: the Raft groups of one server, and the interface for their driver.

mod connections;
mod dispatch;

use std::{
    collections::{BTreeMap, VecDeque},
    fmt,
};

use bytes::Bytes;
use synced_protocol::{
    error::DecodeError,
    id::{GroupId, LogIndex, ReplicaId, ServerId},
    peer::PeerAddress,
    store::{MemberAddress, Members, StoredGroup, WriteId},
    time::Micros,
};

use crate::{
    codec::PeerVersions,
    config::RaftConfig,
    error::{ChangeError, ConsensusError, ProposeError},
    event::RaftEvent,
    group::{Group, GroupIo},
    members::TargetMembers,
    output::RaftOutput,
    peers::PeerTable,
    status::{GroupStatus, LogPosition},
};

/// The interval at which hellos are resent to peers that may have missed them.
const HELLO_INTERVAL: Micros = Micros::from_millis(100);

/// All Raft groups of one server, without I/O.
///
/// The driver passes in its inputs, calls [`Consensus::advance`], drains [`Consensus::poll_event`]
/// and [`Consensus::poll_output`], then sleeps until [`Consensus::poll_deadline`] or the next
/// input.
pub struct Consensus {
    config: RaftConfig,
    now: Micros,
    groups: BTreeMap<GroupId, Group>,
    peers: PeerTable,
    events: VecDeque<(GroupId, RaftEvent)>,
    last_write: WriteId,
    written_bytes: u64,
    /// The addresses of the initial members and of the servers in received rosters. Used while this
    /// server is not a member.
    known_servers: Vec<MemberAddress>,
    requested_connections: Option<Vec<PeerAddress>>,
    next_hello: Micros,
    /// The number of messages that were malformed or for unknown groups.
    rejected_messages: u64,
    stale_messages: u64,
}

impl fmt::Debug for Consensus {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let groups: Vec<GroupStatus> = self
            .groups
            .keys()
            .filter_map(|group| self.status(*group))
            .collect();
        f.debug_struct("Consensus")
            .field("groups", &groups)
            .finish_non_exhaustive()
    }
}

impl Consensus {
    /// Starts from the stored state at local time `now`. Committed entries are reported as events.
    ///
    /// # Errors
    /// Returns [`ConsensusError::Config`] if a setting is out of range, or
    /// [`ConsensusError::Stored`] if the stored log is invalid.
    pub fn new(
        config: RaftConfig,
        now: Micros,
        groups: Vec<StoredGroup>,
    ) -> Result<Self, ConsensusError> {
        config.check().map_err(ConsensusError::Config)?;
        let mut consensus = Self {
            peers: PeerTable::new(config.replica, config.versions),
            config,
            now,
            groups: BTreeMap::new(),
            events: VecDeque::new(),
            last_write: WriteId(0),
            written_bytes: 0,
            known_servers: Vec::new(),
            requested_connections: None,
            next_hello: now + HELLO_INTERVAL,
            rejected_messages: 0,
            stale_messages: 0,
        };
        for stored in groups {
            consensus
                .known_servers
                .extend(stored.snapshot.members.addresses.iter().cloned());
            consensus.start_group(stored)?;
        }
        consensus.update_connections();
        Ok(consensus)
    }

    /// Creates a group with these voters, which must be the same on every server. Other servers
    /// start with an empty log, and receive the log once they become members. Does nothing if the
    /// group already exists.
    ///
    /// # Errors
    /// Returns [`ConsensusError::Stored`] if the voters are invalid.
    pub fn create_group(
        &mut self,
        group: GroupId,
        voters: Vec<ReplicaId>,
    ) -> Result<(), ConsensusError> {
        if self.groups.contains_key(&group) {
            return Ok(());
        }
        if !voters.contains(&self.config.replica) {
            // The group must exist in the store before its first vote or entry.
            let (_, mut io) = self.split();
            Group::store_empty(&mut io, group);
        }
        // Store the voters' addresses, so that they stay connected for this group even after they
        // leave the other groups.
        let address = |voter: &ReplicaId| {
            let mut known = self.groups.values().flat_map(|it| &it.members().addresses);
            known.find(|it| it.peer.server == voter.server()).cloned()
        };
        let members = Members {
            addresses: voters.iter().filter_map(address).collect(),
            voters,
            ..Members::default()
        };
        self.start_group(StoredGroup::new(group, members))?;
        self.update_connections();
        Ok(())
    }

    fn start_group(&mut self, stored: StoredGroup) -> Result<(), ConsensusError> {
        let id = stored.group;
        let group = Group::start(stored, &mut self.split().1)?;
        match self.groups.insert(id, group) {
            None => Ok(()),
            Some(_) => Err(ConsensusError::Stored(
                id,
                "the group is stored twice".to_owned(),
            )),
        }
    }

    fn split(&mut self) -> (&mut BTreeMap<GroupId, Group>, GroupIo<'_>) {
        let io = GroupIo {
            now: self.now,
            config: &self.config,
            peers: &mut self.peers,
            events: &mut self.events,
            last_write: &mut self.last_write,
            written_bytes: &mut self.written_bytes,
            snapshot_span_bytes: (2 * self.config.log_bytes_kept_max * self.groups.len().max(1))
                as u64,
        };
        (&mut self.groups, io)
    }

    fn for_each_group(&mut self, mut act: impl FnMut(&mut Group, &mut GroupIo<'_>)) {
        let (groups, mut io) = self.split();
        for group in groups.values_mut() {
            act(group, &mut io);
        }
    }

    fn set_now(&mut self, now: Micros) {
        for group in self.groups.values_mut() {
            group.notice_time(self.now, now);
        }
        self.now = now;
    }

    /// Handles a newly established connection to a peer.
    pub fn peer_up(&mut self, now: Micros, server: ServerId) {
        self.set_now(now);
        self.peers.connected(server);
    }

    /// Handles a lost connection to a peer.
    pub fn peer_down(&mut self, now: Micros, server: ServerId) {
        self.set_now(now);
        self.peers.disconnected(server);
        self.for_each_group(|group, io| group.peer_down(io, server));
    }

    /// Handles bytes from a peer, from any lane. `now` must be read from the clock after they
    /// arrived.
    ///
    /// # Errors
    /// Returns a [`DecodeError`] if a message is malformed. The error is counted, and the rest of
    /// the input is ignored.
    #[expect(
        clippy::needless_pass_by_value,
        reason = "log entries keep slices of the buffer"
    )]
    pub fn receive(
        &mut self,
        now: Micros,
        from: ServerId,
        bytes: Bytes,
    ) -> Result<(), DecodeError> {
        self.set_now(now);
        let received = self.read(from, &bytes);
        self.rejected_messages += u64::from(received.is_err());
        received
    }

    /// Reports that all writes up to and including `write` are stored with the configured
    /// durability.
    pub fn stored(&mut self, now: Micros, write: WriteId) {
        self.set_now(now);
        self.for_each_group(|group, io| group.stored(io, write));
    }

    /// Reports that a write failed and no later write will be attempted. All groups stop
    /// participating. In groups that this server leads, the most up-to-date voter is asked to take
    /// over.
    #[expect(clippy::needless_pass_by_value, reason = "the caller owns the string")]
    pub fn store_failed(&mut self, now: Micros, reason: String) {
        self.set_now(now);
        self.for_each_group(|group, io| group.fail(io, reason.clone()));
        self.peers.forget_writes();
    }

    /// Runs the timers. Call it on each wake-up, after all inputs were passed in.
    pub fn advance(&mut self, now: Micros) {
        self.set_now(now);
        self.for_each_group(Group::advance);
        if now >= self.next_hello {
            self.next_hello = now + HELLO_INTERVAL;
            let outside = self.groups.values().any(Group::is_nonmember);
            self.peers.repeat_hellos(outside);
        }
        self.update_connections();
    }

    /// Marks a group as idle or active. The leader of an idle group sends fewer heartbeats.
    pub fn set_idle(&mut self, group: GroupId, now: Micros, is_idle: bool) {
        self.set_now(now);
        let (groups, mut io) = self.split();
        if let Some(group) = groups.get_mut(&group) {
            group.set_idle(&mut io, is_idle);
        }
    }

    /// Quiesces a group that this server leads. The group stops ticking until it is
    /// [woken](Self::wake) or receives a proposal. Does nothing if a follower is still missing
    /// entries.
    pub fn quiesce(&mut self, group: GroupId, now: Micros) {
        self.set_now(now);
        let (groups, mut io) = self.split();
        if let Some(group) = groups.get_mut(&group) {
            group.quiesce(&mut io);
        }
    }

    /// Wakes a quiescent group on this server. If its leader has failed, an election follows.
    pub fn wake(&mut self, group: GroupId, now: Micros) {
        self.set_now(now);
        if let Some(group) = self.groups.get_mut(&group) {
            group.wake(now);
        }
    }

    /// Proposes an entry of 1 to [`MAX_FRAME_BYTES`](synced_protocol::limits::MAX_FRAME_BYTES)
    /// bytes. Its index is final unless leadership is lost, which [`RaftEvent::Following`] reports.
    /// Proposals between two polls are sent as one batch.
    ///
    /// # Errors
    /// Returns [`ProposeError::NotLeader`] if this server is not the leader,
    /// [`ProposeError::InFlight`] if too many bytes are uncommitted, or [`ProposeError::Size`] if
    /// the size is invalid.
    pub fn propose(&mut self, group: GroupId, data: Bytes) -> Result<LogIndex, ProposeError> {
        match self.groups.get_mut(&group) {
            Some(group) => group.propose(&self.config, data),
            None => Err(ProposeError::NotLeader { leader: None }),
        }
    }

    /// The next action for the driver, if any.
    pub fn poll_output(&mut self) -> Option<RaftOutput> {
        self.peers.poll().or_else(|| {
            self.for_each_group(Group::propose_due);
            self.peers.poll()
        })
    }

    /// The next event, if any.
    pub fn poll_event(&mut self) -> Option<(GroupId, RaftEvent)> {
        self.events.pop_front()
    }

    /// Returns the local time by which [`Consensus::advance`] must be called.
    #[must_use]
    pub fn poll_deadline(&self) -> Option<Micros> {
        let has_peers = self.requested_connections.as_ref();
        let has_peers = has_peers.is_some_and(|peers| !peers.is_empty());
        let ticks = self.groups.values().filter_map(Group::next_tick);
        ticks.chain(has_peers.then_some(self.next_hello)).min()
    }

    /// Responds to [`RaftEvent::SnapshotWanted`] with the state machine's state. `index` is the
    /// last entry with data that the state includes.
    ///
    /// A snapshot may have up to 4,096 parts of at most
    /// [`MAX_FRAME_BYTES`](synced_protocol::limits::MAX_FRAME_BYTES) each, and 64 MiB in total.
    /// Larger snapshots are discarded and counted.
    pub fn snapshot(&mut self, group: GroupId, index: LogIndex, parts: Vec<Bytes>) {
        let (groups, mut io) = self.split();
        if let Some(group) = groups.get_mut(&group) {
            group.take_snapshot(&mut io, index, parts);
        }
    }

    /// Transfers leadership to `to`, or to the most up-to-date voter if `to` is `None`, and returns
    /// the target. Proposals are rejected during the transfer.
    ///
    /// # Errors
    /// Returns [`ChangeError::NotLeader`] if this server is not the leader,
    /// [`ChangeError::NoSuchGroup`] if the group is unknown, or [`ChangeError::InvalidTransferee`]
    /// or [`ChangeError::NoTransferee`] if there is no eligible target.
    pub fn transfer(
        &mut self,
        group: GroupId,
        to: Option<ServerId>,
    ) -> Result<ServerId, ChangeError> {
        let (groups, mut io) = self.split();
        let group = groups
            .get_mut(&group)
            .ok_or(ChangeError::NoSuchGroup(group))?;
        group.transfer(&mut io, to)
    }

    /// Changes the voters. New servers join as learners and become voters once they have caught up,
    /// in the background. Each step is reported by [`RaftEvent::MembersChanged`].
    ///
    /// # Errors
    /// Returns [`ChangeError::NotLeader`] if this server is not the leader,
    /// [`ChangeError::NoSuchGroup`] if the group is unknown, or [`ChangeError::Members`] if the
    /// requested members are invalid.
    pub fn change_members(
        &mut self,
        group: GroupId,
        target: TargetMembers,
    ) -> Result<(), ChangeError> {
        let (groups, mut io) = self.split();
        let group = groups
            .get_mut(&group)
            .ok_or(ChangeError::NoSuchGroup(group))?;
        group.change_members(&mut io, target)?;
        self.update_connections();
        Ok(())
    }

    /// Whether this server holds the leader lease at local time `now`, which guarantees that no
    /// other leader has been elected.
    #[must_use]
    pub fn holds_lease(&self, group: GroupId, now: Micros) -> bool {
        self.groups
            .get(&group)
            .is_some_and(|group| group.holds_lease(now))
    }

    /// Returns the status of a group, or `None` if the group is unknown.
    #[must_use]
    pub fn status(&self, group: GroupId) -> Option<GroupStatus> {
        let mut status = self.groups.get(&group)?.status(self.now);
        status.counters.messages_refused += self.rejected_messages;
        status.counters.messages_stale += self.stale_messages;
        Some(status)
    }

    /// Returns the log position of a group, or `None` if the group is unknown.
    #[must_use]
    pub fn position(&self, group: GroupId) -> Option<LogPosition> {
        self.groups.get(&group).map(Group::position)
    }

    /// Returns the members of a group, or `None` if the group is unknown.
    #[must_use]
    pub fn members(&self, group: GroupId) -> Option<&Members> {
        self.groups.get(&group).map(Group::members)
    }

    /// The protocol versions that a peer supports, once its hello has arrived.
    #[must_use]
    pub fn versions(&self, server: ServerId) -> Option<PeerVersions> {
        self.peers.versions(server)
    }

    /// The configuration that this server was started with.
    #[must_use]
    pub const fn config(&self) -> &RaftConfig {
        &self.config
    }
}
