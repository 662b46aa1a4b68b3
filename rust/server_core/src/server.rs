//! The server's state, and the dispatch of events to the modules that handle them.

use std::{collections::BTreeMap, net::SocketAddr};

use bytes::Bytes;
use synced_consensus::Consensus;
use synced_protocol::{
    hlc::HlcTimestamp,
    link::{CloseCode, CloseReason, ConnectionId, Event, Logic, Output},
    replica::LeaderRequest,
    time::Micros,
};
use synced_world::{Effect, World};

use crate::{
    admission::TokenCheck,
    backup::Backup,
    change_queue::ChangeQueue,
    cluster::ReplicatedLog,
    config::{NETWORK_CHANGES, NETWORK_STREAMS, ServerConfig},
    connection::{Connection, ConnectionState},
    in_flight::InFlight,
    join_snapshot::JoinSnapshots,
    live_values::LiveValues,
    log_snapshot::LogSnapshotWriter,
    network_limits::NetworkLimits,
    outbox::Outbox,
    pacing::ProposalPace,
    refusal_log::RefusalLog,
    registry::PlayerRegistry,
    relay::RelayWriter,
    relay_batch::RelayBatch,
    removal::Ban,
    repair::RecentPlayers,
    resume_buffer::ResumeBuffer,
    rules::ActiveRules,
    sent_elsewhere::SentElsewhere,
    session_clock::SessionClock,
    sessions::Sessions,
    stats::{ServerMetrics, ServerStats},
    timers::{Timer, Timers},
    trackers::Trackers,
    wait_for_log::WaitingClients,
};

/// The logic of one server on its log.
#[derive(Debug)]
pub struct Server {
    pub(crate) config: ServerConfig,
    pub(crate) log: ReplicatedLog,
    pub(crate) in_flight: InFlight,
    pub(crate) world: World,
    pub(crate) clock: SessionClock,
    /// Whether this server leads: it decides who is in the session, and appends to the log.
    pub(crate) is_leader: bool,
    /// The players, while this server leads.
    pub(crate) registry: PlayerRegistry,
    /// Changes that wait for the log.
    pub(crate) append_queue: ChangeQueue,
    /// The local time of the last event.
    pub(crate) last_event_at: Micros,
    /// Whether this server takes no players any more.
    pub(crate) is_draining: bool,
    /// When this server stops at the latest, while it waits for another to become leader.
    pub(crate) stop_deadline: Option<Micros>,
    /// The log snapshot that is being encoded.
    pub(crate) log_snapshot: Option<LogSnapshotWriter>,
    /// Whether watching clients must be told who leads.
    pub(crate) leader_update_pending: bool,
    pub(crate) connections: BTreeMap<ConnectionId, Connection>,
    pub(crate) sessions: Sessions,
    pub(crate) token_check: TokenCheck,
    pub(crate) refusal_log: RefusalLog,
    pub(crate) bans: Vec<Ban>,
    pub(crate) recent_players: RecentPlayers,
    /// What the operator is being handed.
    pub(crate) backup: Option<Backup>,
    /// Clients that were sent to a server with fewer players.
    pub(crate) sent_elsewhere: SentElsewhere,
    /// Clients that have seen more of the log than this server.
    pub(crate) waiting_clients: WaitingClients,
    pub(crate) join_snapshots: JoinSnapshots,
    pub(crate) timers: Timers,
    pub(crate) resume_buffer: ResumeBuffer,
    /// Of what players change.
    pub(crate) changes: NetworkLimits,
    pub(crate) pace: ProposalPace,
    /// Of what they stream.
    pub(crate) streams: NetworkLimits,
    pub(crate) live_values: LiveValues,
    pub(crate) trackers: Trackers,
    pub(crate) relay_writer: RelayWriter,
    pub(crate) relay_batch: RelayBatch,
    pub(crate) effects: Vec<Effect>,
    pub(crate) outbox: Outbox,
    pub(crate) metrics: ServerMetrics,
    pub(crate) finished: bool,
    pub(crate) rules: ActiveRules,
}

