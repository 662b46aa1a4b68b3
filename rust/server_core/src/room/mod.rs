//! A room: one world with its players, rules, log and live values.
//!
//! [`Room`] only connects its components. Each component has private state, takes the other
//! components that it needs as arguments, and returns events.

mod agreement;
mod context;
pub(crate) mod io;
mod kicks;
mod leader;
mod leader_link;
mod live;
pub(crate) mod log;
pub(crate) mod maintenance;
mod messages;
mod player_data;
mod players;
mod proposals;
mod publish;
mod reports;
pub(crate) mod rules;
mod start;
pub(crate) mod tally;
mod touch_check;
mod transactions;
mod views;
mod voice;

use std::sync::Arc;

use bytes::Bytes;
use synced_consensus::RaftEvent;
use synced_events::FeedItem;
use synced_protocol::{
    error::DecodeError,
    hlc::HlcTimestamp,
    id::{ClientSeq, LogIndex, PlayerId, ServerId},
    intent::{LocalPart, Outcome, Record, Rights, TransactionMessage},
    internal_error,
    link::{CloseCode, ConnectionId},
    live::{LiveDatagram, Positions},
    message::{Change, Commit, Game, Leader, LogEntry, NetworkHash, Refusal, ServerMessage},
    messaging::Packets,
    mutation::{Mutation, Rejection, Transaction},
    push::{Ack, ValueCheck, ValuesDatagram},
    replica::{LeaderReply, LeaderRequest, ReplicaError},
    room_part::RoomFault,
    sketch::Occasion,
    time::Micros,
    voice::Speech,
};
use synced_world::{ApplyOutcome, Effect, Player, World};

pub(crate) use self::players::{
    access::check_access,
    resume_tokens::{game_server_key, hash_join_key, is_resume_token},
};
use self::{
    agreement::Agreement,
    context::LeaderContext,
    io::{RoomIo, network_of, report},
    leader::LeaderState,
    leader_link::LeaderLink,
    live::LiveLane,
    log::{
        RoomLog,
        backup_parts::{BackupParts, RestoreProgress},
        receipts::EditReceipt,
        restore,
    },
    messages::MessageRelay,
    players::{PlayerEvent, Players},
    proposals::Proposals,
    publish::{
        audit::{ViewAudits, digest_frame},
        edits::CommitEdits,
        join_snapshot::JoinSnapshots,
        publisher::Publisher,
    },
    reports::ReportDesk,
    rules::{
        ActiveRules, Trigger,
        game_rules::RuleSet,
        scene_rules::{SceneRules, SpawnerPolicies},
    },
    start::Start,
    tally::Tally,
    views::Views,
    voice::VoiceRelay,
};
use crate::{
    bans::BanTarget,
    cluster::{Cluster, RoomMessage, load::Presence, room_group::RoomGroup},
    config::{Limits, SKIPPED_REJECTIONS_MAX},
    gateway::{
        event::{ClientEvent, ConnectionState, Proposal},
        ledger::price,
    },
    secret::Secret,
    stats::ServerStats,
    stored_data::OperatorEdit,
    timers::earliest,
};

/// One replica of a room. Every server applies all commits and sends their results to its own
/// players.
#[derive(Debug)]
pub(crate) struct Room {
    world: World,
    /// The effects of the last commit; kept to reuse the allocation.
    effects: Vec<Effect>,
    players: Players,
    proposals: Proposals,
    link: LeaderLink,
    /// Present while this server is the leader.
    leader: Option<LeaderState>,
    rules: ActiveRules,
    log: RoomLog,
    agreement: Agreement,
    backup: BackupParts,
    /// Whether a snapshot was requested while a backup was being restored.
    is_snapshot_deferred: bool,
    publisher: Publisher,
    views: Views,
    join_snapshots: JoinSnapshots,
    audits: ViewAudits,
    live: LiveLane,
    messages: MessageRelay,
    voice: VoiceRelay,
    reports: ReportDesk,
    tally: Tally,
    /// Whether this replica has stopped applying the log, because it would diverge if it continued.
    has_failed: bool,
}

// Configuration and state.
impl Room {
    pub(crate) fn new(limits: &Limits, secret: Secret) -> Self {
        Self {
            world: World::new(),
            effects: Vec::new(),
            players: Players::new(secret),
            proposals: Proposals::default(),
            link: LeaderLink::default(),
            leader: None,
            rules: ActiveRules::new(secret),
            log: RoomLog::default(),
            agreement: Agreement::new(secret),
            backup: BackupParts::default(),
            is_snapshot_deferred: false,
            publisher: Publisher::new(limits),
            views: Views::default(),
            join_snapshots: JoinSnapshots::new(secret),
            audits: ViewAudits::default(),
            live: LiveLane::new(),
            messages: MessageRelay::default(),
            voice: VoiceRelay::default(),
            reports: ReportDesk::new(secret),
            tally: Tally::default(),
            has_failed: false,
        }
    }

    pub(crate) const fn world(&self) -> &World {
        &self.world
    }

    /// No entry in the world is later than this timestamp.
    pub(crate) const fn stamp(&self) -> HlcTimestamp {
        self.log.stamp()
    }

    /// Whether the game server is connected to this server.
    pub(crate) fn serves_game_server(&self) -> bool {
        self.players.serves_game_server()
    }

    /// Whether this server leads the room, and a game server must be started for it.
    pub(crate) fn misses_game_server(&self, now: Micros) -> bool {
        self.leader
            .as_ref()
            .is_some_and(|leader| leader.misses_game_server(now))
    }

    /// Whether this server leads a data room, and a player with a record in it is playing.
    pub(crate) fn is_watched(&self, now: Micros) -> bool {
        self.leader
            .as_ref()
            .is_some_and(|leader| leader.is_watched(now))
    }

    pub(crate) const fn has_failed(&self) -> bool {
        self.has_failed
    }

    pub(crate) fn serves(&self, now: Micros, group: &RoomGroup, cluster: &Cluster) -> bool {
        self.link.serves(now, group, cluster)
    }

    /// Returns a number that changes with each commit, and with each live value from a local
    /// player.
    pub(crate) const fn activity(&self) -> u64 {
        self.world
            .log_index()
            .0
            .wrapping_add(self.live.blocks_relayed())
    }

    /// Whether the room waits for something that raises no event: a lease, or space in the log.
    pub(crate) fn is_waiting(&self, io: &RoomIo<'_>) -> bool {
        self.log.queued() > 0
            || io.gateway.has_leader_update()
                && io.gateway.connections().len() > io.gateway.player_count()
    }

