//! The server: routes events between the gateway, the cluster and the room.

use bytes::Bytes;
use synced_consensus::{Consensus, ConsensusError, RaftConfig};
use synced_protocol::{
    id::{LogIndex, ServerId},
    link::{ConnectionId, Event, Logic, Output},
    peer::{PeerEvent, PeerLogic, PeerOutput},
    store::StoredGroup,
    time::Micros,
};
use synced_world::World;

use crate::{
    admin::{Admin, status},
    cluster::{
        Cluster,
        config::{ClusterConfig, HANDOVER_MAX},
    },
    config::ServerConfig,
    gateway::{Gateway, admission::TokenVerifier, bans::Ban, event::ClientDatagram},
    room::{
        Room,
        io::RoomIo,
        rules::{
            game_rules::RuleSet,
            scene_rules::{SceneRules, SpawnAccess},
        },
    },
    secret::Secret,
    stats::ServerStats,
    timers::earliest,
};

/// The logic of one server process. All times named `now` are local times of the driver's clock.
#[derive(Debug)]
pub struct Server {
    config: ServerConfig,
    gateway: Gateway,
    cluster: Cluster,
    room: Room,
    admin: Admin,
    /// The deadline for a graceful stop. The server then stops even if no other server has taken
    /// over leadership.
    stop_deadline: Option<Micros>,
    is_finished: bool,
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
        let cluster = Cluster::standalone(Consensus::new(raft, now, groups)?, config.epoch_offset);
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
        let cluster = Cluster::member(cluster, groups, config.epoch_offset, now)?;
        Ok(Self::start(config, cluster, secret, now))
    }

    fn start(config: ServerConfig, cluster: Cluster, secret: [u8; 32], now: Micros) -> Self {
        let secret = Secret::new(secret);
        let mut server = Self {
            gateway: Gateway::new(&config, secret),
            room: Room::new(&config.limits, secret),
            admin: Admin::default(),
            stop_deadline: None,
            is_finished: false,
            config,
            cluster,
        };
        server.process_log(now);
        server
    }

    /// Returns the world after the last committed entry.
    #[must_use]
    pub const fn world(&self) -> &World {
        self.room.world()
    }

    /// Returns the state of Raft, for inspection.
    #[must_use]
    pub const fn consensus(&self) -> &Consensus {
        self.cluster.consensus()
    }

    /// Returns all counters and measurements since the start.
    #[must_use]
    pub fn stats(&self) -> ServerStats {
        status::collect(&self.room, &self.gateway, &self.cluster)
    }

    /// Converts a local time to this server's estimate of session time.
    #[must_use]
    pub const fn session_time(&self, now: Micros) -> Micros {
        self.cluster.session_time(now)
    }

    /// Returns whether this server is the leader, with a valid lease and a synchronized clock.
    #[must_use]
    pub fn leads(&self, now: Micros) -> bool {
        self.cluster.leads(now)
    }

    /// Returns whether this server accepts players: it is not drained, and it is the leader or can
    /// reach the leader.
    #[must_use]
    pub fn serves(&self, now: Micros) -> bool {
        self.room.serves(now, &self.gateway, &self.cluster)
    }

    /// Requires a valid signed token from every new player.
    pub fn require_tokens(&mut self, verifier: Box<dyn TokenVerifier>) {
        self.gateway.admission_mut().set_verifier(verifier);
    }

    /// Returns this server's bans, which may include expired ones.
    #[must_use]
    pub fn bans(&self) -> &[Ban] {
        self.gateway.bans().all()
    }

    /// Replaces the bans with those that were saved before a restart.
    pub fn restore_bans(&mut self, bans: Vec<Ban>) {
        self.gateway.bans_mut().replace(bans);
    }

    /// Validates all later spawns against exported scene rules.
    pub fn follow_scenes(&mut self, scenes: SceneRules) {
        self.room.set_scene_rules(scenes);
    }

    /// Sets which players may use which spawner.
    pub fn restrict_spawners(&mut self, access: SpawnAccess) {
        self.room.set_spawn_access(access);
    }

    /// Replaces the game's rules for all later proposals.
    pub fn set_rules(&mut self, rules: RuleSet) {
        self.room.set_rules(self.cluster.last_event_at(), rules);
    }

    /// Records the wall clock, in microseconds since the Unix epoch. The driver calls this about
    /// once a second, so that a server with a wrong clock can join once the clock is corrected.
    pub fn notice_wall_clock(&mut self, now: Micros, wall: Micros) {
        self.cluster.set_wall_clock(now, wall);
    }

    /// Stops at once and closes all connections.
    pub fn stop(&mut self) {
        self.is_finished = true;
        self.gateway.close_all();
    }

    /// Stops gracefully. A leader first transfers leadership, so that its players learn of the new
    /// leader. It waits at most [`HANDOVER_MAX`] for the transfer.
    pub fn begin_stop(&mut self, now: Micros) {
        if self.cluster.is_leader() && self.cluster.transfer_leadership(None).is_ok() {
            self.stop_deadline = Some(now + HANDOVER_MAX);
            self.gateway.begin_stop();
        } else {
            self.stop();
        }
    }

    /// Borrows the room, the admin state and the parts that the room works with.
    const fn split(&mut self, now: Micros) -> (&mut Room, &mut Admin, RoomIo<'_>) {
        let io = RoomIo {
            now,
            config: &self.config,
            gateway: &mut self.gateway,
            cluster: &mut self.cluster,
        };
        (&mut self.room, &mut self.admin, io)
    }

    /// Runs the timers that are due before an event. Returns `false` if the server has stopped.
    fn advance_to(&mut self, now: Micros) -> bool {
        if !self.is_finished && self.stop_deadline.is_some_and(|deadline| deadline <= now) {
            self.stop();
        }
        if self.is_finished {
            return false;
        }
        let (room, _, mut io) = self.split(now);
        io.cluster.record_time(now);
        while let Some(event) = io.gateway.poll_timers(now) {
            room.on_client_event(event, &mut io);
        }
        room.run_timers(&mut io);
        io.gateway.flush_relay_batch(now);
        true
    }

    /// Passes Raft's events to the room. Runs after every input event.
    fn process_log(&mut self, now: Micros) {
        let (room, _, mut io) = self.split(now);
        room.flush(&mut io);
        while !room.has_failed()
            && let Some(event) = io.cluster.poll_event(now)
        {
            room.on_raft_event(event, &mut io);
        }
        if room.has_failed() {
            return self.stop();
        }
        room.resume_waiting_work(&mut io);
        if self.stop_deadline.is_some() && self.cluster.has_other_leader() {
            self.stop();
        }
    }

    fn on_datagram(&mut self, now: Micros, id: ConnectionId, bytes: &Bytes) {
        let (room, _, mut io) = self.split(now);
        match io.gateway.on_datagram(now, id, bytes) {
            Some(ClientDatagram::Live { player, live }) => {
                room.on_datagram(id, player, &live, &mut io)
            }
            Some(ClientDatagram::Ping { sent_at }) => {
                let (session_time, loss) =
                    (io.cluster.session_time(now), io.cluster.highest_loss(now));
                io.gateway.pong(now, id, sent_at, session_time, loss);
            }
            None => {}
        }
    }

    fn on_peer_message(&mut self, now: Micros, from: ServerId, bytes: &Bytes) {
        let (room, _, mut io) = self.split(now);
        if let Some(message) = io.cluster.receive(now, from, bytes) {
            room.on_peer_message(from, message, &mut io);
        }
    }

    /// Does the periodic work: Raft's ticks, clock probes, and the next parts of snapshots.
    fn tick(&mut self, now: Micros) {
        self.cluster.tick(now);
        while let Some(peer) = self.cluster.send_next_probe(now) {
            if self.world().players().len() > 0 {
                let (players, loss) = (
                    self.gateway.player_count(),
                    self.gateway.highest_loss(now, None),
                );
                let serves = self.serves(now);
                self.cluster.send_load(now, peer, players, loss, serves);
            }
        }
        let (room, _, mut io) = self.split(now);
        room.tick(&mut io);
    }
}

