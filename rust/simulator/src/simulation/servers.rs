//! The driver of servers: delivers their inputs, and carries out their outputs.

use synced_protocol::{
    id::{ReplicaId, ServerId},
    link::{CloseCode, ConnectionId, Event, Logic, Output},
    peer::{PeerAddress, PeerEvent, PeerLogic, PeerOutput},
    store::{Durability, StoreWrite, WriteId},
    time::Micros,
};
use synced_testbed::{ConnectionLane, GroupImage, SimulatedDisk, WriteError};

use super::Simulation;
use crate::{
    bug::InjectedBug,
    checker::{Invariant, Violation},
    event::{EndIndex, HostId, Recovery, SimulatorEvent},
    server::Incoming,
    system::SystemUnderTest,
};

/// Time until the first attempt to connect to a new peer.
const FIRST_DIAL: Micros = Micros(200);

fn votes_for_another(disk: &SimulatedDisk, write: &StoreWrite, own: ReplicaId) -> bool {
    let Some(hard_state) = write.hard_state else {
        return false;
    };
    let before = disk.group(write.group).map(|image| image.hard_state);
    let is_changed = before
        .is_some_and(|before| (before.term, before.vote) != (hard_state.term, hard_state.vote));
    is_changed && hard_state.vote.is_some_and(|vote| vote != own)
}

fn begins_term(disk: &SimulatedDisk, write: &StoreWrite) -> bool {
    let last = disk.group(write.group).map_or(0, GroupImage::last_term);
    write.entries.iter().any(|entry| entry.term.0 > last)
}

impl<S: SystemUnderTest> Simulation<S> {
    pub(super) fn wake(&mut self, host: HostId) -> Result<(), Violation> {
        if !host.is_server() {
            return self.wake_player(host);
        }
        if let Some(server) = self.server_mut(host) {
            server.wake = None;
        }
        self.deliver(host, Incoming::Player(Event::Woken))
    }

    /// Delivers an input to a server, or queues it while the server is stalled.
    pub(super) fn deliver(&mut self, host: HostId, incoming: Incoming) -> Result<(), Violation> {
        let Some(server) = self.server_mut(host) else {
            return Ok(());
        };
        if server.stalls > 0 {
            server.inbox.push_back(incoming);
            return Ok(());
        }
        self.handle_input(host, incoming)?;
        self.drain_server(host)?;
        self.check_server(host)
    }

    /// Ends a stall: the server handles the queued inputs, then its timers.
    pub(super) fn resume(&mut self, host: HostId) -> Result<(), Violation> {
        let Some(server) = self.server_mut(host) else {
            return Ok(());
        };
        server.stalls = server.stalls.saturating_sub(1);
        if server.stalls > 0 {
            return Ok(());
        }
        for incoming in std::mem::take(&mut server.inbox) {
            self.handle_input(host, incoming)?;
        }
        self.drain_server(host)?;
        self.check_server(host)
    }

    fn handle_input(&mut self, host: HostId, incoming: Incoming) -> Result<(), Violation> {
        let now = self.now;
        self.report.mix_into_hash(now.0 ^ u64::from(host.0) << 56);
        let Some(server) = self.server_mut(host) else {
            return Ok(());
        };
        let local = server.clock.read(now);
        let Some(logic) = &mut server.logic else {
            return Ok(());
        };
        match incoming {
            Incoming::Peer(event) => logic.handle_peer(local, event),
            Incoming::Player(event) => logic.handle(local, event),
        }
        Ok(())
    }

    /// Carries out all outputs of a server, and updates its deadline.
    pub(super) fn drain_server(&mut self, host: HostId) -> Result<(), Violation> {
        while let Some(logic) = self.server_mut(host).and_then(|s| s.logic.as_mut()) {
            if let Some(output) = logic.poll_output() {
                self.server_output(host, output);
            } else if let Some(output) = logic.poll_peer_output() {
                self.peer_output(host, output)?;
            } else {
                break;
            }
        }
        self.end_if_finished(host)?;
        self.update_deadline(host);
        Ok(())
    }

