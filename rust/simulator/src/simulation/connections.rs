//! The transport of servers and players: connecting, delivering, closing and timing out.

use std::net::{Ipv4Addr, SocketAddr};

use bytes::Bytes;
use synced_protocol::{
    id::ServerId,
    link::{CloseCode, CloseReason, ConnectionId, Event, Target},
    peer::PeerEvent,
    time::Micros,
};
use synced_testbed::ConnectionLane;

use super::Simulation;
use crate::{
    checker::Violation,
    event::{EndIndex, HostId, SimulatorEvent},
    network::{ConnectionKind, EndState},
    server::{Incoming, SimulatedServer, server_at},
    system::SystemUnderTest,
};

/// Time between the first attempts to connect to a peer.
const REDIAL_FAST: Micros = Micros::from_millis(5);
/// After this many attempts, the interval grows.
const FAST_REDIALS: u32 = 1_000;
/// Time between the attempts after that.
const REDIAL_SLOW: Micros = Micros::from_millis(50);
/// Time between a player's attempts to connect.
const CONNECT_RETRY: Micros = Micros::from_millis(20);
/// Time from closing a connection to the `Closed` event at the same end.
const CLOSE_TIME: Micros = Micros(100);

impl<S: SystemUnderTest> Simulation<S> {
    pub(super) fn schedule_dial(&mut self, from: HostId, to: HostId, wait: Micros) {
        let Some(server) = self.server_mut(from) else {
            return;
        };
        let peer = to.index();
        let is_idle = from < to && server.peers[peer].is_none() && !server.is_dialing[peer];
        if is_idle && server.wants(to) {
            server.is_dialing[peer] = true;
            let dial = SimulatorEvent::Dial { from, to, tries: 0 };
            self.scheduler.schedule(self.now + wait, dial);
        }
    }

    pub(super) fn dial(&mut self, from: HostId, to: HostId, tries: u32) {
        let now = self.now;
        let Some(server) = self.server_mut(from) else {
            return;
        };
        let peer = to.index();
        if !server.is_dialing[peer] || !server.wants(to) || server.peers[peer].is_some() {
            server.is_dialing[peer] = false;
            return;
        }
        let (generation, is_awake) = (server.generation, server.is_awake());
        let accepts = |other: &&SimulatedServer<S>| other.is_awake() && other.wants(from);
        let other = self
            .server(to)
            .filter(accepts)
            .map(|other| other.generation);
        match other.filter(|_| is_awake && self.network.is_open(from, to)) {
            Some(other) => {
                self.servers[from.index() - 1].is_dialing[peer] = false;
                let ends = [
                    (from, generation, ConnectionId(0)),
                    (to, other, ConnectionId(0)),
                ];
                let scheduler = &mut self.scheduler;
                let number = self
                    .network
                    .open(scheduler, now, ConnectionKind::Peers, ends);
                self.servers[from.index() - 1].peers[peer] = Some(number);
            }
            None => {
                let is_fast = tries < FAST_REDIALS;
                let wait = if is_fast { REDIAL_FAST } else { REDIAL_SLOW };
                let tries = tries + 1;
                let dial = SimulatorEvent::Dial { from, to, tries };
                self.scheduler.schedule(now + wait, dial);
            }
        }
    }

    pub(super) fn connect(
        &mut self,
        host: HostId,
        generation: u32,
        name: ConnectionId,
        to: Target,
        until: Micros,
    ) -> Result<(), Violation> {
        let index = Self::slot_index(host);
        let slot = &self.slots[index];
        if slot.generation != generation || !slot.tries.contains(&name) {
            return Ok(());
        }
        let accepts = |server: &&SimulatedServer<S>| {
            let is_target = match &to {
                Target::Configured => true,
                Target::At(address) => server_at(address) == Some(server.host),
            };
            is_target && server.is_awake() && self.network.is_open(host, server.host)
        };
        let open: Vec<HostId> = self
            .servers
            .iter()
            .filter(accepts)
            .map(|s| s.host)
            .collect();
        let Some(server) = self.random.players.choose(&open).copied() else {
            return self.retry_connect(host, generation, name, to, until);
        };
        let slot = &mut self.slots[index];
        slot.tries.remove(&name);
        let accepting = &mut self.servers[server.index() - 1];
        accepting.last_name += 1;
        let accepted = ConnectionId(accepting.last_name);
        let ends = [
            (host, generation, name),
            (server, accepting.generation, accepted),
        ];
        let scheduler = &mut self.scheduler;
        let number = self
            .network
            .open(scheduler, self.now, ConnectionKind::Player, ends);
        slot.connections.insert(name, number);
        accepting.players.insert(accepted, number);
        Ok(())
    }

