//! A loaded room with everything that this server keeps for it.

use std::{collections::VecDeque, sync::Arc};

use synced_consensus::RaftEvent;
use synced_events::FeedItem;
use synced_protocol::{
    game_server::Ticket,
    id::{GroupId, ServerId},
    link::{CloseCode, ConnectionId},
    message::{Game, Hello, Refusal},
    room::{RoomRefusal, RoomRequest},
    time::Micros,
};
use tracing::Span;

use super::{
    io::ServerIo,
    referral::referral,
    upkeep::{Residence, Upkeep},
};
use crate::{
    cluster::{
        Cluster, RoomMessage,
        room_group::{RoomCluster, RoomGroup},
    },
    config::GameServerMode,
    directory::record::{RoomRecord, RoomSettings},
    game_server::GameServerDemand,
    gateway::{Clients, Gateway, event::ClientEvent},
    room::{
        Room, game_server_key,
        io::{Latencies, RoomIo},
    },
    stats::ServerStats,
    timers::earliest,
};

/// How long a new player waits for a room that is starting, before it is sent to another server.
const HOLD_TIME_MAX: Micros = Micros::from_millis(500);
/// The interval at which a room looks for progress that raises no event, such as a renewed lease.
const POLL_INTERVAL: Micros = Micros::from_millis(1);

#[derive(Debug)]
pub(super) struct Replica {
    room: Room,
    clients: Clients,
    group: RoomGroup,
    settings: Option<Arc<RoomSettings>>,
    /// The version whose rules the room has been given.
    game: Game,
    lifecycle: RoomLifecycle,
    /// Adds the room's code to log lines.
    span: Span,
}

/// The state around a room that the room itself does not know of.
#[derive(Debug)]
pub(super) struct RoomLifecycle {
    upkeep: Upkeep,
    /// The hellos that wait until this server can serve the room, each with its deadline.
    held: VecDeque<(ConnectionId, Box<Hello>, Micros)>,
    poll_at: Option<Micros>,
}

impl Replica {
    pub(super) fn new(
        record: &RoomRecord,
        latencies: &mut Latencies,
        io: &mut ServerIo<'_>,
    ) -> Self {
        let code = record.settings.as_ref().map(|settings| settings.info.code);
        let mut replica = Self {
            room: Room::new(&io.config.limits, io.secret.for_room(record.id)),
            clients: Clients::new(),
            group: RoomGroup::new(record.id, code, io.cluster),
            settings: record.settings.clone(),
            game: io.directory.game_of(record, io.config, io.cluster).clone(),
            lifecycle: RoomLifecycle {
                upkeep: Upkeep::new(io.now),
                held: VecDeque::new(),
                poll_at: None,
            },
            span: code.map_or_else(Span::none, |code| tracing::error_span!("room", %code)),
        };
        let consensus = io.cluster.consensus_mut();
        consensus.report_offers(record.id);
        consensus.set_awaited_followers(record.id, Vec::new());
        replica.apply_game(latencies, io);
        replica
    }

    pub(super) const fn clients(&self) -> &Clients {
        &self.clients
    }

    pub(super) const fn room(&self) -> &Room {
        &self.room
    }

    pub(super) const fn group(&self) -> &RoomGroup {
        &self.group
    }

    pub(super) const fn is_active(&self) -> bool {
        self.lifecycle.upkeep.is_active()
    }

    pub(super) fn deadline(&self) -> Option<Micros> {
        earliest([
            self.room.deadline(),
            self.clients.deadline(),
            self.lifecycle.upkeep.deadline(),
            self.lifecycle.poll_at,
        ])
    }

    pub(super) fn serves(&self, now: Micros, cluster: &Cluster) -> bool {
        self.room.serves(now, &self.group, cluster)
    }

