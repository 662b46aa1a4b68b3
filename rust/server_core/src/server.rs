//! The server: routes events between the lobby, the rooms, the directory and the cluster.

use std::net::{IpAddr, SocketAddr};

use bytes::Bytes;
use synced_consensus::{Consensus, ConsensusError, RaftConfig, RaftEvent};
use synced_events::{FeedEvent, Follower};
use synced_protocol::{
    id::{GroupId, LogIndex, PlayerId, ServerId},
    link::{CloseReason, ConnectionId, Event, Logic, Measurement, Output, TaskObserver},
    message::Game,
    peer::{PeerEvent, PeerLogic, PeerOutput},
    replica,
    room::RoomCode,
    store::StoredGroup,
    time::Micros,
};
use synced_world::World;

use crate::{
    admin::{self, Admin, PendingRequest, status},
    cluster::{
        Cluster, PeerMessage,
        config::{ClusterConfig, ERASURE_MAX, HANDOVER_MAX},
        formats::Formats,
    },
    config::{Accounts, ServerConfig},
    directory::{self, Directory, DirectoryEvent, change::AccountKey},
    feed::Feed,
    game_server::{GameServerDemand, GameServerStatus},
    gateway::{Clients, admission::TokenVerifier, ledger::Statement, port::PlayerPort},
    lobby::Lobby,
    requests::{RequestError, RoomRef},
    room::{
        Room,
        io::{Latencies, RoomIo},
        maintenance,
        rules::{
            game_rules::RuleFactory,
            scene_rules::{SceneDescription, SceneRules},
        },
    },
    room_table::{Opening, Rooms, games::Games, io::ServerIo, router::Router},
    secret::Secret,
    stats::ServerStats,
    stored_time::latest_stamp,
    timers::earliest,
};

/// The logic of one server process. All times named `now` are local times of the driver's clock.
#[derive(Debug)]
pub struct Server {
    config: ServerConfig,
    secret: Secret,
    games: Games,
    port: PlayerPort,
    cluster: Cluster,
    directory: Directory,
    lobby: Lobby,
    rooms: Rooms,
    router: Router,
    admin: Admin,
    feed: Feed,
    /// Present during a graceful stop.
    handover: Option<Handover>,
    is_finished: bool,
}

/// The parts that pass events on to the rooms.
#[derive(Debug)]
struct Handlers<'a> {
    lobby: &'a mut Lobby,
    admin: &'a mut Admin,
    router: &'a mut Router,
}

/// The transfers of leadership that precede a graceful stop.
#[derive(Debug)]
struct Handover {
    /// The groups whose next leader is not known yet.
    groups: Vec<GroupId>,
    /// The time at which the server stops regardless.
    deadline: Micros,
}

impl Server {
    /// Creates a standalone server that stores nothing and commits each entry at once. Resume
    /// tokens are derived from `seed`, which must be secret and must never be reused.
    ///
    /// # Errors
    /// Returns the errors of [`Consensus::new`].
    pub fn new(config: ServerConfig, seed: [u8; 32]) -> Result<Self, ConsensusError> {
        let cluster = Cluster::in_memory(config.epoch_offset, None)?;
        Ok(Self::start(config, cluster, seed, Micros::ZERO))
    }

    /// Like [`Server::new`], but starts with a saved world. `parts` are a
    /// [snapshot](crate::write_snapshot) of a world whose log index is `index`, which is not zero.
    ///
    /// # Errors
    /// Returns the errors of [`Consensus::new`].
    pub fn from_snapshot(
        config: ServerConfig,
        seed: [u8; 32],
        index: LogIndex,
        parts: Vec<Bytes>,
    ) -> Result<Self, ConsensusError> {
        let cluster = Cluster::in_memory(config.epoch_offset, Some((index, parts)))?;
        Ok(Self::start(config, cluster, seed, Micros::ZERO))
    }

    /// Creates a standalone server that continues from its stored log. Resume tokens are derived
    /// from `secret`, which must be the same at each start.
    ///
    /// # Errors
    /// Returns the errors of [`Consensus::new`].
    pub fn stored(
        config: ServerConfig,
        raft: RaftConfig,
        groups: Vec<StoredGroup>,
        secret: [u8; 32],
        now: Micros,
    ) -> Result<Self, ConsensusError> {
        let stored = latest_stamp(&groups);
        let cluster =
            Cluster::standalone(raft, groups, config.epoch_offset, now)?.resuming(now, stored);
        Ok(Self::start(config, cluster, secret, now))
    }

