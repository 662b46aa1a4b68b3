//! Sends each player the live values in its view, by [hybrid push](synced_protocol::push).
//!
//! Other servers get every value in full, because one datagram serves all of them, and each has
//! baselines of its own for its players. For the same reason, their refresh repeats the values.

mod arrival;
mod delivery;
mod detail;
mod link;
mod memory;
mod recipients;
mod sources;

use std::collections::BTreeMap;

use synced_protocol::{
    error::DecodeError,
    id::{NodeId, PlayerId, PropertyId},
    link::ConnectionId,
    message::NetworkHash,
    push::{
        Ack, ValueCheck, ValueName, ValueReceiver, ValueSender, ValueUpdate, ValueWriter,
        ValuesDatagram,
    },
    time::{Micros, Now},
    value::Value,
};
use synced_world::World;

pub(super) use self::recipients::Recipients;
use self::{
    arrival::{Arrival, Deferred},
    detail::Subject,
    link::Link,
    memory::Allowance,
    sources::{Key, Origin, SOURCE_BYTES, Sources},
};
use crate::{
    gateway::ledger::{Relay, price},
    room::io::{RoomIo, network_of},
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
    /// The valid values of the current datagram, or of the current step of a sweep.
    arrivals: Vec<Arrival>,
    /// The values that each site has not paid for yet, and the time of their next turn.
    deferred: BTreeMap<NetworkHash, (Micros, Deferred)>,
    /// The nodes with values that have entered views during the current event.
    entered: Vec<(ConnectionId, NodeId)>,
    sweep_at: Micros,
    /// The property at which the current sweep continues.
    sweep_from: Option<Key>,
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
        let (now, mut count, mut bytes) = (io.now, 0, 0);
        self.arrivals.clear();
        // Rejected values are acknowledged too, because sending them again would not help.
        let accept = |mut update: ValueUpdate<'_>, value: Value| {
            update.name.player = sender.map_or(update.name.player, |(_, player)| player);
            (count, bytes) = (count + 1, bytes + value.memory_bytes());
            let subject = if value.is_body_state() {
                Subject::Body
            } else {
                Subject::Other
            };
            if admit(update.name, update.stamp, value) {
                self.arrivals
                    .push(Arrival::new(update, subject, recipients));
            }
            true
        };
        if let Some((id, _)) = sender {
            let network = io.gateway.network(id);
            if !io.gateway.admit_relay(now, network, Relay::StoredValues) {
                return Ok(());
            }
            let link = self.links.entry(id).or_insert_with(|| Link::new(id, io));
            let (thinned_to, mut memory) = (link.requested_interval(), Allowance::of(network, io));
            link.receive(now, datagram, self.sources.len(), &mut memory, accept)?;
            memory.settle(io);
            let work = price::stored_values(count, bytes);
            io.gateway
                .ledger()
                .charge_relay(now, network, Relay::StoredValues, work);
            self.store(Origin::LocalPlayer, recipients.world, io);
            let mut demand = self.dispatch(thinned_to, recipients, io);
            if io.cluster.has_remote_players() {
                demand = Some(Micros::ZERO);
                let updates = self.arrivals.iter().map(Arrival::update);
                relay_to_servers(updates, recipients, &mut self.writer, io);
            }
            let demand = demand.max(self.useful_interval(now, network.site()));
            if let Some(link) = self.links.get_mut(&id) {
                if let Some(demand) = demand {
                    link.add_demand(demand);
                }
                link.schedule(id, io);
            }
        } else {
            ValueReceiver::default().receive(now, datagram, accept)?;
            self.store(Origin::OtherServer, recipients.world, io);
            self.dispatch(Micros::ZERO, recipients, io);
        }
        Ok(())
    }

    /// Stores the current arrivals, and drops those for which their sender has no memory.
    fn store(&mut self, origin: Origin, world: &World, io: &mut RoomIo<'_>) {
        let times = Now {
            local: io.now,
            session: io.cluster.session_time(io.now),
        };
        if self.sources.is_empty() {
            self.sweep_at = io.now + io.config.push.refresh_interval();
        }
        for run in self
            .arrivals
            .chunk_by_mut(|one, next| one.name.player == next.name.player)
        {
            let mut memory = Allowance::of(network_of(world, run[0].name.player), io);
            for arrival in run {
                arrival.is_new = self
                    .sources
                    .store(times, arrival.update(), origin, &mut memory);
            }
            memory.settle(io);
        }
        self.arrivals
            .retain(|arrival| arrival.is_new || self.sources.contains(arrival.name));
    }

    /// Charges each sender for its values and for their baselines on all links, and each player for
    /// the rest of its own link.
    pub(super) fn tally(&self, world: &World, io: &mut RoomIo<'_>) {
        let mut by_sender = BTreeMap::new();
        let mut add = |player, bytes| *by_sender.entry(player).or_insert(0) += bytes;
        self.sources
            .players()
            .for_each(|player| add(player, SOURCE_BYTES));
        for (&id, link) in &self.links {
            link.senders()
                .for_each(|player| add(player, ValueSender::ALIAS_BYTES));
            memory::hold(io.gateway.network(id), link.own_bytes(), io);
        }
        for (player, bytes) in by_sender {
            memory::hold(network_of(world, player), bytes, io);
        }
    }

    pub(super) fn on_ack(&mut self, id: ConnectionId, ack: Ack, io: &mut RoomIo<'_>) {
        if let Some(link) = self.links.get_mut(&id) {
            link.on_ack(io.now, ack);
            link.schedule(id, io);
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
            link.schedule(from, io);
        }
    }

    /// Sends a player the values of a node that has entered its view, after this event.
    pub(super) fn on_entered(&mut self, id: ConnectionId, node: NodeId) {
        if self.sources.names_of(node).next().is_some() {
            self.entered.push((id, node));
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
        let resume_at = self.deferred.values().map(|(due_at, _)| *due_at).min();
        earliest([
            resume_at,
            (!self.sources.is_empty()).then_some(self.sweep_at),
        ])
    }

    pub(super) fn tick(&mut self, recipients: Recipients<'_>, io: &mut RoomIo<'_>) {
        if io.now >= self.sweep_at && !self.sources.is_empty() {
            self.sweep(recipients, io);
        }
        if !self.deferred.is_empty() {
            self.resume(recipients, io);
        }
    }

    /// Writes what is due for one player, and returns when more is due.
    pub(super) fn write(
        &mut self,
        id: ConnectionId,
        recipients: Recipients<'_>,
        io: &mut RoomIo<'_>,
    ) -> Option<Micros> {
        let link = self.links.get_mut(&id)?;
        link.write(id, &self.sources, recipients, &mut self.writer, io);
        link.due_at()
    }

    /// Takes the next step of a pass over all values, which is repeated at the refresh interval. It
    /// drops dead values, and passes the others to whoever may lack them: players who have joined
    /// or come closer, and other servers, which do not acknowledge values.
    fn sweep(&mut self, recipients: Recipients<'_>, io: &mut RoomIo<'_>) {
        let (now, interval) = (io.now, io.config.push.refresh_interval());
        let from = self.sweep_from.unwrap_or_else(|| {
            self.sources
                .sweep(now - Micros(REFRESHES_MISSED_MIN * interval.0));
            for (_, deferred) in self.deferred.values_mut() {
                deferred.prune(&self.sources, recipients);
            }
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
        self.arrivals.clear();
        let updates = rest().take(count).filter_map(|(name, _)| get(name));
        self.arrivals
            .extend(updates.map(|update| Arrival::new(update, Subject::Other, recipients)));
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
        self.arrivals
            .sort_unstable_by_key(|arrival| (arrival.name.player, arrival.name));
        self.dispatch(Micros::ZERO, recipients, io);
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
