//! Carries out the outputs of a server: its messages, its writes and its timer.

use synced_protocol::{
    id::ServerId,
    link::{Logic, Output},
    peer::{PeerEvent, PeerLogic, PeerOutput},
    store::{Lifecycle, StoreWrite},
    time::Micros,
};

use super::{EventLoop, hosts::LoopEvent};
use crate::{disk::WriteError, transport::ConnectionLane};

impl<S: PeerLogic, C: Logic> EventLoop<S, C> {
    /// Passes an event to a running server, at once or at the end of its pause.
    pub(super) fn deliver_peer_event(&mut self, id: ServerId, event: PeerEvent) {
        let now = self.now();
        let host = self.host_mut(id);
        let paused_until = host.paused_until;
        match event {
            _ if host.process.is_none() => {}
            _ if paused_until > now => self.schedule(paused_until, id, event),
            PeerEvent::Stored { write } => {
                host.machine.disk.sync(write);
                self.handle_peer(id, event);
            }
            _ => self.handle_peer(id, event),
        }
    }

    pub(super) fn drain_server(&mut self, id: ServerId) {
        while let Some(server) = &mut self.host_mut(id).process {
            if let Some(output) = server.poll_peer_output() {
                self.peer_output(id, output);
            } else if let Some(output) = server.poll_output() {
                self.server_output(id, output);
            } else if server.is_finished() {
                self.kill(id);
            } else {
                break;
            }
        }
        self.set_server_timer(id);
        (self.invariant)(self);
    }

    pub(super) fn set_server_timer(&mut self, id: ServerId) {
        let host = self.host(id);
        let deadline = host.process.as_ref().and_then(Logic::poll_deadline);
        let at = deadline.map(|local| {
            host.machine
                .clock
                .virtual_time_of(self.now(), local)
                .max(host.paused_until)
        });
        self.scheduler.set_timer(id.into(), at);
    }

    fn server_output(&mut self, id: ServerId, output: Output) {
        match output {
            Output::Connect { .. } => unreachable!("only clients open connections"),
            Output::Frame { .. } | Output::Datagram { .. } if self.machine(id).is_muted => {}
            _ => self
                .transport
                .output(&mut self.scheduler, id.into(), output),
        }
    }

    fn peer_output(&mut self, id: ServerId, output: PeerOutput) {
        let (to, lane, bytes) = match output {
            PeerOutput::Frame { server, bytes } => (server, ConnectionLane::Frame, bytes),
            PeerOutput::Bulk { server, bytes } => (server, ConnectionLane::Bulk, bytes),
            PeerOutput::Datagram { server, bytes } => (server, ConnectionLane::Datagram, bytes),
            PeerOutput::Connect { peers } => {
                return self
                    .transport
                    .set_peers(&mut self.scheduler, id.into(), &peers);
            }
            PeerOutput::Respond { request, bytes } => {
                return drop(self.responses.insert(request, bytes));
            }
            PeerOutput::Store(write) => return self.store(id, write),
        };
        let path = (id.into(), to.into());
        self.transport
            .send_to_peer(&mut self.scheduler, path, lane, bytes);
    }

    fn store(&mut self, id: ServerId, write: StoreWrite) {
        let (write_id, local) = (write.id, self.local(id));
        let loaded = (write.lifecycle == Some(Lifecycle::Load)).then_some(write.group);
        let machine = self.machine_mut(id);
        let (stored, delay) = (PeerEvent::Stored { write: write_id }, machine.disk_delay);
        let written = machine.disk.write(write);
        if let (Some(group), Ok(())) = (loaded, &written) {
            let stored = machine.disk.load(group);
            self.schedule(self.now() + delay, id, PeerEvent::Loaded { group, stored });
        }
        let machine = self.machine_mut(id);
        let event = match written {
            Ok(()) if delay > Micros::ZERO => return self.schedule(self.now() + delay, id, stored),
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

    fn schedule(&mut self, at: Micros, server: ServerId, event: PeerEvent) {
        let generation = self.host(server).generation;
        let delayed = LoopEvent::Delayed {
            server,
            generation,
            event,
        };
        self.scheduler.at(at, delayed);
    }
}
