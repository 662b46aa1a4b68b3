//! A player's session: a state machine from the first connection to the end.
//!
//! ```text
//! Waiting -> Connecting -> HelloSent -> Joining -> Up
//!    ^            |           |           |        |
//!    +------------+-----------+-----------+--------+
//!                             |           |        |
//!                             +-----------+--------+-> Ended
//! ```
//!
//! A resumed session goes directly from `HelloSent` to `Up`. The session returns to `Waiting` when
//! the connection is lost or the server stops accepting players. It ends when it is refused or has
//! expired, when the player leaves, or when no attempts remain. While the game is suspended, a
//! session that has joined is `Asleep`, and then returns to `Waiting` too.
//!
//! In a cluster, every server accepts players. The client also keeps hot standby connections to
//! other servers, which report when the current server may have failed. If the current server then
//! fails to respond, the session continues on another server.

mod anti_entropy;
mod between_rooms;
mod cache;
mod confirmed_lane;
mod connection;
mod discovery;
mod handshake;
mod inspection;
mod live_lane;
mod maintenance;
mod messages;
mod player_reports;
mod predicted_rules;
mod prediction;
mod room;
mod standby;
mod standby_backoff;
mod suspension;
mod voice;
mod world_copy;

use std::{collections::VecDeque, sync::mpsc::Sender};

use synced_protocol::{
    id::{ClientSeq, LogIndex, PlayerId, ServerId, Term},
    link::{CloseCode, CloseReason, ConnectionId, Event, Logic, Measurement, Output},
    live::Loss,
    maintenance::Maintenance,
    message::{JoinKey, ResumeToken, Welcome},
    time::Micros,
    versions::Release,
};
use synced_world::{Effect, World};

pub use self::predicted_rules::PredictedRules;
use self::standby_backoff::StandbyBackoff;
use crate::{
    backoff::Backoff,
    cache::DeviceCache,
    clock::ClockSync,
    cluster_view::ClusterView,
    command::SessionCommand,
    config::{DeviceKeySource, SessionConfig},
    connections::Connections,
    downstream::Downstream,
    event::{EndReason, SessionEvent},
    event_queue::{EventQueue, MemoryGauge},
    interests::Interests,
    messages::Messenger,
    observers::ObserverReports,
    player_reports::PlayerReports,
    presence::AwayReports,
    proposals::Proposals,
    repairs::Repairs,
    replica::UpdateParts,
    room_choice::RoomChoice,
    server_discovery::ServerDiscovery,
    stats::{Counters, SessionMeter, WorldStats},
    suspension::Suspension,
    upstream::Upstream,
    voice::VoiceLane,
    world_transfer::{Transferred, WorldTransfer},
};

/// The interval between two [`SessionEvent::Stats`].
pub const STATS_INTERVAL: Micros = Micros::from_secs(1);

/// The client logic for one player. Drive it as described in [`Logic`], pass it the game's
/// commands, and forward its events to the game.
#[derive(Debug)]
pub struct Session {
    config: SessionConfig,
    device_key: Option<Box<dyn DeviceKeySource>>,
    key: JoinKey,
    room: RoomChoice,
    phase: Phase,
    now: Micros,
    identity: Option<Identity>,
    /// The world that results from all events emitted to the game so far.
    replica: Option<World>,
    /// Whether the replica cannot be trusted, so that the next connection must not resume from it.
    is_replica_invalid: bool,
    /// A world from an earlier session, until the first one has arrived.
    offered: Option<World>,
    device: DeviceCache,
    transfer: WorldTransfer,
    repairs: Repairs,
    backoff: Backoff,
    connections: Connections,
    cluster: ClusterView,
    discovery: ServerDiscovery,
    standby_backoff: StandbyBackoff,
    /// Commits up to this index may be received again, and are ignored.
    replayed_until: LogIndex,
    update_parts: UpdateParts,
    reported_server: Option<ReportedServer>,
    clock: Option<ClockSync>,
    /// Session time when the current connection was welcomed.
    up_since: Micros,
    /// The time of the last message from the current or most recent server.
    last_received_at: Micros,
    /// The response deadline, while the current server is suspected to have failed.
    suspected_until: Option<Micros>,
    proposals: Proposals,
    wanted_copy: Option<WantedCopy>,
    /// The local copy of the game's rules, if prediction is enabled.
    rules: Option<Box<dyn PredictedRules>>,
    upstream: Upstream,
    downstream: Downstream,
    messenger: Messenger,
    voice: VoiceLane,
    interests: Interests,
    presence: AwayReports,
    suspension: Suspension,
    player_reports: PlayerReports,
    maintenance: Option<Maintenance>,
    observers: ObserverReports,
    losses: LossReport,
    meter: SessionMeter,
    /// The counters when the statistics were last reported.
    reported_counters: Counters,
    stats_at: Micros,
    effects: Vec<Effect>,
    outputs: VecDeque<Output>,
    events: EventQueue,
}

