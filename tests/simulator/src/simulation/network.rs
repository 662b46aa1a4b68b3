//! The simulated network: paths between hosts, and connections over them.
//!
//! Frames are reliable while their connection is up: packet loss delays them, and a blocked path
//! holds them until it opens or the connection times out. Datagrams are lost, duplicated and
//! reordered.

use std::collections::VecDeque;

use bytes::Bytes;
use synced_protocol::{
    link::{CloseCode, ConnectionId},
    time::Micros,
};
use synced_testbed::{ConnectionLane, NetworkConditions, NetworkPath, Purpose, Random};

use super::event::{End, HostId, NetworkEvent, PLAYERS_FROM, Path, Scheduler};
use crate::plan::{FaultPlan, ppm};

const PEER_IDLE_TIMEOUT: Micros = Micros::from_millis(200);
const PLAYER_IDLE_TIMEOUT: Micros = Micros::from_secs(3);
/// The longest time between two packets to a peer, which is one tick.
const PEER_KEEP_ALIVE: Micros = Micros::from_millis(1);
const PLAYER_KEEP_ALIVE: Micros = Micros::from_millis(500);
const FRAME_BYTES_PER_MICRO: u64 = 100;

/// One end of a connection.
#[derive(Debug, Clone, Copy)]
pub(super) struct EndStatus {
    pub(super) host: HostId,
    pub(super) generation: u32,
    /// The host's id for the connection. Unused between servers.
    pub(super) id: ConnectionId,
    pub(super) state: EndState,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum EndState {
    Opening,
    Up,
    Closed,
}

/// Closed connections are kept, so that their indices are not reused.
#[derive(Debug)]
struct Connection {
    ends: [EndStatus; 2],
    /// The frame lane and the bulk lane of each sending end.
    pipes: [[Pipe; 2]; 2],
}

/// One direction of an ordered lane.
#[derive(Debug, Default)]
struct Pipe {
    /// The arrival time of the last frame, which later frames must not overtake.
    clear_at: Micros,
    /// Frames that wait until the path is unblocked.
    held: VecDeque<Bytes>,
}

#[derive(Debug)]
pub(super) struct Network {
    hosts: usize,
    paths: Vec<NetworkPath>,
    connections: Vec<Connection>,
    conditions: NetworkConditions,
    bulk_bytes_per_second: u64,
    random: Random,
}

pub(super) const fn other((connection, side): End) -> End {
    (connection, 1 - side)
}

impl Network {
    pub(super) fn new(plan: &FaultPlan, seed: u64) -> Self {
        let (hosts, network) = (
            usize::from(PLAYERS_FROM + plan.players.count),
            &plan.network,
        );
        let path = |index: usize| {
            let is_between_servers = (index / hosts).max(index % hosts) < usize::from(PLAYERS_FROM);
            NetworkPath::new(if is_between_servers {
                network.server_delay_us
            } else {
                network.player_delay_us
            })
        };
        Self {
            hosts,
            paths: (0..hosts * hosts).map(path).collect(),
            connections: Vec::new(),
            conditions: NetworkConditions {
                loss_ppm: ppm(network.loss),
                duplication_ppm: ppm(network.duplication),
                reordering_ppm: ppm(network.reordering),
                ..NetworkConditions::CALM
            },
            bulk_bytes_per_second: network.bulk_bytes_per_second,
            random: Random::new(seed, Purpose::Network),
        }
    }

    pub(super) const fn conditions(&self) -> NetworkConditions {
        self.conditions
    }

    pub(super) const fn conditions_mut(&mut self) -> &mut NetworkConditions {
        &mut self.conditions
    }

    pub(super) fn end(&self, (connection, side): End) -> EndStatus {
        self.connections[connection as usize].ends[side]
    }

    /// Returns the end of a connection that belongs to `host`.
    pub(super) fn end_at(&self, connection: u32, host: HostId) -> End {
        (
            connection,
            usize::from(self.end((connection, 1)).host == host),
        )
    }

    pub(super) fn is_between_servers(&self, (connection, _): End) -> bool {
        self.end((connection, 0)).host.is_server()
    }

    /// Returns whether both directions are unblocked.
    pub(super) fn is_open(&self, one: HostId, other: HostId) -> bool {
        !self.path((one, other)).is_blocked() && !self.path((other, one)).is_blocked()
    }

    /// Returns whether both directions are neither blocked nor clogged.
    pub(super) fn is_clear(&self, now: Micros, one: HostId, other: HostId) -> bool {
        self.path((one, other)).is_clear(now) && self.path((other, one)).is_clear(now)
    }