impl Server {
    /// A server on a log, with an empty world. `seed` generates the resume tokens.
    pub(crate) fn with_log(config: ServerConfig, log: ReplicatedLog, seed: [u8; 32]) -> Self {
        Self {
            in_flight: InFlight::default(),
            world: World::new(),
            clock: SessionClock::new(config.clock_offset_max, config.epoch_offset.0.cast_signed()),
            is_leader: false,
            registry: PlayerRegistry::default(),
            append_queue: ChangeQueue::default(),
            last_event_at: Micros::ZERO,
            is_draining: false,
            stop_deadline: None,
            log_snapshot: None,
            leader_update_pending: false,
            connections: BTreeMap::new(),
            sessions: Sessions::new(seed),
            token_check: TokenCheck::default(),
            refusal_log: RefusalLog::default(),
            bans: Vec::new(),
            recent_players: RecentPlayers::default(),
            backup: None,
            sent_elsewhere: SentElsewhere::default(),
            waiting_clients: WaitingClients::default(),
            join_snapshots: JoinSnapshots::default(),
            timers: Timers::default(),
            resume_buffer: ResumeBuffer::new(
                config.limits.resume_frames_max,
                config.limits.resume_bytes_max,
            ),
            changes: NetworkLimits::new(NETWORK_CHANGES),
            pace: ProposalPace::new(),
            streams: NetworkLimits::new(NETWORK_STREAMS),
            live_values: LiveValues::default(),
            trackers: Trackers::default(),
            relay_writer: RelayWriter::default(),
            relay_batch: RelayBatch::default(),
            effects: Vec::new(),
            outbox: Outbox::default(),
            metrics: ServerMetrics::default(),
            finished: false,
            rules: ActiveRules::default(),
            config,
            log,
        }
    }

    /// The world as published.
    #[must_use]
    pub const fn world(&self) -> &World {
        &self.world
    }

    /// The state of Raft, for inspection.
    #[must_use]
    pub const fn consensus(&self) -> &Consensus {
        &self.log.consensus
    }

    /// All counters and measurements so far.
    #[must_use]
    pub fn stats(&self) -> ServerStats {
        ServerStats {
            propagation: self.metrics.propagation.summary(),
            replication: self.metrics.replication.summary(),
            counters: self.metrics.counters,
            refused: self.metrics.refused,
            sent: self.outbox.sent(),
            cut_offs: self.metrics.cut_offs,
            players: self.world.players().len(),
            served: self.served(),
            nodes: self.world.nodes().len(),
            despawned: self.world.count_despawned(),
            log_index: self.world.log_index().0,
            digest: format!("{:016x}", self.world.digest()),
            failure: self.log_failure(),
            cluster: self.cluster_stats(),
        }
    }

    /// Advances to the time of an event: handles all timers and sends the relay batch that are due.
    pub(crate) fn advance_to(&mut self, now: Micros) {
        self.last_event_at = now;
        self.check_clock_step(now);
        self.run_timers(now);
        self.flush_relay_batch(now);
    }

    /// The timestamp of an event that happens now.
    pub(crate) fn stamp(&mut self, now: Micros) -> HlcTimestamp {
        self.clock.stamp(now)
    }

    /// Session time at a local time, as far as this server knows it.
    #[must_use]
    pub const fn session_time(&self, now: Micros) -> Micros {
        self.clock.time_at(now)
    }

    /// Whether this server leads at a local time: with a valid lease, and certain of session time.
    pub fn leads(&self, now: Micros) -> bool {
        self.is_leader && self.clock.is_synced() && self.log.holds_lease(now)
    }

    /// Whether this server serves players at a local time: it leads or reaches the leader, and was not drained.
    pub fn serves(&self, now: Micros) -> bool {
        if self.is_draining {
            return false;
        }
        if self.is_leader {
            return self.leads(now);
        }
        self.clock.is_synced() && self.log.serves_as_follower(now)
    }

    /// How many players are connected to this server.
    pub(crate) fn served(&self) -> usize {
        let connections = self.connections.values();
        connections.filter(|it| it.is_of_player()).count()
    }

    /// Sends a frame, after those that wait for the same client.
    pub(crate) fn send(&mut self, now: Micros, id: ConnectionId, frame: Bytes) {
        let Some(connection) = self.connections.get_mut(&id) else {
            return;
        };
        if connection.backlog.is_empty() {
            self.outbox.frame(id, frame);
        } else if connection.backlog.push(frame).is_err() {
            self.disconnect(now, id, CloseCode::TooSlow);
        }
    }

    /// Sends the part of a client's backlog that is due. Clients take turns, so that many who catch up delay nobody.
    pub(crate) fn send_backlog(&mut self, now: Micros, id: ConnectionId) {
        let Some(connection) = self.connections.get_mut(&id) else {
            return;
        };
        for frame in connection.backlog.take_due(now) {
            self.outbox.frame(id, frame);
        }
        let after_others = || self.outbox.next_turn(now);
        if let Some(at) = connection.backlog.schedule_turn(now, after_others) {
            self.timers.set(at, Timer::Backlog(id));
        }
    }

