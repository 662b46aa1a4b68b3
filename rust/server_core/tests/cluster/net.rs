//! A cluster and its players in the test event loop.

use std::{
    collections::BTreeMap,
    ops::{Deref, DerefMut},
};

use bytes::Bytes;
use synced_client::{LateReporter, RetryPolicy, Session, SessionConfig, command::SessionCommand};
use synced_consensus::RaftConfig;
use synced_protocol::{
    id::{ClientSeq, NodeId, ReplicaId, ServerId},
    link::{Event, Logic},
    mutation::{Mutation, Transaction},
    time::Micros,
};
use synced_server_core::{
    ClusterConfig, ClusterStats, Server, ServerConfig, cluster::config::RegionName,
};
use synced_testbed::{
    EventLoop, NetworkConditions, SimulatedDisk, Timeouts, VirtualClock, initial_group,
};

use crate::{
    game, messages,
    player::{Player, Received},
    server::{Digests, TestServer},
};

/// The wall-clock time at virtual time zero.
pub const EPOCH: Micros = Micros::from_secs(1_700_000_000);
/// The one-way delay of every message.
pub const DELAY: Micros = Micros(200);
/// The monotonic clock of each server is this far ahead of virtual time.
const UPTIME: Micros = Micros::from_secs(500);
const TIMEOUTS: Timeouts = Timeouts {
    idle: Micros::from_millis(150),
    connect: DELAY,
};

/// The errors of a server's clocks.
#[derive(Debug, Default, Clone, Copy)]
pub struct Skew {
    /// The offset of the wall clock at the start.
    pub wall_us: i64,
    pub drift_ppm: i64,
}

pub struct Net {
    event_loop: EventLoop<TestServer, Player>,
    /// The settings that servers get at their next start.
    pub config: ServerConfig,
    pub cluster: ClusterConfig,
    pub skews: BTreeMap<ServerId, Skew>,
    pub regions: BTreeMap<ServerId, RegionName>,
    /// Whether players connect from localhost, which is exempt from the per-IP limits.
    pub are_players_local: bool,
    /// The address of all further players, if they share one.
    pub player_address: Option<[u8; 4]>,
    pub digests: Option<Digests>,
    pub incarnations: BTreeMap<ServerId, u32>,
}

impl Deref for Net {
    type Target = EventLoop<TestServer, Player>;

    fn deref(&self) -> &Self::Target {
        &self.event_loop
    }
}

impl DerefMut for Net {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut self.event_loop
    }
}

pub const fn server(id: u16) -> ServerId {
    ServerId(id)
}

/// Returns the server that leads and holds the lease, and asserts that there is at most one.
fn leader(event_loop: &EventLoop<TestServer, Player>) -> Option<ServerId> {
    let mut leaders = event_loop
        .running()
        .filter(|(_, server, now)| server.core.leads(*now))
        .map(|(id, ..)| id);
    let leader = leaders.next();
    assert_eq!(leaders.next(), None, "{leader:?} leads too");
    leader
}

/// Returns the configuration of a client that reconnects quickly and never gives up.
pub fn client_config(name: &str) -> SessionConfig {
    let retry = RetryPolicy {
        first_connect: true,
        initial: Micros::from_millis(10),
        max: Micros::from_millis(20),
        give_up_after: None,
        ..RetryPolicy::default()
    };
    SessionConfig {
        retry,
        ..SessionConfig::new(game(), name)
    }
}

impl Net {
    pub fn new(servers: u16) -> Self {
        Self::skewed(servers, |_| Skew::default())
    }

    pub fn skewed(servers: u16, skew: impl Fn(u16) -> Skew) -> Self {
        let mut net = Self::stopped(servers, skew);
        net.start_all();
        net
    }

    /// Creates a cluster without starting its servers.
    pub fn stopped(servers: u16, skew: impl Fn(u16) -> Skew) -> Self {
        Self::with_timeouts(servers, skew, TIMEOUTS)
    }

    /// Like [`Self::stopped`], for a test that depends on the timeouts of the transport.
    pub fn with_timeouts(servers: u16, skew: impl Fn(u16) -> Skew, timeouts: Timeouts) -> Self {
        let conditions = NetworkConditions {
            delay: DELAY,
            ..NetworkConditions::CALM
        };
        let mut event_loop = EventLoop::new(0, conditions, timeouts);
        event_loop.set_invariant(|event_loop| _ = leader(event_loop));
        let add = |id| {
            (
                event_loop.add_server(vec![initial_group(servers)]),
                skew(id),
            )
        };
        Self {
            skews: (1..=servers).map(add).collect(),
            event_loop,
            config: ServerConfig::new(game()),
            cluster: ClusterConfig::new("test", RaftConfig::new(ReplicaId(0))),
            regions: BTreeMap::new(),
            are_players_local: false,
            player_address: None,
            incarnations: BTreeMap::new(),
            digests: Some(Digests::default()),
        }
    }

