//! A model of the QUIC transport: turns the outputs of servers and clients into packets, and
//! network events into their inputs.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::{Ipv4Addr, SocketAddr},
};

use bytes::Bytes;
use synced_protocol::{
    id::ServerId,
    link::{CloseCode, CloseReason, ConnectionId, Event, Output, Target},
    peer::{PeerAddress, PeerEvent},
    time::Micros,
};
use synced_testbed::{ConnectionLane, Random, server_at};

use super::{
    event::{ConnectAttempt, End, HostId, NetworkEvent, PLAYERS_FROM, Path, Scheduler},
    network::{EndState, Network, other},
};
use crate::plan::FaultPlan;

/// The time until the first attempt to connect to a new peer.
const FIRST_DIAL: Micros = Micros(200);
/// The interval between the first [`FAST_REDIALS`] attempts to connect to a peer.
const REDIAL_FAST: Micros = Micros::from_millis(5);
const FAST_REDIALS: u32 = 1_000;
const REDIAL_SLOW: Micros = Micros::from_millis(50);
/// The interval between a player's attempts to connect.
const CONNECT_RETRY: Micros = Micros::from_millis(20);
const CONNECT_TIMEOUT: Micros = Micros::from_secs(2);
/// The time from closing a connection to the `Closed` event at the same end.
const CLOSE_TIME: Micros = Micros(100);

/// An input of a server or client.
#[derive(Debug)]
pub(super) enum Input {
    Peer(PeerEvent),
    Player(Event),
}

/// An input and its receiver, if a network event results in one.
pub(super) type Delivery = Option<(HostId, Input)>;

#[derive(Debug)]
pub(super) struct Transport {
    network: Network,
    endpoints: Vec<Endpoint>,
}

/// The connections of one host.
#[derive(Debug, Default)]
struct Endpoint {
    generation: u32,
    last_id: u64,
    requested_peers: Vec<HostId>,
    peers: BTreeMap<HostId, u32>,
    dialing: BTreeSet<HostId>,
    /// Connections between players and servers.
    connections: BTreeMap<ConnectionId, u32>,
    /// A player's connections that have not reached a server yet.
    attempts: BTreeSet<ConnectionId>,
}

impl Transport {
    pub(super) fn new(plan: &FaultPlan, seed: u64) -> Self {
        let hosts = 0..PLAYERS_FROM + plan.players.count;
        Self {
            network: Network::new(plan, seed),
            endpoints: hosts.map(|_| Endpoint::default()).collect(),
        }
    }

    pub(super) const fn network(&self) -> &Network {
        &self.network
    }

    pub(super) const fn network_mut(&mut self) -> &mut Network {
        &mut self.network
    }

    /// Gives a host a new endpoint, for its next process.
    pub(super) fn reset(&mut self, host: HostId) {
        let endpoint = self.endpoint(host);
        *endpoint = Endpoint {
            generation: endpoint.generation + 1,
            last_id: endpoint.last_id,
            ..Endpoint::default()
        };
    }

    /// Drops the connections of a crashed host without closing them.
    pub(super) fn crash(&mut self, scheduler: &mut Scheduler, host: HostId) {
        let generation = self.endpoint(host).generation;
        self.reset(host);
        self.endpoint(host).generation = generation;
        self.network.crash_host(scheduler, host);
    }

    /// Returns the index of a connection between a player and a server.
    pub(super) fn connection(&self, host: HostId, id: ConnectionId) -> Option<u32> {
        self.endpoints[host.index()].connections.get(&id).copied()
    }

    /// Returns a player's ends of its connections.
    pub(super) fn player_ends(&self, host: HostId) -> Vec<End> {
        self.endpoints[host.index()]
            .connections
            .values()
            .map(|connection| (*connection, 0))
            .collect()
    }

    /// Returns whether two servers have an established connection over a clear path.
    pub(super) fn are_connected(&self, now: Micros, one: HostId, other: HostId) -> bool {
        let is_up = |connection: &u32| {
            [0, 1]
                .iter()
                .all(|side| self.network.end((*connection, *side)).state == EndState::Up)
        };
        self.endpoints[one.index()]
            .peers
            .get(&other)
            .is_some_and(is_up)
            && self.network.is_clear(now, one, other)
    }

