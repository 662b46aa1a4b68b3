//! The connections of one socket, and which of them need attention.

use std::{collections::VecDeque, mem, time::Instant};

use quinn_proto::ConnectionHandle;
use synced_protocol::time::Micros;

use super::framed::{Events, FramedConnection};
use crate::clock::{self, NEVER};

/// A turn visits only the *active* connections: those with a packet, a command or a timeout.
#[derive(Debug)]
pub(super) struct ConnectionTable<I> {
    /// By handle, each with whether it is in `active`.
    entries: Vec<(Option<Box<FramedConnection<I>>>, bool)>,
    /// By handle. Timeouts move with every packet, so a scan costs less than keeping them sorted.
    timeouts: Vec<Micros>,
    active: VecDeque<ConnectionHandle>,
}

impl<I: Copy> ConnectionTable<I> {
    pub(super) const fn new() -> Self {
        Self {
            entries: Vec::new(),
            timeouts: Vec::new(),
            active: VecDeque::new(),
        }
    }

    pub(super) fn insert(&mut self, handle: ConnectionHandle, connection: FramedConnection<I>) {
        let length = self.entries.len().max(handle.0 + 1);
        self.entries.resize_with(length, Default::default);
        self.timeouts.resize(length, NEVER);
        self.entries[handle.0].0 = Some(Box::new(connection));
        self.activate(handle);
    }

    pub(super) fn remove(&mut self, handle: ConnectionHandle) {
        (self.entries[handle.0].0, self.timeouts[handle.0]) = (None, NEVER);
    }

    pub(super) fn handles(&self) -> impl Iterator<Item = ConnectionHandle> + use<I> {
        (0..self.entries.len()).map(ConnectionHandle)
    }

    pub(super) fn get(&self, handle: ConnectionHandle) -> Option<&FramedConnection<I>> {
        self.entries.get(handle.0)?.0.as_deref()
    }

    pub(super) fn get_mut(&mut self, handle: ConnectionHandle) -> Option<&mut FramedConnection<I>> {
        self.entries.get_mut(handle.0)?.0.as_deref_mut()
    }

    /// Returns a connection for a change that may make it send.
    pub(super) fn activate(
        &mut self,
        handle: ConnectionHandle,
    ) -> Option<&mut FramedConnection<I>> {
        let (connection, is_active) = self.entries.get_mut(handle.0)?;
        if !mem::replace(is_active, true) {
            self.active.push_back(handle);
        }
        connection.as_deref_mut()
    }

    pub(super) fn active_count(&self) -> usize {
        self.active.len()
    }

    pub(super) fn for_each_active(&mut self, mut visit: impl FnMut(&mut FramedConnection<I>)) {
        for handle in &self.active {
            if let Some(connection) = &mut self.entries[handle.0].0 {
                visit(connection);
            }
        }
    }

    /// Deactivates the connection that has been active the longest.
    pub(super) fn pop_active(&mut self) -> Option<ConnectionHandle> {
        self.active
            .pop_front()
            .inspect(|handle| self.entries[handle.0].1 = false)
    }

    pub(super) fn set_timeout(&mut self, handle: ConnectionHandle, at: Option<Instant>) {
        self.timeouts[handle.0] = clock::quic_deadline(at);
    }

    pub(super) fn next_timeout(&self) -> Micros {
        self.timeouts.iter().copied().min().unwrap_or(NEVER)
    }

    /// Handles the timeouts up to the local time `until`.
    pub(super) fn expire(&mut self, until: Micros, now: Instant, events: &mut Events<I>) {
        for handle in self.handles() {
            if self.timeouts[handle.0] <= until
                && let Some(connection) = self.activate(handle)
            {
                // What has arrived in time counts, however late this turn is.
                connection.advance(now, events);
                connection.on_timeout(now);
            }
        }
    }
}