    /// Frees the memory that only a room with players needs.
    pub(crate) fn release_buffers(&mut self) {
        self.publisher.restart_at(self.world.log_index());
        self.live.release_buffers();
        self.messages = MessageRelay::default();
        self.voice = VoiceRelay::default();
        self.join_snapshots.release_buffers();
    }

    pub(crate) const fn scene_rules(&self) -> Option<&SceneRules> {
        self.rules.scene_rules()
    }

    /// Returns the current players, and the players who left recently.
    pub(crate) fn recent_players(&self) -> impl Iterator<Item = (PlayerId, &Player)> {
        self.players.recent(&self.world)
    }

    pub(crate) fn set_scene_rules(&mut self, scenes: SceneRules, io: &mut RoomIo<'_>) {
        self.rules.set_scene_rules(scenes);
        self.update_world(io);
    }

    /// Removes the rules and the clients of the version that the room has left. The rules of its
    /// new version must be set before the next event.
    pub(crate) fn leave_version(&mut self, former: &Game, io: &mut RoomIo<'_>) {
        self.rules.clear_scene_rules();
        self.set_rules(io.now, RuleSet::new());
        if let Some(leader) = &mut self.leader {
            leader.drop_waiting_players();
        }
        let players = io
            .gateway
            .connections()
            .filter(|(_, state)| state.is_player());
        for (id, _) in players.collect::<Vec<_>>() {
            let (server, client) = (io.game().clone(), former.clone());
            io.gateway.clear_backlog(id);
            self.leave(id, io);
            io.gateway
                .refuse(io.now, id, Refusal::Game { server, client }, "");
        }
        self.handle_released(io);
        // The requests of servers that learned of the new version earlier were dropped.
        self.announce_leadership(&io.cluster.peer_ids(), io);
    }

    pub(crate) fn set_spawner_policies(&mut self, policies: SpawnerPolicies) {
        self.rules.set_spawner_policies(policies);
    }

    pub(crate) fn set_rules(&mut self, now: Micros, rules: RuleSet) {
        self.log.set_speculative(!rules.is_empty());
        self.rules.set_game_rules(now, rules);
    }

    pub(crate) fn add_stats(&self, stats: &mut ServerStats) {
        self.players.add_stats(stats);
        self.proposals.add_stats(stats);
        self.log.add_stats(stats);
        self.agreement.add_stats(stats);
        self.publisher.add_stats(stats);
        self.join_snapshots.add_stats(stats);
        self.live.add_stats(stats);
    }
}

// Timers, and the work that follows each event.
impl Room {
    pub(crate) fn deadline(&self) -> Option<Micros> {
        let is_ticking = self.leader.is_some() && self.world.players().len() > 0;
        earliest([
            self.players.deadline(),
            self.link.deadline(),
            self.leader.as_ref().and_then(LeaderState::deadline),
            self.rules.deadline().filter(|_| is_ticking),
            self.log.deadline(),
            self.agreement.deadline(),
            self.join_snapshots.deadline(),
            self.audits.deadline(),
            self.views.deadline(),
            self.live.deadline(),
            self.live.values_deadline(),
            self.live.trackers_deadline(),
            self.reports.deadline(),
            self.live.history().deadline(),
            self.tally.deadline(&self.world),
        ])
    }

    /// Handles the timeouts that are due. Runs before each event.
    pub(crate) fn run_timers(&mut self, io: &mut RoomIo<'_>) {
        let now = io.now;
        if self
            .leader
            .as_ref()
            .and_then(LeaderState::deadline)
            .is_some_and(|at| at <= now)
        {
            self.as_leader(io, LeaderState::run_timers);
        }
        self.players.expire_waiting(io);
        if self.link.take_timeout(now) {
            self.redirect_unless_serving(io);
        }
        if self.rules.take_tick(now) && self.leader.is_some() && self.world.players().len() > 0 {
            self.as_leader(io, LeaderState::tick_rules);
        }
        self.handle_released(io);
    }

    /// Does the next step of incremental work, such as snapshots. Runs when the deadline has
    /// passed.
    pub(crate) fn tick(&mut self, io: &mut RoomIo<'_>) {
        if self.live.deadline().is_some_and(|at| at <= io.now) {
            self.live.replicate(self.views.changed_at(), io);
            announce_presence(io);
        }

        self.live.tick_trackers(&self.views, io);
        self.log.continue_snapshot(io);
        self.reports.tick(io);
        self.live.history_mut().expire(io.now);
        if let Some(repaired) = self.agreement.tick(&self.world, io) {
            self.send_players_to(None, io);
            self.replace_world(repaired, io.timestamp().max(self.log.stamp()), io);
        }
        self.join_snapshots
            .tick(&self.world, &self.live, &self.views, io);
        self.audits.tick(&self.world, &self.views, io);
        let searched = self.views.search(&self.world, io);
        self.on_published(searched);
        self.live.tick_values(&self.world, &self.views, io);
    }

    /// Sends the datagrams that are due. Runs after each event.
    pub(crate) fn send_live(&mut self, io: &mut RoomIo<'_>) {
        self.live.send(&self.world, &self.views, io);
    }

    /// Continues the work that was waiting for the log. Runs after the log is polled.
    pub(crate) fn resume_waiting_work(&mut self, io: &mut RoomIo<'_>) {
        self.handle_released(io);
        if io.cluster.group().is_diverged() && io.gateway.player_count() > 0 {
            self.send_players_to(None, io);
        }
        self.log.flush_queue(&self.world, io);
        if self.log.reacts_on_append(io) {
            self.as_leader(io, LeaderState::react_to_accepted);
        }
        if self.is_snapshot_deferred && !self.backup.is_incomplete() {
            self.is_snapshot_deferred = false;
            self.log.start_snapshot(&self.world, io);
        }
        if self
            .leader
            .as_ref()
            .is_some_and(LeaderState::has_deferred_requests)
        {
            self.as_leader(io, LeaderState::handle_deferred_requests);
        }
        while let Some(event) = self.players.resume_next_waiting(&self.world, io) {
            self.on_player_event(event, io);
        }
        self.start_join_snapshots(io);
        self.link.update_watchers(io);
        if self.tally.is_due(io.now, &self.world) {
            self.tally.count(
                &self.world,
                &self.live,
                &self.join_snapshots,
                &mut self.publisher,
                io,
            );
        }
        self.handle_released(io);
        if listeners(io) != io.cluster.announced_players() {
            announce_presence(io);
            self.live.wake(io.now);
        }
    }
}