    /// Ends the process if its logic has finished, which it may do only after a request to stop.
    fn end_if_finished(&mut self, host: HostId) -> Result<(), Violation> {
        let Some(server) = self.server_mut(host) else {
            return Ok(());
        };
        if !server.logic.as_ref().is_some_and(Logic::is_finished) {
            return Ok(());
        }
        if !server.is_stopping {
            let what = format!("server {} has stopped by itself", host.0);
            return Err(Violation::new(Invariant::Sanity, what));
        }
        self.check_applied(host)?;
        self.kill(host);
        self.servers[host.index() - 1].is_stopping = true;
        Ok(())
    }

    fn update_deadline(&mut self, host: HostId) {
        let now = self.now;
        let Some(server) = self.servers.get_mut(host.index() - 1) else {
            return;
        };
        let Some(logic) = &server.logic else {
            return;
        };
        let deadline = logic.poll_deadline();
        if deadline != server.wake {
            server.wake = deadline;
            let at = deadline.map(|deadline| server.clock.virtual_time_of(now, deadline));
            self.scheduler.set_timer(host.index(), at);
        }
    }

    /// Recomputes the deadline after the server's clock has changed.
    pub(super) fn reset_deadline(&mut self, host: HostId) {
        if let Some(server) = self.server_mut(host) {
            server.wake = None;
            self.update_deadline(host);
        }
    }

    fn server_output(&mut self, host: HostId, output: Output) {
        let (name, lane, bytes) = match output {
            Output::Frame { connection, bytes } => (connection, ConnectionLane::Frame, bytes),
            Output::Datagram { connection, bytes } => (connection, ConnectionLane::Datagram, bytes),
            Output::Close { connection, code } => {
                if let Some(end) = self.server_end(host, connection) {
                    self.close_end(end, code);
                }
                return;
            }
            Output::Connect { .. } => return,
        };
        if let Some(end) = self.server_end(host, name)
            && !self.is_silenced(host)
        {
            let (scheduler, now) = (&mut self.scheduler, self.now);
            self.network.send(scheduler, now, end, lane, bytes);
        }
    }

    fn server_end(&self, host: HostId, name: ConnectionId) -> Option<(u32, EndIndex)> {
        let number = self.server(host)?.players.get(&name)?;
        Some((*number, 1))
    }

    fn peer_output(&mut self, host: HostId, output: PeerOutput) -> Result<(), Violation> {
        let (to, lane, bytes) = match output {
            PeerOutput::Frame { server, bytes } => (server, ConnectionLane::Frame, bytes),
            PeerOutput::Bulk { server, bytes } => (server, ConnectionLane::Bulk, bytes),
            PeerOutput::Datagram { server, bytes } => (server, ConnectionLane::Datagram, bytes),
            PeerOutput::Connect { peers } => {
                self.set_peers(host, &peers);
                return Ok(());
            }
            PeerOutput::Respond { .. } => return Ok(()),
            PeerOutput::Store(write) => return self.store(host, write),
        };
        if let Some(end) = self.peer_end(host, to)
            && !self.is_silenced(host)
        {
            let (scheduler, now) = (&mut self.scheduler, self.now);
            self.network.send(scheduler, now, end, lane, bytes);
        }
        Ok(())
    }

    pub(super) fn peer_end(&self, host: HostId, to: ServerId) -> Option<(u32, EndIndex)> {
        let peers = &self.server(host)?.peers;
        let number = (*peers.get(usize::from(to.0))?)?;
        let is_second = self.network.connection(number).ends[1].host == host;
        Some((number, usize::from(is_second)))
    }