    /// Creates a member of a cluster that continues from its stored log. All members must have the
    /// same `secret`, so that each accepts the resume tokens of the others.
    ///
    /// # Errors
    /// Returns the errors of [`Consensus::new`].
    pub fn clustered(
        config: ServerConfig,
        cluster: ClusterConfig,
        groups: Vec<StoredGroup>,
        secret: [u8; 32],
        now: Micros,
    ) -> Result<Self, ConsensusError> {
        let stored = latest_stamp(&groups);
        let cluster =
            Cluster::member(cluster, groups, config.epoch_offset, now)?.resuming(now, stored);
        Ok(Self::start(config, cluster, secret, now))
    }

    fn start(config: ServerConfig, cluster: Cluster, secret: [u8; 32], now: Micros) -> Self {
        let secret = Secret::new(secret);
        let cluster = cluster
            .with_games(config.games_digest())
            .with_formats(Formats::new(config.format, config.newest_format));
        let mut server = Self {
            secret,
            games: Games::default(),
            port: PlayerPort::new(&config, secret, !cluster.is_in_memory()),
            directory: Directory::new(),
            lobby: Lobby::new(),
            rooms: Rooms::default(),
            router: Router::default(),
            admin: Admin::default(),
            feed: Feed::new(config.watches_all_rooms),
            handover: None,
            is_finished: false,
            config,
            cluster,
        };
        server.process_log(now);
        server
    }

    /// Returns the default room's world after the last committed entry. It is empty if this server
    /// holds no replica of that room.
    #[must_use]
    pub fn world(&self) -> &World {
        self.rooms.default_world()
    }

    /// Returns the default room's players who are connected to this server, each with its
    /// connection and the address from which that was opened.
    pub fn connected_players(&self) -> impl Iterator<Item = (PlayerId, ConnectionId, SocketAddr)> {
        self.rooms
            .default_clients()
            .into_iter()
            .flat_map(Clients::joined)
    }

    /// Returns a number that changes whenever [`Self::connected_players`] does.
    #[must_use]
    pub fn connected_players_version(&self) -> u64 {
        self.rooms
            .default_clients()
            .map_or(0, Clients::joined_changes)
    }

    /// Returns the world of the room with this code, if this server has it loaded.
    #[must_use]
    pub fn room_world(&self, code: RoomCode) -> Option<&World> {
        self.rooms.world(self.room_group(code)?)
    }

    /// Returns the Raft group of the room with this code, if this server's directory lists it.
    #[must_use]
    pub fn room_group(&self, code: RoomCode) -> Option<GroupId> {
        Some(self.directory.state().by_code(code)?.id)
    }

    /// Returns the state of Raft, for inspection.
    #[must_use]
    pub const fn consensus(&self) -> &Consensus {
        self.cluster.consensus()
    }

    /// Returns all counters and measurements since the start.
    #[must_use]
    pub fn stats(&self) -> ServerStats {
        status::collect(&self.rooms, &self.port, &self.cluster, &self.directory)
    }

    /// Returns what an address has been charged in all rooms of this server, and may be charged.
    /// Memory and disk space lag by up to [`TALLY_INTERVAL`](crate::config::TALLY_INTERVAL). A
    /// trusted localhost is charged nothing.
    #[must_use]
    pub fn statement(&self, now: Micros, address: IpAddr) -> Statement {
        self.port
            .ledger
            .statement(now, self.port.network_hash(address))
    }

    /// Returns the latencies that [`ServerStats`] only summarizes.
    #[must_use]
    pub const fn latencies(&self) -> &Latencies {
        self.rooms.latencies()
    }

    /// Returns whether this server counts toward the majority of the directory and of all its
    /// rooms that have one, and knows of no entry that it lacks. It visits every room.
    #[must_use]
    pub fn has_caught_up(&self) -> bool {
        self.cluster.has_caught_up(GroupId::DIRECTORY)
            && self.rooms.have_caught_up(&self.directory, &self.cluster)
    }

    /// Converts a local time to this server's estimate of session time.
    #[must_use]
    pub const fn session_time(&self, now: Micros) -> Micros {
        self.cluster.session_time(now)
    }

    /// Returns whether this server leads the default room, with a valid lease and a synchronized
    /// clock.
    #[must_use]
    pub fn leads(&self, now: Micros) -> bool {
        self.rooms.leads(GroupId::DEFAULT_ROOM, now, &self.cluster)
    }

