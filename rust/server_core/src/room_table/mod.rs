//! The rooms that this server holds. They are created, loaded and deleted as the directory says.
//!
//! An event visits only its own room, and a room without work has no deadline, so the cost of an
//! event does not depend on the number of rooms.

mod expiry;
pub(crate) mod games;
pub(crate) mod io;
pub(crate) mod patrol;
pub(crate) mod referral;
mod replica;
pub(crate) mod router;
mod upkeep;

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use synced_consensus::{GroupPresence, RaftEvent};
use synced_protocol::{
    id::{GroupId, ServerId},
    link::{ConnectionId, Task},
    store::StoredGroup,
    time::Micros,
};
use synced_world::World;

use self::{
    io::ServerIo,
    patrol::Patrol,
    replica::{Replica, RoomLifecycle},
    upkeep::Residence,
};
use crate::{
    cluster::{Cluster, RoomMessage},
    directory::{
        self, Directory,
        change::DirectoryChange,
        copies::{self, Copies},
        record::{CopyState, RoomRecord},
    },
    game_server::GameServerDemand,
    gateway::{
        Clients,
        connection::Connection,
        event::{ClientDatagram, ClientEvent},
        ledger::Holding,
    },
    room::{
        Room,
        io::{Latencies, RoomIo, for_client, metered},
    },
    stats::{BudgetStats, RoomStats, ServerStats},
    timers::earliest,
};

/// The time between two rounds of opening rooms that no player waits for.
const BACKLOG_INTERVAL: Micros = Micros::from_millis(50);
/// The number of rooms that one such round opens.
const BACKLOG_ROOMS: usize = 8;
/// With this many rooms under repair, the backlog opens only one room per [`BUSY_INTERVAL`]. A slow
/// server would otherwise load rooms faster than it repairs them, until none keeps a leader.
const REPAIRS_MAX: usize = 128;
const BUSY_INTERVAL: Micros = Micros::from_millis(500);
/// The interval at which damaged rooms are reported to the directory.
const DAMAGE_REPORT_INTERVAL: Micros = Micros::from_millis(500);

/// Whether this server can take a client of a room.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Availability {
    Loaded,
    Loading,
    /// This server has no usable copy of the room.
    Elsewhere,
}

#[derive(Debug, Default)]
pub(crate) struct Rooms {
    loaded: BTreeMap<GroupId, Box<Slot>>,
    deadlines: BTreeSet<(Micros, GroupId)>,
    /// The rooms that have had an event since they last settled.
    touched: Vec<GroupId>,
    /// The number of loaded rooms that are in play.
    active: usize,
    /// The rooms that must be opened for a move or a repair, and the time of the next round.
    backlog: (BTreeSet<GroupId>, Micros),
    /// The rooms whose copy has failed since this process started. The next process reads the copy
    /// again, because the error may have been temporary.
    failed: BTreeSet<GroupId>,
    /// The rooms that have failed or that the directory lists as damaged here, and the time of the
    /// next report.
    damaged: (BTreeSet<GroupId>, Micros),
    patrol: Patrol,
    latencies: Latencies,
    /// The counters of the rooms that are no longer loaded.
    retired: ServerStats,
    /// Stands in for the default room on a server that does not hold it.
    empty_world: World,
}

#[derive(Debug)]
struct Slot {
    replica: Replica,
    scheduled: Option<Micros>,
    is_touched: bool,
}

// State.
/// When a room is opened that this server needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Opening {
    AtOnce,
    /// The room waits behind the others that are to be opened.
    InTurn,
}

impl Rooms {
    pub(crate) fn world(&self, id: GroupId) -> Option<&World> {
        Some(self.loaded.get(&id)?.replica.room().world())
    }

    /// Returns a loaded room, unless the other replicas disagree with its state.
    pub(crate) fn trusted(&self, id: GroupId) -> Option<&Room> {
        let replica = &self.loaded.get(&id)?.replica;
        (!replica.group().is_diverged() && !replica.room().has_failed()).then(|| replica.room())
    }

    pub(crate) fn default_clients(&self) -> Option<&Clients> {
        Some(self.loaded.get(&GroupId::DEFAULT_ROOM)?.replica.clients())
    }

    pub(crate) fn default_world(&self) -> &World {
        self.world(GroupId::DEFAULT_ROOM)
            .unwrap_or(&self.empty_world)
    }