// Clients.
impl Room {
    pub(crate) fn on_client_event(&mut self, event: ClientEvent, io: &mut RoomIo<'_>) {
        self.handle_released(io);
        match event {
            ClientEvent::Proposal(proposal) => self.on_proposal(proposal, io),
            ClientEvent::Hello(id, hello) => {
                if let Some(event) = self
                    .players
                    .on_hello(id, *hello, &self.world, &self.link, io)
                {
                    self.on_player_event(event, io);
                }
            }
            ClientEvent::ListRooms(id, _) => io.gateway.close(id, CloseCode::Malformed),
            ClientEvent::LeaderQuery(id) | ClientEvent::Watch(id, _) => {
                let update = self.link.leader_update(io);
                io.gateway.send_leader_update(id, update);
            }
            ClientEvent::Away(player, is_away) => {
                let request = self.players.set_away(player, is_away);
                self.ask_leader(request, io);
            }
            ClientEvent::Subscribed(id, node) => self.live.on_shown(id, node),
            ClientEvent::Sketch(id, cells) => self.join_snapshots.on_cells(id, &cells, io),
            ClientEvent::Repair(id, occasion) => self.join_snapshots.on_repair(id, occasion, io),
            ClientEvent::Observed(id) => self.views.on_observed(io.now, id),
            ClientEvent::Voice(id, player, settings) => {
                self.live.on_blocked(id, &settings.blocked);
                self.voice.on_settings(id, player, settings)
            }
            ClientEvent::Report(id, player, report) => {
                self.reports
                    .on_report((id, player), &report, &self.world, self.live.history(), io)
            }
            ClientEvent::LateReport(id, report) => {
                self.reports
                    .on_late_report(id, &report, &self.world, self.live.history(), io)
            }
            ClientEvent::Leave(id) => {
                self.leave(id, io);
                io.gateway.close(id, CloseCode::Done);
            }
        }
    }

    pub(crate) fn on_datagram(
        &mut self,
        id: ConnectionId,
        player: PlayerId,
        live: &LiveDatagram<'_>,
        io: &mut RoomIo<'_>,
    ) {
        if self
            .live
            .on_datagram(player, live, &self.world, &self.views, io)
            .is_err()
        {
            io.gateway.close(id, CloseCode::Malformed);
        }
    }

    pub(crate) fn on_values(
        &mut self,
        id: ConnectionId,
        player: PlayerId,
        values: &ValuesDatagram<'_>,
        io: &mut RoomIo<'_>,
    ) {
        if self
            .live
            .on_values(Some((id, player)), values, &self.world, &self.views, io)
            .is_err()
        {
            io.gateway.close(id, CloseCode::Malformed);
        }
    }

    pub(crate) fn on_check(
        &mut self,
        from: ConnectionId,
        player: PlayerId,
        check: &ValueCheck<'_>,
        io: &mut RoomIo<'_>,
    ) {
        self.live.on_check(from, player, check, io);
    }

    pub(crate) fn on_packets(
        &mut self,
        from: Option<ConnectionId>,
        packets: &Packets<'_>,
        io: &mut RoomIo<'_>,
    ) {
        self.messages
            .forward(from, packets, &self.world, &self.players, io);
    }

    pub(crate) fn on_speech(&mut self, id: ConnectionId, speech: &Speech, io: &mut RoomIo<'_>) {
        self.voice.on_speech(
            id,
            speech,
            &self.world,
            &self.views,
            self.live.history_mut(),
            io,
        );
    }

    pub(crate) fn on_ack(&mut self, id: ConnectionId, ack: Ack, io: &mut RoomIo<'_>) {
        self.live.on_ack(id, ack, io);
    }

    /// Stores the positions that a player has reported, and passes them on to the other servers.
    pub(crate) fn on_positions(
        &mut self,
        id: ConnectionId,
        report: &Positions<'_>,
        io: &mut RoomIo<'_>,
    ) {
        io.gateway.charge(io.now, id, price::scan(report.raw.len()));
        match self.live.on_positions(report, &self.world) {
            Ok(()) => io.cluster.relay_copy(report.raw),
            Err(_) => io.gateway.close(id, CloseCode::Malformed),
        }
    }

    /// The player's own server sends the refusal. The leader removes a disconnected player.
    pub(crate) fn kick(&mut self, player: PlayerId, refusal: &Refusal, io: &mut RoomIo<'_>) {
        let Some(id) = self.players.connection_of(player) else {
            return self.as_leader(io, |leader, context| {
                leader.remove_if_disconnected(player, context)
            });
        };
        tracing::info!(connection = id.0, player = player.0, "player kicked");
        io.gateway.clear_backlog(id);
        self.leave(id, io);
        io.gateway.refuse(io.now, id, refusal.clone(), "");
    }

    /// Removes the players whom the directory bans.
    pub(crate) fn kick_banned(&mut self, io: &mut RoomIo<'_>) {
        for player in self.world.players().map(|(id, _)| id).collect::<Vec<_>>() {
            self.kick_if_banned(player, io);
        }
    }

    fn kick_if_banned(&mut self, player: PlayerId, io: &mut RoomIo<'_>) {
        let Some(known) = self.world.player(player).filter(|known| !known.hosts()) else {
            return;
        };
        // A player can resume from another network than that of its join.
        let connection = self.players.connection_of(player);
        let network = connection.map(|id| BanTarget::Network(io.gateway.network(id)));
        let (bans, now) = (io.directory.state().bans(), io.cluster.session_time(io.now));
        if let Some(ban) = bans.find_any(now, BanTarget::all_of(known).chain(network)) {
            self.kick(player, &ban.refusal(now), io);
        } else if let Some(refusal) = kicks::refusal(&known.marks(), &self.world, io) {
            self.kick(player, &refusal, io);
        }
    }

    /// Redirects all of this server's players to `server`, or else to any other server.
    pub(crate) fn send_players_to(&mut self, server: Option<ServerId>, io: &mut RoomIo<'_>) {
        self.join_snapshots.cancel();
        let players = io
            .gateway
            .connections()
            .filter(|(_, state)| state.is_player());
        for (id, _) in players.collect::<Vec<_>>() {
            if server.is_some() {
                let update = Leader {
                    go_to: server,
                    ..self.link.leader_update(io)
                };
                io.gateway.redirect_player(io.now, id, update);
            } else {
                self.link.redirect_player(id, io);
            }
        }
        self.handle_released(io);
    }

    fn redirect_unless_serving(&mut self, io: &mut RoomIo<'_>) {
        if self.leader.is_none() && !self.serves(io.now, io.cluster.group(), io.cluster) {
            self.send_players_to(None, io);
        }
    }

