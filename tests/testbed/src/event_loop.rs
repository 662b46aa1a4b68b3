//! The event loop of the tests: drives servers and clients in virtual time, as the transport does
//! in real time.

use std::{
    collections::{BTreeMap, BTreeSet},
    mem,
    net::{IpAddr, SocketAddr},
};

use bytes::Bytes;
use synced_protocol::{
    id::ServerId,
    link::{CloseCode, CloseReason, ConnectionId, Event, Logic, Output, Target},
    peer::{PeerEvent, PeerLogic, PeerOutput, RequestId},
    store::{Lifecycle, StoreWrite, StoredGroup},
    time::Micros,
};

use crate::{
    clock::VirtualClock,
    disk::{SimulatedDisk, WriteError},
    event_queue::{Due, EventQueue},
    link::{ConnectionLane, Links},
    members::server_at,
    path::NetworkConditions,
};

/// Timers below this index belong to servers, the others to clients.
const CLIENT_TIMERS: usize = 16;
const CLIENT: usize = 0;
const SERVER: usize = 1;
/// The interval at which a client repeats a handshake that a partition has swallowed.
const HANDSHAKE_RETRY: Micros = Micros::from_millis(250);

/// Runs servers of type `S` and clients of type `C` on a simulated network.
///
/// Servers are identified by ids below 16, and clients by the order in which they were added.
/// Methods panic if a server or client does not exist, or if it violates the contract of
/// [`Logic`] or [`PeerLogic`].
pub struct EventLoop<S, C = NoClient> {
    now: Micros,
    timeouts: Timeouts,
    queue: EventQueue<Delivery>,
    peer_links: Links<(ServerId, ServerId)>,
    /// Keyed by connection and receiving end.
    client_links: Links<(usize, usize)>,
    servers: Vec<ServerHost<S>>,
    clients: Vec<ClientHost<C>>,
    /// The index is the server's id for the connection.
    connections: Vec<Connection>,
    responses: BTreeMap<RequestId, Bytes>,
    last_request: u64,
    /// Spreads connections to the configured address over the servers.
    rotation: usize,
    /// The servers that are cut off from the other servers.
    separated: Vec<ServerId>,
    invariant: fn(&Self),
}

/// The timeouts of the simulated transport.
#[derive(Debug, Clone, Copy)]
pub struct Timeouts {
    /// The time until a broken connection is reported as closed.
    pub idle: Micros,
    /// The time until an attempt to connect to an unreachable server fails.
    pub connect: Micros,
}

/// The environment of a server, which outlives its process.
#[derive(Debug)]
pub struct Machine {
    /// The monotonic clock.
    pub clock: VirtualClock,
    /// The disk. Writes that are not complete are lost when the process ends.
    pub disk: SimulatedDisk,
    /// The duration of a write.
    pub disk_delay: Micros,
    /// Whether the server and its clients can exchange packets.
    pub is_reachable: bool,
    /// Whether everything that the server sends to clients is lost.
    pub is_muted: bool,
}

struct ServerHost<S> {
    id: ServerId,
    process: Option<S>,
    machine: Machine,
    /// The number of starts. Events for an earlier process are dropped.
    generation: u32,
    paused_until: Micros,
    requested_peers: Vec<ServerId>,
    connected_peers: BTreeSet<ServerId>,
}

struct ClientHost<C> {
    process: C,
    clock: VirtualClock,
    address: IpAddr,
    connections: BTreeMap<ConnectionId, usize>,
    /// The servers that the client cannot reach.
    blocked: Vec<ServerId>,
}

