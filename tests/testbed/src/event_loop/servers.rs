//! Starts, inspects and disturbs the servers of an event loop.

use std::mem;

use bytes::Bytes;
use synced_protocol::{
    id::ServerId,
    link::Logic,
    peer::{PeerEvent, PeerLogic, RequestId},
    store::StoredGroup,
    time::Micros,
};

use super::{
    EventLoop,
    hosts::{Machine, ServerHost},
};
use crate::{clock::VirtualClock, disk::SimulatedDisk, host::HostId};

/// A read waits for a quorum.
const RESPONSE_TIME_MAX: Micros = Micros::from_secs(3);

impl<S: PeerLogic, C: Logic> EventLoop<S, C> {
    /// Adds a stopped server with these groups on its disk. Its id is the next one, from 1.
    pub fn add_server(&mut self, groups: Vec<StoredGroup>) -> ServerId {
        let id = ServerId(self.servers.len() as u16 + 1);
        assert!(HostId::from(id).is_server(), "too many servers");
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
        self.transport.restart(&mut self.scheduler, id.into());
        self.drain_server(id);
    }

    /// Ends the process of a server. Its peers and clients notice within the idle timeout.
    pub fn kill(&mut self, id: ServerId) {
        self.replace_process(id, None);
        self.transport.crash(&mut self.scheduler, id.into());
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
        let now = self.now();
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
                host.machine.clock.read(self.now()),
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
        self.machine(id).clock.read(self.now())
    }

    /// Calls `act` with a running server and its local time, then carries out its outputs.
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

    /// Sends an admin request to a server. Returns the response, for which it may run the loop for
    /// a few seconds.
    pub fn admin_request(&mut self, id: ServerId, bytes: Bytes) -> Option<Bytes> {
        self.last_request += 1;
        let request = RequestId(self.last_request);
        self.handle_peer(id, PeerEvent::Request { request, bytes });
        let end = self.now() + RESPONSE_TIME_MAX;
        while self.is_alive(id) && !self.responses.contains_key(&request) && self.step(end) {}
        self.responses.remove(&request)
    }
}
