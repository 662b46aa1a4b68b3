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

/// Interval of hellos to peers that may not have received one.
const HELLO_INTERVAL: Micros = Micros::from_millis(100);

/// All Raft groups of one server, without I/O.
///
/// The driver passes in what has happened, calls [`Consensus::advance`], handles everything from [`Consensus::poll_event`] and
/// [`Consensus::poll_output`], then sleeps until [`Consensus::poll_deadline`] or the next input.
pub struct Consensus {
    config: RaftConfig,
    now: Micros,
    groups: BTreeMap<GroupId, Group>,
    peers: PeerTable,
    events: VecDeque<(GroupId, RaftEvent)>,
    last_write: WriteId,
    written_bytes: u64,
    holds_proposals: bool,
    /// Addresses of the initial members and from rosters, used while this server is not a member.
    known_servers: Vec<MemberAddress>,
    requested_connections: Option<Vec<PeerAddress>>,
    next_hello: Micros,
    /// Malformed messages, and messages for unknown groups.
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
    /// Starts from what was stored, at local time `now`. Committed entries are reported as events.
    ///
    /// # Errors
    /// A setting is out of range, or the stored log is invalid.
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
            holds_proposals: false,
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

    /// Founds another group with these voters, who must be the same on every server; others start without any of its log, and get it
    /// once they are members. A group that is there already stays as it is.
    ///
    /// # Errors
    /// These cannot be the voters of a group.
    pub fn found_group(
        &mut self,
        group: GroupId,
        voters: Vec<ReplicaId>,
    ) -> Result<(), ConsensusError> {
        if self.groups.contains_key(&group) {
            return Ok(());
        }
        if !voters.contains(&self.config.replica) {
            // The store has to know the group before its first vote or entry.
            let (_, mut io) = self.split();
            Group::store_empty(&mut io, group);
        }
        // They have to stay connected for this group, even when they have left the others.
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
            Some(_) => Err(ConsensusError::Stored(id, "it is there twice".to_owned())),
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
            holds_proposals: self.holds_proposals,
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

    /// A connection to a peer was established.
    pub fn peer_up(&mut self, now: Micros, server: ServerId) {
        self.set_now(now);
        self.peers.connected(server);
    }

    /// The connection to a peer was lost.
    pub fn peer_down(&mut self, now: Micros, server: ServerId) {
        self.set_now(now);
        self.peers.disconnected(server);
        self.for_each_group(|group, io| group.peer_down(io, server));
    }

    /// Handles bytes from a peer, from any lane. `now` must be read from the clock after they arrived.
    ///
    /// # Errors
    /// The bytes are malformed. That is counted, and everything from the first malformed message on is ignored.
    #[expect(
        clippy::needless_pass_by_value,
        reason = "entries are kept as slices of it"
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

    /// All writes up to this one are stored, as durably as configured.
    pub fn stored(&mut self, now: Micros, write: WriteId) {
        self.set_now(now);
        self.for_each_group(|group, io| group.stored(io, write));
    }

    /// A write failed, and no later one will be attempted: all groups stop taking part. Where this server leads, the most up-to-date voter
    /// is told to take over.
    #[expect(clippy::needless_pass_by_value, reason = "it comes in an event")]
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

    /// Tells the leader of a group whether there is nothing to do. It has fewer heartbeats then.
    pub fn rest(&mut self, group: GroupId, now: Micros, is_idle: bool) {
        self.set_now(now);
        let (groups, mut io) = self.split();
        if let Some(group) = groups.get_mut(&group) {
            group.rest(&mut io, is_idle);
        }
    }

    /// Tells the leader of a group that nobody needs it for now: it has no ticks then, until somebody [wakes](Self::wake) it or proposes
    /// something. If a follower still lacks entries, nothing happens.
    pub fn quiesce(&mut self, group: GroupId, now: Micros) {
        self.set_now(now);
        let (groups, mut io) = self.split();
        if let Some(group) = groups.get_mut(&group) {
            group.quiesce(&mut io);
        }
    }

    /// Ends the quiescence of a group on this server. If its leader is gone, there will be another.
    pub fn wake(&mut self, group: GroupId, now: Micros) {
        self.set_now(now);
        if let Some(group) = self.groups.get_mut(&group) {
            group.wake(now);
        }
    }

    /// Proposes an entry of 1 to [`MAX_FRAME_BYTES`](synced_protocol::limits::MAX_FRAME_BYTES) bytes. Its index is final unless leadership
    /// is lost, which [`RaftEvent::Following`] reports. Proposals between two polls are sent as one batch.
    ///
    /// # Errors
    /// This server is not the leader, too many bytes are uncommitted, or the size is invalid.
    pub fn propose(&mut self, group: GroupId, data: Bytes) -> Result<LogIndex, ProposeError> {
        match self.groups.get_mut(&group) {
            Some(group) => group.propose(&self.config, data),
            None => Err(ProposeError::NotLeader { leader: None }),
        }
    }

    /// Chooses whether proposals wait for [`Self::send_proposals`] until there are 64 KiB of them, even if nothing is in flight.
    pub const fn hold_proposals(&mut self, holds: bool) {
        self.holds_proposals = holds;
    }

    /// Sends what was proposed even if an earlier batch is not committed yet.
    pub fn send_proposals(&mut self, group: GroupId) {
        let (groups, mut io) = self.split();
        if let Some(group) = groups.get_mut(&group) {
            group.propose_queued(&mut io);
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

    /// The local time at which [`Consensus::advance`] must be called at the latest.
    #[must_use]
    pub fn poll_deadline(&self) -> Option<Micros> {
        let has_peers = self.requested_connections.as_ref();
        let has_peers = has_peers.is_some_and(|peers| !peers.is_empty());
        let ticks = self.groups.values().filter_map(Group::next_tick);
        ticks.chain(has_peers.then_some(self.next_hello)).min()
    }

    /// Answers [`RaftEvent::SnapshotWanted`] with the state after some event; `index` is the last entry with data that it contains. At
    /// most 4,096 parts, each at most [`MAX_FRAME_BYTES`](synced_protocol::limits::MAX_FRAME_BYTES), 64 MiB in total. A larger state is not
    /// taken, and that is counted.
    pub fn snapshot(&mut self, group: GroupId, index: LogIndex, parts: Vec<Bytes>) {
        let (groups, mut io) = self.split();
        if let Some(group) = groups.get_mut(&group) {
            group.take_snapshot(&mut io, index, parts);
        }
    }

    /// Transfers leadership to a server, or to the most up-to-date voter, and returns which. Proposals are rejected meanwhile.
    ///
    /// # Errors
    /// This server is not the leader, or the other one cannot become it.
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

    /// Changes the voters. New servers join as learners and become voters once they have caught up, in the background. Each step is
    /// reported by [`RaftEvent::MembersChanged`].
    ///
    /// # Errors
    /// This server is not the leader, or the requested members are invalid.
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

    /// Whether this server holds the leader lease at local time `now`: no other leader can have been elected.
    #[must_use]
    pub fn holds_lease(&self, group: GroupId, now: Micros) -> bool {
        self.groups
            .get(&group)
            .is_some_and(|group| group.holds_lease(now))
    }

    /// The status of a group; `None` if this server does not have it.
    #[must_use]
    pub fn status(&self, group: GroupId) -> Option<GroupStatus> {
        let mut status = self.groups.get(&group)?.status(self.now);
        status.counters.messages_refused += self.rejected_messages;
        status.counters.messages_stale += self.stale_messages;
        Some(status)
    }

    /// Where the log of a group stands; `None` if this server does not have it.
    #[must_use]
    pub fn position(&self, group: GroupId) -> Option<LogPosition> {
        self.groups.get(&group).map(Group::position)
    }

    /// The members of a group; `None` if this server does not have it.
    #[must_use]
    pub fn members(&self, group: GroupId) -> Option<&Members> {
        self.groups.get(&group).map(Group::members)
    }

    /// Whether this server leads a group, and was asked for other members than it has.
    #[must_use]
    pub fn has_target_members(&self, group: GroupId) -> bool {
        let group = self.groups.get(&group);
        group.is_some_and(|group| !group.target_members().is_empty())
    }

    /// Whether this server leads a group, and knows that a replica has stored an entry.
    #[must_use]
    pub fn knows_stored(&self, group: GroupId, replica: ReplicaId, index: LogIndex) -> bool {
        let group = self.groups.get(&group);
        group.is_some_and(|group| group.knows_stored(replica, index))
    }

    /// The protocol versions that a peer supports, once its hello has arrived.
    #[must_use]
    pub fn versions(&self, server: ServerId) -> Option<PeerVersions> {
        self.peers.versions(server)
    }

    /// The configuration that it was started with.
    #[must_use]
    pub const fn config(&self) -> &RaftConfig {
        &self.config
    }
}