struct Connection {
    client: usize,
    id_at_client: ConnectionId,
    server: Option<ServerId>,
    ends: [EndState; 2],
    /// Whether all packets are lost.
    is_broken: bool,
    is_closed_by_client: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum EndState {
    Opening,
    Up,
    Closed,
}

enum Delivery {
    /// An event for the process of a server with this generation.
    Peer(ServerId, u32, PeerEvent),
    /// A packet for one end of a client's connection.
    Packet(usize, usize, Packet),
}

#[derive(Clone)]
enum Packet {
    Handshake,
    Data(ConnectionLane, Bytes),
    Closed(CloseReason),
}

/// The client type of an [`EventLoop`] that runs only servers.
#[derive(Debug)]
pub enum NoClient {}

impl Logic for NoClient {
    fn handle(&mut self, _: Micros, _: Event) {}
    fn poll_output(&mut self) -> Option<Output> {
        None
    }
    fn poll_deadline(&self) -> Option<Micros> {
        None
    }
    fn is_finished(&self) -> bool {
        true
    }
}

impl<S: PeerLogic, C: Logic> EventLoop<S, C> {
    /// Creates a loop without servers or clients. Virtual time starts at one second.
    #[must_use]
    pub fn new(seed: u64, conditions: NetworkConditions, timeouts: Timeouts) -> Self {
        Self {
            now: Micros::from_secs(1),
            timeouts,
            queue: EventQueue::new(),
            peer_links: Links::new(seed, conditions),
            client_links: Links::new(seed, conditions),
            servers: Vec::new(),
            clients: Vec::new(),
            connections: Vec::new(),
            responses: BTreeMap::new(),
            last_request: 0,
            rotation: 0,
            separated: Vec::new(),
            invariant: |_| {},
        }
    }

    /// Sets a check that runs whenever a server has handled an input.
    pub fn set_invariant(&mut self, invariant: fn(&Self)) {
        self.invariant = invariant;
    }

    /// Returns the virtual time.
    pub const fn now(&self) -> Micros {
        self.now
    }

    /// Returns the links between servers, keyed by sender and receiver.
    pub const fn network(&mut self) -> &mut Links<(ServerId, ServerId)> {
        &mut self.peer_links
    }

    /// Returns the conditions of the links between clients and servers.
    pub const fn client_conditions_mut(&mut self) -> &mut NetworkConditions {
        self.client_links.conditions_mut()
    }

    /// Makes packet loss delay the frames between clients and servers by `timeout` per loss.
    pub const fn set_client_retransmission(&mut self, timeout: Micros) {
        self.client_links.set_retransmission(timeout);
    }

    /// Advances virtual time by `span`.
    pub fn run(&mut self, span: Micros) {
        let end = self.now + span;
        while self.step(end) {}
    }

    /// Handles the next event. If none is due until `end`, advances to `end` and returns `false`.
    pub fn step(&mut self, end: Micros) -> bool {
        let Some((at, due)) = self.queue.pop(end) else {
            self.now = end;
            return false;
        };
        self.now = self.now.max(at);
        match due {
            Due::Timer(timer) if timer < CLIENT_TIMERS => self
                .act(ServerId(timer as u16), |server, now| {
                    server.handle(now, Event::Woken)
                }),
            Due::Timer(timer) => self.act_as_client(timer - CLIENT_TIMERS, |client, now| {
                client.handle(now, Event::Woken)
            }),
            Due::Event(Delivery::Peer(id, generation, event)) => {
                self.deliver_peer_event(id, generation, event)
            }
            Due::Event(Delivery::Packet(index, end, packet)) => {
                self.deliver_packet(index, end, packet)
            }
        }
        true
    }

    /// Adds a stopped server with these groups on its disk. Its id is the next one, from 1.
    pub fn add_server(&mut self, groups: Vec<StoredGroup>) -> ServerId {
        let id = ServerId(self.servers.len() as u16 + 1);
        assert!(usize::from(id.0) < CLIENT_TIMERS, "too many servers");
        let machine = Machine {
            clock: VirtualClock::new(Micros::ZERO, Micros::ZERO, 0),
            disk: SimulatedDisk::new(groups),
            disk_delay: Micros::ZERO,
            is_reachable: true,
            is_muted: false,
        };
        self.servers.push(ServerHost {
            id,
            process: None,
            machine,
            generation: 0,
            paused_until: Micros::ZERO,
            requested_peers: Vec::new(),
            connected_peers: BTreeSet::new(),
        });
        id
    }