    /// Returns whether this server accepts players for the default room: it is not drained, and it
    /// is the leader or can reach the leader.
    #[must_use]
    pub fn serves(&self, now: Micros) -> bool {
        self.rooms.serves(GroupId::DEFAULT_ROOM, now, &self.cluster)
    }

    /// Returns the loaded rooms that have or await a
    /// [supervised](crate::GameServerMode::Supervised) game server.
    pub fn game_server_demands(&mut self, now: Micros) -> Vec<GameServerDemand> {
        let (rooms, _, io) = self.split(now);
        rooms.game_server_demands(&io)
    }

    /// Sets the warnings about certificates and mods that this server's status lists.
    pub fn report_warnings(&mut self, warnings: Vec<String>) {
        self.admin.set_warnings(warnings);
    }

    /// Sets the game servers that this server's status lists.
    pub fn report_game_servers(&mut self, statuses: Vec<GameServerStatus>) {
        self.admin.set_game_servers(statuses);
    }

    /// Makes [`poll_feed`](Self::poll_feed) report a room. Returns the room's group and the state
    /// that the later items follow.
    ///
    /// # Errors
    /// Fails unless this server leads the room. The error may name another server, or ask for a
    /// retry. While it [awaits a quorum](RequestError::awaits_quorum), repeat the call with the
    /// local time of the first one as `asked_at`.
    pub fn watch(
        &mut self,
        now: Micros,
        asked_at: Micros,
        room: &RoomRef,
    ) -> Result<(GroupId, Follower), RequestError> {
        self.cluster.record_time(now);
        let (rooms, _, mut io) = self.split(now);
        let watched = admin::watch(room, asked_at, rooms, &mut io);
        self.process_log(now);
        watched
    }

    /// Keeps a watched room in memory for another moment, even if it has no players.
    pub fn keep_loaded(&mut self, now: Micros, room: GroupId) {
        self.cluster.record_time(now);
        let (rooms, _, mut io) = self.split(now);
        rooms.keep_awake(room, &mut io);
        self.process_log(now);
    }

    /// Sets whether the live data of a watched room is reported too.
    pub fn set_watches_live(&mut self, room: GroupId, wants_live: bool) {
        self.feed.set_watches_live(room, wants_live);
    }

    /// Ends the effect of [`watch`](Self::watch).
    pub fn unwatch(&mut self, room: GroupId) {
        self.feed.unwatch(room);
    }

    /// Returns the next item of a watched room. The items accumulate until they are polled.
    pub fn poll_feed(&mut self) -> Option<FeedEvent> {
        self.feed.poll()
    }

    /// Tells `observer` for whom this server is working, so that the driver can answer with
    /// [`Measurement::Work`]. Without these measurements, only prices limit an address.
    pub const fn observe_tasks(&mut self, observer: TaskObserver) {
        self.port.ledger.observe_tasks(observer);
    }

    /// Requires a valid signed token from every new player.
    pub fn require_tokens(&mut self, verifier: Box<dyn TokenVerifier>) {
        self.port.admission.set_verifier(verifier);
    }

    /// Validates all later spawns in the rooms of a game against exported scene rules.
    pub fn follow_scenes(&mut self, game: &Game, scenes: SceneRules) {
        self.games.set_scenes(game, scenes);
        self.update_rooms(game, |games, room, io| games.apply_scenes(room, io));
    }

    /// Validates the guests' spawns in the default room against the scenes that its hosting game
    /// describes. A description counts from the next proposal on. [Exported
    /// rules](Self::follow_scenes) take precedence.
    pub fn follow_host(&mut self, descriptions: std::sync::mpsc::Receiver<SceneDescription>) {
        let now = self.cluster.last_event_at();
        let (rooms, _, mut io) = self.split(now);
        rooms.with_room(GroupId::DEFAULT_ROOM, &mut io, |room, _| {
            room.follow_host(descriptions)
        });
    }

    /// Returns what a hosting game needs to save the world of the default room.
    pub fn supplement_saves(&mut self) -> Option<crate::SaveSupplement> {
        let now = self.cluster.last_event_at();
        let (rooms, _, mut io) = self.split(now);
        rooms.with_room(GroupId::DEFAULT_ROOM, &mut io, |room, _| {
            room.supplement_saves()
        })
    }