/// A request for a copy of the world.
#[derive(Debug)]
struct WantedCopy {
    /// The wire sequence number of the last proposal before the request.
    after: ClientSeq,
    receiver: Sender<World>,
}

#[derive(Debug)]
enum Phase {
    /// Waiting for the next attempt.
    Waiting { until: Micros },
    /// The connection is being established.
    Connecting {
        connection: ConnectionId,
        /// When the attempt is replaced by another.
        redial_at: Option<Micros>,
    },
    /// The connection is up, and the hello has been sent.
    HelloSent {
        connection: ConnectionId,
        deadline: Micros,
    },
    /// The snapshot is arriving.
    Joining(Box<Joining>),
    /// The world is complete, and commits follow.
    Up { connection: ConnectionId },
    /// The game is suspended.
    Asleep,
    /// The session has ended permanently.
    Ended,
}

#[derive(Debug)]
struct Joining {
    connection: ConnectionId,
    deadline: Micros,
    welcome: Welcome,
    /// A cached world after its patch, until the digest shows that no stale state is left in it.
    unverified: Option<Transferred>,
}

/// The latest measurements of lost live datagrams.
#[derive(Debug, Clone, Copy, Default)]
struct LossReport {
    up: Loss,
    down: Loss,
    peers: Loss,
}

/// The content of the last [`SessionEvent::ServerChanged`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct ReportedServer {
    id: ServerId,
    term: Term,
    release: Release,
}

#[derive(Debug, Clone, Copy)]
struct Identity {
    player: PlayerId,
    /// Distinguishes players with the same id. A server that has restarted without its state may
    /// assign the id to another player.
    incarnation: u64,
    token: ResumeToken,
    /// Whether the join has been reported to the game.
    joined: bool,
    /// Whether this session has taken over the player from an earlier one.
    has_returned: bool,
}

impl Session {
    /// Creates a session that connects as soon as it is driven. `key` must be random and unique to
    /// this session. `seed` seeds the backoff jitter.
    #[must_use]
    pub fn new(config: SessionConfig, key: JoinKey, seed: u64) -> Self {
        Self {
            backoff: Backoff::new(config.retry, seed),
            upstream: Upstream::new(config.live),
            downstream: Downstream::new(config.playout),
            room: RoomChoice::new(config.room.clone()),
            observers: ObserverReports::new(config.observers),
            config,
            device_key: None,
            key,
            phase: Phase::Waiting {
                until: Micros::ZERO,
            },
            now: Micros::ZERO,
            identity: None,
            replica: None,
            is_replica_invalid: false,
            offered: None,
            device: DeviceCache::default(),
            transfer: WorldTransfer::default(),
            repairs: Repairs::default(),
            connections: Connections::default(),
            cluster: ClusterView::default(),
            discovery: ServerDiscovery::default(),
            standby_backoff: StandbyBackoff::default(),
            replayed_until: LogIndex::ZERO,
            update_parts: UpdateParts::default(),
            reported_server: None,
            clock: None,
            up_since: Micros::ZERO,
            last_received_at: Micros::ZERO,
            suspected_until: None,
            proposals: Proposals::default(),
            wanted_copy: None,
            rules: None,
            messenger: Messenger::default(),
            voice: VoiceLane::default(),
            interests: Interests::default(),
            presence: AwayReports::default(),
            suspension: Suspension::Running,
            player_reports: PlayerReports::default(),
            maintenance: None,
            losses: LossReport::default(),
            meter: SessionMeter::default(),
            reported_counters: Counters::default(),
            stats_at: Micros::ZERO,
            effects: Vec::new(),
            outputs: VecDeque::new(),
            events: EventQueue::default(),
        }
    }