    /// Starts a server. `boot` receives the contents of the disk and the local time.
    pub fn start_with(&mut self, id: ServerId, boot: impl FnOnce(Vec<StoredGroup>, Micros) -> S) {
        let local = self.local(id);
        let host = self.host_mut(id);
        host.generation += 1;
        host.machine.disk.crash(0);
        host.process = Some(boot(host.machine.disk.open(), local));
        self.drain_server(id);
    }

    /// Ends the process of a server. Its peers and clients notice after the idle timeout.
    pub fn kill(&mut self, id: ServerId) {
        self.replace_process(id, None);
        self.host_mut(id).requested_peers.clear();
        for peer in mem::take(&mut self.host_mut(id).connected_peers) {
            self.host_mut(peer).connected_peers.remove(&id);
            self.schedule(
                self.now + self.timeouts.idle,
                peer,
                PeerEvent::Down { server: id },
            );
        }
        for index in 0..self.connections.len() {
            let connection = &mut self.connections[index];
            if connection.server == Some(id) && connection.ends[SERVER] == EndState::Up {
                connection.ends[SERVER] = EndState::Closed;
                self.close_after(self.timeouts.idle, index, CLIENT, CloseReason::TimedOut);
            }
        }
    }

    /// Swaps the process of a server and keeps its connections. While there is no process, all
    /// inputs are lost, as on a suspended machine.
    pub fn replace_process(&mut self, id: ServerId, process: Option<S>) -> Option<S> {
        let before = mem::replace(&mut self.host_mut(id).process, process);
        self.set_server_timer(id);
        before
    }

    /// Delays the messages of peers and later timers of a server until `until`. The timer that is
    /// already set still fires.
    pub fn pause(&mut self, id: ServerId, until: Micros) {
        self.host_mut(id).paused_until = until;
    }

    /// Advances the clock of a server by `by` at once.
    pub fn jump_clock(&mut self, id: ServerId, by: Micros) {
        let now = self.now;
        self.machine_mut(id).clock.jump(now, by);
        self.set_server_timer(id);
    }

    /// Returns the ids of all servers.
    pub fn server_ids(&self) -> Vec<ServerId> {
        self.servers.iter().map(|host| host.id).collect()
    }

    /// Returns the running servers with their ids and local times.
    pub fn running(&self) -> impl Iterator<Item = (ServerId, &S, Micros)> {
        self.servers.iter().filter_map(|host| {
            Some((
                host.id,
                host.process.as_ref()?,
                host.machine.clock.read(self.now),
            ))
        })
    }

    /// Returns the ids of the running servers.
    pub fn alive(&self) -> Vec<ServerId> {
        self.running().map(|(id, ..)| id).collect()
    }

    /// Returns whether a server is running.
    pub fn is_alive(&self, id: ServerId) -> bool {
        self.host(id).process.is_some()
    }

    /// Returns a running server.
    #[expect(clippy::expect_used, reason = "the test fails")]
    pub fn server(&self, id: ServerId) -> &S {
        self.host(id)
            .process
            .as_ref()
            .expect("the server is running")
    }

    /// Returns the environment of a server.
    pub fn machine(&self, id: ServerId) -> &Machine {
        &self.host(id).machine
    }

    /// Returns the environment of a server for modification.
    pub fn machine_mut(&mut self, id: ServerId) -> &mut Machine {
        &mut self.host_mut(id).machine
    }

    /// Returns the local time of a server.
    pub fn local(&self, id: ServerId) -> Micros {
        self.machine(id).clock.read(self.now)
    }

    /// Calls `act` with a running server and its local time, then carries out its outputs.
    #[expect(clippy::expect_used, reason = "the test fails")]
    pub fn act<T>(&mut self, id: ServerId, act: impl FnOnce(&mut S, Micros) -> T) -> T {
        let local = self.local(id);
        let server = self.host_mut(id).process.as_mut();
        let result = act(server.expect("the server is running"), local);
        self.drain_server(id);
        result
    }