    /// Carries out an output that concerns a connection between a player and a server.
    pub(super) fn output(&mut self, scheduler: &mut Scheduler, host: HostId, output: Output) {
        let generation = self.endpoint(host).generation;
        let (id, lane, bytes) = match output {
            Output::Frame { connection, bytes } => (connection, ConnectionLane::Frame, bytes),
            Output::Datagram { connection, bytes } => (connection, ConnectionLane::Datagram, bytes),
            Output::Connect { connection: id, to } => {
                self.endpoint(host).attempts.insert(id);
                let deadline = scheduler.now() + CONNECT_TIMEOUT;
                return scheduler.after(
                    Micros::ZERO,
                    NetworkEvent::Connect(ConnectAttempt {
                        host,
                        generation,
                        id,
                        to,
                        deadline,
                    }),
                );
            }
            Output::Close {
                connection: id,
                code,
            } => {
                if let Some(connection) = self.connection(host, id) {
                    self.close(scheduler, self.network.end_at(connection, host), code);
                } else if !host.is_server() {
                    self.endpoint(host).attempts.remove(&id);
                    scheduler.after(
                        Micros::ZERO,
                        NetworkEvent::CloseDone {
                            host,
                            generation,
                            id,
                            code,
                        },
                    );
                }
                return;
            }
        };
        if let Some(connection) = self.connection(host, id) {
            self.network.send(
                scheduler,
                self.network.end_at(connection, host),
                lane,
                bytes,
            );
        }
    }

    pub(super) fn send_to_peer(
        &mut self,
        scheduler: &mut Scheduler,
        (from, to): Path,
        lane: ConnectionLane,
        bytes: Bytes,
    ) {
        if let Some(&connection) = self.endpoint(from).peers.get(&to) {
            self.network.send(
                scheduler,
                self.network.end_at(connection, from),
                lane,
                bytes,
            );
        }
    }

    /// Connects a server to these peers, and closes its connections to all other peers.
    pub(super) fn set_peers(
        &mut self,
        scheduler: &mut Scheduler,
        host: HostId,
        peers: &[PeerAddress],
    ) {
        let peers: Vec<_> = peers.iter().map(|peer| HostId(peer.server.0)).collect();
        let endpoint = self.endpoint(host);
        endpoint.requested_peers.clone_from(&peers);
        let removed: Vec<_> = endpoint
            .peers
            .extract_if(.., |peer, _| !peers.contains(peer))
            .collect();
        for (_, connection) in removed {
            self.close(
                scheduler,
                self.network.end_at(connection, host),
                CloseCode::Done,
            );
        }
        for peer in peers {
            self.schedule_dial(scheduler, (host, peer), FIRST_DIAL);
        }
    }

    /// Opens a connection to a peer if both servers are awake and reachable, or retries later.
    pub(super) fn dial(
        &mut self,
        scheduler: &mut Scheduler,
        path @ (from, to): Path,
        attempts: u32,
        is_awake: impl Fn(HostId) -> bool,
    ) {
        let [own, remote] = [from, to].map(|host| &self.endpoints[host.index()]);
        if !own.dialing.contains(&to)
            || !own.requested_peers.contains(&to)
            || own.peers.contains_key(&to)
        {
            self.endpoint(from).dialing.remove(&to);
        } else if is_awake(from)
            && is_awake(to)
            && remote.requested_peers.contains(&from)
            && self.network.is_open(from, to)
        {
            let ends = [
                (from, own.generation, ConnectionId(0)),
                (to, remote.generation, ConnectionId(0)),
            ];
            let connection = self.network.open(scheduler, ends);
            self.endpoint(from).dialing.remove(&to);
            self.endpoint(from).peers.insert(to, connection);
        } else {
            let wait = if attempts < FAST_REDIALS {
                REDIAL_FAST
            } else {
                REDIAL_SLOW
            };
            scheduler.after(wait, NetworkEvent::Dial(path, attempts + 1));
        }
    }

    /// Opens a player's connection to one of the `awake` servers, or retries until the deadline.
    pub(super) fn connect(
        &mut self,
        scheduler: &mut Scheduler,
        attempt: ConnectAttempt,
        mut awake: Vec<HostId>,
        random: &mut Random,
    ) -> Delivery {
        let ConnectAttempt {
            host,
            generation,
            id,
            ..
        } = attempt;
        if self.endpoint(host).generation != generation
            || !self.endpoint(host).attempts.contains(&id)
        {
            return None;
        }
        awake.retain(|server| {
            self.network.is_open(host, *server)
                && match &attempt.to {
                    Target::Configured => true,
                    Target::At(address) => server_at(address) == Some(ServerId(server.0)),
                }
        });
        let server = random.choose(&awake).copied();
        if server.is_none() && scheduler.now() < attempt.deadline {
            scheduler.after(CONNECT_RETRY, NetworkEvent::Connect(attempt));
            return None;
        }
        self.endpoint(host).attempts.remove(&id);
        let Some(server) = server else {
            return self.report_closed(
                host,
                id,
                CloseReason::Unreachable("no response".to_owned()),
            );
        };
        let remote = self.endpoint(server);
        remote.last_id += 1;
        let accepted = ConnectionId(remote.last_id);
        let ends = [
            (host, generation, id),
            (server, remote.generation, accepted),
        ];
        let connection = self.network.open(scheduler, ends);
        self.endpoint(host).connections.insert(id, connection);
        self.endpoint(server)
            .connections
            .insert(accepted, connection);
        None
    }

