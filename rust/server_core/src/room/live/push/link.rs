//! The live values on one player's connection, in both directions.

use bytes::Bytes;
use synced_protocol::{
    error::DecodeError,
    id::PlayerId,
    link::ConnectionId,
    push::{
        Ack, Batch, Detail, MAX_VALUES_DATAGRAM_BYTES, ValueCheck, ValueName, ValueReceiver,
        ValueSender, ValueUpdate, ValueWriter, ValuesDatagram,
    },
    time::{Micros, Now},
    value::Value,
};

use super::{
    arrival::Arrival,
    detail::{INTERVAL_MAX, Pressure, Subject},
    memory::{Allowance, ENTRIES_MIN},
    recipients::Recipients,
    sources::{Origin, Sources},
};
use crate::{
    gateway::{
        ledger::{
            Relay,
            price::{self, Audience},
        },
        outbound::{budget::LiveClass, sender::Source},
    },
    room::io::RoomIo,
    timers::earliest,
};

/// When the budget is used up, the link waits for this many bytes, which hold any value.
const RESUME_BYTES: usize = 640;
/// The aliases that a player may use even if the room streams nothing that it is allowed to.
const SPARE_ALIASES: usize = 1_024;

#[derive(Debug)]
pub(super) struct Link {
    sender: ValueSender,
    receiver: ValueReceiver,
    pressure: Pressure,
    /// The time until which the budget allows no datagram.
    blocked_until: Micros,
    /// The shortest interval at which anyone has needed this player's values since the last
    /// acknowledgement, and the interval that this acknowledgement asked for.
    demand: Option<Micros>,
    requested_interval: Micros,
}

impl Link {
    pub(super) fn new(id: ConnectionId, io: &RoomIo<'_>) -> Self {
        let (config, session_time) = (io.config.push, io.cluster.session_time(io.now));
        Self {
            sender: ValueSender::new(config, session_time).staggered(id.0),
            receiver: ValueReceiver::default(),
            pressure: Pressure::default(),
            blocked_until: Micros::ZERO,
            demand: None,
            requested_interval: Micros::ZERO,
        }
    }