    fn leave(&mut self, id: ConnectionId, io: &mut RoomIo<'_>) {
        if let Some(event) = io
            .gateway
            .state(id)
            .and_then(|state| self.players.leave(id, state))
        {
            self.on_player_event(event, io);
        }
    }

    /// Starts the grace period of the players whose connections were closed or released.
    fn handle_released(&mut self, io: &mut RoomIo<'_>) {
        while let Some((id, state)) = io.gateway.poll_released() {
            self.views.close(id);
            self.join_snapshots.remove(id);
            self.live.on_released(id);
            self.voice.on_released(id);
            if let Some(event) = self.players.release(io.now, id, state) {
                self.on_player_event(event, io);
            }
        }
    }

    fn on_player_event(&mut self, event: PlayerEvent, io: &mut RoomIo<'_>) {
        match event {
            PlayerEvent::Request(request) => self.ask_leader(request, io),
            PlayerEvent::Attached {
                connection,
                player,
                token_used,
                cursor,
            } => {
                let decided = self.world.player(player).map(Player::last_seq);
                self.proposals.open(player, decided.unwrap_or_default());
                self.ask_leader(LeaderRequest::Attached { player, token_used }, io);
                self.catch_up(connection, player, cursor, io);
                // A ban may have been applied while the join was being committed.
                self.kick_if_banned(player, io);
            }
            PlayerEvent::Detached(player) => {
                self.proposals.close(player);
                self.hand_over_live_values(player, io);
                let ago = Micros::ZERO;
                self.ask_leader(LeaderRequest::Detached { player, ago }, io);
            }
            PlayerEvent::Leaving(player) => {
                self.hand_over_live_values(player, io);
                self.ask_leader(self.players.leave_request(player), io);
            }
        }
    }

    /// Sends a client the commits after its cursor, or queues it for the next snapshot.
    fn catch_up(
        &mut self,
        id: ConnectionId,
        player: PlayerId,
        cursor: LogIndex,
        io: &mut RoomIo<'_>,
    ) {
        let missed = self.publisher.missed_frames(player, cursor, &self.world);
        // A snapshot needs less memory than frames that wait.
        let fits = |frames: &Vec<Bytes>| {
            let bytes = frames.iter().map(Bytes::len).sum();
            io.gateway
                .charge(io.now, id, price::part(frames.len(), bytes));
            io.gateway.reserve_queue(io.now, id, bytes).is_ok()
        };
        let Some(mut missed) = missed.filter(fits) else {
            io.gateway.set_state(id, ConnectionState::Joining(player));
            return self.join_snapshots.add(id);
        };
        if self
            .players
            .welcome(id, player, Start::Resume, &self.world, io)
        {
            self.views.open(id, player, Start::Resume, &self.world, io);
            let mut visited = 0;
            // The player may come from a replica that gave it a wrong world.
            if (self.views.has_ranges() || self.agreement.has_seen_mismatch())
                && let Some(digest) = self.views.digest(id, &self.world, &mut visited)
            {
                missed.extend(digest_frame(digest, Occasion::Resume));
            }
            io.gateway.charge(io.now, id, price::scan(visited));
            io.gateway.send_paced(io.now, id, missed);
            self.send_outcome(player, io);
        }
    }

    fn start_join_snapshots(&mut self, io: &mut RoomIo<'_>) {
        while let Some(mut receivers) = self.join_snapshots.take_waiting(self.views.is_open()) {
            let mut players = Vec::new();
            receivers.retain(|&id| match io.gateway.state(id) {
                Some(ConnectionState::Joining(player))
                    if self
                        .players
                        .welcome(id, player, Start::Snapshot, &self.world, io) =>
                {
                    self.views
                        .open(id, player, Start::Snapshot, &self.world, io);
                    players.push(player);
                    true
                }
                _ => false,
            });
            self.join_snapshots
                .start(receivers, &self.world, &self.live, &self.views, io);
            for player in players {
                self.send_outcome(player, io);
            }
        }
    }

    /// Tells the live lane which nodes have entered views. Stops the replica if an update
    /// could not be encoded.
    fn on_published(&mut self, result: Result<(), DecodeError>) {
        for (connection, node) in self.views.take_shown() {
            self.live.on_shown(connection, node);
        }
        if let Err(error) = result {
            internal_error!("cannot encode an update: {error}");
            self.has_failed = true;
        }
    }

    fn on_proposal(&mut self, mut proposal: Proposal, io: &mut RoomIo<'_>) {
        let player = proposal.player;
        if self.proposals.is_flooding(player) {
            return io.gateway.close(proposal.connection, CloseCode::Flooding);
        }
        touch_check::apply(&mut proposal, &self.world, &self.live, io);
        let confirmed_token = self.players.confirm_token(player);
        match self.proposals.receive(proposal) {
            Some(forwarded) => self.ask_leader(LeaderRequest::Propose(forwarded), io),
            None => self.send_early_rejections(player, io),
        }
        if let Some(token_used) = confirmed_token {
            self.ask_leader(LeaderRequest::Attached { player, token_used }, io);
        }
    }

    /// Sends the rejections that have no log entry, once all earlier proposals are decided.
    fn send_early_rejections(&mut self, player: PlayerId, io: &mut RoomIo<'_>) {
        while let Some((seq, reason)) = self.proposals.pop_rejected(player) {
            self.send_rejection(player, seq, reason, io);
        }
    }

    fn send_rejection(
        &mut self,
        player: PlayerId,
        seq: ClientSeq,
        reason: Rejection,
        io: &mut RoomIo<'_>,
    ) -> Option<Bytes> {
        let (connection, log_index) = (self.players.connection_of(player), self.world.log_index());
        if let (Some(id), Rejection::Exhausted(resource)) = (connection, reason) {
            io.gateway.log_exhausted(io.now, id, resource);
        }
        self.publisher
            .reject(connection, seq, log_index, reason, io.gateway)
    }
}

// The leader and the other servers.
impl Room {
    pub(crate) fn on_peer_up(&mut self, server: ServerId, io: &mut RoomIo<'_>) {
        if io.cluster.membership().contains(server) {
            self.live.add_peer(server);
            self.greet(server, io);
            self.agreement.on_peer_up(server, &self.world, io);
        }
    }

    pub(crate) fn on_peer_down(&mut self, server: ServerId, io: &mut RoomIo<'_>) {
        self.live.remove_peer(server);
        self.agreement.on_peer_down(server, io);
        io.cluster.set_presence(server, Presence::default());
        self.link.on_peer_down(server);
        self.update_link(io);
        self.as_leader(io, |leader, context| leader.on_server_lost(server, context));
    }

