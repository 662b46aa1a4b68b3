//! A model of the QUIC transport: turns the outputs of servers and clients into packets, and
//! network events into their inputs.

mod config;
mod event;
mod network;
mod paths;
mod peers;
mod players;
#[cfg(test)]
mod tests;

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    net::{IpAddr, Ipv4Addr},
};

use bytes::Bytes;
use synced_protocol::{
    id::ServerId,
    link::{CloseReason, ConnectionId, Event, Measurement},
    peer::PeerEvent,
};

pub use self::{
    config::{LinkConfig, TransportConfig},
    event::{ConnectionLane, Delivery, End, Input, NetworkEvent},
    network::Network,
};
use self::{event::Owner, network::EndState};
use crate::{
    host::{HostId, PLAYERS_FROM, Path},
    random::Random,
    scheduler::Scheduler,
};

/// The connections of all hosts of a run.
///
/// A driver passes in the outputs of its processes, and the transport schedules [`NetworkEvent`]s.
/// When one is due, the driver returns it to [`Self::handle`], and then passes each result of
/// [`Self::poll_delivery`] to its process.
#[derive(Debug)]
pub struct Transport {
    network: Network,
    endpoints: Vec<Endpoint>,
    /// The events that are due, and have not been polled.
    due: VecDeque<NetworkEvent>,
}

/// The connections of one host.
#[derive(Debug)]
struct Endpoint {
    address: IpAddr,
    /// The number of processes so far.
    generation: u32,
    last_id: u64,
    requested_peers: Vec<HostId>,
    peers: BTreeMap<HostId, End>,
    dialing: BTreeSet<HostId>,
    /// Connections between players and servers.
    connections: BTreeMap<ConnectionId, End>,
    /// A player's connections that have not reached a server yet.
    attempts: BTreeSet<ConnectionId>,
}

impl Endpoint {
    const fn new(address: IpAddr) -> Self {
        Self {
            address,
            generation: 0,
            last_id: 0,
            requested_peers: Vec::new(),
            peers: BTreeMap::new(),
            dialing: BTreeSet::new(),
            connections: BTreeMap::new(),
            attempts: BTreeSet::new(),
        }
    }

    fn forget_connections(&mut self) {
        *self = Self {
            generation: self.generation,
            last_id: self.last_id,
            ..Self::new(self.address)
        };
    }
}

impl Transport {
    /// Creates a transport with a host for every possible server, and without players.
    #[must_use]
    pub fn new(config: TransportConfig, seed: u64) -> Self {
        let mut transport = Self {
            network: Network::new(config, seed),
            endpoints: Vec::new(),
            due: VecDeque::new(),
        };
        for _ in 0..PLAYERS_FROM {
            transport.add_host(Ipv4Addr::LOCALHOST.into());
        }
        transport
    }

    /// Adds the host of a player, which servers see at `address`. Ids are consecutive.
    pub fn add_host(&mut self, address: IpAddr) -> HostId {
        self.endpoints.push(Endpoint::new(address));
        self.network.add_host()
    }

    /// Returns the network below the transport.
    #[must_use]
    pub const fn network(&self) -> &Network {
        &self.network
    }

    /// Returns the network, for injecting faults.
    pub const fn network_mut(&mut self) -> &mut Network {
        &mut self.network
    }

    /// Gives a host a new endpoint, for its next process.
    pub fn reset(&mut self, host: HostId) {
        self.endpoint(host).forget_connections();
        self.endpoint(host).generation += 1;
    }

    /// Like [`Self::reset`], but the new process has the same port. The remote ends of its
    /// predecessor's connections therefore fail before their idle timeout.
    pub fn restart<E: From<NetworkEvent>>(&mut self, scheduler: &mut Scheduler<E>, host: HostId) {
        self.reset(host);
        self.network.reset_stale_connections(scheduler, host);
    }

    /// Drops the connections of a crashed host without closing them.
    pub fn crash<E: From<NetworkEvent>>(&mut self, scheduler: &mut Scheduler<E>, host: HostId) {
        self.endpoint(host).forget_connections();
        self.network.crash_host(scheduler, host);
    }

    /// Returns a notice of a server's closed port for each host that is connected to it.
    #[must_use]
    pub fn port_notices(&self, host: HostId) -> Vec<(HostId, Input)> {
        let (endpoint, server) = (&self.endpoints[host.index()], ServerId(host.0));
        let peers = endpoint.peers.keys();
        let peers = peers.map(|peer| (*peer, Input::Peer(PeerEvent::PortClosed { server })));
        let players = endpoint.connections.values().map(|end| {
            let Owner { host, id, .. } = self.network.owner(end.other());
            let notice = Measurement::PortClosed { connection: id };
            (host, Input::Player(Event::Measured(notice)))
        });
        peers.chain(players).collect()
    }