    /// Reads a datagram. `streamed_values` is the number of values that the whole room streams.
    pub(super) fn receive(
        &mut self,
        now: Micros,
        datagram: &ValuesDatagram<'_>,
        streamed_values: usize,
        memory: &mut Allowance,
        accept: impl FnMut(ValueUpdate<'_>, Value) -> bool,
    ) -> Result<(), DecodeError> {
        let before = self.receiver.capacity();
        // The table grows to twice its size, or to the highest alias.
        let free = memory.free() / ValueReceiver::ALIAS_BYTES;
        let affordable = before.max(free / 2).max(ENTRIES_MIN);
        self.receiver
            .limit_aliases(affordable.min(SPARE_ALIASES + 2 * streamed_values));
        let result = self.receiver.receive(now, datagram, accept);
        memory.take((self.receiver.capacity() - before) * ValueReceiver::ALIAS_BYTES);
        result
    }

    /// The memory that the link's own player pays for, in bytes.
    pub(super) fn own_bytes(&self) -> usize {
        size_of::<Self>()
            + self.sender.table_bytes()
            + self.receiver.capacity() * ValueReceiver::ALIAS_BYTES
    }

    /// Iterates over the sender of each value that has an alias.
    pub(super) fn senders(&self) -> impl Iterator<Item = PlayerId> {
        self.sender.names().map(|name| name.player)
    }

    pub(super) fn has_due_values(&self, now: Micros) -> bool {
        self.sender.oldest().is_some_and(|due_at| due_at <= now)
    }

    pub(super) fn on_ack(&mut self, now: Micros, ack: Ack) {
        self.sender.on_ack(now, ack);
    }

    /// Continues a refresh in either direction. The player's refresh keeps its sources alive.
    pub(super) fn on_check(
        &mut self,
        id: ConnectionId,
        player: PlayerId,
        check: &ValueCheck<'_>,
        sources: &mut Sources,
        writer: &mut ValueWriter,
        io: &mut RoomIo<'_>,
    ) {
        let (now, class) = (io.now, LiveClass::Values);
        let times = Now {
            local: now,
            session: io.cluster.session_time(now),
        };
        let send = |datagram: Bytes| {
            // What the budget drops, the next round finds again.
            if io.gateway.live_allowance(now, id, class) > 0 {
                io.gateway
                    .queue_datagram(now, now, id, Source::Values, datagram);
            }
        };
        if check.is_answer() {
            self.sender.on_answer(now, check, writer, send);
        } else {
            let mut compared = 0;
            let holds = |name, stamp| {
                compared += 1;
                sources.renew(
                    times,
                    ValueName { player, ..name },
                    stamp,
                    Origin::LocalPlayer,
                )
            };
            self.receiver.on_check(now, check, writer, holds, send);
            io.gateway.charge(now, id, price::scan(compared));
        }
    }

    /// The interval at which the player has been asked to send.
    pub(super) const fn requested_interval(&self) -> Micros {
        self.requested_interval
    }

    /// Records the shortest interval at which a receiver gets this player's latest values.
    pub(super) fn add_demand(&mut self, interval: Micros) {
        self.demand = Some(interval.min(self.demand.unwrap_or(INTERVAL_MAX)));
    }

    pub(super) fn detail(&self, distance: Option<f32>, subject: Subject) -> Detail {
        self.pressure.detail(distance, subject)
    }

    /// Schedules a value that has changed, or that this player lacks at this precision.
    pub(super) fn push(
        &mut self,
        now: Micros,
        arrival: &Arrival,
        detail: Detail,
        memory: &mut Allowance,
        audience: &mut Audience,
    ) {
        let (name, aliases) = (arrival.name, self.sender.names().len());
        let is_news = arrival.is_new || self.sender.is_missing(name, arrival.stamp, detail.lod);
        if is_news
            && memory.admits(aliases, ValueSender::ALIAS_BYTES, || {
                self.sender.has_alias(name)
            })
        {
            self.sender.changed(now, name, detail);
            let added = self.sender.names().len() - aliases;
            memory.take(added * ValueSender::ALIAS_BYTES);
            audience.allocate(added);
            audience.encode(1, arrival.packed.heap_bytes());
        } else {
            // The lookup, and that of the link's next refresh, cost as much as a copy.
            audience.copy(1, 0);
        }
    }

    /// Charges the player for the values that were sent again, because it can claim any loss.
    /// Returns `false` if the link has to wait until they are paid for.
    fn pay_for_repeats(&mut self, id: ConnectionId, io: &mut RoomIo<'_>) -> bool {
        let (values, bytes) = self.sender.take_repeated();
        if values == 0 {
            return true;
        }
        let (network, mut audience) = (io.gateway.network(id), Audience::default());
        audience.encode(values, bytes);
        audience.open_packet(true);
        let ledger = io.gateway.ledger();
        ledger.charge_relay(io.now, network, Relay::RepeatedValues, audience.price());
        self.blocked_until = ledger.affords_at(network, Relay::RepeatedValues, 0);
        self.blocked_until <= io.now
    }

    /// Tells the connection's sender when this link wants to write.
    pub(super) fn schedule(&self, id: ConnectionId, io: &mut RoomIo<'_>) {
        io.gateway.set_due(id, LiveClass::Values, self.due_at());
    }

    pub(super) fn due_at(&self) -> Option<Micros> {
        earliest([
            self.flush_at(),
            self.sender.deadline(),
            self.receiver.ack_at(),
        ])
    }

    /// Writes what is due, as far as the budget allows.
    pub(super) fn write(
        &mut self,
        id: ConnectionId,
        sources: &Sources,
        recipients: Recipients<'_>,
        writer: &mut ValueWriter,
        io: &mut RoomIo<'_>,
    ) {
        let (now, class) = (io.now, LiveClass::Values);
        self.write_ack(id, writer, io);

        self.sender.repeat_lost(now);
        let times = Now {
            local: now,
            session: io.cluster.session_time(now),
        };
        let is_current = |name| {
            sources.get(name, 0, recipients.world).is_some()
                && recipients.recipient(id, io.gateway).gets(name)
        };
        if let Some(check) = self
            .sender
            .refresh(times, io.config.epsilon, writer, is_current)
        {
            io.gateway
                .queue_datagram(now, now, id, Source::Values, check);
        }

        if self.flush_at().is_none_or(|at| now < at) {
            return;
        }
        while self.has_due_values(now) {
            let allowance = io.gateway.live_allowance(now, id, class);
            let recipient = recipients.recipient(id, io.gateway);
            let newest = |name, lod| {
                sources
                    .get(name, lod, recipients.world)
                    .filter(|_| recipient.gets(name))
            };
            let datagram = self.sender.write(times, allowance, writer, newest);
            let left = allowance - datagram.as_ref().map_or(0, |datagram| datagram.len());
            if let Some(datagram) = datagram {
                io.gateway
                    .queue_datagram(now, now, id, Source::Values, datagram);
            }
            if !self.pay_for_repeats(id, io) {
                return;
            }
            if allowance < MAX_VALUES_DATAGRAM_BYTES && self.has_due_values(now) {
                // Waiting for a large datagram also saves packets on an overloaded server.
                let rate = io.gateway.live_rate(now, id, class).max(1);
                let missing = RESUME_BYTES.saturating_sub(left).max(RESUME_BYTES / 2);
                self.blocked_until = now + Micros(1 + missing as u64 * 1_000_000 / u64::from(rate));
                self.pressure.observe(
                    now,
                    self.sender.oldest().map_or(Micros::ZERO, |due_at| {
                        now.since(due_at)
                            - io.config.push.local_delta_max_age
                            - io.gateway.packet_interval()
                    }),
                );
                return;
            }
        }
        self.pressure.observe(now, Micros::ZERO);
    }

    #[inline]
    fn write_ack(&mut self, id: ConnectionId, writer: &mut ValueWriter, io: &mut RoomIo<'_>) {
        let now = io.now;
        if let Some(ack) = self.receiver.poll_ack(now) {
            self.requested_interval = self.demand.take().unwrap_or(self.requested_interval);
            let interval_ms = (self.requested_interval.0 / 1_000) as u8;
            io.gateway.queue_datagram(
                now,
                now,
                id,
                Source::Values,
                writer.ack(Ack { interval_ms, ..ack }),
            );
        }
    }

    fn flush_at(&self) -> Option<Micros> {
        Some(
            self.sender
                .flush_at(Batch::Complete)?
                .max(self.blocked_until),
        )
    }
}