    pub(crate) fn on_peer_message(
        &mut self,
        from: ServerId,
        message: RoomMessage<'_>,
        io: &mut RoomIo<'_>,
    ) {
        let result = match message {
            // A player who joined now would get an id that the restored world may use.
            RoomMessage::Request(_, LeaderRequest::Join { .. }) if self.is_restoring(io.now) => {
                return;
            }
            // The sender repeats the request when a leader with these rules announces itself.
            RoomMessage::Request(game, request)
                if request.needs_rules() && !(game == io.game().id() && io.has_rules()) =>
            {
                return;
            }
            RoomMessage::Request(_, request) => {
                return self.as_leader(io, |leader, context| leader.handle(from, request, context));
            }
            RoomMessage::Reply(reply) => return self.on_leader_reply(from, reply, io),
            RoomMessage::Presence(presence) => return io.cluster.set_presence(from, presence),
            RoomMessage::Opened => {
                self.live.add_peer(from);
                return self.greet(from, io);
            }
            RoomMessage::Unload => return,
            RoomMessage::Messages(packets) => return self.on_packets(None, &packets, io),
            RoomMessage::Agreement(message, bytes) => {
                return self
                    .agreement
                    .on_message(from, *message, bytes, &self.world, io);
            }
            RoomMessage::Speech(relayed) => self.voice.on_relayed(
                &relayed,
                &self.world,
                &self.views,
                self.live.history_mut(),
                io,
            ),
            RoomMessage::Demand(demand) => self.live.on_demand(io.now, &demand),
            RoomMessage::Positions(report) => self.live.on_positions(&report, &self.world),
            RoomMessage::Values(values) => {
                self.live
                    .on_values(None, &values, &self.world, &self.views, io)
            }
            RoomMessage::LiveValues(values) => self.live.store_replicated(values, io),
            RoomMessage::Relayed { player, hlc, live } => {
                self.live
                    .on_relayed(player, hlc, &live, &self.world, &self.views, io)
            }
        };
        if let Err(error) = result {
            io.cluster
                .report_malformed(io.now, from, ReplicaError::Broken(error));
        }
    }

    /// Appends transactions of the operator, if this server is the leader.
    pub(crate) fn append_as_server(
        &mut self,
        transactions: impl IntoIterator<Item = Transaction>,
        io: &mut RoomIo<'_>,
    ) {
        self.as_leader(io, |leader, context| {
            leader.append_as_server(transactions, context)
        });
    }

    /// Submits an operator's edit, if this server is the leader. The caller repeats this until the
    /// edit has a [receipt](Self::edit_receipt).
    pub(crate) fn submit_edit(&mut self, key: ClientSeq, edit: OperatorEdit, io: &mut RoomIo<'_>) {
        if !self.is_restoring(io.now) {
            self.as_leader(io, |leader, context| leader.submit_edit(key, edit, context));
        }
    }

    pub(crate) fn edit_receipt(&mut self, key: ClientSeq) -> Option<EditReceipt> {
        self.log.receipts().get(key)
    }

    /// On the leader, updates a saved world to the scene rules. Must run before any request is
    /// handled, so that joining players see the result.
    fn update_world(&mut self, io: &mut RoomIo<'_>) {
        if self.leader.is_some() {
            let transactions = self.rules.update_world(self.log.latest_world(&self.world));
            self.append_as_server(transactions, io);
        }
    }

    /// Sends a request to the leader, which may be this server. If there is no leader, the request
    /// is dropped, and [`Self::repeat_requests`] resends it later.
    fn ask_leader(&mut self, request: LeaderRequest, io: &mut RoomIo<'_>) {
        if matches!(request, LeaderRequest::Join { .. }) && self.is_restoring(io.now) {
            return;
        }
        if self.leader.is_some() {
            let from = io.cluster.membership().own_id();
            self.as_leader(io, |leader, context| leader.handle(from, request, context));
        } else if let Some(leader) = self.link.leader() {
            let request = (io.game().id(), request);
            io.cluster.send_request(io.now, leader, &request);
        }
    }

    /// Resends all undecided requests to a new leader.
    fn repeat_requests(&mut self, io: &mut RoomIo<'_>) {
        let proposals = self
            .proposals
            .resubmit()
            .into_iter()
            .map(LeaderRequest::Propose);
        for request in proposals.chain(self.players.pending_requests(io.now)) {
            self.ask_leader(request, io);
        }
    }

    /// Sends the leader a player's latest live values. Must be called before the leader is told
    /// that the player is gone.
    fn hand_over_live_values(&self, player: PlayerId, io: &mut RoomIo<'_>) {
        if self.leader.is_none()
            && let Some(leader) = self.link.leader()
        {
            for values in self.live.streamed_by(player, &self.world) {
                io.cluster.hand_over_live_values(io.now, leader, &values);
            }
        }
    }

    /// Runs `action` if this server is the leader, and then handles the replies addressed to this
    /// server.
    fn as_leader(
        &mut self,
        io: &mut RoomIo<'_>,
        action: impl FnOnce(&mut LeaderState, &mut LeaderContext<'_, '_>),
    ) {
        let Self {
            leader: Some(leader),
            world,
            rules,
            log,
            live,
            ..
        } = self
        else {
            return;
        };
        action(
            leader,
            &mut LeaderContext {
                world,
                rules,
                log,
                live,
                io,
            },
        );
        while let Some((network, count)) = self.rules.poll_instructions() {
            io.gateway
                .ledger()
                .charge(io.now, network, price::instructions(count));
        }
        while let Some(reply) = self.leader.as_mut().and_then(LeaderState::poll_local_reply) {
            self.on_leader_reply(io.cluster.membership().own_id(), reply, io);
        }
    }

    fn on_leader_reply(&mut self, from: ServerId, reply: LeaderReply, io: &mut RoomIo<'_>) {
        match reply {
            LeaderReply::Ready { term } => {
                self.link.on_ready(from, term);
                self.update_link(io);
            }
            LeaderReply::Full {
                key_hash,
                for_network,
            } => self.players.refuse_join(key_hash, for_network, io),
            // Ignore a refusal from a former leader: the proposal was resubmitted to the new
            // leader.
            LeaderReply::Refused { .. } if io.cluster.membership().leader() != Some(from) => {}
            LeaderReply::Refused {
                player,
                seq,
                reason,
            } => {
                self.proposals.on_refused(player, seq, reason);
                self.send_early_rejections(player, io);
            }
            LeaderReply::Decided { player, seq } => self.send_decided(player, seq, io),
            LeaderReply::Moved { player } => {
                if let Some(id) = self.players.connection_of(player) {
                    self.link.redirect_player(id, io);
                }
            }
        }
    }

