//! The output for clients. This file queues the frames of the confirmed lane.

pub(crate) mod budget;
pub(crate) mod datagrams;
pub(crate) mod messages;
pub(crate) mod sender;

use bytes::Bytes;
use synced_protocol::{
    control,
    link::{CloseCode, ConnectionId},
    message::{Leader, ServerMessage},
    time::Micros,
};
use synced_world::World;

use super::{
    Gateway, Timer,
    backlog::{Backlog, Pending},
    connection::Connection,
    event::ConnectionState,
};

impl Gateway<'_> {
    /// Sends a frame to one client, behind its backlog.
    pub(crate) fn send(&mut self, id: ConnectionId, frame: Bytes) {
        let Some(client) = self.clients.connections.get_mut(&id) else {
            return;
        };
        client.backlog.count_own(&frame);
        if client.backlog.is_empty() {
            client.sender.budget_mut().charge_frame(frame.len());
            self.port.outbox.frame(id, client.prefaces(), frame);
        } else if client.backlog.push(frame).is_err() {
            self.close(id, CloseCode::TooSlow);
        }
    }

    /// Sends the frames of an update to a joined client. A large update is paced like a snapshot.
    pub(crate) fn send_update(&mut self, now: Micros, id: ConnectionId, frames: &[Bytes]) {
        if !self.state(id).is_some_and(ConnectionState::is_joined) {
            return;
        }
        if frames.len() > 1 && !self.awaits_snapshot(id) {
            return self.send_paced(now, id, frames.iter().cloned());
        }
        frames.iter().for_each(|frame| self.send(id, frame.clone()));
    }

    /// Whether frames are waiting to be sent to a client.
    pub(crate) fn has_backlog(&self, id: ConnectionId) -> bool {
        self.clients
            .connections
            .get(&id)
            .is_some_and(|client| !client.backlog.is_empty())
    }

    /// Sends a frame to all joined clients.
    pub(crate) fn broadcast(&mut self, frame: &Bytes) {
        let mut overflowed = Vec::new();
        for (id, client) in self.clients.connections.iter_mut() {
            if !client.state().is_joined() {
                continue;
            }
            if client.backlog.is_empty() {
                client.sender.budget_mut().charge_frame(frame.len());
                self.port.outbox.frame(id, client.prefaces(), frame.clone());
            } else if client.backlog.push(frame.clone()).is_err() {
                overflowed.push(id);
            }
        }
        for id in overflowed {
            self.close(id, CloseCode::TooSlow);
        }
    }

    /// Encodes and sends a message that is not part of the log.
    pub(crate) fn send_message(&mut self, id: ConnectionId, message: &ServerMessage) {
        if let Ok(frame) = control::encode(message) {
            self.send(id, frame);
        }
    }

    /// Holds back published frames for a client until its snapshot is complete.
    pub(crate) fn begin_snapshot(&mut self, id: ConnectionId, world: &World) {
        if let Some(client) = self.clients.connections.get_mut(&id) {
            client.backlog.begin_snapshot(world);
        }
    }

    pub(crate) fn awaits_snapshot(&self, id: ConnectionId) -> bool {
        self.clients
            .connections
            .get(&id)
            .is_some_and(|client| client.backlog.awaits_snapshot())
    }

    /// Queues missed frames or snapshot parts, which are sent at a limited rate.
    pub(crate) fn send_paced(
        &mut self,
        now: Micros,
        id: ConnectionId,
        frames: impl IntoIterator<Item: Into<Pending>>,
    ) {
        if self.queue_paced(id, frames).is_some() {
            self.send_backlog(now, id);
        }
    }

    /// Queues the last frames of a snapshot. The frames that were held back follow them.
    pub(crate) fn end_snapshot(
        &mut self,
        now: Micros,
        id: ConnectionId,
        frames: impl IntoIterator<Item: Into<Pending>>,
    ) {
        if let Some(backlog) = self.queue_paced(id, frames) {
            backlog.end_snapshot();
            self.send_backlog(now, id);
        }
    }

    /// Returns the client's backlog, or `None` if the client is gone or the frames did not fit.
    fn queue_paced(
        &mut self,
        id: ConnectionId,
        frames: impl IntoIterator<Item: Into<Pending>>,
    ) -> Option<&mut Backlog> {
        let backlog = &mut self.clients.connections.get_mut(&id)?.backlog;
        if frames
            .into_iter()
            .any(|frame| backlog.push_missed(frame.into()).is_err())
        {
            self.close(id, CloseCode::TooSlow);
        }
        Some(&mut self.clients.connections.get_mut(&id)?.backlog)
    }

    /// Sends the frames of a backlog that are due. Clients take turns, so that many simultaneous
    /// joins do not delay other players.
    pub(super) fn send_backlog(&mut self, now: Micros, id: ConnectionId) {
        let network = self.network(id);
        let client = self.clients.connections.get_mut(&id);
        let Some((backlog, sender, prefaces)) = client.map(Connection::outgoing) else {
            return;
        };
        let (port, mut work) = (&mut *self.port, 0);
        let sent = backlog
            .take_due(now, |part| port.parts.encode(part, &mut work))
            .try_for_each(|frame| {
                frame.map(|frame| {
                    sender.budget_mut().charge_frame(frame.len());
                    port.outbox.frame(id, prefaces, frame);
                })
            });
        let mut rests_until = now;
        if work > 0 {
            port.ledger.charge(now, network, work);
            rests_until = port.ledger.next_bulk_step(now, network);
        }
        if let Some(at) = backlog.schedule_turn(now, || port.outbox.next_turn(now).max(rests_until))
        {
            self.clients.timers.set(at, Timer::Backlog(id));
        }
        if sent.is_err() {
            self.close(id, CloseCode::Done);
        }
    }

    /// Records how many bytes wait in the transport. The backlog continues once that is none.
    pub(crate) fn on_unsent(&mut self, now: Micros, id: ConnectionId, bytes: usize) {
        if let Some(client) = self.clients.connections.get_mut(&id) {
            client.backlog.set_unsent(bytes);
            self.send_backlog(now, id);
        }
    }

    pub(crate) fn clear_backlog(&mut self, id: ConnectionId) {
        if let Some(client) = self.clients.connections.get_mut(&id) {
            client.backlog.clear();
        }
    }

    /// Turns a client into a watcher, and sends it a leader update that names the server to connect
    /// to.
    pub(crate) fn redirect(&mut self, id: ConnectionId, update: Leader) {
        self.port.counters.count_redirect();
        self.set_state(id, ConnectionState::Watching);
        self.send_leader_update(id, update);
    }

    /// Sends a leader update to a client if it is watching.
    pub(crate) fn send_leader_update(&mut self, id: ConnectionId, update: Leader) {
        if self.state(id) == Some(ConnectionState::Watching) {
            self.send_message(id, &ServerMessage::Leader(update));
        }
    }

    pub(crate) fn schedule_leader_update(&mut self, at: Micros, id: ConnectionId) {
        self.clients.timers.set(at, Timer::LeaderUpdate(id));
    }

    /// Marks the last leader update of all watching clients as outdated.
    pub(crate) const fn invalidate_leader(&mut self) {
        self.clients.has_leader_update = true;
    }

    pub(crate) const fn has_leader_update(&self) -> bool {
        self.clients.has_leader_update
    }

    pub(crate) fn update_watchers(&mut self, update: &Leader) {
        self.clients.has_leader_update = false;
        let watchers = self
            .connections()
            .filter(|(_, state)| *state == ConnectionState::Watching);
        for (id, _) in watchers.collect::<Vec<_>>() {
            self.send_leader_update(id, update.clone());
        }
    }
}