    /// Makes the session end with [`EndReason::OutOfMemory`] once `gauge` is exceeded. Without a
    /// gauge, only each buffer's own limit applies.
    pub fn limit_memory_by(&mut self, gauge: Box<dyn MemoryGauge>) {
        self.events.set_gauge(gauge);
    }

    /// Handles a command from the game at local time `now`. Any output becomes available after the
    /// next [`Logic::handle`].
    pub fn command(&mut self, now: Micros, command: SessionCommand) {
        self.now = self.now.max(now);
        if self.is_finished() {
            return;
        }
        match command {
            SessionCommand::Propose { seq, transaction } => self.propose(seq, *transaction),
            SessionCommand::SetLive {
                node,
                property,
                at,
                mark,
                value,
            } => self.set_live((node, property), at, mark, value),
            SessionCommand::SetPosition { node, position } => {
                self.upstream.set_position(self.now, node, position)
            }
            SessionCommand::ForgetLive { node } => self.upstream.forget(node),
            SessionCommand::AttachTracker { node, feed } => self.attach(node, feed),
            SessionCommand::DetachTracker { node } => self.upstream.detach(node),
            SessionCommand::Interest { node, wanted } => self.interests.set(node, wanted),
            SessionCommand::EndFrame => self.upstream.end_frame(self.now),
            SessionCommand::Send(message) => self.queue_message(message),
            SessionCommand::AttachVoice(feed) => self.voice.attach(feed),
            SessionCommand::SetVoice(settings) => self.voice.set_settings(*settings),
            SessionCommand::SetAway(report) => self.presence.set(report),
            SessionCommand::SetSuspended(is_suspended) => self.set_suspended(is_suspended),
            SessionCommand::ReportPlayer {
                player,
                reason,
                answer,
            } => self.report_player(player, &reason, answer),
            SessionCommand::Observe(observers) => self.observers.set(observers),
            SessionCommand::SetToken(token) => self.config.token = token,
            SessionCommand::Inspect(is_inspecting) => self.set_inspecting(is_inspecting),
            SessionCommand::CopyWorld(receiver) => self.want_world_copy(receiver),
            SessionCommand::Leave => self.leave(),
        }
    }

    /// The next event for the game.
    pub fn poll_event(&mut self) -> Option<SessionEvent> {
        self.events.pop_front()
    }

    /// The number of events queued for the game.
    #[must_use]
    pub fn queued_events(&self) -> usize {
        self.events.len()
    }

    /// The replica of the world. The game's scene equals it once the game has applied all queued
    /// events.
    #[must_use]
    pub const fn world(&self) -> Option<&World> {
        self.replica.as_ref()
    }

    /// Converts a local time to session time, as for the stamps of samples. Returns `None` before
    /// the first welcome.
    #[must_use]
    pub fn session_time(&self, local: Micros) -> Option<Micros> {
        Some(self.clock.as_ref()?.session_time(local))
    }

    fn log_index(&self) -> LogIndex {
        self.replica
            .as_ref()
            .map_or(LogIndex::ZERO, World::log_index)
    }

    fn emit(&mut self, event: SessionEvent) {
        self.events.push_back(event);
    }

    fn emit_stats(&mut self) {
        let mut stats = self.meter.stats();
        stats.live = self.live_stats();
        if let Some(world) = &self.replica {
            stats.world = WorldStats {
                log_index: world.log_index().0,
                digest: world.digest(),
                nodes: world.nodes().len() as u64,
            };
        }
        stats.servers = self.server_stats();
        self.emit(SessionEvent::Stats(Box::new(stats)));
        self.emit_inspection();
    }