    /// Sends a replica what it has missed while it was not connected or not loaded.
    fn greet(&mut self, server: ServerId, io: &mut RoomIo<'_>) {
        self.announce_leadership(&[server], io);
        if io.cluster.announced_players() > 0 {
            io.cluster.announce_to(io.now, server);
        }
        self.live.wake(io.now);
    }

    /// If this server is the leader, asks `servers` to send their requests.
    fn announce_leadership(&self, servers: &[ServerId], io: &mut RoomIo<'_>) {
        if self.leader.is_some() {
            let term = io.cluster.membership().term();
            for &server in servers {
                io.cluster
                    .send_reply(io.now, server, LeaderReply::Ready { term });
            }
        }
    }

    fn update_link(&mut self, io: &mut RoomIo<'_>) {
        if self.link.update(io.now, io.cluster) {
            io.gateway.invalidate_leader();
            self.repeat_requests(io);
        }
    }
}

// The log.
impl Room {
    pub(crate) fn on_raft_event(&mut self, event: RaftEvent, io: &mut RoomIo<'_>) {
        match event {
            RaftEvent::Committed { index, data, .. } => match self.log.decode(index, &data) {
                Ok(Some(commit)) => {
                    report(io, || FeedItem::Entry(index, data));
                    self.on_committed(commit, io);
                }
                Ok(None) => {}
                Err(error) => {
                    tracing::error!(
                        "log entry {index} needs a newer version of this program: {error}; \
                         update the server"
                    );
                    self.has_failed = true;
                }
            },
            RaftEvent::Leading { .. } => {
                report(io, || FeedItem::Leads(true));
                self.start_leading(io);
            }
            RaftEvent::Following { leader, .. } => {
                report(io, || FeedItem::Leads(false));
                if let Some(leader) = leader
                    && io.settings.is_some()
                    && self.link.should_ask()
                {
                    io.cluster.send_opened(io.now, leader);
                }
                if self.leader.take().is_some() {
                    self.log.forget_uncommitted();
                }
                self.update_link(io);
                self.redirect_unless_serving(io);
            }
            RaftEvent::MembersChanged(_) => self.on_members_changed(io),
            RaftEvent::Restored { parts, .. } => self.restore(&parts, io),
            RaftEvent::SnapshotOffered { from, index, bytes } => {
                self.agreement.on_offer(from, index, bytes, &self.world, io)
            }
            RaftEvent::SnapshotWanted => {
                self.log.abandon_snapshot();
                self.is_snapshot_deferred = self.backup.is_incomplete();
                if !self.is_snapshot_deferred {
                    self.log.start_snapshot(&self.world, io);
                }
            }
        }
        self.handle_released(io);
    }

    fn start_leading(&mut self, io: &mut RoomIo<'_>) {
        self.log.forget_uncommitted();
        self.leader = Some(LeaderState::new(
            &self.world,
            io.now,
            io.config.resume_grace,
        ));
        if self.world.intents().has_locks() {
            self.log.speculate(&self.world, io);
        }
        self.rules.begin_term();
        self.update_world(io);
        self.repeat_requests(io);
        self.live.retain_existing(&self.world);
        self.on_members_changed(io);
    }

    fn on_members_changed(&mut self, io: &mut RoomIo<'_>) {
        let peers = io.cluster.peer_ids();
        self.live.set_peers(&peers);
        self.agreement.on_members_changed(io);
        for server in peers {
            self.greet(server, io);
        }
        self.update_link(io);
    }

    /// Replaces the world with a snapshot. The players must reconnect, because this server does not
    /// have the commits that they missed.
    fn restore(&mut self, parts: &[Bytes], io: &mut RoomIo<'_>) {
        let (world, hlc) = match restore::decode_snapshot(parts) {
            Ok(snapshot) => snapshot,
            Err(error) => {
                tracing::error!("cannot restore the world from a snapshot: {error}");
                self.has_failed = true;
                return;
            }
        };
        io.cluster.adopt_stamp(hlc);
        self.agreement.on_restored(io);
        self.backup.abandon();
        self.send_players_to(None, io);
        self.replace_world(world, hlc, io);
    }

    fn replace_world(&mut self, world: World, time: HlcTimestamp, io: &mut RoomIo<'_>) {
        report(io, || FeedItem::World(Arc::new(world.clone()), time));
        self.world = world;
        self.log.restart_at(self.world.log_index(), time);
        self.publisher.restart_at(self.world.log_index());
        self.views = Views::new(&self.world);
        self.players.reset(&self.world);
        self.proposals.close_all();
        self.live.retain_existing(&self.world);
    }

    /// Whether this leader is appending the parts of a backup.
    pub(crate) fn is_restoring(&self, now: Micros) -> bool {
        matches!(self.restore_progress(now), RestoreProgress::Appended { .. })
    }

    pub(crate) const fn backup_parts(&self) -> &BackupParts {
        &self.backup
    }

    pub(crate) fn restore_progress(&self, now: Micros) -> RestoreProgress {
        self.backup.progress(now)
    }

    /// Appends a part of a backup. Only the leader may call this.
    pub(crate) fn append_backup_part(
        &mut self,
        number: u32,
        part: Vec<u8>,
        is_last: bool,
        io: &mut RoomIo<'_>,
    ) {
        self.backup.on_appended(io.now, number);
        self.log.append(
            Change::Restore {
                number,
                part,
                is_last,
            },
            &self.world,
            io,
        );
    }

    fn on_backup_part(&mut self, number: u32, part: Vec<u8>, is_last: bool, io: &mut RoomIo<'_>) {
        match self.backup.on_committed(number, part, is_last, &self.world) {
            Some(Ok(world)) => {
                tracing::info!("the world was restored from a backup");
                self.live = LiveLane::new();
                self.live.set_peers(&io.cluster.peer_ids());
                self.replace_world(world, io.timestamp(), io);
                if self.leader.is_some() {
                    self.start_leading(io);
                }
            }
            Some(Err(error)) => tracing::error!("cannot restore the world from a backup: {error}"),
            None => {}
        }
    }