    /// Replaces the rules of a game, for all later proposals in its rooms.
    pub fn set_rules(&mut self, game: &Game, rules: RuleFactory) {
        self.games.set_rules(game, rules);
        self.update_rooms(game, |games, room, io| games.apply_rules(room, io));
    }

    /// Records the wall clock, in microseconds since the Unix epoch. The driver calls this about
    /// once a second, so that a server with a wrong clock can join once the clock is corrected.
    pub fn notice_wall_clock(&mut self, now: Micros, wall: Micros) {
        self.cluster.set_wall_clock(now, wall);
    }

    /// Stops at once and closes all connections.
    pub fn stop(&mut self) {
        self.is_finished = true;
        let (rooms, Handlers { lobby, .. }, mut io) = self.split(self.cluster.last_event_at());
        rooms.for_each(&mut io, |_, io| io.gateway.close_all());
        lobby.close_all(&mut io);
    }

    /// Stops gracefully. The server first transfers the leadership of its rooms, so that their
    /// players learn of the new leaders. It waits at most [`HANDOVER_MAX`] for the transfers, and
    /// longer for deleted data to leave its disk.
    pub fn begin_stop(&mut self, now: Micros) {
        let mut groups = self.rooms.loaded_ids();
        groups.push(GroupId::DIRECTORY);
        groups.retain(|group| self.cluster.consensus_mut().transfer(*group, None).is_ok());
        let is_erasing = self.cluster.consensus().is_erasing();
        if groups.is_empty() && !is_erasing {
            return self.stop();
        }
        self.handover = Some(Handover {
            groups,
            deadline: now
                + if is_erasing {
                    ERASURE_MAX
                } else {
                    HANDOVER_MAX
                },
        });
        self.port.begin_stop();
    }

