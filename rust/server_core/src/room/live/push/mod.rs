//! Sends each player the live values in its view, by [hybrid push](synced_protocol::push).
//!
//! Other servers get every value in full, because one datagram serves all of them, and each has
//! baselines of its own for its players. For the same reason, their refresh repeats the values.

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
        Ack, Detail, Packed, ValueCheck, ValueName, ValueReceiver, ValueUpdate, ValueWriter,
        ValuesDatagram,
    },
    time::{Micros, Now},
    value::Value,
};

use self::{detail::Subject, sources::Origin};

pub(super) use self::recipients::Recipients;
use self::{
    detail::INTERVAL_MAX,
    link::Link,
    sources::{Key, Sources},
};
use crate::{
    config::{PUSH_BATCH_PLAYERS_MIN, PUSH_BATCH_TIME_PER_PLAYER},
    gateway::event::ConnectionState,
    room::io::RoomIo,
    timers::earliest,
};

/// A value is dropped once its sender has skipped between this many refreshes and one more.
const REFRESHES_MISSED_MIN: u64 = 3;
/// A sweep is spread over up to this many steps, so that it causes no burst.
const SWEEP_STEPS_MAX: usize = 16;
/// The values of one step, unless there are too many.
const SWEEP_STEP_VALUES: usize = 64;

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
    /// The property at which the current sweep continues.
    sweep_from: Option<Key>,
}

#[derive(Debug)]
struct Arrival {
    name: ValueName,
    stamp: Micros,
    is_thinned: bool,
    subject: Subject,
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
        let times = Now {
            local: now,
            session: session_time,
        };
        let origin = sender.map_or(Origin::OtherServer, |_| Origin::LocalPlayer);
        let new_link = |id| Link::new(id, io.config.push, session_time);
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
            let subject = match value {
                Value::Body(_) => Subject::Body,
                _ => Subject::Other,
            };
            if admit(name, stamp, value) {
                let (position, packed) = (recipients.position(name.node), packed.clone());
                self.arrivals.push(Arrival {
                    name,
                    stamp,
                    is_thinned,
                    subject,
                    is_new: false,
                    position,
                    packed,
                });
            }
            true
        };
        let mut requested_interval = Micros::ZERO;
        if let Some((id, _)) = sender {
            let link = self.links.entry(id).or_insert_with(|| new_link(id));
            requested_interval = link.requested_interval();
            link.receive(now, datagram, self.sources.len(), accept)?;
        } else {
            ValueReceiver::default().receive(now, datagram, accept)?;
        }
        if self.sources.is_empty() {
            self.sweep_at = now + io.config.push.refresh_interval();
        }
        for arrival in &mut self.arrivals {
            arrival.is_new = self.sources.store(times, arrival.update(), origin);
        }

        let mut demand = INTERVAL_MAX;
        for (id, state) in io.gateway.connections() {
            let ConnectionState::Joined(player) = state else {
                continue;
            };
            let link = self.links.entry(id).or_insert_with(|| new_link(id));
            let recipient = recipients.recipient(id, io.gateway);
            let is_wanted = |it: &&Arrival| it.name.player != player && recipient.gets(it.name);
            for arrival in self.arrivals.iter().filter(is_wanted) {
                let mut detail =
                    link.detail(recipient.distance_to(arrival.position), arrival.subject);
                demand = demand.min(detail.interval);
                // Thinning twice at the same interval would only add a delay.
                if arrival.is_thinned && detail.interval <= requested_interval {
                    detail.interval = Micros::ZERO;
                }
                if arrival.is_new {
                    link.push(now, arrival.name, detail);
                } else {
                    link.offer(now, arrival.update(), detail);
                }
            }
        }
        if let Some((id, _)) = sender {
            if io.cluster.has_remote_players() {
                demand = Micros::ZERO;
                let updates = self.arrivals.iter().map(Arrival::update);
                relay_to_servers(updates, recipients, &mut self.writer, io);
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

    pub(super) fn on_check(
        &mut self,
        from: ConnectionId,
        player: PlayerId,
        check: &ValueCheck<'_>,
        io: &mut RoomIo<'_>,
    ) {
        // Without a link, the player's values have not arrived, and are still being repeated.
        if let Some(link) = self.links.get_mut(&from) {
            link.on_check(from, player, check, &mut self.sources, &mut self.writer, io);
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
        if io.now >= self.sweep_at && !self.sources.is_empty() {
            self.sweep(recipients, io);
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
                    link.push(io.now, name, Detail::default());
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

    /// Takes the next step of a pass over all values, which is repeated at the refresh interval. It
    /// drops dead values, and passes the others to whoever may lack them: players who have joined
    /// or come closer, and other servers, which do not acknowledge values.
    fn sweep(&mut self, recipients: Recipients<'_>, io: &mut RoomIo<'_>) {
        let (now, interval) = (io.now, io.config.push.refresh_interval());
        let from = self.sweep_from.unwrap_or_else(|| {
            self.sources
                .sweep(now - Micros(REFRESHES_MISSED_MIN * interval.0));
            (NodeId(0), PropertyId(0))
        });
        let steps = self
            .sources
            .len()
            .div_ceil(SWEEP_STEP_VALUES)
            .clamp(1, SWEEP_STEPS_MAX);
        let count = self.sources.len().div_ceil(steps);
        // The margin allows for the jitter of a player's refreshes.
        let rest = || {
            self.sources
                .starting_at(from, now - Micros(interval.0 * 3 / 2))
        };
        self.sweep_from = rest()
            .nth(count)
            .map(|(name, _)| (name.node, name.property));
        self.sweep_at = now + Micros(interval.0 / steps as u64);
        let get = |name| self.sources.get(name, 0, recipients.world);
        for (id, state) in io.gateway.connections() {
            let ConnectionState::Joined(player) = state else {
                continue;
            };
            let new_link = || Link::new(id, io.config.push, io.cluster.session_time(now));
            let link = self.links.entry(id).or_insert_with(new_link);
            let recipient = recipients.recipient(id, io.gateway);
            let names = rest().take(count).map(|(name, _)| name);
            for update in names
                .filter(|name| name.player != player && recipient.gets(*name))
                .filter_map(get)
            {
                let distance = recipient.distance_to(recipients.position(update.name.node));
                link.offer(now, update, link.detail(distance, Subject::Other));
            }
            self.due_at = earliest([self.due_at, link.deadline()]);
        }
        if io.cluster.has_remote_players() {
            let updates = rest().take(count).filter_map(|(name, stamp)| {
                Some(ValueUpdate {
                    stamp: stamp?,
                    is_thinned: true,
                    ..get(name)?
                })
            });
            relay_to_servers(updates, recipients, &mut self.writer, io);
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

fn relay_to_servers<'a>(
    updates: impl Iterator<Item = ValueUpdate<'a>>,
    recipients: Recipients<'_>,
    writer: &mut ValueWriter,
    io: &mut RoomIo<'_>,
) {
    let (mut updates, session_time) = (updates.peekable(), io.cluster.session_time(io.now));
    loop {
        writer.begin(recipients.required_index(), session_time);
        while updates.next_if(|update| writer.add(*update)).is_some() {}
        let Some(datagram) = writer.finish() else {
            return;
        };
        io.cluster.relay(&datagram);
    }
}