    pub(crate) fn leads(&self, id: GroupId, now: Micros, cluster: &Cluster) -> bool {
        self.loaded
            .get(&id)
            .is_some_and(|slot| slot.replica.group().leads(now, cluster))
    }

    pub(crate) fn serves(&self, id: GroupId, now: Micros, cluster: &Cluster) -> bool {
        self.loaded
            .get(&id)
            .is_some_and(|slot| slot.replica.serves(now, cluster))
    }

    /// Returns the leader of a loaded room, if it is known.
    pub(crate) fn leader(&self, id: GroupId) -> Option<ServerId> {
        self.loaded.get(&id)?.replica.group().membership().leader()
    }

    pub(crate) fn game_server_demands(&self, io: &ServerIo<'_>) -> Vec<GameServerDemand> {
        let rooms = self.loaded.iter();
        rooms
            .filter_map(|(id, slot)| slot.replica.game_server_demand(*id, io))
            .collect()
    }

    pub(crate) fn loaded_ids(&self) -> Vec<GroupId> {
        self.loaded.keys().copied().collect()
    }

    pub(crate) const fn latencies(&self) -> &Latencies {
        &self.latencies
    }

    pub(crate) fn deadline(&self) -> Option<Micros> {
        let pending =
            |(rooms, at): &(BTreeSet<GroupId>, Micros)| (!rooms.is_empty()).then_some(*at);
        earliest([
            self.deadlines.first().map(|(at, _)| *at),
            pending(&self.backlog),
            pending(&self.damaged),
            self.patrol.deadline(),
        ])
    }

    /// Returns the counters of all rooms, and the state of the default room.
    pub(crate) fn stats(&self, cluster: &Cluster, budget: BudgetStats) -> ServerStats {
        let mut stats = ServerStats {
            budget,
            ..self.retired.clone()
        };
        self.loaded
            .values()
            .for_each(|slot| slot.replica.add_stats(cluster.last_event_at(), &mut stats));
        let others = || {
            self.loaded
                .range(GroupId::FIRST_ROOM..)
                .map(|(_, slot)| &slot.replica)
        };
        let world = self.default_world();
        let replicas = self.loaded.values().map(|slot| &slot.replica);
        let led = replicas.filter(|replica| replica.group().membership().is_leader());
        let intents = led.flat_map(|replica| replica.room().world().intents().open());
        ServerStats {
            propagation: self.latencies.propagation.summary(),
            replication: self.latencies.replication.summary(),
            players: world.player_count(),
            nodes: world.nodes().len(),
            despawned: world.count_despawned(),
            log_index: world.log_index().0,
            digest: format!("{:016x}", world.digest()),
            health: self.patrol.health().clone(),
            open_transactions: intents.count() as u64,
            rooms: RoomStats {
                total: 0,
                stored: cluster
                    .consensus()
                    .stored_groups()
                    .filter(|id| *id >= GroupId::FIRST_ROOM)
                    .count(),
                loaded: others().count(),
                led: others()
                    .filter(|replica| replica.group().membership().is_leader())
                    .count(),
                players: others()
                    .map(|replica| replica.room().world().player_count())
                    .sum(),
                leaderless: others()
                    .filter(|replica| replica.group().membership().leader().is_none())
                    .count(),
                damaged: self.damaged.0.len(),
            },
            ..stats
        }
    }

    /// Returns whether this server counts toward the majority of every room that it should hold.
    pub(crate) fn have_caught_up(&self, directory: &Directory, cluster: &Cluster) -> bool {
        let own = cluster.replica();
        let is_own =
            |room: &&RoomRecord| room.target.is_empty() || room.target.contains(&own.server());
        let has_caught_up = |room: &RoomRecord| {
            // Waiting cannot bring a majority back, and would keep this server from other rooms.
            !Copies::of(room, cluster).has_majority()
                || match cluster.consensus().presence(room.id) {
                    GroupPresence::Running => cluster.has_caught_up(room.id),
                    GroupPresence::Unloaded => {
                        !cluster.is_clustered()
                            || copies::own_state(room, cluster) == Some(CopyState::Current)
                    }
                    GroupPresence::Loading => false,
                    GroupPresence::Absent => room.target.is_empty(),
                }
        };
        let rooms = directory.state().rooms_from(GroupId::DEFAULT_ROOM);
        rooms.filter(is_own).all(has_caught_up)
    }
}