    /// Completes the handshake at one end.
    pub(super) fn establish(&mut self, scheduler: &mut Scheduler, end: End) -> Delivery {
        let (own, remote) = (self.network.end(end), self.network.end(other(end)).host);
        if own.state != EndState::Opening {
            return None;
        }
        self.network.set_state(end, EndState::Up);
        if !self.network.is_between_servers(end) {
            let remote = SocketAddr::from((Ipv4Addr::LOCALHOST, remote.0));
            return Some((
                own.host,
                Input::Player(Event::Connected {
                    connection: own.id,
                    remote,
                }),
            ));
        }
        // The new connection replaces the previous one, which is closed without an event here.
        let previous = self.endpoint(own.host).peers.insert(remote, end.0);
        if let Some(previous) = previous.filter(|previous| *previous != end.0) {
            self.close(
                scheduler,
                self.network.end_at(previous, own.host),
                CloseCode::Superseded,
            );
        }
        Some((
            own.host,
            Input::Peer(PeerEvent::Up {
                server: ServerId(remote.0),
            }),
        ))
    }

    pub(super) fn receive(&self, end: End, lane: ConnectionLane, bytes: Bytes) -> Delivery {
        let own = self.network.end(end);
        let input = if self.network.is_between_servers(end) {
            Input::Peer(lane.peer_event(ServerId(self.network.end(other(end)).host.0), bytes))
        } else {
            Input::Player(lane.event(own.id, bytes))
        };
        (own.state == EndState::Up).then_some((own.host, input))
    }

    /// Times out one end. The other end times out later.
    pub(super) fn time_out(&mut self, scheduler: &mut Scheduler, end: End) -> Delivery {
        if [end, other(end)]
            .iter()
            .all(|end| self.network.end(*end).state != EndState::Closed)
        {
            self.network.schedule_timeout(scheduler, other(end));
        }
        self.disconnect(scheduler, end, CloseReason::TimedOut)
    }

    /// Closes one end without notifying the other.
    pub(super) fn disconnect(
        &mut self,
        scheduler: &mut Scheduler,
        end: End,
        reason: CloseReason,
    ) -> Delivery {
        let (own, remote) = (self.network.end(end), self.network.end(other(end)).host);
        if own.state == EndState::Closed {
            return None;
        }
        self.network.set_state(end, EndState::Closed);
        let was_up = own.state == EndState::Up;
        if !self.network.is_between_servers(end) {
            return self
                .report_closed(own.host, own.id, reason)
                .filter(|_| was_up || !own.host.is_server());
        }
        if self.endpoint(own.host).peers.get(&remote) != Some(&end.0) {
            return None;
        }
        self.endpoint(own.host).peers.remove(&remote);
        self.schedule_dial(scheduler, (own.host, remote), Micros::ZERO);
        was_up.then_some((
            own.host,
            Input::Peer(PeerEvent::Down {
                server: ServerId(remote.0),
            }),
        ))
    }

    pub(super) fn finish_close(
        &mut self,
        host: HostId,
        generation: u32,
        id: ConnectionId,
        code: CloseCode,
    ) -> Delivery {
        if self.endpoint(host).generation != generation {
            return None;
        }
        self.report_closed(host, id, CloseReason::ByUs(code))
    }

    fn report_closed(
        &mut self,
        host: HostId,
        connection: ConnectionId,
        reason: CloseReason,
    ) -> Delivery {
        self.endpoint(host).connections.remove(&connection);
        Some((host, Input::Player(Event::Closed { connection, reason })))
    }

    fn close(&mut self, scheduler: &mut Scheduler, end: End, code: CloseCode) {
        let own = self.network.end(end);
        if own.state == EndState::Closed {
            return;
        }
        self.network.close(scheduler, end, code);
        if !self.network.is_between_servers(end) {
            scheduler.after(
                CLOSE_TIME,
                NetworkEvent::CloseDone {
                    host: own.host,
                    generation: own.generation,
                    id: own.id,
                    code,
                },
            );
        }
    }

    /// Schedules a connection attempt. Of two servers, the one with the lower id connects.
    fn schedule_dial(&mut self, scheduler: &mut Scheduler, path @ (from, to): Path, wait: Micros) {
        let own = self.endpoint(from);
        if from < to
            && !own.peers.contains_key(&to)
            && own.requested_peers.contains(&to)
            && own.dialing.insert(to)
        {
            scheduler.after(wait, NetworkEvent::Dial(path, 0));
        }
    }

    fn endpoint(&mut self, host: HostId) -> &mut Endpoint {
        &mut self.endpoints[host.index()]
    }
}