    /// Passes an event to a server, if it is running.
    pub fn handle_peer(&mut self, id: ServerId, event: PeerEvent) {
        if self.is_alive(id) {
            self.act(id, |server, now| server.handle_peer(now, event));
        }
    }

    /// Sends an admin request to a server. Returns the response if there is an immediate one.
    pub fn admin_request(&mut self, id: ServerId, bytes: Bytes) -> Option<Bytes> {
        self.last_request += 1;
        let request = RequestId(self.last_request);
        self.handle_peer(id, PeerEvent::Request { request, bytes });
        self.responses.remove(&request)
    }

    /// Adds a client whose clock is `ahead` of virtual time, and returns its index.
    pub fn add_client(&mut self, process: C, address: impl Into<IpAddr>, ahead: Micros) -> usize {
        self.clients.push(ClientHost {
            process,
            clock: VirtualClock::new(Micros::ZERO, ahead, 0),
            address: address.into(),
            connections: BTreeMap::new(),
            blocked: Vec::new(),
        });
        let client = self.clients.len() - 1;
        self.act_as_client(client, |client, now| client.handle(now, Event::Woken));
        client
    }

    /// Returns all clients.
    pub fn clients(&self) -> impl ExactSizeIterator<Item = &C> {
        self.clients.iter().map(|host| &host.process)
    }

    /// Returns a client.
    pub fn client(&self, client: usize) -> &C {
        &self.clients[client].process
    }

    /// Returns a client for modification. Its outputs are polled only after its next input.
    pub fn client_mut(&mut self, client: usize) -> &mut C {
        &mut self.clients[client].process
    }

    /// Returns the local time of a client.
    pub fn client_time(&self, client: usize) -> Micros {
        self.clients[client].clock.read(self.now)
    }

    /// Calls `act` with a client and its local time, then carries out its outputs.
    pub fn act_as_client<T>(&mut self, client: usize, act: impl FnOnce(&mut C, Micros) -> T) -> T {
        let local = self.client_time(client);
        let result = act(self.client_mut(client), local);
        while let Some(output) = self.client_mut(client).poll_output() {
            self.client_output(client, output);
        }
        let ClientHost { process, clock, .. } = &self.clients[client];
        let deadline = process.poll_deadline().filter(|_| !process.is_finished());
        let at = deadline.map(|deadline| clock.virtual_time_of(self.now, deadline));
        self.queue.set_timer(CLIENT_TIMERS + client, at);
        result
    }

    /// Returns the servers to which a client is connected or connecting.
    pub fn connected_servers(&self, client: usize) -> Vec<ServerId> {
        let connections = self.clients[client]
            .connections
            .values()
            .map(|index| &self.connections[*index]);
        connections
            .filter(|connection| {
                connection.ends[CLIENT] != EndState::Closed && !connection.is_closed_by_client
            })
            .filter_map(|connection| connection.server)
            .collect()
    }

    /// Breaks all connections of a client. Both ends notice after `timeout`.
    pub fn break_connections_after(&mut self, client: usize, timeout: Micros) {
        for index in self.clients[client].connections.clone().into_values() {
            self.break_connection(index, timeout);
        }
    }

    /// Cuts a client off from these servers until [`Self::end_partitions`], which must not come
    /// before the idle timeout.
    pub fn separate_client(&mut self, client: usize, servers: &[ServerId]) {
        self.clients[client].blocked = servers.to_vec();
        for index in self.clients[client].connections.clone().into_values() {
            if self.is_separated(index) {
                self.break_connection(index, self.timeouts.idle);
            }
        }
    }