    /// Returns `None` unless the room has or awaits a game server that the servers start.
    pub(super) fn game_server_demand(
        &self,
        id: GroupId,
        io: &ServerIo<'_>,
    ) -> Option<GameServerDemand> {
        self.room.world().game_server()?;
        let settings = self.settings.as_deref();
        let game = &self.game;
        (io.config.game_server_mode(game)? == GameServerMode::Supervised).then(|| {
            GameServerDemand {
                ticket: Ticket {
                    room: settings.map(|settings| settings.info.code),
                    key: game_server_key(io.secret.for_room(id)),
                },
                game: game.clone(),
                creator: settings.and_then(|settings| settings.creator),
                leads: self.group.membership().is_leader(),
                is_missing: self.room.misses_game_server(io.now),
            }
        })
    }

    pub(super) fn add_stats(&self, now: Micros, stats: &mut ServerStats) {
        self.room.add_stats(stats);
        stats.served += self
            .clients
            .player_count()
            .saturating_sub(self.room.serves_game_server().into());
        self.clients.add_budget_stats(now, &mut stats.budget);
    }

    /// Runs `action` with the room and the parts of the server that it works with.
    pub(super) fn act<T>(
        &mut self,
        latencies: &mut Latencies,
        io: &mut ServerIo<'_>,
        action: impl FnOnce(&mut Room, &mut RoomLifecycle, &mut RoomIo<'_>) -> T,
    ) -> T {
        let _span = self.span.enter();
        let mut io = RoomIo {
            now: io.now,
            config: io.config,
            settings: self.settings.as_deref(),
            game: &self.game,
            directory: io.directory,
            gateway: &mut Gateway::new(io.port, &mut self.clients),
            cluster: &mut RoomCluster::new(io.cluster, &mut self.group),
            latencies,
            feed: io.feed,
        };
        action(&mut self.room, &mut self.lifecycle, &mut io)
    }

    /// Adopts a change to the room's record.
    pub(super) fn on_record_changed(
        &mut self,
        record: &RoomRecord,
        latencies: &mut Latencies,
        io: &mut ServerIo<'_>,
    ) {
        self.lifecycle.upkeep.check_by(io.now);
        self.settings.clone_from(&record.settings);
        let game = io.directory.game_of(record, io.config, io.cluster);
        if self.game != *game {
            let former = std::mem::replace(&mut self.game, game.clone());
            // After a restart, the former scene rules must not be applied to the updated world.
            io.cluster
                .consensus_mut()
                .persist_commit(GroupId::DIRECTORY);
            self.act(latencies, io, |room, _, io| room.leave_version(&former, io));
            self.apply_game(latencies, io);
        }
    }

    fn apply_game(&mut self, latencies: &mut Latencies, io: &mut ServerIo<'_>) {
        let games = io.games;
        self.act(latencies, io, |room, _, io| {
            games.apply_scenes(room, io);
            games.apply_rules(room, io);
        });
    }

    /// Closes all connections before the replica is dropped. The clients are sent to the room's
    /// other servers, or told that the room is closed.
    pub(super) fn dismiss_clients(&mut self, id: GroupId, io: &mut ServerIo<'_>) {
        let update = io
            .directory
            .state()
            .room(id)
            .map(|record| referral(record, io.cluster));
        let code = self.settings.as_ref().map(|settings| settings.info.code);
        io.feed.push(id, code, || FeedItem::Unloaded {
            is_closed: update.is_none(),
            world_bytes: self.room.world().bytes(),
        });
        let mut gateway = Gateway::new(io.port, &mut self.clients);
        for (connection, _) in gateway.connections().collect::<Vec<_>>() {
            gateway.clear_backlog(connection);
            if let Some(update) = &update {
                gateway.redirect(connection, update.clone());
                gateway.close(connection, CloseCode::ServerStopping);
            } else {
                gateway.refuse(io.now, connection, Refusal::Room(RoomRefusal::Closed), "");
            }
        }
    }
}

impl RoomLifecycle {
    /// Runs the timers that are due. This precedes each event of the room.
    pub(super) fn run_timers(&mut self, room: &mut Room, io: &mut RoomIo<'_>) {
        while let Some(event) = io.gateway.poll_timers(io.now) {
            self.on_client_event(event, room, io);
        }
        room.run_timers(io);
    }