    fn retry_connect(
        &mut self,
        host: HostId,
        generation: u32,
        name: ConnectionId,
        to: Target,
        until: Micros,
    ) -> Result<(), Violation> {
        if self.now < until {
            let connect = SimulatorEvent::Connect {
                host,
                generation,
                name,
                to,
                until,
            };
            self.scheduler.schedule(self.now + CONNECT_RETRY, connect);
            return Ok(());
        }
        self.slots[Self::slot_index(host)].tries.remove(&name);
        let reason = CloseReason::Unreachable("nobody answers".to_owned());
        let closed = Event::Closed {
            connection: name,
            reason,
        };
        self.deliver_to_player(host, closed)
    }

    pub(super) fn connected(&mut self, number: u32, at: EndIndex) -> Result<(), Violation> {
        let connection = self.network.connection_mut(number);
        let kind = connection.kind;
        let (host, other) = connection.path(at);
        let end = &mut connection.ends[at];
        if end.state != EndState::Opening {
            return Ok(());
        }
        end.state = EndState::Up;
        let name = end.name;
        match kind {
            ConnectionKind::Peers => self.peer_up(host, other, number),
            ConnectionKind::Player => {
                let connected = Event::Connected {
                    connection: name,
                    remote: SocketAddr::from((Ipv4Addr::LOCALHOST, other.0)),
                };
                self.deliver_event(host, connected)
            }
        }
    }

    /// The new connection replaces the one before, which is closed without an event at this end.
    fn peer_up(&mut self, host: HostId, other: HostId, number: u32) -> Result<(), Violation> {
        let before = self.servers[host.index() - 1].peers[other.index()].replace(number);
        if let Some(before) = before.filter(|before| *before != number) {
            let is_second = self.network.connection(before).ends[1].host == host;
            self.close_end((before, usize::from(is_second)), CloseCode::Superseded);
        }
        self.update_electable();
        let server = ServerId(other.0);
        self.deliver(host, Incoming::Peer(PeerEvent::Up { server }))
    }

    pub(super) fn receive(
        &mut self,
        number: u32,
        to: EndIndex,
        lane: ConnectionLane,
        bytes: Bytes,
    ) -> Result<(), Violation> {
        // Data may overtake the last packet of the handshake, and shows that the handshake is done.
        self.connected(number, to)?;
        let connection = self.network.connection(number);
        let end = &connection.ends[to];
        if end.state != EndState::Up {
            return Ok(());
        }
        let (host, name) = (end.host, end.name);
        if connection.kind == ConnectionKind::Peers {
            let server = ServerId(connection.ends[1 - to].host.0);
            let event = match lane {
                ConnectionLane::Frame => PeerEvent::Frame { server, bytes },
                ConnectionLane::Bulk => PeerEvent::Bulk { server, bytes },
                ConnectionLane::Datagram => PeerEvent::Datagram { server, bytes },
            };
            return self.deliver(host, Incoming::Peer(event));
        }
        if to == 1 && lane == ConnectionLane::Frame && S::is_join_request(&bytes) {
            let player = self.slots[Self::slot_index(connection.ends[0].host)].number;
            let server = &mut self.servers[host.index() - 1];
            let local = server.clock.read(self.now);
            // A stalled server decides later.
            let can_accept =
                server.stalls > 0 || server.logic.as_mut().is_some_and(|it| S::serves(it, local));
            self.observations.join_received(player, number, can_accept);
        }
        let connection = name;
        let event = match lane {
            ConnectionLane::Datagram => Event::Datagram { connection, bytes },
            ConnectionLane::Frame | ConnectionLane::Bulk => Event::Frame { connection, bytes },
        };
        self.deliver_event(host, event)
    }

