//! Sends each player the live values in its view, by [hybrid push](synced_protocol::push).
//!
//! Other servers get every value in full, because one datagram serves all of them, and each has
//! baselines of its own for its players.

mod detail;
mod link;
mod recipients;
mod sources;

use std::collections::BTreeMap;

use synced_protocol::{
    error::DecodeError,
    id::{NodeId, PlayerId, PropertyId},
    link::ConnectionId,
    push::{
        Ack, Detail, Packed, PushConfig, ValueName, ValueReceiver, ValueUpdate, ValueWriter,
        ValuesDatagram,
    },
    time::Micros,
    value::Value,
};

pub(super) use self::recipients::Recipients;
use self::{detail::INTERVAL_MAX, link::Link, sources::Sources};
use crate::{
    config::{PUSH_BATCH_PLAYERS_MIN, PUSH_BATCH_TIME_PER_PLAYER},
    gateway::event::ConnectionState,
    room::io::RoomIo,
    timers::earliest,
};

/// A value is dropped once its sender has skipped between this many refreshes and twice as many.
const REFRESHES_MISSED_MIN: u64 = 2;

#[derive(Debug, Default)]
pub(super) struct ValuePush {
    sources: Sources,
    links: BTreeMap<ConnectionId, Link>,
    writer: ValueWriter,
    /// The valid values of the current datagram.
    arrivals: Vec<Arrival>,
    /// The nodes with values that have entered views since the last flush.
    entered: Vec<(ConnectionId, NodeId)>,
    /// The time at which a link has something to do.
    due_at: Option<Micros>,
    /// The end of the current batch.
    batch_until: Micros,
    flushed_at: Micros,
    sweep_at: Micros,
}

#[derive(Debug)]
struct Arrival {
    name: ValueName,
    stamp: Micros,
    is_thinned: bool,
    is_body: bool,
    is_new: bool,
    position: Option<[f32; 3]>,
    packed: Packed,
}

impl ValuePush {
    /// Relays the values of a datagram for which `admit` returns true. `sender` is `None` for a
    /// datagram from another server.
    pub(super) fn on_datagram(
        &mut self,
        sender: Option<(ConnectionId, PlayerId)>,
        datagram: &ValuesDatagram<'_>,
        recipients: Recipients<'_>,
        io: &mut RoomIo<'_>,
        mut admit: impl FnMut(ValueName, Micros, Value) -> bool,
    ) -> Result<(), DecodeError> {
        // The views of a server that lags could show what the sender has already hidden. The next
        // change or refresh brings the values again.
        if sender.is_none() && recipients.lacks(datagram.sequence) {
            return Ok(());
        }
        let (now, session_time) = (io.now, io.cluster.session_time(io.now));
        let new_link = || Link::new(io.config.push, session_time);
        self.arrivals.clear();
        // Rejected values are acknowledged too, because sending them again would not help.
        let accept = |ValueUpdate {
                          mut name,
                          stamp,
                          is_thinned,
                          packed,
                      }: ValueUpdate<'_>,
                      value: Value| {
            name.player = sender.map_or(name.player, |(_, player)| player);
            let is_body = matches!(value, Value::Body(_));
            if admit(name, stamp, value) {
                let (position, packed) = (recipients.position(name.node), packed.clone());
                self.arrivals.push(Arrival {
                    name,
                    stamp,
                    is_thinned,
                    is_body,
                    is_new: false,
                    position,
                    packed,
                });
            }
            true
        };
        let mut requested_interval = Micros::ZERO;
        if let Some((id, _)) = sender {
            let link = self.links.entry(id).or_insert_with(new_link);
            requested_interval = link.requested_interval();
            link.receive(now, datagram, self.sources.len(), accept)?;
        } else {
            ValueReceiver::default().receive(now, datagram, accept)?;
        }
        for arrival in &mut self.arrivals {
            arrival.is_new = self.sources.store(arrival.update());
        }

        let mut demand = INTERVAL_MAX;
        for (id, state) in io.gateway.connections() {
            let ConnectionState::Joined(player) = state else {
                continue;
            };
            let link = self.links.entry(id).or_insert_with(new_link);
            let recipient = recipients.recipient(id, io.gateway);
            let is_wanted = |it: &&Arrival| it.name.player != player && recipient.gets(it.name);
            for arrival in self.arrivals.iter().filter(is_wanted) {
                let mut detail =
                    link.detail(recipient.distance_to(arrival.position), arrival.is_body);
                demand = demand.min(detail.interval);
                // Thinning twice at the same interval would only add a delay.
                if arrival.is_thinned && detail.interval <= requested_interval {
                    detail.interval = Micros::ZERO;
                }
                link.offer(now, arrival.name, detail, arrival.is_new);
            }
        }
        if let Some((id, _)) = sender {
            if io.cluster.has_remote_players() {
                demand = Micros::ZERO;
                self.relay_to_servers(session_time, recipients.required_index(), io);
            }
            // Rejected values say nothing about what receivers will need.
            if let Some(link) = self
                .links
                .get_mut(&id)
                .filter(|_| !self.arrivals.is_empty())
            {
                link.add_demand(demand);
            }
        }
        self.due_at = Some(now);
        self.flush(recipients, io);
        Ok(())
    }