    pub(super) fn on_client_event(
        &mut self,
        event: ClientEvent,
        room: &mut Room,
        io: &mut RoomIo<'_>,
    ) {
        match event {
            ClientEvent::Hello(id, hello) if names_other_room(&hello.room, io) => {
                io.gateway.close(id, CloseCode::Malformed)
            }
            // A player who resumes has standby connections, and is better off trying those.
            ClientEvent::Hello(id, hello) if hello.resume.is_none() && is_starting(room, io) => {
                self.held.retain(|(other, ..)| *other != id);
                self.held.push_back((id, hello, io.now + HOLD_TIME_MAX));
            }
            event => room.on_client_event(event, io),
        }
    }

    pub(super) fn on_raft_event(&mut self, event: RaftEvent, room: &mut Room, io: &mut RoomIo<'_>) {
        if matches!(
            event,
            RaftEvent::Leading { .. } | RaftEvent::Following { .. } | RaftEvent::MembersChanged(_)
        ) {
            self.upkeep.on_group_changed(io.now);
        }
        if !room.has_failed() {
            io.cluster.on_raft_event(&event);
            room.on_raft_event(event, io);
        }
    }

    pub(super) fn on_peer_message(
        &mut self,
        from: ServerId,
        message: RoomMessage<'_>,
        room: &mut Room,
        io: &mut RoomIo<'_>,
    ) {
        if let RoomMessage::Request(game, request) = &message
            && !io.has_rules()
            && request.needs_rules()
            && *game == io.game().id()
        {
            self.upkeep.yield_to(io.now, from);
        }
        match message {
            RoomMessage::Unload => self.upkeep.on_leader_unloaded(io.now),
            message => room.on_peer_message(from, message, io),
        }
    }

    pub(super) fn keep_awake(&mut self, now: Micros) {
        self.upkeep.keep_awake(now);
    }

    /// Handles a change of the cluster's servers, of their availability, or of the clock.
    pub(super) fn on_cluster_changed(&mut self, io: &mut RoomIo<'_>) {
        io.gateway.invalidate_leader();
        self.upkeep.check_by(io.now);
    }

    /// Does the work that follows the room's events, once Raft has reported theirs.
    pub(super) fn settle<'a>(
        &mut self,
        room: &mut Room,
        record: impl FnOnce() -> Option<&'a RoomRecord>,
        others_active: bool,
        io: &mut RoomIo<'_>,
    ) -> Residence {
        while let Some((id, hello, _)) = self
            .held
            .pop_front_if(|(.., until)| *until <= io.now || !is_starting(room, io))
        {
            if io.gateway.state(id).is_some() {
                room.on_client_event(ClientEvent::Hello(id, hello), io);
            }
        }
        room.resume_waiting_work(io);
        room.send_live(io);
        let is_waiting = !self.held.is_empty() || room.is_waiting(io);
        self.poll_at = is_waiting.then(|| {
            self.poll_at
                .filter(|at| io.now < *at)
                .unwrap_or(io.now + POLL_INTERVAL)
        });
        if self.upkeep.is_due(room, io)
            && let Some(record) = record()
        {
            return self.upkeep.check(room, record, others_active, io);
        }
        Residence::Loaded
    }
}

/// Whether a room other than the default room will probably be served here in a moment.
fn is_starting(room: &Room, io: &RoomIo<'_>) -> bool {
    let group = io.cluster.group();
    io.settings.is_some()
        && !group.is_vacating(io.cluster)
        && !room.serves(io.now, group, io.cluster)
}

/// A connection stays with its room, so a later hello on it cannot select another.
fn names_other_room(request: &RoomRequest, io: &RoomIo<'_>) -> bool {
    match (request, io.info()) {
        (RoomRequest::Default, info) => info.is_some(),
        (RoomRequest::Code { code, .. }, info) => info.is_none_or(|info| info.code != *code),
        (_, info) => info.is_none(),
    }
}
