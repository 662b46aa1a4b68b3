//! The event loop: deliveries in order of time, and the outputs of every server.

use std::collections::BTreeSet;

use bytes::Bytes;
use synced_protocol::{
    id::ServerId,
    link::{CloseCode, CloseReason, ConnectionId, Event, Logic as _, Output},
    peer::{PeerEvent, PeerLogic as _, PeerOutput},
    time::Micros,
};
use synced_testbed::{ConnectionLane, Due};

use crate::{
    net::{DELAY, Net, PlayerEvent, server},
    player::{CONNECT_INTERVAL, Player},
};

/// A scheduled event.
#[derive(Debug)]
pub enum Delivery {
    Peer(ServerId, PeerEvent),
    Server(ServerId, Event),
    Player(usize, (ServerId, ConnectionId), PlayerEvent),
}

impl Net {
    /// Handles the next event; returns false if there is none until `end`.
    pub fn step(&mut self, end: Micros) -> bool {
        self.set_timers();
        let Some((at, due)) = self.events.pop(end) else {
            self.now = end;
            return false;
        };
        self.now = self.now.max(at);
        match due {
            Due::Timer(0) => {
                self.events.set_timer(0, Some(at + CONNECT_INTERVAL));
                Player::connect_players(self);
            }
            Due::Timer(id) => self.handle(server(id as u16), Event::Woken),
            Due::Event(delivery) => self.deliver(delivery),
        }
        self.leader();
        true
    }

    /// At each step, since tests suspend servers and set their clocks.
    fn set_timers(&mut self) {
        for (id, server) in &self.servers {
            let deadline = server.core.as_ref().and_then(|core| core.poll_deadline());
            let at = deadline.map(|local| server.clock.virtual_time_of(self.now, local));
            self.events.set_timer(usize::from(id.0), at);
        }
    }

    fn deliver(&mut self, delivery: Delivery) {
        match delivery {
            // There is a newer connection.
            Delivery::Peer(id, PeerEvent::Down { server }) if self.is_up(id, server) => {}
            Delivery::Peer(id, event) => self.handle_peer(id, event),
            Delivery::Server(id, _) if self.unreachable.contains(&id) => {}
            Delivery::Server(id, event) => self.handle(id, event),
            Delivery::Player(_, (from, _), _) if self.unreachable.contains(&from) => {}
            Delivery::Player(player, (from, connection), event) => {
                let link = self.players[player].links.get(&from);
                // It may have connected anew since.
                if link.is_some_and(|link| link.connection == connection) {
                    Player::on_event(self, player, from, event);
                }
            }
        }
    }

    pub fn handle(&mut self, id: ServerId, event: Event) {
        let server = self.servers.get_mut(&id).unwrap();
        let local = server.clock.read(self.now);
        if let Some(core) = &mut server.core {
            core.handle(local, event);
            self.perform(id);
        }
    }

    pub fn handle_peer(&mut self, id: ServerId, event: PeerEvent) {
        let server = self.servers.get_mut(&id).unwrap();
        let local = server.clock.read(self.now);
        if let Some(core) = &mut server.core {
            core.handle_peer(local, event);
            self.perform(id);
        }
    }

    /// Carries out all outputs of a server. Its writes take no time.
    pub fn perform(&mut self, id: ServerId) {
        loop {
            let server = self.servers.get_mut(&id).unwrap();
            let Some(core) = &mut server.core else { return };
            let for_peers = core.poll_peer_output();
            let for_players = for_peers.is_none().then(|| core.poll_output()).flatten();
            match (for_peers, for_players) {
                (Some(output), _) => self.perform_for_peers(id, output),
                (None, Some(output)) => self.perform_for_players(id, output),
                (None, None) => break,
            }
        }
        let server = self.servers.get_mut(&id).unwrap();
        let Some(core) = &server.core else { return };
        let world = core.world();
        let digest = *self
            .order
            .entry(world.log_index())
            .or_insert(world.digest());
        assert_eq!(digest, world.digest(), "{id} at {}", world.log_index());
        if core.is_finished() {
            server.core = None;
            self.close_connections(id);
        }
    }