    fn update_rooms(&mut self, game: &Game, update: impl Fn(&Games, &mut Room, &mut RoomIo<'_>)) {
        let now = self.cluster.last_event_at();
        let (rooms, _, mut io) = self.split(now);
        let games = io.games;
        rooms.for_each(&mut io, |room, io| {
            if io.game() == game {
                update(games, room, io);
            }
        });
        self.process_log(now);
    }

    /// Borrows the parts that handle events, and the parts that they work with.
    const fn split(&mut self, now: Micros) -> (&mut Rooms, Handlers<'_>, ServerIo<'_>) {
        let io = ServerIo {
            now,
            config: &self.config,
            secret: &self.secret,
            games: &self.games,
            directory: &self.directory,
            port: &mut self.port,
            cluster: &mut self.cluster,
            feed: &mut self.feed,
        };
        (
            &mut self.rooms,
            Handlers {
                lobby: &mut self.lobby,
                admin: &mut self.admin,
                router: &mut self.router,
            },
            io,
        )
    }

    /// Records the time of an event. Returns `false` if the server has stopped.
    fn advance_to(&mut self, now: Micros) -> bool {
        if !self.is_finished
            && self
                .handover
                .as_ref()
                .is_some_and(|handover| handover.deadline <= now)
        {
            self.stop();
        }
        self.cluster.record_time(now);
        !self.is_finished
    }

    /// Passes Raft's events to their groups, and lets the affected rooms finish their work. Runs
    /// after every input event.
    fn process_log(&mut self, now: Micros) {
        loop {
            let mut is_lobby_due = false;
            while let Some((group, event)) = self.cluster.poll_event(now) {
                if let RaftEvent::Committed { data, .. } = &event
                    && self.admin.cuts().is_holding(now)
                {
                    let (rooms, Handlers { admin, .. }, io) = self.split(now);
                    admin.cuts().before_commit(group, data, rooms, &io);
                }

                if group == GroupId::DIRECTORY {
                    self.on_directory_log(now, event);
                } else {
                    is_lobby_due |= matches!(event, RaftEvent::MembersChanged(_));
                    let (rooms, _, mut io) = self.split(now);
                    rooms.on_raft_event(group, event, &mut io);
                }
            }
            if self.directory.has_failed() {
                return self.stop();
            }
            if is_lobby_due || self.directory.has_events() {
                self.follow_directory(now);
                continue;
            }
            let (rooms, Handlers { router, .. }, mut io) = self.split(now);
            if router.is_busy(io.cluster) && router.send_next(rooms, &mut io) {
                continue;
            }
            if let Some(group) = io.cluster.consensus_mut().poll_wanted() {
                rooms.open(group, &mut io);
            } else if io.cluster.take_changed() {
                rooms.on_cluster_changed(&mut io);
            } else if !rooms.settle_next(&mut io) {
                break;
            }
        }
        // A server without other rooms has nothing left to do, and its exit alerts the operator.
        if self.rooms.is_damaged(GroupId::DEFAULT_ROOM) && self.directory.state().room_count() == 0
            || self.has_handed_over()
        {
            self.stop();
        }
    }

    /// Tries the requests again that wait for a quorum.
    fn retry_requests(&mut self, now: Micros) {
        for pending in self.admin.take_waiting() {
            let (rooms, Handlers { lobby, admin, .. }, mut io) = self.split(now);
            admin.respond(pending, rooms, lobby, &mut io);
            self.process_log(now);
        }
    }

    fn follow_directory(&mut self, now: Micros) {
        let mut events = self.directory.take_events();
        events.dedup();
        let (rooms, Handlers { lobby, admin, .. }, mut io) = self.split(now);
        for event in events {
            match event {
                DirectoryEvent::Maintenance => {
                    rooms.for_each(&mut io, |_, io| maintenance::tell_all(io))
                }
                DirectoryEvent::Erase => io.cluster.erase_history(None),
                DirectoryEvent::Everything => rooms.reconcile_all(&mut io),
                DirectoryEvent::Room { id, is_recent } => {
                    let opening = if is_recent {
                        Opening::AtOnce
                    } else {
                        Opening::InTurn
                    };
                    rooms.reconcile(id, opening, &mut io);
                }
                DirectoryEvent::Bans => rooms.for_each(&mut io, Room::kick_banned),
                DirectoryEvent::Decided(key, opened) => {
                    lobby.on_decided(key, opened, &mut io);
                    admin.on_decided(key, opened);
                }
            }
        }
        lobby.retry(rooms, &mut io);
    }

    fn on_directory_log(&mut self, now: Micros, event: RaftEvent) {
        let leads = matches!(event, RaftEvent::Leading { .. });
        self.directory.on_raft_event(now, event, &self.cluster);
        if leads {
            let seed = match self.config.accounts {
                Accounts::Keyed => Some(self.secret),
                Accounts::KeyedBy(secret) => Some(Secret::new(secret)),
                Accounts::Unkeyed => None,
            };
            let key = seed.map(|seed| AccountKey(seed.hash("accounts", &[])));
            (self.directory).found(now, key, &mut self.cluster, &self.config);
        }
    }

    fn has_handed_over(&mut self) -> bool {
        let Some(handover) = &mut self.handover else {
            return false;
        };
        let directory = self.cluster.directory();
        handover.groups.retain(|&group| {
            let leader = if group == GroupId::DIRECTORY {
                directory.leader()
            } else {
                self.rooms.leader(group)
            };
            leader.is_none_or(|leader| leader == directory.own_id())
        });
        handover.groups.is_empty() && !self.cluster.consensus().is_erasing()
    }

    fn on_peer_message(&mut self, now: Micros, from: ServerId, bytes: &Bytes) {
        let (rooms, Handlers { router, .. }, mut io) = self.split(now);
        match io.cluster.receive(now, from, bytes) {
            Some(PeerMessage::Room(room, message)) => {
                rooms.on_peer_message(room, from, message, &mut io)
            }
            Some(PeerMessage::Transaction(room, message)) => {
                router.receive(from, room, *message, rooms, &mut io)
            }
            Some(PeerMessage::Directory(change)) => match replica::decode(&change) {
                Ok(change) => _ = directory::append(now, change, io.cluster),
                Err(error) => io.cluster.report_malformed(now, from, error),
            },
            None => {}
        }
    }
}

impl Logic for Server {
    fn handle(&mut self, now: Micros, event: Event) {
        if !self.advance_to(now) {
            return;
        }
        let is_woken = matches!(event, Event::Woken);
        if is_woken {
            self.cluster.tick(now);
            self.directory.tick(now, &mut self.cluster, &self.config);
        }
        let (rooms, Handlers { lobby, .. }, mut io) = self.split(now);
        let room = match &event {
            Event::Frame { connection, .. }
            | Event::Datagram { connection, .. }
            | Event::Closed { connection, .. }
            | Event::Measured(
                Measurement::Bandwidth { connection, .. }
                | Measurement::Path { connection, .. }
                | Measurement::Unsent { connection, .. },
            ) => io.port.room_of(*connection),
            Event::Measured(Measurement::Slept | Measurement::PortClosed { .. }) => return,
            Event::Measured(Measurement::Load { busy_percent }) => {
                io.port.on_load(*busy_percent);
                return io.cluster.set_overloaded(io.port.refuses_players());
            }
            Event::Measured(Measurement::Work { task, time }) => {
                return io.port.ledger.charge_time(now, *task, *time);
            }
            Event::Connected { .. } => None,
            Event::Woken => {
                rooms.tick(&mut io);
                None
            }
        };
        match (room, event) {
            (Some(room), Event::Frame { connection, bytes }) => {
                rooms.on_frame(room, connection, bytes, &mut io)
            }
            (Some(room), Event::Datagram { connection, bytes }) => {
                rooms.on_datagram(room, connection, &bytes, &mut io)
            }
            (Some(room), Event::Closed { connection, reason }) => {
                rooms.with_room(room, &mut io, |room, io| {
                    // A carrier reports a silent player as unreachable.
                    if matches!(reason, CloseReason::TimedOut | CloseReason::Unreachable(_)) {
                        room.on_silent(connection, io);
                    }
                    io.gateway.on_closed(connection, &reason)
                });
            }
            (Some(room), Event::Measured(Measurement::Bandwidth { connection, limit })) => {
                rooms.with_room(room, &mut io, |_, io| {
                    io.gateway.on_bandwidth(now, connection, limit)
                });
            }
            (Some(room), Event::Measured(Measurement::Path { connection, stats })) => {
                rooms.with_room(room, &mut io, |_, io| io.gateway.on_path(connection, stats));
            }
            (Some(room), Event::Measured(Measurement::Unsent { connection, bytes })) => {
                rooms.with_room(room, &mut io, |_, io| {
                    io.gateway.on_unsent(now, connection, bytes)
                });
            }
            (_, event) => lobby.handle(event, rooms, &mut io),
        }
        self.process_log(now);
        if is_woken {
            self.retry_requests(now);
        }
    }