    /// Cuts these servers off from the other servers until [`Self::end_partitions`]. Both sides
    /// notice after `timeout`, and the partition must last at least that long.
    pub fn separate_servers(&mut self, servers: &[ServerId], timeout: Micros) {
        self.separated = servers.to_vec();
        for id in self.server_ids() {
            for server in self.server_ids() {
                if servers.contains(&id) != servers.contains(&server)
                    && self.host_mut(id).connected_peers.remove(&server)
                {
                    self.schedule(self.now + timeout, id, PeerEvent::Down { server });
                }
            }
        }
    }

    /// Ends the separation of all clients and servers. Servers reconnect at once.
    pub fn end_partitions(&mut self) {
        self.clients
            .iter_mut()
            .for_each(|host| host.blocked.clear());
        for id in mem::take(&mut self.separated) {
            self.connect_peers(id, self.host(id).requested_peers.clone());
        }
    }

    fn is_separated(&self, index: usize) -> bool {
        let Connection { client, server, .. } = self.connections[index];
        server.is_some_and(|id| self.clients[client].blocked.contains(&id))
    }

    fn break_connection(&mut self, index: usize, timeout: Micros) {
        if !mem::replace(&mut self.connections[index].is_broken, true) {
            self.close_after(timeout, index, CLIENT, CloseReason::TimedOut);
            self.close_after(timeout, index, SERVER, CloseReason::TimedOut);
        }
    }

    fn host(&self, id: ServerId) -> &ServerHost<S> {
        &self.servers[usize::from(id.0) - 1]
    }

    fn host_mut(&mut self, id: ServerId) -> &mut ServerHost<S> {
        &mut self.servers[usize::from(id.0) - 1]
    }

    fn schedule(&mut self, at: Micros, id: ServerId, event: PeerEvent) {
        self.queue
            .schedule(at, Delivery::Peer(id, self.host(id).generation, event));
    }

    fn deliver_peer_event(&mut self, id: ServerId, generation: u32, event: PeerEvent) {
        let now = self.now;
        let host = self.host_mut(id);
        let paused_until = host.paused_until;
        match event {
            _ if host.generation != generation || host.process.is_none() => {}
            _ if paused_until > now => self.schedule(paused_until, id, event),
            // A newer connection has replaced the one that timed out.
            PeerEvent::Down { server } if host.connected_peers.contains(&server) => {}
            PeerEvent::Stored { write } => {
                host.machine.disk.sync(write);
                self.handle_peer(id, event);
            }
            _ => self.handle_peer(id, event),
        }
    }

    fn drain_server(&mut self, id: ServerId) {
        while let Some(server) = &mut self.host_mut(id).process {
            if let Some(output) = server.poll_peer_output() {
                self.peer_output(id, output);
            } else if let Some(output) = server.poll_output() {
                self.server_output(output);
            } else if server.is_finished() {
                self.kill(id);
            } else {
                break;
            }
        }
        self.set_server_timer(id);
        (self.invariant)(self);
    }

    fn set_server_timer(&mut self, id: ServerId) {
        let host = self.host(id);
        let deadline = host.process.as_ref().and_then(Logic::poll_deadline);
        let at = deadline.map(|local| {
            host.machine
                .clock
                .virtual_time_of(self.now, local)
                .max(host.paused_until)
        });
        self.queue.set_timer(usize::from(id.0), at);
    }

    fn peer_output(&mut self, id: ServerId, output: PeerOutput) {
        let (to, lane, bytes) = match output {
            PeerOutput::Frame { server, bytes } => (server, ConnectionLane::Frame, bytes),
            PeerOutput::Bulk { server, bytes } => (server, ConnectionLane::Bulk, bytes),
            PeerOutput::Datagram { server, bytes } => (server, ConnectionLane::Datagram, bytes),
            PeerOutput::Connect { peers } => {
                return self.connect_peers(id, peers.iter().map(|peer| peer.server).collect());
            }
            PeerOutput::Respond { request, bytes } => {
                return drop(self.responses.insert(request, bytes));
            }
            PeerOutput::Store(write) => return self.store(id, write),
        };
        if self.host(id).connected_peers.contains(&to) {
            for at in self
                .peer_links
                .arrivals(self.now, (id, to), lane)
                .into_iter()
                .flatten()
            {
                self.schedule(at, to, lane.peer_event(id, bytes.clone()));
            }
        }
    }