    /// Closes a connection. Its player may reconnect.
    pub(crate) fn disconnect(&mut self, now: Micros, connection: ConnectionId, code: CloseCode) {
        if self.remove_connection(now, connection) {
            tracing::info!(connection = connection.0, "connection closed: {code}");
            self.metrics.count_disconnect(code);
            self.outbox.close(connection, code);
        }
    }

    /// Removes a connection and starts its player's grace period. Returns whether it was known.
    fn remove_connection(&mut self, now: Micros, id: ConnectionId) -> bool {
        let Some(connection) = self.connections.remove(&id) else {
            return false;
        };
        self.release(now, id, connection.state);
        true
    }

    /// A connection that was in this state is a player's no longer: its grace period starts.
    pub(crate) fn release(&mut self, now: Micros, id: ConnectionId, state: ConnectionState) {
        self.pace.release(id);
        match state {
            ConnectionState::AwaitingJoin(mark) => self.sessions.abandon_join(mark, id, false),
            ConnectionState::Joining(player) | ConnectionState::Joined(player) => {
                if self.sessions.detach(now, player, id) {
                    self.hand_over_live_values(now, player);
                    let ago = Micros::ZERO;
                    self.ask_leader(now, LeaderRequest::Detached { player, ago });
                }
            }
            ConnectionState::AwaitingHello | ConnectionState::Watching => {}
        }
    }

    fn on_connected(&mut self, now: Micros, id: ConnectionId, remote: SocketAddr) {
        tracing::debug!(connection = id.0, %remote, "connected");
        self.metrics.counters.connections += 1;
        let network = self.sessions.network_hash(remote.ip());
        let connection = Connection::new((remote, network), &self.config.limits, now);
        self.connections.insert(id, connection);
        let deadline = now + self.config.handshake_timeout;
        self.timers.set(deadline, Timer::Handshake(id));
    }

    fn on_closed(&mut self, now: Micros, id: ConnectionId, reason: &CloseReason) {
        if !self.remove_connection(now, id) {
            return;
        }
        tracing::info!(connection = id.0, "connection lost: {reason}");
        if let CloseReason::ByUs(code) = reason {
            self.metrics.count_disconnect(*code);
        }
    }

    fn run_timers(&mut self, now: Micros) {
        while let Some(timer) = self.timers.pop_due(now) {
            match timer {
                Timer::Handshake(id) => self.expire_handshake(now, id),
                Timer::ResumeGrace(player) if self.registry.is_overdue(player, now) => {
                    self.remove_player(now, player);
                }
                Timer::ResumeGrace(_) => {}
                Timer::CatchUp(id) => self.stop_waiting(now, id),
                Timer::Token(id) => self.retry_token(now, id),
                Timer::Leaderless => self.dismiss_unless_serving(now),
                Timer::Backlog(id) => self.send_backlog(now, id),
                Timer::LeaderUpdate(id) => self.send_leader(now, id),
                Timer::Pace(network) => self.take_paced_proposals(now, network),
                Timer::Rules => self.tick_rules(now),
                Timer::Stop => self.stop(),
            }
        }
    }

    fn expire_handshake(&mut self, now: Micros, id: ConnectionId) {
        let connection = self.connections.get(&id);
        if connection.is_some_and(|connection| connection.state == ConnectionState::AwaitingHello) {
            self.disconnect(now, id, CloseCode::HandshakeTimeout);
        }
    }
}

impl Logic for Server {
    fn handle(&mut self, now: Micros, event: Event) {
        if self.finished {
            return;
        }
        self.advance_to(now);
        match event {
            Event::Connected { connection, remote } => self.on_connected(now, connection, remote),
            Event::Frame { connection, bytes } => {
                if let Err(code) = self.on_frame(now, connection, &bytes) {
                    self.disconnect(now, connection, code);
                }
            }
            Event::Datagram { connection, bytes } => {
                if let Err(code) = self.on_datagram(now, connection, &bytes) {
                    self.disconnect(now, connection, code);
                }
            }
            Event::Closed { connection, reason } => self.on_closed(now, connection, &reason),
            Event::Woken => {
                self.tick(now);
                self.continue_log_snapshot();
                self.continue_join_snapshot(now);
            }
        }
        self.process_log(now);
    }

    fn poll_output(&mut self) -> Option<Output> {
        self.outbox.pop()
    }

    fn poll_deadline(&self) -> Option<Micros> {
        let deadlines = [
            self.timers.next(),
            self.log.poll_deadline(),
            self.relay_batch.flush_at(),
            self.join_snapshots.next_part_at(),
            self.next_log_snapshot_part_at(),
        ];
        let next = deadlines.into_iter().flatten().min();
        next.filter(|_| !self.finished)
    }

    fn is_finished(&self) -> bool {
        self.finished
    }
}