    /// Starts a handshake between two hosts, each with its generation and its id for the
    /// connection. Returns the connection's index.
    pub(super) fn open(
        &mut self,
        scheduler: &mut Scheduler,
        ends: [(HostId, u32, ConnectionId); 2],
    ) -> u32 {
        let connection = u32::try_from(self.connections.len()).unwrap_or(u32::MAX);
        let ends = ends.map(|(host, generation, id)| EndStatus {
            host,
            generation,
            id,
            state: EndState::Opening,
        });
        self.connections.push(Connection {
            ends,
            pipes: Default::default(),
        });
        let mut at = self.frame_arrival(scheduler.now(), (connection, 0));
        for end in [(connection, 0), (connection, 1)] {
            at = self.frame_arrival(at, other(end));
            scheduler.at(at, NetworkEvent::Connected(end));
        }
        connection
    }

    /// Changes the state of one end. Closing an end drops the frames that it holds.
    pub(super) fn set_state(&mut self, (connection, side): End, state: EndState) {
        let connection = &mut self.connections[connection as usize];
        connection.ends[side].state = state;
        if state == EndState::Closed {
            for pipe in &mut connection.pipes[side] {
                pipe.held = VecDeque::new();
            }
        }
    }

    /// Sends bytes from one end of a connection, if that end is up.
    pub(super) fn send(
        &mut self,
        scheduler: &mut Scheduler,
        from: End,
        lane: ConnectionLane,
        bytes: Bytes,
    ) {
        if self.end(from).state != EndState::Up {
            return;
        }
        let path = &self.paths[self.path_index(self.path_from(from))];
        if lane == ConnectionLane::Datagram {
            let arrivals =
                path.arrivals_of_datagram(scheduler.now(), self.conditions, &mut self.random);
            for at in arrivals.into_iter().flatten() {
                scheduler.at(at, NetworkEvent::Deliver(other(from), lane, bytes.clone()));
            }
            return;
        }
        if path.is_blocked() {
            return self.pipe(from, lane).held.push_back(bytes);
        }
        let (at, len) = (
            self.frame_arrival(scheduler.now(), from),
            bytes.len() as u64,
        );
        let duration = Micros(if lane == ConnectionLane::Bulk {
            len * 1_000_000 / self.bulk_bytes_per_second
        } else {
            len / FRAME_BYTES_PER_MICRO
        });
        let pipe = self.pipe(from, lane);
        pipe.clear_at = at.max(pipe.clear_at + duration);
        scheduler.at(
            pipe.clear_at,
            NetworkEvent::Deliver(other(from), lane, bytes),
        );
    }

    /// Closes one end. The other end learns of it after all earlier frames, or times out if the
    /// path is blocked.
    pub(super) fn close(&mut self, scheduler: &mut Scheduler, from: End, code: CloseCode) {
        let at = self.frame_arrival(scheduler.now(), from);
        let at = at.max(self.pipe(from, ConnectionLane::Frame).clear_at + Micros(1));
        self.set_state(from, EndState::Closed);
        if self.path(self.path_from(from)).is_blocked() {
            self.schedule_timeout(scheduler, other(from));
        } else {
            scheduler.at(at, NetworkEvent::Closed(other(from), code));
        }
    }

    /// Schedules a timeout for one end, after 50 to 100 % of the idle timeout.
    pub(super) fn schedule_timeout(&mut self, scheduler: &mut Scheduler, end: End) {
        let idle = self.idle_timeout(end).0;
        scheduler.after(
            Micros(self.random.between([idle / 2, idle])),
            NetworkEvent::TimedOut(end),
        );
    }

    /// Closes all ends of a crashed host. The other ends will time out.
    pub(super) fn crash_host(&mut self, scheduler: &mut Scheduler, host: HostId) {
        for end in self.ends_of(host) {
            if self.end(end).state != EndState::Closed {
                self.set_state(end, EndState::Closed);
                self.schedule_timeout(scheduler, other(end));
            }
        }
    }

