//! [`Consensus`]: the Raft groups of one server, and the interface for their driver.

mod connections;
mod dispatch;
mod erasure;
mod groups;
mod lifecycle;
mod pairs;
mod repair;

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    fmt,
};

use bytes::Bytes;
use synced_protocol::{
    error::DecodeError,
    id::{GroupId, LogIndex, ReplicaId, ServerId, Term},
    peer::PeerAddress,
    store::{MemberAddress, Members, StoredGroup, WriteId},
    time::Micros,
};

use self::groups::RunningGroups;
use crate::{
    adaptive_timeout::stickiness_max,
    codec::PeerVersions,
    config::RaftConfig,
    error::{ChangeError, ConsensusError, ProposeError},
    event::RaftEvent,
    group::{CLOCK_JUMP_MIN, Group, GroupIo, LogBudget},
    liveness::Liveness,
    members::TargetMembers,
    output::RaftOutput,
    pace::Pace,
    peers::PeerTable,
    status::{GroupPresence, GroupStatus, LogPosition},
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
    groups: RunningGroups,
    /// The groups that are unloaded or loading, each with the last index of its snapshot.
    unloaded: BTreeMap<GroupId, (GroupPresence, LogIndex)>,
    /// The groups for [`Consensus::poll_wanted`].
    wanted: BTreeSet<GroupId>,
    /// A group that is loaded grants no votes before this time, because it may have promised so
    /// before it was unloaded, or before the server started.
    no_votes_until: Micros,
    peers: PeerTable,
    liveness: Liveness,
    events: VecDeque<(GroupId, RaftEvent)>,
    last_write: WriteId,
    /// The writes that groups wait for, oldest first.
    awaited_writes: VecDeque<(WriteId, GroupId)>,
    /// The reason why the store has failed, if it has.
    store_failure: Option<String>,
    written_bytes: u64,
    log_budget: LogBudget,
    /// The next group of the snapshot sweep, while a sweep is under way.
    sweep_from: Option<GroupId>,
    /// The value of `written_bytes` when the last sweep began.
    swept_at_bytes: u64,
    /// The groups that an erasure waits for, each with the last index that it must compact.
    erasing: Option<BTreeMap<GroupId, u64>>,
    /// The addresses of the initial members and of the servers in received rosters. Used while this
    /// server is not a member.
    known_servers: Vec<MemberAddress>,
    requested_connections: Option<Vec<PeerAddress>>,
    next_hello: Micros,
    /// The number of messages that were malformed.
    rejected_messages: u64,
    stale_messages: u64,
}

impl fmt::Debug for Consensus {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let groups: Vec<GroupStatus> = self
            .groups
            .ids()
            .filter_map(|group| self.status(group))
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
    /// [`ConsensusError::Stored`] if the stored log of the default room or the directory is
    /// invalid. Any other invalid group counts as [unloaded](GroupPresence::Unloaded).
    pub fn new(
        config: RaftConfig,
        now: Micros,
        groups: Vec<StoredGroup>,
    ) -> Result<Self, ConsensusError> {
        config.check().map_err(ConsensusError::Config)?;
        let mut consensus = Self {
            peers: PeerTable::new(config.replica, config.versions),
            no_votes_until: now + stickiness_max(&config),
            log_budget: LogBudget::new(&config, groups.len()),
            config,
            now,
            groups: RunningGroups::default(),
            unloaded: BTreeMap::new(),
            wanted: BTreeSet::new(),
            awaited_writes: VecDeque::new(),
            store_failure: None,
            sweep_from: None,
            swept_at_bytes: 0,
            erasing: None,
            liveness: Liveness::default(),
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
            if stored.group == consensus.config.roster_group() {
                consensus
                    .known_servers
                    .clone_from(&stored.snapshot.members.addresses);
            }
            consensus.restart_group(stored)?;
        }
        consensus.update_connections();
        Ok(consensus)
    }

    fn split(&mut self) -> (&mut RunningGroups, GroupIo<'_>) {
        let io = GroupIo {
            now: self.now,
            config: &self.config,
            peers: &mut self.peers,
            liveness: &mut self.liveness,
            events: &mut self.events,
            last_write: &mut self.last_write,
            written_bytes: &mut self.written_bytes,
            awaited_writes: &mut self.awaited_writes,
            log_budget: self.log_budget,
        };
        (&mut self.groups, io)
    }