// Events.
impl Rooms {
    /// Runs `action` with a room, if this server has it loaded.
    pub(crate) fn with_room<T>(
        &mut self,
        id: GroupId,
        io: &mut ServerIo<'_>,
        action: impl FnOnce(&mut Room, &mut RoomIo<'_>) -> T,
    ) -> Option<T> {
        self.act(id, io, |room, _, io| action(room, io))
    }

    /// Runs `action` with every loaded room.
    pub(crate) fn for_each(
        &mut self,
        io: &mut ServerIo<'_>,
        mut action: impl FnMut(&mut Room, &mut RoomIo<'_>),
    ) {
        for id in self.loaded_ids() {
            self.with_room(id, io, &mut action);
        }
    }

    fn act<T>(
        &mut self,
        id: GroupId,
        io: &mut ServerIo<'_>,
        action: impl FnOnce(&mut Room, &mut RoomLifecycle, &mut RoomIo<'_>) -> T,
    ) -> Option<T> {
        let slot = self.loaded.get_mut(&id)?;
        let is_first = !std::mem::replace(&mut slot.is_touched, true);
        let has_timers = is_first && slot.scheduled.is_some_and(|at| at <= io.now);
        if is_first {
            self.touched.push(id);
        }
        Some(
            slot.replica
                .act(&mut self.latencies, io, |room, lifecycle, io| {
                    if has_timers {
                        metered(io, None, |io| lifecycle.run_timers(room, io));
                    }
                    action(room, lifecycle, io)
                }),
        )
    }

    /// Hands a connection from the lobby to a loaded room, with the event that selected the room.
    pub(crate) fn admit(
        &mut self,
        id: GroupId,
        connection: ConnectionId,
        client: Connection,
        event: ClientEvent,
        io: &mut ServerIo<'_>,
    ) {
        self.act(id, io, |room, lifecycle, io| {
            io.gateway.adopt(connection, client, Some(id));
            lifecycle.on_client_event(event, room, io);
        });
    }

    pub(crate) fn on_frame(
        &mut self,
        id: GroupId,
        connection: ConnectionId,
        frame: Bytes,
        io: &mut ServerIo<'_>,
    ) {
        self.act(id, io, |room, lifecycle, io| {
            for_client(io, connection, |io| {
                if let Some(event) = io.gateway.on_frame(io.now, connection, frame) {
                    lifecycle.on_client_event(event, room, io);
                }
            });
        });
    }

    pub(crate) fn on_datagram(
        &mut self,
        id: GroupId,
        connection: ConnectionId,
        bytes: &[u8],
        io: &mut ServerIo<'_>,
    ) {
        self.with_room(id, io, |room, io| {
            let task = Task::Datagram(io.gateway.network(connection));
            metered(io, Some(task), |io| {
                match io.gateway.on_datagram(io.now, connection, bytes) {
                    Some(ClientDatagram::Live { player, live }) => {
                        room.on_datagram(connection, player, &live, io)
                    }
                    Some(ClientDatagram::Positions(report)) => {
                        room.on_positions(connection, &report, io)
                    }
                    Some(ClientDatagram::Values(player, values)) => {
                        room.on_values(connection, player, &values, io)
                    }
                    Some(ClientDatagram::Check(player, check)) => {
                        room.on_check(connection, player, &check, io)
                    }
                    Some(ClientDatagram::Messages(packets)) => {
                        room.on_packets(Some(connection), &packets, io)
                    }
                    Some(ClientDatagram::Speech(speech)) => room.on_speech(connection, &speech, io),
                    Some(ClientDatagram::Ack(ack)) => room.on_ack(connection, ack, io),
                    Some(ClientDatagram::Ping { sent_at }) => {
                        let (session_time, loss) =
                            (io.cluster.session_time(io.now), io.cluster.highest_loss());
                        io.gateway
                            .pong(io.now, connection, sent_at, session_time, loss);
                    }
                    None => {}
                }
            });
        });
    }

    pub(crate) fn on_peer_message(
        &mut self,
        id: GroupId,
        from: ServerId,
        message: RoomMessage<'_>,
        io: &mut ServerIo<'_>,
    ) {
        self.act(id, io, |room, lifecycle, io| {
            lifecycle.on_peer_message(from, message, room, io)
        });
    }

    pub(crate) fn on_raft_event(&mut self, id: GroupId, event: RaftEvent, io: &mut ServerIo<'_>) {
        self.insert_if_running(id, io);
        self.act(id, io, |room, lifecycle, io| {
            lifecycle.on_raft_event(event, room, io)
        });
    }

    /// Keeps a room loaded and its lease valid for a moment, because an operator works with it.
    pub(crate) fn keep_awake(&mut self, id: GroupId, io: &mut ServerIo<'_>) {
        self.act(id, io, |_, lifecycle, io| lifecycle.keep_awake(io.now));
    }

    pub(crate) fn on_cluster_changed(&mut self, io: &mut ServerIo<'_>) {
        for id in self.loaded_ids() {
            self.act(id, io, |_, lifecycle, io| lifecycle.on_cluster_changed(io));
        }
    }

    /// Runs the work that is due: the rooms' timers, the patrol, the backlog, and damage reports.
    pub(crate) fn tick(&mut self, io: &mut ServerIo<'_>) {
        while let Some(&(at, id)) = self.deadlines.first()
            && at <= io.now
        {
            self.deadlines.pop_first();
            self.with_room(id, io, Room::tick);
            if let Some(slot) = self.loaded.get_mut(&id) {
                slot.scheduled = None;
            }
        }
        for id in self.patrol.step(io, has_work) {
            match io.cluster.consensus().failure(id).map(str::to_owned) {
                Some(reason) if !self.failed.contains(&id) => self.fail(id, &reason, io),
                _ => self.reconcile(id, Opening::InTurn, io),
            }
        }
        if !self.backlog.0.is_empty() && self.backlog.1 <= io.now {
            let (count, interval) = if self.is_busy_repairing(io) {
                (1, BUSY_INTERVAL)
            } else {
                (BACKLOG_ROOMS, BACKLOG_INTERVAL)
            };
            self.backlog.1 = io.now + interval;
            for _ in 0..count {
                // Another server may have finished the repair since.
                if let Some(id) = self.backlog.0.pop_first()
                    && let Some(record) = io.directory.state().room(id)
                    && has_work(record, &Copies::of(record, io.cluster), io)
                {
                    self.open(id, io);
                }
            }
        }
        if !self.damaged.0.is_empty() && self.damaged.1 <= io.now {
            self.damaged.1 = io.now + DAMAGE_REPORT_INTERVAL;
            self.damaged
                .0
                .retain(|id| report_damage(*id, self.failed.contains(id), io));
        }
    }

    /// Rooms without a majority do not count, because their repair may never end.
    fn is_busy_repairing(&self, io: &ServerIo<'_>) -> bool {
        let state = io.directory.state();
        let records = self.loaded.keys().filter_map(|id| state.room(*id));
        let copies = records.map(|record| Copies::of(record, io.cluster));
        let repairs = copies.filter(|copies| copies.needs_repair() && copies.has_majority());
        repairs.take(REPAIRS_MAX).count() == REPAIRS_MAX
    }

    /// Finishes the work of one room that has had events. Returns `false` if no room has.
    pub(crate) fn settle_next(&mut self, io: &mut ServerIo<'_>) -> bool {
        let Some(id) = self.touched.pop() else {
            return false;
        };
        let Some(slot) = self.loaded.get_mut(&id) else {
            return true;
        };
        slot.is_touched = false;
        if slot.replica.room().has_failed() {
            self.fail(id, "its log cannot be applied", io);
            return true;
        }
        let directory = io.directory;
        self.active -= usize::from(slot.replica.is_active());
        let others_active = self.active > 0;
        let residence = slot
            .replica
            .act(&mut self.latencies, io, |room, lifecycle, io| {
                lifecycle.settle(room, || directory.state().room(id), others_active, io)
            });
        self.active += usize::from(slot.replica.is_active());
        let deadline = slot.replica.deadline();
        if deadline != slot.scheduled {
            if let Some(at) = std::mem::replace(&mut slot.scheduled, deadline) {
                self.deadlines.remove(&(at, id));
            }
            self.deadlines.extend(deadline.map(|at| (at, id)));
        }
        if residence == Residence::Unloaded {
            self.drop_replica(id, io);
        }
        true
    }
}

// Opening and deleting.
impl Rooms {
    /// Loads or creates this server's replica of a room, if the directory assigns it one.
    pub(crate) fn open(&mut self, id: GroupId, io: &mut ServerIo<'_>) -> Availability {
        let own = io.cluster.replica();
        let is_usable = |record: &&RoomRecord| {
            !self.damaged.0.contains(&id) && !record.damaged.contains(&own.server())
        };
        let Some(record) = io.directory.state().room(id).filter(is_usable) else {
            return Availability::Elsewhere;
        };
        let consensus = io.cluster.consensus_mut();
        match consensus.presence(id) {
            GroupPresence::Running => {}
            GroupPresence::Loading => return Availability::Loading,
            GroupPresence::Unloaded => {
                consensus.load_group(id);
                tally_saved(id, io);
                return Availability::Loading;
            }
            GroupPresence::Absent if !record.involves(own.server()) => {
                return Availability::Elsewhere;
            }
            GroupPresence::Absent => {
                // After a restart, the directory must not be older than the rooms on the disk.
                consensus.persist_commit(GroupId::DIRECTORY);
                // Once its members have changed, this server may have had and deleted a replica. It
                // must then not start from the beginning of the log, as if it had never voted.
                let voters = if record.is_original {
                    record.status.members.clone()
                } else {
                    Vec::new()
                };
                if let Err(error) = consensus.create_group(io.now, id, voters) {
                    tracing::error!("cannot create a room: {error}");
                    return Availability::Elsewhere;
                }
                if record.is_original && record.target[0] == own.server() {
                    consensus.campaign(id, io.now);
                }
            }
        }
        self.insert_if_running(id, io);
        let has_copy = io
            .cluster
            .consensus()
            .members(id)
            .is_some_and(|members| !members.voters.is_empty());
        if has_copy || record.status.members.is_empty() {
            Availability::Loaded
        } else {
            Availability::Elsewhere
        }
    }

    pub(crate) fn on_loaded(
        &mut self,
        id: GroupId,
        stored: Result<StoredGroup, String>,
        io: &mut ServerIo<'_>,
    ) {
        let consensus = io.cluster.consensus_mut();
        if consensus.presence(id) == GroupPresence::Loading
            && let Err(error) = stored.and_then(|stored| {
                consensus
                    .loaded(io.now, stored)
                    .map_err(|error| error.to_string())
            })
        {
            self.fail(id, &error, io);
        }
    }

    /// Compares every room with the directory.
    pub(crate) fn reconcile_all(&mut self, io: &mut ServerIo<'_>) {
        let listed = io
            .directory
            .state()
            .rooms_from(GroupId::DEFAULT_ROOM)
            .map(|record| record.id);
        let stored = io
            .cluster
            .consensus()
            .stored_groups()
            .filter(|id| *id != GroupId::DIRECTORY);
        for id in listed.chain(stored).collect::<BTreeSet<_>>() {
            self.reconcile(id, Opening::InTurn, io);
        }
    }

    /// Deletes, opens or notifies a room according to its record.
    pub(crate) fn reconcile(&mut self, id: GroupId, opening: Opening, io: &mut ServerIo<'_>) {
        let (own, record) = (io.cluster.replica().server(), io.directory.state().room(id));
        let presence = io.cluster.consensus().presence(id);
        if record.is_some_and(|record| record.damaged.contains(&own)) {
            self.damaged.0.insert(id);
        }
        // A log that is longer than the reported one shows that this server was added again.
        let is_ahead = |record: &RoomRecord| {
            !self.damaged.0.contains(&id)
                && io
                    .cluster
                    .consensus()
                    .status(id)
                    .is_some_and(|status| status.last > record.status.index)
        };
        let Some(record) = record.filter(|record| {
            record.involves(own) || presence == GroupPresence::Running && is_ahead(record)
        }) else {
            if presence != GroupPresence::Absent {
                self.drop_replica(id, io);
                let consensus = io.cluster.consensus_mut();
                consensus.persist_commit(GroupId::DIRECTORY);
                consensus.remove_group(id);
                self.failed.remove(&id);
            }
            io.port.ledger.forget(id);
            return;
        };
        if !self.loaded.contains_key(&id) {
            tally_saved(id, io);
        }
        if must_run(record, presence) && opening == Opening::AtOnce {
            self.open(id, io);
        } else if presence != GroupPresence::Running
            && has_work(record, &Copies::of(record, io.cluster), io)
        {
            self.backlog.0.insert(id);
        } else if let Some(slot) = self.loaded.get_mut(&id) {
            slot.replica
                .on_record_changed(record, &mut self.latencies, io);
            self.act(id, io, |_, _, _| ());
        }
    }

    /// Replaces a loaded room's log by a recreated one.
    pub(crate) fn recreate(&mut self, stored: StoredGroup, io: &mut ServerIo<'_>) {
        let id = stored.group;
        self.drop_replica(id, io);
        if let Err(error) = io.cluster.consensus_mut().recreate_group(io.now, stored) {
            self.fail(id, &error.to_string(), io);
        }
    }

    fn insert_if_running(&mut self, id: GroupId, io: &mut ServerIo<'_>) {
        if !self.loaded.contains_key(&id)
            && io.cluster.consensus().presence(id) == GroupPresence::Running
            && !self.failed.contains(&id)
            && let Some(record) = io.directory.state().room(id)
        {
            let replica = Replica::new(record, &mut self.latencies, io);
            self.loaded.insert(
                id,
                Box::new(Slot {
                    replica,
                    scheduled: None,
                    is_touched: true,
                }),
            );
            self.touched.push(id);
        }
    }

    fn drop_replica(&mut self, id: GroupId, io: &mut ServerIo<'_>) {
        let Some(mut slot) = self.loaded.remove(&id) else {
            return;
        };
        slot.replica.dismiss_clients(id, io);
        tally_saved(id, io);
        slot.replica.add_stats(io.now, &mut self.retired);
        self.active -= usize::from(slot.replica.is_active());
        if let Some(at) = slot.scheduled {
            self.deadlines.remove(&(at, id));
        }
    }

    /// Gives up this server's copy of a room. The directory then replaces it from the other copies.
    fn fail(&mut self, id: GroupId, reason: &str, io: &mut ServerIo<'_>) {
        let room = io.directory.state().room(id).and_then(RoomRecord::info);
        let room = room.map_or_else(
            || "the default room".to_owned(),
            |info| format!("room {}", info.code),
        );
        tracing::error!(
            "this server's copy of {room} is unusable: {reason}. It is replaced if another \
             server has a copy; otherwise repair the disk and restart the server, or close the \
             room and restore it from a backup"
        );
        self.drop_replica(id, io);
        io.cluster.consensus_mut().fail_group(id, reason.to_owned());
        self.failed.insert(id);
        self.damaged.0.insert(id);
    }

    pub(crate) fn is_damaged(&self, id: GroupId) -> bool {
        self.failed.contains(&id)
    }
}

/// Whether a room that involves this server must be opened, because it is new, moving or temporary.
fn must_run(record: &RoomRecord, presence: GroupPresence) -> bool {
    match presence {
        GroupPresence::Absent => record.is_original,
        GroupPresence::Unloaded => !record.has_arrived() || !record.is_persistent(),
        GroupPresence::Running | GroupPresence::Loading => false,
    }
}

/// Whether this server must open, close, give up or delete its replica of a room.
fn has_work(record: &RoomRecord, copies: &Copies, io: &ServerIo<'_>) -> bool {
    let cluster = &*io.cluster;
    match cluster.consensus().presence(record.id) {
        presence if !record.involves(cluster.replica().server()) => {
            presence != GroupPresence::Absent
        }
        GroupPresence::Running | GroupPresence::Unloaded if expiry::is_due(record, copies, io) => {
            true
        }
        // A failure of the default room is that of the server, which the operator resolves.
        GroupPresence::Running => {
            record.settings.is_some() && cluster.consensus().failure(record.id).is_some()
        }
        // Even a room that seems to have no majority is opened, because its report may be old.
        GroupPresence::Unloaded if copies.needs_repair() => true,
        presence => must_run(record, presence),
    }
}

/// Enters a room that is not loaded in the ledger, with the sizes that the directory lists.
fn tally_saved(id: GroupId, io: &mut ServerIo<'_>) {
    io.port.ledger.forget(id);
    let Some(record) = io.directory.state().room(id) else {
        return;
    };
    let is_loading = io.cluster.consensus().presence(id) == GroupPresence::Loading;
    let creator = record.settings.as_ref().and_then(|room| room.creator);
    for &(payer, part) in record
        .status
        .usage
        .saved
        .iter()
        .chain(&[(creator, Holding::ROOM)])
    {
        let memory = u64::from(is_loading) * part.memory;
        io.port
            .ledger
            .hold(io.now, id, payer, Holding { memory, ..part });
    }
}

/// Tells the directory that a copy is damaged, or that it no longer is. Returns `false` once
/// the directory knows the latter.
fn report_damage(room: GroupId, is_damaged: bool, io: &mut ServerIo<'_>) -> bool {
    let server = io.cluster.replica().server();

    let is_listed = io
        .directory
        .state()
        .room(room)
        .is_some_and(|record| record.damaged.contains(&server));
    if is_listed != is_damaged {
        directory::submit(
            io.now,
            DirectoryChange::SetDamaged {
                room,
                server,
                is_damaged,
            },
            io.cluster,
        );
    }
    is_listed || is_damaged
}