    /// Starts every server that is not running.
    pub fn start_all(&mut self) {
        for id in self.server_ids() {
            if !self.is_alive(id) {
                self.start(id);
            }
        }
    }

    pub fn start(&mut self, id: ServerId) {
        let (now, skew, digests) = (self.now(), self.skews[&id], self.digests.clone());
        self.machine_mut(id).clock = VirtualClock::new(now, now + UPTIME, skew.drift_ppm);
        let config = ServerConfig {
            epoch_offset: (EPOCH - UPTIME).shifted(skew.wall_us),
            ..self.config.clone()
        };
        let mut cluster = self.cluster.clone();
        cluster.consensus.replica = ReplicaId::new(id, *self.incarnations.entry(id).or_default());
        cluster.region = *self.regions.entry(id).or_default();
        self.start_with(id, |groups, local| TestServer {
            core: Server::clustered(config, cluster, groups, [9; 32], local).unwrap(),
            sent: Vec::new(),
            lost_kind: None,
            lost_text: None,
            digests,
        });
    }

    /// Sets the wall clock of a running server to this offset from the true time.
    pub fn set_wall(&mut self, id: ServerId, wall_us: i64) {
        let wall = self.truth().shifted(wall_us);
        self.skews.get_mut(&id).unwrap().wall_us = wall_us;
        self.act(id, |server, now| server.core.notice_wall_clock(now, wall));
    }

    /// Resets the disk of a stopped server to that of a new cluster of this size.
    pub fn wipe_disk(&mut self, id: ServerId, servers: u16) {
        self.machine_mut(id).disk = SimulatedDisk::new(vec![initial_group(servers)]);
        // A server that has never run keeps its first incarnation. The numbers fall, because their
        // order must not matter.
        self.incarnations
            .entry(id)
            .and_modify(|incarnation| *incarnation = incarnation.wrapping_sub(1));
    }

    /// Starts the graceful shutdown of a server.
    pub fn stop(&mut self, id: ServerId) {
        self.act(id, |server, now| server.core.begin_stop(now));
    }

    /// Separates these servers from the others. Players still reach all servers.
    pub fn partition(&mut self, apart: &[ServerId]) {
        let others = self
            .server_ids()
            .into_iter()
            .filter(|id| !apart.contains(id));
        for id in apart {
            self.network().isolate(*id, others.clone());
        }
    }

    pub fn heal(&mut self) {
        self.network().heal();
        for id in self.server_ids() {
            let machine = self.machine_mut(id);
            (machine.is_reachable, machine.is_muted) = (true, false);
        }
    }

    pub fn core(&self, id: ServerId) -> &Server {
        &self.server(id).core
    }

    pub fn stats(&self, id: ServerId) -> ClusterStats {
        self.core(id).stats().cluster.unwrap()
    }

    pub fn leader(&self) -> Option<ServerId> {
        leader(self)
    }

    /// Returns a server's estimate of session time.
    pub fn session_time(&self, id: ServerId) -> Micros {
        self.core(id).session_time(self.local(id))
    }

    /// Returns the true wall-clock time.
    pub fn truth(&self) -> Micros {
        EPOCH + self.now()
    }

    pub fn request(&mut self, id: ServerId, request: &str) -> serde_json::Value {
        let response = self.admin_request(id, Bytes::copy_from_slice(request.as_bytes()));
        serde_json::from_slice(&response.expect("every request gets a response")).unwrap()
    }

    pub fn run(&mut self, span: Micros) {
        self.event_loop.run(span);
    }

    /// Runs until the condition holds. Panics if that takes longer than `limit`.
    #[track_caller]
    pub fn run_until(&mut self, limit: Micros, holds: impl Fn(&Self) -> bool) {
        let end = self.now() + limit;
        while !holds(self) {
            assert!(self.step(end), "timed out after {limit:?}");
        }
    }

    pub fn wait_for_leader(&mut self) -> ServerId {
        self.run_until(Micros::from_millis(200), |net| net.leader().is_some());
        self.leader().unwrap()
    }

    /// Adds a player who starts to connect to `entry`, and returns the player's index.
    pub fn begin_with(&mut self, config: SessionConfig, entry: Option<ServerId>) -> usize {
        let (name, index) = (config.player_name.clone(), self.clients().len());
        let session = Session::new(config, messages::key(&name), index as u64);
        let address = if let Some(address) = self.player_address {
            address
        } else if self.are_players_local {
            [127, 0, 0, 1]
        } else {
            [192, 0, 2, index as u8]
        };
        self.add_client(Player::new(name, session, entry), address, Micros::ZERO)
    }