    pub(super) fn on_ack(&mut self, now: Micros, id: ConnectionId, ack: Ack) {
        if let Some(link) = self.links.get_mut(&id) {
            link.on_ack(now, ack);
            self.due_at = earliest([self.due_at, link.deadline()]);
        }
    }

    /// Sends a player the values of a node that has entered its view, with the next flush.
    pub(super) fn on_entered(&mut self, id: ConnectionId, node: NodeId) {
        if self.sources.names_of(node).next().is_some() {
            self.entered.push((id, node));
            self.due_at = Some(self.flushed_at);
        }
    }

    /// Stops sending a value that is not newer than a confirmed write at `stamp`.
    pub(super) fn supersede(&mut self, node: NodeId, property: PropertyId, stamp: Micros) {
        self.sources.supersede((node, property), stamp);
    }

    pub(super) fn remove_node(&mut self, node: NodeId) {
        self.sources.remove_node(node);
    }

    pub(super) fn retain(&mut self, is_kept: impl Fn(NodeId) -> bool) {
        self.sources.retain(is_kept);
    }

    pub(super) fn remove_link(&mut self, id: ConnectionId) {
        self.links.remove(&id);
        if self.links.is_empty() {
            *self = Self::default();
        }
    }

    pub(super) fn release_buffers(&mut self) {
        (self.writer, self.arrivals) = Default::default();
    }

    pub(super) fn deadline(&self) -> Option<Micros> {
        let due_at = self.due_at.map(|at| at.max(self.batch_until));
        earliest([due_at, (!self.sources.is_empty()).then_some(self.sweep_at)])
    }

    /// Sends what is due. A packet costs about the same CPU time whatever its size, so a large room
    /// then waits a few milliseconds. Occasional values are never delayed.
    pub(super) fn flush(&mut self, recipients: Recipients<'_>, io: &mut RoomIo<'_>) {
        if io.now >= self.sweep_at {
            let interval = io
                .config
                .push
                .global_data_update_interval
                .max(PushConfig::INTERVAL_MIN);
            self.sweep_at = io.now + Micros(REFRESHES_MISSED_MIN * interval.0);
            self.sources.sweep();
        }
        if self
            .due_at
            .is_none_or(|at| io.now < at.max(self.batch_until))
        {
            return;
        }
        for (id, node) in self.entered.drain(..) {
            if let Some((link, ConnectionState::Joined(player))) =
                self.links.get_mut(&id).zip(io.gateway.state(id))
            {
                for name in self
                    .sources
                    .names_of(node)
                    .filter(|name| name.player != player)
                {
                    link.offer(io.now, name, Detail::default(), true);
                }
            }
        }
        let (mut due_at, mut has_sent) = (None, false);
        for (&id, link) in &mut self.links {
            has_sent |= link.flush(id, &self.sources, recipients, &mut self.writer, io);
            due_at = earliest([due_at, link.deadline()]);
        }
        (self.due_at, self.flushed_at) = (due_at, io.now);
        if has_sent && self.links.len() >= PUSH_BATCH_PLAYERS_MIN {
            self.batch_until =
                io.now + Micros(PUSH_BATCH_TIME_PER_PLAYER.0 * self.links.len() as u64);
        }
    }

    fn relay_to_servers(&mut self, session_time: Micros, required_index: u32, io: &mut RoomIo<'_>) {
        let mut arrivals = self.arrivals.iter().peekable();
        loop {
            self.writer.begin(required_index, session_time);
            while arrivals
                .next_if(|arrival| self.writer.add(arrival.update()))
                .is_some()
            {}
            let Some(datagram) = self.writer.finish() else {
                return;
            };
            io.cluster.relay(&datagram);
        }
    }
}

impl Arrival {
    const fn update(&self) -> ValueUpdate<'_> {
        let Self {
            name,
            stamp,
            is_thinned,
            ..
        } = *self;
        ValueUpdate {
            name,
            stamp,
            is_thinned,
            packed: &self.packed,
        }
    }
}