impl Logic for Server {
    fn handle(&mut self, now: Micros, event: Event) {
        if !self.advance_to(now) {
            return;
        }
        match event {
            Event::Connected { connection, remote } => {
                self.gateway.on_connected(now, connection, remote)
            }
            Event::Frame { connection, bytes } => {
                let (room, _, mut io) = self.split(now);
                if let Some(event) = io.gateway.on_frame(now, connection, bytes) {
                    room.on_client_event(event, &mut io);
                }
            }
            Event::Datagram { connection, bytes } => self.on_datagram(now, connection, &bytes),
            Event::Closed { connection, reason } => self.gateway.on_closed(connection, &reason),
            Event::Woken => self.tick(now),
        }
        self.process_log(now);
    }

    fn poll_output(&mut self) -> Option<Output> {
        self.gateway.poll_output()
    }

    fn poll_deadline(&self) -> Option<Micros> {
        let room = self.room.deadline(self.cluster.last_event_at());
        let deadlines = [
            self.gateway.deadline(),
            self.cluster.deadline(),
            room,
            self.stop_deadline,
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
        let (room, admin, mut io) = self.split(now);
        match event {
            PeerEvent::Up { server } => {
                io.cluster.on_peer_up(now, server);
                room.on_peer_up(server, &mut io);
            }
            PeerEvent::Down { server } => {
                io.cluster.on_peer_down(now, server);
                room.on_peer_down(server, &mut io);
            }
            PeerEvent::Frame { server, bytes }
            | PeerEvent::Bulk { server, bytes }
            | PeerEvent::Datagram { server, bytes } => self.on_peer_message(now, server, &bytes),
            PeerEvent::Request { request, bytes } => {
                let response = admin.respond(&bytes, room, &mut io);
                io.cluster.respond(request, response);
            }
            PeerEvent::Loaded { .. } => {}
            PeerEvent::Stored { write } => io.cluster.on_stored(now, write),
            PeerEvent::StoreFailed { reason } => io.cluster.on_store_failed(now, reason),
        }
        self.process_log(now);
    }

    fn poll_peer_output(&mut self) -> Option<PeerOutput> {
        self.cluster.poll_output()
    }
}