    /// Adds a player who starts to connect to the leader.
    pub fn begin(&mut self, name: &str) -> usize {
        self.begin_with(client_config(name), self.leader())
    }

    /// Adds a client that only sends a report, and returns its index.
    pub fn begin_late_report(&mut self, reporter: LateReporter) -> usize {
        let session = Session::new(client_config(""), messages::key(""), 0);
        let mut client = Player::new(String::new(), session, None);
        client.reporter = Some(reporter);
        self.add_client(client, [192, 0, 2, 255], Micros::ZERO)
    }

    pub fn begin_at(&mut self, name: &str, entry: ServerId) -> usize {
        self.begin_with(client_config(name), Some(entry))
    }

    /// Adds a player who connects to the leader, and runs until the player is served.
    pub fn join(&mut self, name: &str) -> usize {
        let player = self.begin(name);
        self.run_until(Micros::from_millis(300), |net| {
            net.client(player).home().is_some()
        });
        player
    }

    /// Adds a player, and runs until this server serves the player.
    pub fn join_at(&mut self, name: &str, server: ServerId) -> usize {
        self.join_with(client_config(name), server)
    }

    pub fn join_with(&mut self, config: SessionConfig, server: ServerId) -> usize {
        self.run_until(Micros::from_millis(300), |net| {
            net.core(server).serves(net.local(server))
        });
        let player = self.begin_with(config, Some(server));
        self.run_until(Micros::from_millis(300), |net| {
            net.client(player).home() == Some(server)
        });
        player
    }

    pub fn received(&self, player: usize) -> &Received {
        &self.client(player).received
    }

    pub fn propose(&mut self, player: usize, transaction: impl Into<Transaction>) -> ClientSeq {
        self.act_as_client(player, |player, now| {
            player.propose(now, transaction.into())
        })
    }

    /// Spawns a node that the player owns, and returns its id.
    pub fn spawn(&mut self, player: usize, counter: u32) -> NodeId {
        let spawn = messages::instance(self.client(player).id(), counter);
        self.propose(player, Mutation::Spawn(spawn));
        self.own(player, counter)
    }

    /// Returns the id of a node that a player has spawned.
    pub fn own(&self, player: usize, counter: u32) -> NodeId {
        NodeId::spawned(self.client(player).id(), counter)
    }

    pub fn send_datagram(&mut self, player: usize, bytes: Vec<u8>) {
        self.act_as_client(player, |player, _| player.inject_datagram(bytes.into()));
    }

    pub fn leave(&mut self, player: usize) {
        self.act_as_client(player, |player, now| {
            player.command(now, SessionCommand::Leave)
        });
        self.suspend(player);
    }

    /// Suspends a player's client until [`Self::reconnect`]. Its connections stay open.
    pub fn suspend(&mut self, player: usize) {
        self.client_mut(player).suspended.get_or_insert_default();
    }

    /// Suspends a player's client and breaks its connections.
    pub fn disconnect(&mut self, player: usize) {
        self.suspend(player);
        self.break_connections_after(player, Micros::ZERO);
        self.run(Micros::ZERO);
    }

    pub fn reconnect(&mut self, player: usize) {
        self.act_as_client(player, |player, now| {
            let mut events = player.suspended.take().unwrap_or_default();
            events.retain(|event| !matches!(event, Event::Woken));
            for event in events.into_iter().chain([Event::Woken]) {
                player.handle(now, event);
            }
        });
    }

    /// Breaks a player's connections, and runs until the player has resumed at this server.
    pub fn move_to(&mut self, player: usize, server: ServerId) {
        self.disconnect(player);
        self.client_mut(player).only_reaches = Some(server);
        self.reconnect(player);
        self.run_until(Micros::from_secs(3), |net| {
            net.client(player).home() == Some(server)
        });
        self.client_mut(player).only_reaches = None;
    }

    /// Asserts that all running servers and all active players have the same world.
    #[track_caller]
    pub fn assert_same_world(&self) {
        let world = self.core(self.alive()[0]).world();
        for (id, server, _) in self.running() {
            assert_eq!(
                server.core.world().replica_digest(),
                world.replica_digest(),
                "{id}"
            );
        }
        for player in self.clients().filter(|player| player.suspended.is_none()) {
            assert!(player.home().is_some(), "{} is not served", player.name);
            assert_eq!(player.world().digest(), world.digest(), "{}", player.name);
            assert_eq!(player.pending(), 0, "{}", player.name);
        }
    }
}