    fn perform_for_peers(&mut self, id: ServerId, output: PeerOutput) {
        match output {
            PeerOutput::Connect { peers } => {
                let wanted: BTreeSet<_> = peers.iter().map(|peer| peer.server).collect();
                self.servers.get_mut(&id).unwrap().wanted = wanted.clone();
                for other in wanted {
                    self.join(id, other);
                }
            }
            PeerOutput::Frame { server, bytes } => {
                self.send((id, server), ConnectionLane::Frame, bytes);
            }
            PeerOutput::Bulk { server, bytes } => {
                self.send((id, server), ConnectionLane::Bulk, bytes);
            }
            PeerOutput::Datagram { server, bytes } => {
                self.send((id, server), ConnectionLane::Datagram, bytes);
            }
            PeerOutput::Respond { request, bytes } => {
                let server = self.servers.get_mut(&id).unwrap();
                server.answers.insert(request, bytes);
            }
            PeerOutput::Store(write) => {
                let server = self.servers.get_mut(&id).unwrap();
                let number = write.id;
                server.disk.write(write).unwrap();
                server.disk.sync(number);
                let local = server.clock.read(self.now);
                let stored = PeerEvent::Stored { write: number };
                match server.disk_delay {
                    Micros::ZERO => server.core.as_mut().unwrap().handle_peer(local, stored),
                    delay => self.post(delay, Delivery::Peer(id, stored)),
                }
            }
        }
    }

    /// Two servers get connected if both want it.
    fn join(&mut self, a: ServerId, b: ServerId) {
        let pair = (a.min(b), a.max(b));
        let wants = |id, other| self.servers.get(&id).is_some_and(|it| it.wants(other));
        if wants(a, b) && wants(b, a) && self.connected.insert(pair) {
            let up = PeerEvent::Up { server: a };
            self.post(DELAY, Delivery::Peer(b, up));
            let up = PeerEvent::Up { server: b };
            self.post(DELAY, Delivery::Peer(a, up));
        }
    }

    fn send(&mut self, (from, to): (ServerId, ServerId), lane: ConnectionLane, bytes: Bytes) {
        let sent = (self.now, to, bytes.clone());
        self.servers.get_mut(&from).unwrap().sent.push(sent);
        if self.is_up(from, to) {
            let server = from;
            let event = match lane {
                ConnectionLane::Frame => PeerEvent::Frame { server, bytes },
                ConnectionLane::Bulk => PeerEvent::Bulk { server, bytes },
                ConnectionLane::Datagram => PeerEvent::Datagram { server, bytes },
            };
            let arrivals = self.network.arrivals(self.now, (from, to), lane);
            for at in arrivals.into_iter().flatten() {
                self.events.schedule(at, Delivery::Peer(to, event.clone()));
            }
        }
    }

    pub fn is_up(&self, a: ServerId, b: ServerId) -> bool {
        self.connected.contains(&(a.min(b), a.max(b)))
    }

    fn perform_for_players(&mut self, id: ServerId, output: Output) {
        match output {
            Output::Connect { .. } => panic!("a server never connects"),
            Output::Frame { connection, bytes } => {
                self.send_to_player(id, connection, PlayerEvent::Frame(bytes));
            }
            Output::Datagram { connection, bytes } => {
                self.send_to_player(id, connection, PlayerEvent::Datagram(bytes));
            }
            Output::Close { connection, code } => self.close(id, connection, code),
        }
    }

    fn send_to_player(&mut self, id: ServerId, connection: ConnectionId, event: PlayerEvent) {
        if self.muted.contains(&id) {
            return;
        }
        if let Some(&player) = self.connections.get(&(id, connection)) {
            self.post(DELAY, Delivery::Player(player, (id, connection), event));
        }
    }

    fn close(&mut self, id: ServerId, connection: ConnectionId, code: CloseCode) {
        self.send_to_player(
            id,
            connection,
            PlayerEvent::Closed(CloseReason::ByPeer(code)),
        );
        if self.connections.remove(&(id, connection)).is_some() {
            let reason = CloseReason::ByUs(code);
            let event = Event::Closed { connection, reason };
            self.post(Micros::ZERO, Delivery::Server(id, event));
        }
    }

    pub fn post(&mut self, delay: Micros, delivery: Delivery) {
        self.events.schedule(self.now + delay, delivery);
    }
}
