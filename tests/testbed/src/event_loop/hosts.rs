//! The machines of an event loop, and the events that are scheduled for them.

use std::collections::BTreeMap;

use synced_protocol::{
    id::ServerId,
    link::{ConnectionId, Event, Logic, Output},
    peer::PeerEvent,
    time::Micros,
};

use crate::{
    clock::VirtualClock,
    disk::SimulatedDisk,
    host::{HostId, PLAYERS_FROM},
    transport::NetworkEvent,
};

/// The environment of a server, which outlives its process.
#[derive(Debug)]
pub struct Machine {
    /// The monotonic clock.
    pub clock: VirtualClock,
    /// The disk. Writes that are not complete are lost when the process ends.
    pub disk: SimulatedDisk,
    /// The duration of a write.
    pub disk_delay: Micros,
    /// Whether the server answers clients that try to connect.
    pub is_reachable: bool,
    /// Whether all frames and datagrams that the server sends to clients are lost.
    pub is_muted: bool,
}

pub(super) struct ServerHost<S> {
    pub(super) id: ServerId,
    pub(super) process: Option<S>,
    pub(super) machine: Machine,
    /// The number of starts. Events for an earlier process are dropped.
    pub(super) generation: u32,
    pub(super) paused_until: Micros,
}

pub(super) struct ClientHost<C> {
    pub(super) process: C,
    pub(super) clock: VirtualClock,
    pub(super) contract: Contract,
}

pub(super) const fn client_host(client: usize) -> HostId {
    HostId(PLAYERS_FROM + client as u16)
}

pub(super) const fn client_index(host: HostId) -> usize {
    (host.0 - PLAYERS_FROM) as usize
}

pub(super) enum LoopEvent {
    Network(NetworkEvent),
    /// An event that a slow disk or a pause has delayed.
    Delayed {
        server: ServerId,
        generation: u32,
        event: PeerEvent,
    },
}

impl From<NetworkEvent> for LoopEvent {
    fn from(event: NetworkEvent) -> Self {
        Self::Network(event)
    }
}

/// Checks that a client opens and closes each connection once, and sends only after the handshake.
#[derive(Default)]
pub(super) struct Contract {
    connections: BTreeMap<ConnectionId, Stage>,
}

#[derive(PartialEq, Eq)]
enum Stage {
    Opening,
    Answered,
    ClosedByClient,
}

impl Contract {
    pub(super) fn record(&mut self, event: &Event) {
        if let Event::Connected { connection, .. } | Event::Closed { connection, .. } = event
            && self.connections[connection] == Stage::Opening
        {
            self.connections.insert(*connection, Stage::Answered);
        }
    }

    pub(super) fn check(&mut self, output: &Output) {
        match *output {
            Output::Connect { connection, .. } => {
                let before = self.connections.insert(connection, Stage::Opening);
                assert!(before.is_none(), "{connection} was opened twice");
            }
            Output::Close { connection, .. } => {
                let is_closed = self.connections[&connection] == Stage::ClosedByClient;
                assert!(!is_closed, "{connection} was closed twice");
                self.connections.insert(connection, Stage::ClosedByClient);
            }
            Output::Frame { connection, .. } | Output::Datagram { connection, .. } => {
                let is_opening = self.connections[&connection] == Stage::Opening;
                assert!(!is_opening, "{connection} is not established");
            }
        }
    }
}

/// The client type of an event loop that runs only servers.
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