    /// Calls `act` with a group. Returns `None` if the group is not running.
    fn with_group<T>(
        &mut self,
        id: GroupId,
        act: impl FnOnce(&mut Group, &mut GroupIo<'_>) -> T,
    ) -> Option<T> {
        let (groups, mut io) = self.split();
        groups.update(id, |group| act(group, &mut io))
    }

    fn for_each_group(&mut self, mut act: impl FnMut(&mut Group, &mut GroupIo<'_>)) {
        let (groups, mut io) = self.split();
        groups.update_all(|group| act(group, &mut io));
    }

    /// Records the local time without running timers. A batch of proposals is timed from it.
    pub fn set_now(&mut self, now: Micros) {
        let before = std::mem::replace(&mut self.now, now);
        if now.since(before) < CLOCK_JUMP_MIN {
            return;
        }
        self.groups
            .update_all(|group| group.notice_time(before, now));
        self.liveness.notice_jump(before, now);
        // A server without timers is not late, however long it has slept.
        let due = self.poll_deadline().map_or(now, |due| due.max(before));
        if self.no_votes_until > before && now.since(due) >= CLOCK_JUMP_MIN {
            self.no_votes_until = self.no_votes_until + now.since(due);
        }
    }

    /// Handles a newly established connection to a peer.
    pub fn peer_up(&mut self, now: Micros, server: ServerId) {
        self.set_now(now);
        self.peers.connected(server);
        self.reset_pair(server);
    }

    /// Handles a lost connection to a peer.
    pub fn peer_down(&mut self, now: Micros, server: ServerId) {
        self.set_now(now);
        self.peers.disconnected(server);
        self.reset_pair(server);
    }

    /// Handles a notice that a peer's port is closed. The groups that it leads hold elections as
    /// soon as one ping is missing, unless the peer is heard again. A false notice is safe.
    pub fn peer_port_closed(&mut self, now: Micros, server: ServerId) {
        self.set_now(now);
        self.liveness.watcher_mut(server).record_closed_port();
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
        self.liveness.watcher_mut(from).record_message();
        let received = self.read(from, &bytes);
        self.rejected_messages += u64::from(received.is_err());
        received
    }

    /// Reports that all writes up to and including `write` are stored with the configured
    /// durability.
    pub fn stored(&mut self, now: Micros, write: WriteId) {
        self.set_now(now);
        while let Some((_, id)) = self
            .awaited_writes
            .pop_front_if(|(awaited, _)| *awaited <= write)
        {
            self.with_group(id, |group, io| group.stored(io, write));
        }
    }

    /// Reports that a write failed and no later write will be attempted. All groups stop
    /// participating. In groups that this server leads, the most up-to-date voter is asked to take
    /// over.
    pub fn store_failed(&mut self, now: Micros, reason: String) {
        self.set_now(now);
        self.for_each_group(|group, io| group.fail(io, reason.clone()));
        self.peers.forget_writes();
        self.awaited_writes.clear();
        self.store_failure = Some(reason);
    }

    /// Stops participating in one group, for example because its state cannot be restored. If this
    /// server leads the group, the most up-to-date voter is asked to take over.
    pub fn fail_group(&mut self, group: GroupId, reason: String) {
        self.with_group(group, |group, io| group.fail(io, reason));
    }

    /// Stores a group's commit index, so that a restart reports the same entries without a leader.
    pub fn persist_commit(&mut self, group: GroupId) {
        self.with_group(group, |group, io| group.persist_commit(io));
    }

    /// Runs the timers. Call it on each wake-up, after all inputs were passed in.
    pub fn advance(&mut self, now: Micros) {
        self.set_now(now);
        self.advance_pairs();
        while let Some((deadline, id)) = self.groups.next_deadline()
            && deadline <= now
        {
            self.with_group(id, Group::advance);
        }
        self.sweep_snapshots();
        if now >= self.next_hello {
            self.next_hello = now + HELLO_INTERVAL;
            self.continue_erasure();
            self.peers.repeat_hellos(self.is_nonmember());
        }
        self.update_connections();
    }

    /// Sets how quickly a running group must notice that its leader has failed. Call it on leaders
    /// and followers. A group starts at [`Pace::Fast`].
    pub fn set_pace(&mut self, group: GroupId, now: Micros, pace: Pace) {
        self.set_now(now);
        self.with_group(group, |group, io| group.set_pace(io, pace));
    }

    /// Names the only followers whose state machines must learn of each commit at once. The others
    /// are told with the next packet to their server, if a ping is due within 10 ms. That saves a
    /// third of a commit's packets.
    pub fn set_awaited_followers(&mut self, group: GroupId, servers: Vec<ServerId>) {
        (self.groups).update(group, |group| group.set_awaited_followers(servers));
    }

    /// Whether a group is running and needs no ticks, because the pings between its servers stand
    /// in for its heartbeats. A quiescent group still commits entries.
    #[must_use]
    pub fn is_quiescent(&self, group: GroupId) -> bool {
        self.groups
            .get(group)
            .is_some_and(|group| !group.needs_ticks())
    }

    /// Starts an election without waiting for the election timeout. Does nothing if this replica
    /// has a live leader, cannot vote, or has promised not to vote yet.
    pub fn campaign(&mut self, group: GroupId, now: Micros) {
        self.set_now(now);
        self.with_group(group, Group::campaign);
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
        let proposed = self
            .groups
            .update(group, |group| group.propose(&self.config, data));
        proposed.unwrap_or(Err(ProposeError::NotLeader { leader: None }))
    }

    /// Replicates a group's proposals at once, instead of batching them until the entries in flight
    /// are committed. This saves up to a few milliseconds, and costs additional messages.
    pub fn expedite(&mut self, group: GroupId) {
        self.groups.update(group, Group::expedite);
    }

    /// The next action for the driver, if any.
    pub fn poll_output(&mut self) -> Option<RaftOutput> {
        self.peers.poll().or_else(|| {
            while let Some(id) = self.groups.take_proposing() {
                self.with_group(id, Group::propose_queued);
            }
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
        let ticks = self.groups.next_deadline().map(|(at, _)| at).into_iter();
        ticks
            .chain(self.liveness.deadline())
            .chain(has_peers.then_some(self.next_hello))
            .min()
    }

    /// Responds to [`RaftEvent::SnapshotWanted`] with the state machine's state. `index` is the
    /// last entry with data that the state includes.
    ///
    /// A snapshot may have up to 4,096 parts of at most
    /// [`MAX_FRAME_BYTES`](synced_protocol::limits::MAX_FRAME_BYTES) each, and 64 MiB in total.
    /// Larger snapshots are discarded and counted.
    pub fn snapshot(&mut self, group: GroupId, index: LogIndex, parts: Vec<Bytes>) {
        self.with_group(group, |group, io| group.take_snapshot(io, index, parts));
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
        self.with_group(group, |group, io| group.transfer(io, to))
            .ok_or(ChangeError::NoSuchGroup(group))?
    }

    /// Changes the members. New voters join as learners and are promoted once they have caught up,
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
        self.with_group(group, |group, io| group.change_members(io, target))
            .ok_or(ChangeError::NoSuchGroup(group))??;
        self.update_connections();
        Ok(())
    }

    /// Whether a change that was requested from this server is incomplete, or the group's members
    /// are between two steps of a change.
    #[must_use]
    pub fn is_changing_members(&self, group: GroupId) -> bool {
        self.groups
            .get(group)
            .is_some_and(Group::is_changing_members)
    }

    /// Whether a quorum has confirmed this server as the leader since the local time `since`, so
    /// that it has all entries that were committed by then. If not, a leader asks its followers:
    /// call this again after their messages. Linearizable reads need it (Ongaro, "Consensus:
    /// Bridging Theory and Practice", 2014, section 6.4).
    pub fn confirm_leadership(&mut self, group: GroupId, now: Micros, since: Micros) -> bool {
        self.set_now(now);
        self.with_group(group, |group, io| group.confirm_leadership(io, since)) == Some(true)
    }

    /// Whether this server holds the leader lease at local time `now`. No other leader has then
    /// been elected, except after [false notices](Self::peer_port_closed). Nothing that must be
    /// safe may rely on it: see [`Consensus::confirm_leadership`].
    #[must_use]
    pub fn holds_lease(&self, group: GroupId, now: Micros) -> bool {
        self.groups
            .get(group)
            .is_some_and(|group| group.holds_lease(now, &self.liveness))
    }

    /// Returns the status of a group, or `None` if the group is unknown.
    #[must_use]
    pub fn status(&self, group: GroupId) -> Option<GroupStatus> {
        let mut status = self.groups.get(group)?.status(self.now, &self.liveness);
        status.counters.messages_refused += self.rejected_messages;
        status.counters.messages_stale += self.stale_messages;
        Some(status)
    }

    /// Returns the log position of a group, or `None` if the group is unknown.
    #[must_use]
    pub fn position(&self, group: GroupId) -> Option<LogPosition> {
        self.groups.get(group).map(Group::position)
    }

    /// Whether this replica is in `term`, and has stored that term's entry at `index`. An entry is
    /// committed once this has been true for a majority of the voters.
    #[must_use]
    pub fn has_stored(&self, group: GroupId, term: Term, index: LogIndex) -> bool {
        self.groups
            .get(group)
            .is_some_and(|group| group.has_stored(term, index))
    }

    /// Returns the index and the data of each proposal after `after`, whether it is committed or
    /// not. Entries that a snapshot covers may be missing.
    pub fn entries_after(
        &self,
        group: GroupId,
        after: LogIndex,
    ) -> impl Iterator<Item = (LogIndex, &[u8])> {
        self.groups
            .get(group)
            .into_iter()
            .flat_map(move |group| group.entries_after(after))
    }

    /// Returns the members of a group, or `None` if the group is unknown.
    #[must_use]
    pub fn members(&self, group: GroupId) -> Option<&Members> {
        self.groups.get(group).map(Group::members)
    }

    /// Returns the reason why a running group has stopped participating, if it has.
    #[must_use]
    pub fn failure(&self, group: GroupId) -> Option<&str> {
        self.groups.get(group)?.failure()
    }

    /// Returns the replica of a connected peer, once its hello has arrived. A peer that runs a
    /// replica which the cluster has replaced has none.
    #[must_use]
    pub fn peer_replica(&self, server: ServerId) -> Option<ReplicaId> {
        let replica = self.peers.replica(server);
        replica.filter(|replica| self.peers.has_greeted(*replica))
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