    fn set_peers(&mut self, host: HostId, peers: &[PeerAddress]) {
        let Some(server) = self.server_mut(host) else {
            return;
        };
        server.wanted = peers.iter().map(|peer| peer.server).collect();
        let unwanted = |(id, number): (usize, &Option<u32>)| {
            let is_wanted = peers.iter().any(|peer| usize::from(peer.server.0) == id);
            number.filter(|_| !is_wanted).map(|number| (id, number))
        };
        let unwanted: Vec<_> = server
            .peers
            .iter()
            .enumerate()
            .filter_map(unwanted)
            .collect();
        for (id, number) in unwanted {
            let is_second = self.network.connection(number).ends[1].host == host;
            self.close_end((number, usize::from(is_second)), CloseCode::Done);
            self.servers[host.index() - 1].peers[id] = None;
        }
        for peer in peers {
            self.schedule_dial(host, HostId(peer.server.0), FIRST_DIAL);
        }
    }

    fn store(&mut self, host: HostId, write: StoreWrite) -> Result<(), Violation> {
        let now = self.now;
        let bug = self.bug;
        self.choose_crash_point(host, &write);
        let Some(server) = self.servers.get_mut(host.index() - 1) else {
            return Ok(());
        };
        let local = server.clock.read(now);
        let (id, is_memory) = (write.id, write.durability == Durability::Memory);
        let replica = server.replica;
        if is_memory {
            self.committed_log.stored(replica, &write.entries);
        }
        let voted = votes_for_another(&server.disk, &write, replica);
        if begins_term(&server.disk, &write) {
            server.began_term = true;
        }
        let written = server.disk.write(write);
        if voted && self.random.faults.chance(self.plan.crashes.after_vote) {
            let crash = SimulatorEvent::Recover(Recovery::CrashVoter(host));
            self.scheduler.schedule(now + Micros(1), crash);
        }
        let Some(logic) = &mut server.logic else {
            return Ok(());
        };
        match written {
            Ok(()) if is_memory || bug == Some(InjectedBug::EarlyPublish) => {
                logic.handle_peer(local, PeerEvent::Stored { write: id });
            }
            Ok(()) => {}
            Err(WriteError::Full) => {
                let reason = WriteError::Full.to_string();
                logic.handle_peer(local, PeerEvent::StoreFailed { reason });
            }
            Err(WriteError::Invalid(what)) => {
                let what = format!("{}: {what}", server.host.0);
                return Err(Violation::new(Invariant::SaneStore, what));
            }
        }
        self.begin_sync(host);
        Ok(())
    }

    fn begin_sync(&mut self, host: HostId) {
        let [min, mean] = self.plan.disks.sync_us;
        let Some(server) = self.servers.get_mut(host.index() - 1) else {
            return;
        };
        if server.is_syncing || server.disk.unsynced() == 0 {
            return;
        }
        server.is_syncing = true;
        let mean = Micros(mean - min) + server.disk_delay;
        let duration = Micros(min) + self.random.disks.exponential(mean);
        let (generation, write) = (server.generation, server.disk.last());
        let synced = SimulatorEvent::Synced {
            host,
            generation,
            write,
        };
        self.scheduler.schedule(self.now + duration, synced);
    }

    pub(super) fn synced(
        &mut self,
        host: HostId,
        generation: u32,
        write: WriteId,
    ) -> Result<(), Violation> {
        let is_disk = Durability::from(self.plan.cluster.durability) == Durability::Disk;
        let Some(server) = self.servers.get_mut(host.index() - 1) else {
            return Ok(());
        };
        if server.generation != generation || server.logic.is_none() {
            return Ok(());
        }
        server.is_syncing = false;
        let (replica, log) = (server.replica, &mut self.committed_log);
        server.disk.sync_with(write, |write| {
            if is_disk {
                log.stored(replica, &write.entries);
            }
        });
        let acknowledges = is_disk && self.bug != Some(InjectedBug::EarlyPublish);
        self.begin_sync(host);
        if acknowledges {
            let stored = PeerEvent::Stored { write };
            return self.deliver(host, Incoming::Peer(stored));
        }
        Ok(())
    }
}