    /// Accepts an event that is due.
    pub fn handle(&mut self, event: NetworkEvent) {
        self.due.push_back(event);
    }

    /// Returns the next input that results from the due events. The driver carries out the outputs
    /// of the receiver before it polls again.
    ///
    /// `answers` returns whether the server at the end of a path answers a handshake. It is called
    /// only for servers that have run. `random` chooses among the servers for a player.
    pub fn poll_delivery<E: From<NetworkEvent>>(
        &mut self,
        scheduler: &mut Scheduler<E>,
        answers: impl Fn(Path) -> bool,
        random: &mut Random,
    ) -> Delivery {
        loop {
            let delivery = match self.due.pop_front()? {
                NetworkEvent::Deliver(end, ..)
                | NetworkEvent::Connected(end)
                | NetworkEvent::Closed(end, _)
                    if self.network.is_severed(end) =>
                {
                    None
                }
                NetworkEvent::Deliver(end, lane, bytes) => {
                    self.receive(scheduler, end, lane, bytes)
                }
                NetworkEvent::Connected(end) => self.establish(scheduler, end),
                NetworkEvent::TimedOut(end) => self.time_out(scheduler, end),
                NetworkEvent::Closed(end, code) => {
                    self.disconnect(scheduler, end, CloseReason::ByPeer(code))
                }
                NetworkEvent::CloseDone(owner, code) => self.finish_close(owner, code),
                NetworkEvent::PathIdle(path, since) => {
                    let ends = self.network.idle_ends(scheduler.now(), path, since);
                    self.due
                        .extend(ends.into_iter().map(NetworkEvent::TimedOut));
                    None
                }
                NetworkEvent::Dial(path, attempts) => {
                    self.dial(scheduler, path, attempts, &answers);
                    None
                }
                NetworkEvent::Connect(attempt) => {
                    self.connect(scheduler, attempt, &answers, random)
                }
            };
            if delivery.is_some() {
                return delivery;
            }
        }
    }

    /// Times out one end at once. The other end times out later.
    pub fn time_out<E: From<NetworkEvent>>(
        &mut self,
        scheduler: &mut Scheduler<E>,
        end: End,
    ) -> Delivery {
        let states = [end, end.other()].map(|end| self.network.state(end));
        if !states.contains(&EndState::Closed) {
            self.network.schedule_timeout(scheduler, end.other());
        }
        self.disconnect(scheduler, end, CloseReason::TimedOut)
    }

    fn receive<E: From<NetworkEvent>>(
        &mut self,
        scheduler: &mut Scheduler<E>,
        end: End,
        lane: ConnectionLane,
        bytes: Bytes,
    ) -> Delivery {
        let Owner { host, id, .. } = self.network.owner(end);
        match self.network.state(end) {
            // Data may overtake the last packet of the handshake, so it completes the handshake.
            EndState::Opening => {
                self.due.push_front(NetworkEvent::Deliver(end, lane, bytes));
                self.establish(scheduler, end)
            }
            EndState::Up if self.network.is_between_servers(end) => {
                let sender = ServerId(self.network.remote(end).0);
                Some((host, Input::Peer(lane.peer_event(sender, bytes))))
            }
            EndState::Up => Some((host, Input::Player(lane.event(id, bytes)))),
            EndState::Closed => None,
        }
    }

    /// Completes the handshake at one end.
    fn establish<E: From<NetworkEvent>>(
        &mut self,
        scheduler: &mut Scheduler<E>,
        end: End,
    ) -> Delivery {
        if self.network.state(end) != EndState::Opening {
            return None;
        }
        self.network.set_state(end, EndState::Up);
        let input = if self.network.is_between_servers(end) {
            Input::Peer(self.peer_up(scheduler, end))
        } else {
            Input::Player(self.connected(end))
        };
        Some((self.network.owner(end).host, input))
    }

    /// Closes one end without notifying the other.
    fn disconnect<E: From<NetworkEvent>>(
        &mut self,
        scheduler: &mut Scheduler<E>,
        end: End,
        reason: CloseReason,
    ) -> Delivery {
        let (owner, state) = (self.network.owner(end), self.network.state(end));
        if state == EndState::Closed {
            return None;
        }
        self.network.set_state(end, EndState::Closed);
        let delivery = if self.network.is_between_servers(end) {
            self.peer_down(scheduler, end)
        } else {
            self.report_closed(owner, reason)
        };
        // A server learns nothing of a connection whose handshake was not complete.
        delivery.filter(|_| state == EndState::Up || !owner.host.is_server())
    }

    /// Returns the current process of a host as the owner of a connection.
    fn owner(&self, host: HostId, id: ConnectionId) -> Owner {
        let generation = self.endpoints[host.index()].generation;
        Owner {
            host,
            generation,
            id,
        }
    }

    fn endpoint(&mut self, host: HostId) -> &mut Endpoint {
        &mut self.endpoints[host.index()]
    }
}