    /// Connects two servers as soon as both have requested it.
    fn connect_peers(&mut self, id: ServerId, peers: Vec<ServerId>) {
        for peer in self
            .alive()
            .into_iter()
            .filter(|peer| *peer != id && peers.contains(peer))
        {
            if self.host(peer).requested_peers.contains(&id)
                && self.separated.contains(&id) == self.separated.contains(&peer)
                && self.host_mut(id).connected_peers.insert(peer)
            {
                self.host_mut(peer).connected_peers.insert(id);
                self.handle_peer(id, PeerEvent::Up { server: peer });
                self.handle_peer(peer, PeerEvent::Up { server: id });
            }
        }
        self.host_mut(id).requested_peers = peers;
    }

    fn store(&mut self, id: ServerId, write: StoreWrite) {
        let (write_id, local) = (write.id, self.local(id));
        let loaded = (write.lifecycle == Some(Lifecycle::Load)).then_some(write.group);
        let machine = self.machine_mut(id);
        let (stored, delay) = (PeerEvent::Stored { write: write_id }, machine.disk_delay);
        let written = machine.disk.write(write);
        if let (Some(group), Ok(())) = (loaded, &written) {
            let stored = machine.disk.load(group);
            self.schedule(self.now + delay, id, PeerEvent::Loaded { group, stored });
        }
        let machine = self.machine_mut(id);
        let event = match written {
            Ok(()) if delay > Micros::ZERO => return self.schedule(self.now + delay, id, stored),
            Ok(()) => {
                machine.disk.sync(write_id);
                stored
            }
            Err(error) => {
                assert_eq!(error, WriteError::Full, "invalid write of {id}");
                PeerEvent::StoreFailed {
                    reason: error.to_string(),
                }
            }
        };
        if let Some(server) = &mut self.host_mut(id).process {
            server.handle_peer(local, event);
        }
    }

    fn server_output(&mut self, output: Output) {
        let index = |connection: ConnectionId| connection.0 as usize;
        match output {
            Output::Frame { connection, bytes } => self.send(
                index(connection),
                CLIENT,
                Packet::Data(ConnectionLane::Frame, bytes),
            ),
            Output::Datagram { connection, bytes } => self.send(
                index(connection),
                CLIENT,
                Packet::Data(ConnectionLane::Datagram, bytes),
            ),
            Output::Close { connection, code } => self.close(index(connection), SERVER, code),
            Output::Connect { .. } => unreachable!("only clients open connections"),
        }
    }

    fn client_output(&mut self, client: usize, output: Output) {
        let (connection, lane, bytes) = match output {
            Output::Frame { connection, bytes } => (connection, ConnectionLane::Frame, bytes),
            Output::Datagram { connection, bytes } => (connection, ConnectionLane::Datagram, bytes),
            Output::Connect { connection, to } => return self.connect(client, connection, &to),
            Output::Close { connection, code } => {
                let index = self.clients[client].connections[&connection];
                let was_closed =
                    mem::replace(&mut self.connections[index].is_closed_by_client, true);
                assert!(!was_closed, "{connection} was closed twice");
                return self.close(index, CLIENT, code);
            }
        };
        let index = self.clients[client].connections[&connection];
        assert!(
            self.connections[index].ends[CLIENT] != EndState::Opening,
            "{connection} is not established"
        );
        self.send(index, SERVER, Packet::Data(lane, bytes));
    }