    fn on_committed(&mut self, commit: Commit, io: &mut RoomIo<'_>) {
        let hlc = commit.entry.hlc;
        io.cluster.adopt_stamp(hlc);
        self.agreement.before_commit(hlc, &self.world, io);
        let proposal = match commit.entry.change {
            Change::Transaction { player, seq, .. } => Some((player, seq)),
            Change::BetweenRooms(ref record) => record.proposal(),
            _ => None,
        };
        if let Some((player, seq)) = proposal {
            self.reject_skipped(player, seq, io);
        }
        if !matches!(commit.entry.change, Change::Restore { .. }) {
            self.backup.abandon();
        }
        self.effects.clear();
        let (bill, effort) = (
            self.bill(&commit.entry.change, proposal, io),
            self.world.effort(),
        );
        let unlocked = player_data::unlocked_by(&commit.entry.change, &self.world, io);
        match commit.entry.change {
            Change::BetweenRooms(record) => self.apply_record(commit.log_index, hlc, &record, io),
            _ => self.apply(commit, proposal, io),
        }
        if let Some((network, work)) = bill {
            let work = work + price::effort(effort, self.world.effort());
            io.gateway.ledger().charge(io.now, network, work);
        }
        if let Some((player, _)) = proposal {
            self.send_early_rejections(player, io);
        }
        for node in player_data::with_changed(unlocked, &self.effects, io) {
            self.as_leader(io, |leader, context| leader.on_player_data(node, context));
        }
        self.log.on_applied(hlc, io);
    }

    /// Returns who pays for applying a change, and the part of the price that is known in advance.
    fn bill(
        &self,
        change: &Change,
        proposal: Option<(PlayerId, ClientSeq)>,
        io: &RoomIo<'_>,
    ) -> Option<(NetworkHash, usize)> {
        let scan = || price::scan(self.world.amount().nodes);
        let (player, work) = match *change {
            Change::PlayerLeft { player } => (player, scan()),
            Change::PlayerReturned { ref player, .. } => (player.player, 4 * scan()),
            Change::HostChanged { .. } => (self.world.host(), scan()),
            Change::Transaction {
                player,
                ref transaction,
                ..
            } if matches!(
                transaction.steps[..],
                [Mutation::SetWhereabouts(_) | Mutation::EndRound(_)]
            ) =>
            {
                let reports = self
                    .world
                    .players()
                    .filter_map(|(_, known)| known.whereabouts());
                (
                    player,
                    scan() + price::scan(reports.map(|report| 1 + 4 * report.scenes.len()).sum()),
                )
            }
            _ => (proposal?.0, 0),
        };
        // Any other replica may be catching up with what the player did over a long time.
        let is_current = self.leader.is_some() || self.players.connection_of(player).is_some();
        is_current.then(|| {
            (
                network_of(&self.world, player),
                work + price::delivery(io.gateway.player_count()),
            )
        })
    }

    fn apply(
        &mut self,
        commit: Commit,
        proposal: Option<(PlayerId, ClientSeq)>,
        io: &mut RoomIo<'_>,
    ) {
        let edits = CommitEdits::find(&commit.entry, &self.world);
        match (
            self.world
                .apply(commit.log_index, &commit.entry, &mut self.effects),
            proposal,
        ) {
            (Ok(ApplyOutcome::Applied), Some((PlayerId::SERVER, key @ ClientSeq(1..)))) => {
                self.log
                    .receipts()
                    .set(key, EditReceipt::Applied(commit.log_index));
                self.on_applied(commit, edits, io);
            }
            (Err(reason), Some((PlayerId::SERVER, key @ ClientSeq(1..)))) => {
                self.log.receipts().set(key, EditReceipt::Rejected(reason));
            }
            (Ok(ApplyOutcome::Applied), _) => self.on_applied(commit, edits, io),
            (Ok(ApplyOutcome::Duplicate), _) => self.log.count_duplicate(),
            (Err(reason), Some((PlayerId::SERVER, _))) => {
                tracing::warn!("a change by the game's rules was rejected: {reason}");
            }
            (Err(reason), Some((player, seq))) => {
                if let Some(frame) = self.send_rejection(player, seq, reason, io) {
                    self.publisher
                        .keep_rejection(self.world.log_index(), player, frame);
                }
            }
            (Err(reason), None) => internal_error!("cannot apply a log entry: {reason}"),
        }
    }

    /// Sends rejections for a player's proposals before `seq` that are not in the log. Those
    /// proposals exceeded a limit, possibly on another server.
    fn reject_skipped(&mut self, player: PlayerId, seq: ClientSeq, io: &mut RoomIo<'_>) {
        let Some(first) = self
            .world
            .player(player)
            .map(|known| known.last_seq().next())
        else {
            return;
        };
        if first < seq {
            self.publisher.keep_skipped(
                self.world.log_index(),
                player,
                first,
                ClientSeq(seq.0 - 1),
            );
        }
        let expected = self.proposals.next_expected(player).unwrap_or(seq);
        while first <= seq
            && let Some((skipped, reason)) = self.proposals.pop_skipped(player, seq)
        {
            self.send_rejection(player, skipped, reason, io);
        }
        // A player who has just resumed is still resending these, and they will count as
        // duplicates.
        let oldest = seq.0.saturating_sub(SKIPPED_REJECTIONS_MAX);
        for skipped in first.max(expected).0.max(oldest)..seq.0 {
            self.send_rejection(player, ClientSeq(skipped), Rejection::TooMany, io);
        }
    }

    /// Lets the rules react to the entry that was applied last, whose timestamp is `hlc`.
    fn react(
        &mut self,
        author: &Rights,
        transaction: &Transaction,
        hlc: HlcTimestamp,
        io: &mut RoomIo<'_>,
    ) {
        if author.player != PlayerId::SERVER && self.rules.has_game_rules() {
            let trigger = Trigger::Commit(self.world.log_index(), hlc);
            self.as_leader(io, |leader, context| {
                leader.react(author, transaction, trigger, context)
            });
        }
    }

    /// Sends the players the results of the commit that was applied last.
    fn publish(&mut self, commit: Commit, edits: CommitEdits, io: &mut RoomIo<'_>) {
        self.live
            .on_commit(&commit.entry, &self.effects, &self.world, io);
        let mut update = self.world.results(commit.entry, &self.effects);
        let edited_bytes = edits.shorten(&mut update);
        let results = self.views.select(update, &self.effects, &self.world, io);
        let published = self
            .publisher
            .publish(commit.log_index, results, &mut self.views, io);
        self.publisher.count_edited(edited_bytes);
        self.audits.on_commit(io.now, io.gateway.player_count() > 0);
        self.on_published(published);
    }

