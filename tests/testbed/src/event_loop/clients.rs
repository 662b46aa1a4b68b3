//! Adds, inspects and drives the clients of an event loop.

use std::net::IpAddr;

use synced_protocol::{
    id::ServerId,
    link::{Event, Logic},
    peer::PeerLogic,
    time::Micros,
};

use super::{
    EventLoop,
    hosts::{ClientHost, Contract, client_host, client_index},
};
use crate::clock::VirtualClock;

impl<S: PeerLogic, C: Logic> EventLoop<S, C> {
    /// Adds a client whose clock is `ahead` of virtual time, and returns its index.
    pub fn add_client(&mut self, process: C, address: impl Into<IpAddr>, ahead: Micros) -> usize {
        let client = client_index(self.transport.add_host(address.into()));
        self.clients.push(ClientHost {
            process,
            clock: VirtualClock::new(Micros::ZERO, ahead, 0),
            contract: Contract::default(),
        });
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
        self.clients[client].clock.read(self.now())
    }

    /// Calls `act` with a client and its local time, then carries out its outputs.
    pub fn act_as_client<T>(&mut self, client: usize, act: impl FnOnce(&mut C, Micros) -> T) -> T {
        let local = self.client_time(client);
        let result = act(self.client_mut(client), local);
        while let Some(output) = self.client_mut(client).poll_output() {
            self.clients[client].contract.check(&output);
            self.transport
                .output(&mut self.scheduler, client_host(client), output);
        }
        let ClientHost { process, clock, .. } = &self.clients[client];
        let deadline = process.poll_deadline().filter(|_| !process.is_finished());
        let at = deadline.map(|deadline| clock.virtual_time_of(self.now(), deadline));
        self.scheduler.set_timer(client_host(client), at);
        result
    }

    /// Returns the servers with which a client has a connection or a handshake, in ascending order.
    pub fn connected_servers(&self, client: usize) -> Vec<ServerId> {
        let server = |end| ServerId(self.transport.network().remote(end).0);
        let ends = self.transport.ends(client_host(client));
        let mut servers: Vec<_> = ends.into_iter().map(server).collect();
        servers.sort_unstable();
        servers
    }
}