    /// Lets a restarted host answer packets of its old connections with a stateless reset
    /// (RFC 9000, section 10.3).
    pub(super) fn reset_stale_connections(&mut self, scheduler: &mut Scheduler, host: HostId) {
        for end in self.ends_of(host) {
            let (now, remote) = (scheduler.now(), self.end(other(end)));
            if self.end(end).state != EndState::Closed
                || remote.state != EndState::Up
                || !self.is_clear(now, host, remote.host)
            {
                continue;
            }
            let keep_alive = if self.is_between_servers(end) {
                PEER_KEEP_ALIVE
            } else {
                PLAYER_KEEP_ALIVE
            };
            let mut at = now + Micros(self.random.below(keep_alive.0));
            for path in [(remote.host, host), (host, remote.host)] {
                at = self.paths[self.path_index(path)].arrival(
                    at,
                    self.conditions,
                    &mut self.random,
                );
            }
            scheduler.at(at, NetworkEvent::TimedOut(other(end)));
        }
    }

    /// Makes a stalled host's connections time out at the remote end, if the stall exceeds the idle
    /// timeout.
    pub(super) fn stall_host(&self, scheduler: &mut Scheduler, host: HostId, until: Micros) {
        for end in self.ends_of(host).into_iter().map(other) {
            let idle_at = scheduler.now() + self.idle_timeout(end);
            if self.end(end).state == EndState::Up && idle_at < until {
                scheduler.at(idle_at, NetworkEvent::TimedOut(end));
            }
        }
    }

    /// Blocks a path, so that all of its packets are lost.
    pub(super) fn block(&mut self, scheduler: &mut Scheduler, path: Path) {
        let now = scheduler.now();
        if self.path_mut(path).block(now) {
            for idle in [PEER_IDLE_TIMEOUT, PLAYER_IDLE_TIMEOUT] {
                scheduler.after(idle, NetworkEvent::PathIdle(path, now));
            }
        }
    }

    /// Undoes one [`block`](Self::block).
    pub(super) fn unblock(&mut self, scheduler: &mut Scheduler, path: Path) {
        if self.path_mut(path).unblock() {
            self.send_held(scheduler, path);
        }
    }

    /// Ends all faults of a path.
    pub(super) fn heal(&mut self, scheduler: &mut Scheduler, path: Path) {
        if self.path_mut(path).heal() {
            self.send_held(scheduler, path);
        }
    }

    /// Delays all packets on a path until `until`.
    pub(super) fn clog(&mut self, path: Path, until: Micros) {
        self.path_mut(path).clog(until);
    }

    /// Returns the ends that time out because the path to them has been blocked since `since`.
    pub(super) fn idle_ends(&self, now: Micros, path: Path, since: Micros) -> Vec<End> {
        if !self.path(path).is_blocked_since(since) {
            return Vec::new();
        }
        let mut ends = self.ends_of(path.1);
        ends.retain(|end| {
            self.path_from(other(*end)) == path
                && self.end(*end).state == EndState::Up
                && now >= since + self.idle_timeout(*end)
        });
        ends
    }

    fn send_held(&mut self, scheduler: &mut Scheduler, path: Path) {
        let mut ends = self.ends_of(path.0);
        ends.retain(|end| self.path_from(*end) == path);
        for end in ends {
            for lane in [ConnectionLane::Frame, ConnectionLane::Bulk] {
                for bytes in std::mem::take(&mut self.pipe(end, lane).held) {
                    self.send(scheduler, end, lane, bytes);
                }
            }
        }
    }

    fn ends_of(&self, host: HostId) -> Vec<End> {
        let ends =
            (0..self.connections.len() as u32).map(|connection| self.end_at(connection, host));
        ends.filter(|end| self.end(*end).host == host).collect()
    }

    fn frame_arrival(&mut self, sent_at: Micros, from: End) -> Micros {
        let path = &self.paths[self.path_index(self.path_from(from))];
        path.arrival_of_frame(sent_at, self.conditions, &mut self.random)
    }

    fn idle_timeout(&self, end: End) -> Micros {
        if self.is_between_servers(end) {
            PEER_IDLE_TIMEOUT
        } else {
            PLAYER_IDLE_TIMEOUT
        }
    }

    fn pipe(&mut self, (connection, side): End, lane: ConnectionLane) -> &mut Pipe {
        &mut self.connections[connection as usize].pipes[side]
            [usize::from(lane == ConnectionLane::Bulk)]
    }

    fn path_from(&self, end: End) -> Path {
        (self.end(end).host, self.end(other(end)).host)
    }

    fn path(&self, path: Path) -> &NetworkPath {
        &self.paths[self.path_index(path)]
    }

    fn path_mut(&mut self, path: Path) -> &mut NetworkPath {
        let index = self.path_index(path);
        &mut self.paths[index]
    }

    const fn path_index(&self, (from, to): Path) -> usize {
        from.index() * self.hosts + to.index()
    }
}
