//! The connections between players and servers, which the players open.

use std::net::SocketAddr;

use synced_protocol::{
    id::ServerId,
    link::{CloseCode, CloseReason, ConnectionId, Event, Output, Target},
    time::Micros,
};

use super::{
    Transport,
    event::{ConnectAttempt, ConnectionLane, Delivery, End, Input, NetworkEvent, Owner},
    network::EndState,
};
use crate::{
    host::{HostId, Path},
    members::server_at,
    random::Random,
    scheduler::Scheduler,
};

/// The interval between a player's attempts to connect.
const CONNECT_RETRY: Micros = Micros::from_millis(20);
/// The time from closing a connection to the `Closed` event at the same end.
const CLOSE_TIME: Micros = Micros(100);

impl Transport {
    /// Returns a host's end of a connection between a player and a server, from the start of the
    /// handshake until the host's `Closed` event.
    #[must_use]
    pub fn end(&self, host: HostId, id: ConnectionId) -> Option<End> {
        self.endpoints[host.index()].connections.get(&id).copied()
    }

    /// Returns all ends that [`Self::end`] knows for a host.
    #[must_use]
    pub fn ends(&self, host: HostId) -> Vec<End> {
        let connections = &self.endpoints[host.index()].connections;
        connections.values().copied().collect()
    }

    /// Carries out an output that concerns a connection between a player and a server.
    pub fn output<E: From<NetworkEvent>>(
        &mut self,
        scheduler: &mut Scheduler<E>,
        host: HostId,
        output: Output,
    ) {
        let (id, lane, bytes) = match output {
            Output::Frame { connection, bytes } => (connection, ConnectionLane::Frame, bytes),
            Output::Datagram { connection, bytes } => (connection, ConnectionLane::Datagram, bytes),
            Output::Connect { connection, to } => {
                self.endpoint(host).attempts.insert(connection);
                let attempt = ConnectAttempt {
                    owner: self.owner(host, connection),
                    to,
                    deadline: scheduler.now() + self.network.config().connect_timeout,
                };
                return scheduler.after(Micros::ZERO, NetworkEvent::Connect(attempt));
            }
            Output::Close { connection, code } => {
                return self.close(scheduler, self.owner(host, connection), code);
            }
        };
        if let Some(end) = self.end(host, id) {
            self.network.send(scheduler, end, lane, bytes);
        }
    }

    /// Opens a player's connection to a server that answers, or retries until the deadline.
    pub(super) fn connect<E: From<NetworkEvent>>(
        &mut self,
        scheduler: &mut Scheduler<E>,
        attempt: ConnectAttempt,
        answers: impl Fn(Path) -> bool,
        random: &mut Random,
    ) -> Delivery {
        let owner @ Owner { host, id, .. } = attempt.owner;
        if !self.is_current(owner) || !self.endpoint(host).attempts.contains(&id) {
            return None;
        }
        let mut servers = self.reachable_servers(host, &attempt.to);
        servers.retain(|server| answers((host, *server)));
        let server = random.choose(&servers).copied();
        if server.is_none() && scheduler.now() < attempt.deadline {
            let at = attempt.deadline.min(scheduler.now() + CONNECT_RETRY);
            scheduler.at(at, NetworkEvent::Connect(attempt));
            return None;
        }
        self.endpoint(host).attempts.remove(&id);
        let Some(server) = server else {
            return self.report_closed(owner, CloseReason::Unreachable("no response".to_owned()));
        };
        self.endpoint(server).last_id += 1;
        let accepted = ConnectionId(self.endpoint(server).last_id);
        let owners = [owner, self.owner(server, accepted)];
        let end = self.network.open(scheduler, owners);
        self.endpoint(host).connections.insert(id, end);
        self.endpoint(server)
            .connections
            .insert(accepted, end.other());
        None
    }

    /// Returns the event of a completed handshake. The port of a host is its id.
    pub(super) fn connected(&self, end: End) -> Event {
        let remote = self.network.remote(end);
        Event::Connected {
            connection: self.network.owner(end).id,
            remote: SocketAddr::new(self.endpoints[remote.index()].address, remote.0),
        }
    }

    pub(super) fn finish_close(&mut self, owner: Owner, code: CloseCode) -> Delivery {
        if !self.is_current(owner) {
            return None;
        }
        self.report_closed(owner, CloseReason::ByUs(code))
    }

    pub(super) fn report_closed(&mut self, owner: Owner, reason: CloseReason) -> Delivery {
        let (host, connection) = (owner.host, owner.id);
        self.endpoint(host).connections.remove(&connection);
        Some((host, Input::Player(Event::Closed { connection, reason })))
    }

    fn close<E: From<NetworkEvent>>(
        &mut self,
        scheduler: &mut Scheduler<E>,
        owner: Owner,
        code: CloseCode,
    ) {
        match self.end(owner.host, owner.id) {
            Some(end) if self.network.state(end) != EndState::Closed => {
                self.network.close(scheduler, end, code);
                scheduler.after(CLOSE_TIME, NetworkEvent::CloseDone(owner, code));
            }
            None if !owner.host.is_server() => {
                self.endpoint(owner.host).attempts.remove(&owner.id);
                scheduler.after(Micros::ZERO, NetworkEvent::CloseDone(owner, code));
            }
            _ => {}
        }
    }

    /// Returns the servers behind an address that have run, and to which a player's path is open.
    fn reachable_servers(&self, player: HostId, to: &Target) -> Vec<HostId> {
        let is_addressed = |server: HostId| match to {
            Target::Configured => true,
            Target::At(address) => server_at(address) == Some(ServerId(server.0)),
        };
        let has_run = |server: &HostId| self.endpoints[server.index()].generation > 0;
        let servers = HostId::servers().filter(has_run);
        servers
            .filter(|server| is_addressed(*server) && self.network.is_open((player, *server)))
            .collect()
    }

    fn is_current(&self, owner: Owner) -> bool {
        self.endpoints[owner.host.index()].generation == owner.generation
    }
}