    fn poll_output(&mut self) -> Option<Output> {
        self.port.poll_output()
    }

    fn poll_deadline(&self) -> Option<Micros> {
        let handover = self.handover.as_ref().map(|handover| handover.deadline);
        let deadlines = [
            self.lobby.deadline(),
            self.rooms.deadline(),
            self.directory.deadline(),
            self.cluster.deadline(),
            handover,
        ];
        earliest(deadlines).filter(|_| !self.is_finished)
    }

    fn is_finished(&self) -> bool {
        self.is_finished
    }
}

impl PeerLogic for Server {
    fn handle_peer(&mut self, now: Micros, event: PeerEvent) {
        if !self.advance_to(now) {
            return;
        }
        let (rooms, Handlers { lobby, admin, .. }, mut io) = self.split(now);
        match event {
            PeerEvent::Up { server } => {
                io.cluster.on_peer_up(now, server);
                rooms.for_each(&mut io, |room, io| room.on_peer_up(server, io));
            }
            PeerEvent::Down { server } => {
                io.cluster.on_peer_down(now, server);
                rooms.for_each(&mut io, |room, io| room.on_peer_down(server, io));
            }
            PeerEvent::PortClosed { server } => {
                io.cluster.consensus_mut().peer_port_closed(now, server)
            }
            PeerEvent::Frame { server, bytes }
            | PeerEvent::Bulk { server, bytes }
            | PeerEvent::Datagram { server, bytes } => self.on_peer_message(now, server, &bytes),
            PeerEvent::Request { request, bytes } => {
                let pending = PendingRequest {
                    id: request,
                    bytes,
                    arrived_at: now,
                };
                admin.respond(pending, rooms, lobby, &mut io);
            }
            PeerEvent::Loaded { group, stored } if admin.cuts().is_reading(group) => {
                admin.cuts().on_read(group, stored.ok())
            }
            PeerEvent::Loaded { group, stored } => {
                rooms.on_loaded(group, stored, &mut io);
                lobby.retry(rooms, &mut io);
            }
            PeerEvent::Stored { write } => io.cluster.consensus_mut().stored(now, write),
            PeerEvent::StoreFailed { reason } => io.cluster.on_store_failed(now, reason),
        }
        self.process_log(now);
        self.retry_requests(now);
    }

    fn poll_peer_output(&mut self) -> Option<PeerOutput> {
        self.cluster.poll_output()
    }
}