    /// Updates all components after a commit has changed the world, and publishes the commit.
    fn on_applied(&mut self, mut commit: Commit, edits: CommitEdits, io: &mut RoomIo<'_>) {
        self.log.count_commit();
        let mut joined = None;
        let kicked = kicks::on_applied(&commit.entry, &self.world, self.live.history_mut(), io);
        match &mut commit.entry.change {
            Change::Transaction { .. } if self.log.reacts_on_append(io) => {}
            Change::Transaction {
                player,
                transaction,
                ..
            } => self.react(
                &Rights {
                    player: *player,
                    ..Rights::default()
                },
                transaction,
                commit.entry.hlc,
                io,
            ),

            Change::PlayerJoined {
                player, key_hash, ..
            }
            | Change::PlayerReturned {
                player, key_hash, ..
            } => {
                self.publisher.on_joined(player.player, commit.log_index);
                joined = Some((player.player, *key_hash));
            }
            Change::PlayerLeft { player } => {
                self.proposals.close(*player);
                self.publisher.on_left(*player);
                self.live.history_mut().on_left(io.now, *player);
                // The player may have reconnected just as its grace period ended.
                if let Some(id) = self.players.on_left(*player, io) {
                    self.link.redirect_player(id, io);
                }
            }
            Change::TokenUsed { player, number } => {
                return self.players.on_token_used(*player, *number);
            }
            Change::Restore {
                number,
                part,
                is_last,
            } => return self.on_backup_part(*number, std::mem::take(part), *is_last, io),
            Change::FinalValues { .. }
            | Change::HostChanged { .. }
            | Change::AuthorityChanged { .. }
            | Change::BetweenRooms(_) => {}
        }
        self.publish(commit, edits, io);
        if let Some((player, refusal)) = kicked {
            if let Some(id) = self.players.connection_of(player) {
                self.leave(id, io);
                io.gateway.expel(io.now, id, player, refusal);
            }
            // A player could otherwise escape to a server that has already applied this entry.
            self.as_leader(io, |leader, context| leader.kick(player, context));
        }
        if let Some((player, key_hash)) = joined
            && let Some(event) = self
                .players
                .on_joined(player, key_hash, &self.world, io.gateway)
        {
            self.on_player_event(event, io);
        }
    }
}

// Transactions between rooms.
impl Room {
    pub(crate) fn on_transaction_message(
        &mut self,
        message: TransactionMessage,
        io: &mut RoomIo<'_>,
    ) {
        if !self.is_restoring(io.now) {
            self.as_leader(io, |leader, context| {
                leader.on_transaction_message(message, context)
            });
        }
    }

    /// Prepares the room for closing. Returns the end of the seal, in session time, once no other
    /// room depends on this one. Until then, the leader must repeat the call.
    pub(crate) fn seal(&mut self, io: &mut RoomIo<'_>) -> Option<Micros> {
        let mut until = None;
        self.as_leader(io, |leader, context| until = leader.seal(context));
        until
    }

    fn apply_record(
        &mut self,
        log_index: LogIndex,
        hlc: HlcTimestamp,
        record: &Record,
        io: &mut RoomIo<'_>,
    ) {
        let proposer = match record {
            Record::Resolve { id, .. } => self
                .world
                .intents()
                .get(*id)
                .map(|intent| intent.part.rights.player),
            record => record.proposal().map(|(player, _)| player),
        };
        match self
            .world
            .apply_record(log_index, hlc, record, &mut self.effects)
        {
            Ok(Some(LocalPart {
                rights,
                transaction,
            })) => {
                self.log.count_commit();
                self.react(&rights, &transaction, hlc, io);
                let change = Change::Transaction {
                    player: rights.player,
                    seq: ClientSeq(0),
                    transaction,
                };
                self.publish(
                    Commit {
                        log_index,
                        entry: LogEntry { hlc, change },
                    },
                    CommitEdits::default(),
                    io,
                );
            }
            Ok(None) => {}
            Err(reason) => internal_error!(
                "cannot apply this room's part of a committed transaction: {reason}"
            ),
        }
        self.as_leader(io, |leader, context| leader.on_record(record, context));
        self.update_world(io);
        if let Some(player) = proposer
            && let Some((_, Some(outcome))) = self.world.intents().last_of(player)
        {
            if self.leader.is_some() {
                if let (PlayerId::SERVER, Outcome::Aborted(abort)) = (player, outcome)
                    && abort.reason != Rejection::Room(RoomFault::Conflict)
                {
                    tracing::warn!(
                        "a change by the game's rules was rejected: {}",
                        abort.reason
                    );
                }
                self.log
                    .count_outcome(matches!(outcome, Outcome::Committed { .. }));
            }
            self.send_outcome(player, io);
        }
    }

    /// Sends a player the outcome of its last transaction between rooms, if that has one.
    fn send_outcome(&self, player: PlayerId, io: &mut RoomIo<'_>) {
        if let Some((seq, Some(outcome))) = self.world.intents().last_of(player) {
            if let Outcome::Aborted(abort) = outcome
                && let Rejection::Exhausted(resource) = abort.reason
                && let Some(id) = self.players.connection_of(player)
            {
                io.gateway.log_exhausted(io.now, id, resource);
            }
            // The leader's message can be lost or late, and the player needs a timestamp if no
            // commit in this room gives it one.
            if matches!(outcome, Outcome::Committed { .. }) {
                self.send_decided(player, seq, io);
            }

            self.send_to_player(
                player,
                &ServerMessage::Outcome {
                    seq,
                    outcome: outcome.clone(),
                },
                io,
            );
        }
    }

    fn send_decided(&self, player: PlayerId, seq: ClientSeq, io: &mut RoomIo<'_>) {
        let hlc = io.cluster.stamp(io.now);
        self.send_to_player(player, &ServerMessage::Decided { seq, hlc }, io);
    }

    /// Sends a message if the player is connected to this server and was welcomed.
    fn send_to_player(&self, player: PlayerId, message: &ServerMessage, io: &mut RoomIo<'_>) {
        if let Some(id) = self.players.connection_of(player).filter(|id| {
            io.gateway
                .state(*id)
                .is_some_and(ConnectionState::is_joined)
        }) {
            io.gateway.send_message(id, message);
        }
    }
}

/// Tells the other replicas how many players this server has in the room.
fn announce_presence(io: &mut RoomIo<'_>) {
    let presence = Presence {
        players: listeners(io),
        loss: io.gateway.highest_loss(io.now, None),
    };
    io.cluster.announce(io.now, presence);
}

/// A recorder counts as a player, because other servers relay live data only to players.
fn listeners(io: &RoomIo<'_>) -> u32 {
    io.gateway.player_count() as u32 + u32::from(io.is_recorded_live())
}
