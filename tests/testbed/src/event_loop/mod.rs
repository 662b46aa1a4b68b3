//! The event loop of the tests: drives servers and clients over the simulated transport.

mod clients;
mod hosts;
mod partitions;
mod peer_links;
mod server_outputs;
mod servers;

use std::collections::BTreeMap;

use bytes::Bytes;
use synced_protocol::{
    id::ServerId,
    link::{Event, Logic},
    peer::{PeerLogic, RequestId},
    time::Micros,
};

use self::hosts::{ClientHost, LoopEvent, ServerHost, client_index};
pub use self::{
    hosts::{Machine, NoClient},
    peer_links::PeerLinks,
};
use crate::{
    event_queue::Due,
    host::{HostId, Path},
    path::{NetworkConditions, Retransmission},
    random::{Purpose, Random},
    scheduler::Scheduler,
    transport::{Delivery, Input, LinkConfig, Transport, TransportConfig},
};

/// Runs servers of type `S` and clients of type `C` on a simulated network.
///
/// Servers are identified by ids below 16, and clients by the order in which they were added.
/// Methods panic if a server or client does not exist, or if it violates the contract of
/// [`Logic`] or [`PeerLogic`].
pub struct EventLoop<S, C = NoClient> {
    scheduler: Scheduler<LoopEvent>,
    transport: Transport,
    servers: Vec<ServerHost<S>>,
    clients: Vec<ClientHost<C>>,
    responses: BTreeMap<RequestId, Bytes>,
    last_request: u64,
    /// Spreads connections to the configured address over the servers.
    random: Random,
    invariant: fn(&Self),
}

/// The timeouts of the simulated transport.
#[derive(Debug, Clone, Copy)]
pub struct Timeouts {
    /// The longest time until a broken connection is reported as closed.
    pub idle: Micros,
    /// The time until an attempt to connect to an unreachable server fails.
    pub connect: Micros,
}

impl<S: PeerLogic, C: Logic> EventLoop<S, C> {
    /// Creates a loop without servers or clients. Virtual time starts at one second.
    ///
    /// Only `conditions` delay packets, so that a test can count round trips: the bandwidth is
    /// unlimited, and packet loss affects only datagrams.
    #[must_use]
    pub fn new(seed: u64, conditions: NetworkConditions, timeouts: Timeouts) -> Self {
        let link = LinkConfig {
            delay_us: [0, 0],
            conditions,
            retransmission: Retransmission::after(Micros::ZERO),
            idle_timeout: timeouts.idle,
        };
        let config = TransportConfig {
            peers: link,
            players: link,
            connect_timeout: timeouts.connect,
            frame_bytes_per_second: u64::MAX,
            bulk_bytes_per_second: u64::MAX,
        };
        Self {
            scheduler: Scheduler::starting_at(Micros::from_secs(1)),
            transport: Transport::new(config, seed),
            servers: Vec::new(),
            clients: Vec::new(),
            responses: BTreeMap::new(),
            last_request: 0,
            random: Random::new(seed, Purpose::Logic),
            invariant: |_| {},
        }
    }

    /// Sets a check that runs whenever a server has handled an input.
    pub fn set_invariant(&mut self, invariant: fn(&Self)) {
        self.invariant = invariant;
    }

    /// Returns the virtual time.
    pub const fn now(&self) -> Micros {
        self.scheduler.now()
    }

    /// Returns the links between servers.
    pub const fn network(&mut self) -> PeerLinks<'_> {
        PeerLinks::new(self.transport.network_mut(), &mut self.scheduler)
    }

    /// Returns the conditions of the links between clients and servers.
    pub const fn client_conditions_mut(&mut self) -> &mut NetworkConditions {
        &mut self.transport.network_mut().config_mut().players.conditions
    }

    /// Gives the clients that are added from now on this additional delay in each direction.
    pub const fn set_delay_of_new_clients(&mut self, delay: Micros) {
        self.transport.network_mut().config_mut().players.delay_us = [delay.0; 2];
    }

    /// Makes packet loss delay the frames between clients and servers by `timeout` per loss.
    pub const fn set_client_retransmission(&mut self, timeout: Micros) {
        let config = self.transport.network_mut().config_mut();
        config.players.retransmission = Retransmission::after(timeout);
    }

    /// Advances virtual time by `span`.
    pub fn run(&mut self, span: Micros) {
        let end = self.now() + span;
        while self.step(end) {}
    }

    /// Handles the next event. If none is due until `end`, advances to `end` and returns `false`.
    pub fn step(&mut self, end: Micros) -> bool {
        match self.scheduler.pop(end) {
            None => return false,
            Some(Due::Timer(index)) => {
                self.deliver(HostId(index as u16), Input::Player(Event::Woken));
            }
            Some(Due::Event(LoopEvent::Network(event))) => {
                self.transport.handle(event);
                while let Some((host, input)) = self.poll_delivery() {
                    self.deliver(host, input);
                }
            }
            Some(Due::Event(LoopEvent::Delayed {
                server,
                generation,
                event,
            })) => {
                if self.host(server).generation == generation {
                    self.deliver_peer_event(server, event);
                }
            }
        }
        true
    }

    fn poll_delivery(&mut self) -> Delivery {
        let answers = |(from, to): Path| {
            let host = &self.servers[to.index() - 1];
            host.process.is_some() && (from.is_server() || host.machine.is_reachable)
        };
        self.transport
            .poll_delivery(&mut self.scheduler, answers, &mut self.random)
    }

    fn deliver(&mut self, host: HostId, input: Input) {
        let id = ServerId(host.0);
        match input {
            Input::Peer(event) => self.deliver_peer_event(id, event),
            Input::Player(event) if !host.is_server() => {
                let client = client_index(host);
                self.clients[client].contract.record(&event);
                self.act_as_client(client, |client, now| client.handle(now, event));
            }
            Input::Player(event) if self.is_alive(id) => {
                self.act(id, |server, now| server.handle(now, event));
            }
            Input::Player(_) => {}
        }
    }

    fn host(&self, id: ServerId) -> &ServerHost<S> {
        &self.servers[usize::from(id.0) - 1]
    }

    fn host_mut(&mut self, id: ServerId) -> &mut ServerHost<S> {
        &mut self.servers[usize::from(id.0) - 1]
    }
}