    /// Runs all work that is due.
    fn tick(&mut self) {
        if self.events.is_out_of_memory() {
            self.give_up(CloseCode::TooSlow, EndReason::OutOfMemory);
        } else if self.events.has_overflowed() {
            self.give_up(
                CloseCode::TooSlow,
                EndReason::Closed(CloseReason::ByUs(CloseCode::TooSlow)),
            );
        }
        if self.is_leaving() {
            self.leave();
        }
        self.follow_suspension();
        self.send_world_copy();
        self.player_reports.expire(self.now);
        self.report_loss();
        if self.suspected_until.is_some_and(|until| until <= self.now) {
            self.abandon_server();
        }
        match &self.phase {
            Phase::Waiting { until } if *until <= self.now => self.try_next_route(),
            Phase::HelloSent { deadline, .. } if *deadline <= self.now => {
                self.handshake_timed_out()
            }
            Phase::Connecting { .. }
                if self.backoff.gives_up_at().is_some_and(|at| at <= self.now) =>
            {
                self.give_up(CloseCode::Done, EndReason::Closed(CloseReason::TimedOut));
            }
            Phase::Connecting {
                redial_at: Some(at),
                ..
            } if *at <= self.now => self.redial(),
            Phase::Joining(joining) if joining.deadline <= self.now => self.handshake_timed_out(),
            Phase::Up { connection } => {
                let connection = *connection;
                self.send_proposals(connection);
                self.send_interests(connection);
                self.send_player_reports(connection);
                if let Some(frame) = self.presence.poll_frame(self.now) {
                    self.send_frame(connection, frame);
                }
                if let Some(frame) = self.observers.poll_frame(self.now) {
                    self.send_frame(connection, frame);
                }
                if self.device.is_due(self.now, self.presence.is_away()) {
                    self.save_room();
                }
                self.send_voice(connection);
                self.send_chunks(connection);
                self.send_live(connection);
            }
            _ => {}
        }
        if matches!(self.phase, Phase::Asleep) {
            return;
        }
        self.maintain_connections();
        if self.now >= self.stats_at && !self.is_finished() {
            self.stats_at = self.now + STATS_INTERVAL;
            self.emit_stats();
        }
    }
}

impl Logic for Session {
    fn handle(&mut self, now: Micros, event: Event) {
        self.now = self.now.max(now);
        match event {
            Event::Connected { connection, .. } => self.connected(connection),
            Event::Frame { connection, bytes } if self.is_current(connection) => {
                self.received_from_server();
                self.meter.counters.frames_received += 1;
                self.meter.counters.frame_bytes_received += bytes.len() as u64;
                self.handle_frame(connection, bytes);
            }
            Event::Datagram { connection, bytes } if self.is_current(connection) => {
                self.received_from_server();
                self.meter.counters.datagrams_received += 1;
                self.meter.counters.datagram_bytes_received += bytes.len() as u64;
                self.handle_datagram(&bytes);
            }
            Event::Frame { connection, bytes } if self.connections.get(connection).is_some() => {
                self.meter.counters.frames_received += 1;
                self.meter.counters.frame_bytes_received += bytes.len() as u64;
                self.handle_standby_frame(connection, &bytes);
            }
            Event::Closed { connection, reason } => self.closed(connection, reason),
            Event::Measured(Measurement::Bandwidth { connection, limit })
                if self.is_current(connection) =>
            {
                self.upstream.limit_rate(self.now, limit);
                self.messenger.limit_rate(self.now, limit);
            }
            Event::Measured(Measurement::PortClosed { connection }) => self.port_closed(connection),
            Event::Measured(Measurement::Slept) => self.on_slept(),
            Event::Frame { .. } | Event::Datagram { .. } | Event::Woken | Event::Measured(_) => {}
        }
        self.tick();
    }

    fn poll_output(&mut self) -> Option<Output> {
        let output = self.outputs.pop_front()?;
        if let Output::Datagram { bytes, .. } = &output {
            self.meter.counters.datagrams_sent += 1;
            self.meter.counters.datagram_bytes_sent += bytes.len() as u64;
        }
        Some(output)
    }

    fn poll_deadline(&self) -> Option<Micros> {
        let phase = match &self.phase {
            Phase::Waiting { until } => Some(*until),
            Phase::HelloSent { deadline, .. } => Some(*deadline),
            Phase::Joining(joining) => Some(joining.deadline),
            Phase::Up { .. } => self.up_deadline(),
            Phase::Connecting { redial_at, .. } => redial_at
                .iter()
                .copied()
                .chain(self.backoff.gives_up_at())
                .min(),
            Phase::Asleep | Phase::Ended => return None,
        };
        let others = [
            self.connections.poll_deadline(),
            self.standby_deadline(),
            self.report_loss_deadline(),
            self.suspected_until,
            self.suspension.leaves_at(),
        ];
        let due = others.into_iter().chain([phase]).flatten();
        Some(due.fold(self.stats_at, Micros::min))
    }

    fn is_finished(&self) -> bool {
        matches!(self.phase, Phase::Ended)
    }
}