    /// One end times out; the other will do so later.
    pub(super) fn timed_out(&mut self, number: u32, at: EndIndex) -> Result<(), Violation> {
        let (scheduler, now) = (&mut self.scheduler, self.now);
        let state = self.network.connection(number).ends[at].state;
        if state == EndState::Closed {
            return Ok(());
        }
        if self.network.connection(number).ends[1 - at].state != EndState::Closed {
            self.network
                .schedule_timeout(scheduler, now, number, 1 - at);
        }
        self.end_connection(number, at, CloseReason::TimedOut)
    }

    pub(super) fn closed(
        &mut self,
        number: u32,
        at: EndIndex,
        code: CloseCode,
    ) -> Result<(), Violation> {
        if self.network.connection(number).ends[at].state == EndState::Closed {
            return Ok(());
        }
        self.end_connection(number, at, CloseReason::ByPeer(code))
    }

    fn end_connection(
        &mut self,
        number: u32,
        at: EndIndex,
        reason: CloseReason,
    ) -> Result<(), Violation> {
        let connection = self.network.connection_mut(number);
        let was_up = connection.close(at);
        let (host, other) = connection.path(at);
        let (kind, name) = (connection.kind, connection.ends[at].name);
        match kind {
            ConnectionKind::Peers => self.peer_down(host, other, number, was_up),
            ConnectionKind::Player => {
                self.forget_name(host, name);
                if host.is_server() && !was_up {
                    return Ok(());
                }
                let connection = name;
                self.deliver_event(host, Event::Closed { connection, reason })
            }
        }
    }

    fn peer_down(
        &mut self,
        host: HostId,
        other: HostId,
        number: u32,
        was_up: bool,
    ) -> Result<(), Violation> {
        let server = &mut self.servers[host.index() - 1];
        if server.peers[other.index()] != Some(number) {
            return Ok(());
        }
        server.peers[other.index()] = None;
        self.update_electable();
        self.schedule_dial(host, other, Micros::ZERO);
        if !was_up {
            return Ok(());
        }
        let server = ServerId(other.0);
        self.deliver(host, Incoming::Peer(PeerEvent::Down { server }))
    }

    /// Times out the connections of a path that has been blocked for too long.
    pub(super) fn path_idle(
        &mut self,
        path: (HostId, HostId),
        since: Micros,
    ) -> Result<(), Violation> {
        for (number, at) in self.network.idle_ends(self.now, path, since) {
            self.timed_out(number, at)?;
        }
        Ok(())
    }

    /// Closes a connection at one end.
    pub(super) fn close_end(&mut self, (number, from): (u32, EndIndex), code: CloseCode) {
        let end = &self.network.connection(number).ends[from];
        if end.state == EndState::Closed {
            return;
        }
        let (host, generation, name) = (end.host, end.generation, end.name);
        let kind = self.network.connection(number).kind;
        let (scheduler, now) = (&mut self.scheduler, self.now);
        self.network.close(scheduler, now, (number, from), code);
        if kind == ConnectionKind::Player {
            let done = SimulatorEvent::CloseDone {
                host,
                generation,
                name,
                code,
            };
            self.scheduler.schedule(now + CLOSE_TIME, done);
        }
    }

    pub(super) fn close_done(
        &mut self,
        host: HostId,
        generation: u32,
        name: ConnectionId,
        code: CloseCode,
    ) -> Result<(), Violation> {
        let is_current = match self.server(host).filter(|_| host.is_server()) {
            Some(server) => server.generation == generation,
            None => self.slots[Self::slot_index(host)].generation == generation,
        };
        if !is_current {
            return Ok(());
        }
        self.forget_name(host, name);
        let reason = CloseReason::ByUs(code);
        let connection = name;
        self.deliver_event(host, Event::Closed { connection, reason })
    }

    fn forget_name(&mut self, host: HostId, name: ConnectionId) {
        if host.is_server() {
            self.servers[host.index() - 1].players.remove(&name);
        } else {
            self.slots[Self::slot_index(host)].connections.remove(&name);
        }
    }

    fn deliver_event(&mut self, host: HostId, event: Event) -> Result<(), Violation> {
        if host.is_server() {
            self.deliver(host, Incoming::Player(event))
        } else {
            self.deliver_to_player(host, event)
        }
    }
}