    fn connect(&mut self, client: usize, id_at_client: ConnectionId, to: &Target) {
        let server = match to {
            Target::At(address) => server_at(address),
            Target::Configured => {
                self.rotation += 1;
                let ids = self.servers.iter().map(|host| host.id).cycle();
                ids.skip(self.rotation)
                    .take(self.servers.len())
                    .find(|id| self.accepts_clients(*id))
            }
        };
        let index = self.connections.len();
        let before = self.clients[client].connections.insert(id_at_client, index);
        assert!(before.is_none(), "{id_at_client} was opened twice");
        self.connections.push(Connection {
            client,
            id_at_client,
            server,
            ends: [EndState::Opening; 2],
            is_broken: false,
            is_closed_by_client: false,
        });
        self.send(index, SERVER, Packet::Handshake);
    }

    fn accepts_clients(&self, id: ServerId) -> bool {
        self.is_alive(id) && self.machine(id).is_reachable
    }

    fn close(&mut self, index: usize, end: usize, code: CloseCode) {
        self.send(index, 1 - end, Packet::Closed(CloseReason::ByPeer(code)));
        self.close_after(Micros::ZERO, index, end, CloseReason::ByUs(code));
    }

    fn close_after(&mut self, delay: Micros, index: usize, end: usize, reason: CloseReason) {
        self.queue.schedule(
            self.now + delay,
            Delivery::Packet(index, end, Packet::Closed(reason)),
        );
    }

    fn send(&mut self, index: usize, to: usize, packet: Packet) {
        let connection = &self.connections[index];
        let is_muted = to == CLIENT
            && connection
                .server
                .is_some_and(|id| self.machine(id).is_muted);
        if is_muted || connection.is_broken || connection.ends[1 - to] == EndState::Closed {
            return;
        }
        let lane = match packet {
            Packet::Data(lane, _) => lane,
            Packet::Handshake | Packet::Closed(_) => ConnectionLane::Frame,
        };
        for at in self
            .client_links
            .arrivals(self.now, (index, to), lane)
            .into_iter()
            .flatten()
        {
            self.queue
                .schedule(at, Delivery::Packet(index, to, packet.clone()));
        }
    }

    fn deliver_packet(&mut self, index: usize, end: usize, packet: Packet) {
        let Connection {
            client,
            id_at_client,
            server,
            ends,
            is_broken,
            is_closed_by_client,
        } = self.connections[index];
        let connection = if end == CLIENT {
            id_at_client
        } else {
            ConnectionId(index as u64)
        };
        let is_lost = is_broken
            || (end == CLIENT && is_closed_by_client)
            || server.is_some_and(|id| !self.machine(id).is_reachable);
        let (state, event) = match (packet, ends[end]) {
            (_, EndState::Closed) => return,
            (Packet::Closed(_), EndState::Opening) if end == SERVER => return,
            (Packet::Closed(reason), _) => (EndState::Closed, Event::Closed { connection, reason }),
            (Packet::Handshake, _) if self.is_separated(index) => {
                if !is_closed_by_client {
                    self.queue.schedule(
                        self.now + HANDSHAKE_RETRY,
                        Delivery::Packet(index, end, Packet::Handshake),
                    );
                }
                return;
            }
            (Packet::Handshake, _)
                if end == SERVER && !server.is_some_and(|id| self.accepts_clients(id)) =>
            {
                let reason = CloseReason::Unreachable("no response".to_owned());
                return self.close_after(self.timeouts.connect, index, CLIENT, reason);
            }
            (Packet::Handshake, _) if !is_lost => {
                if end == SERVER {
                    self.send(index, CLIENT, Packet::Handshake);
                }
                let remote = SocketAddr::new(self.clients[client].address, 4433);
                (EndState::Up, Event::Connected { connection, remote })
            }
            (Packet::Data(lane, bytes), EndState::Up) if !is_lost => {
                (EndState::Up, lane.event(connection, bytes))
            }
            _ => return,
        };
        self.connections[index].ends[end] = state;
        if end == CLIENT {
            self.act_as_client(client, |client, now| client.handle(now, event));
        } else if let Some(id) = server.filter(|id| self.is_alive(*id)) {
            self.act(id, |server, now| server.handle(now, event));
        }
    }
}
