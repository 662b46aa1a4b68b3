//! Passes values on to the links of their receivers, as fast as their sender can pay for that.

use std::mem;

use synced_protocol::{message::NetworkHash, push::Detail, time::Micros};

use super::{
    Recipients, ValuePush,
    arrival::{Arrival, Deferred},
    detail::{INTERVAL_MAX, Subject},
    link::Link,
    memory::Allowance,
};
use crate::{
    gateway::{
        event::ConnectionState,
        ledger::{
            Relay,
            price::{self, Audience},
        },
    },
    room::io::{RoomIo, network_of},
};

/// The values of a slice times the players of the room. The ledger is asked before each slice.
const SLICE_PAIRS: usize = 2_048;
/// Deferred values wait until their site has earned this much work, so that they share packets.
const RESUME_WORK: usize = 500;
/// A sender whose values get their turns less often than this is asked to send less.
const TURN_INTERVAL_MAX: Micros = Micros::from_millis(30);

impl ValuePush {
    /// Passes on or defers the current arrivals. Their sender was asked for `thinned_to`. Returns
    /// the shortest interval at which a receiver needs them, unless none was passed on.
    pub(super) fn dispatch(
        &mut self,
        thinned_to: Micros,
        recipients: Recipients<'_>,
        io: &mut RoomIo<'_>,
    ) -> Option<Micros> {
        let (arrivals, mut demand) = (mem::take(&mut self.arrivals), None);
        for run in arrivals.chunk_by(|one, next| one.name.player == next.name.player) {
            let site = network_of(recipients.world, run[0].name.player).site();
            for slice in run.chunks(slice_len(io)) {
                if !self.deferred.contains_key(&site)
                    && io.gateway.ledger().affords(io.now, site, Relay::SentValues)
                {
                    let interval = self.deliver(site, slice, thinned_to, recipients, io);
                    demand = Some(interval.min(demand.unwrap_or(INTERVAL_MAX)));
                } else {
                    let (_, deferred) = self
                        .deferred
                        .entry(site)
                        .or_insert_with(|| (resume_at(site, io), Deferred::new(io.now)));
                    let replaced = slice
                        .iter()
                        .filter(|arrival| deferred.add(arrival, &mut self.sources));
                    let work = price::replaced_values(replaced.count());
                    io.gateway
                        .ledger()
                        .charge_relay(io.now, site, Relay::StoredValues, work);
                }
            }
        }
        self.arrivals = arrivals;
        demand
    }

    /// Returns the interval at which a site should send, if its values are deferred. Storing values
    /// that get no turn would otherwise use up the share for sending them.
    pub(super) fn useful_interval(&self, now: Micros, site: NetworkHash) -> Option<Micros> {
        let interval = self.deferred.get(&site)?.1.interval(now);
        Some(if interval > TURN_INTERVAL_MAX {
            interval.min(INTERVAL_MAX)
        } else {
            Micros::ZERO
        })
    }

    /// Passes on one slice of each site whose time has come. The ledger is not asked again, or one
    /// room of a site could take every turn of another.
    pub(super) fn resume(&mut self, recipients: Recipients<'_>, io: &mut RoomIo<'_>) {
        let (mut sites, mut slice) = (mem::take(&mut self.deferred), mem::take(&mut self.arrivals));
        sites.retain(|&site, (due_at, deferred)| {
            if *due_at <= io.now {
                slice.clear();
                slice.extend(
                    (0..slice_len(io))
                        .map_while(|_| deferred.pop(io.now, &self.sources, recipients)),
                );
                self.deliver(site, &slice, Micros::ZERO, recipients, io);
                *due_at = resume_at(site, io);
                if !deferred.is_empty() {
                    io.gateway.log_audience(io.now, site);
                }
            }
            !deferred.is_empty()
        });
        (self.deferred, self.arrivals) = (sites, slice);
    }

    /// Schedules the values of the nodes that have entered views. What a receiver cannot pay for
    /// arrives with the next change or refresh.
    pub(in crate::room::live) fn deliver_entered(
        &mut self,
        recipients: Recipients<'_>,
        io: &mut RoomIo<'_>,
    ) {
        for (id, node) in self.entered.drain(..) {
            let (now, network) = (io.now, io.gateway.network(id));
            let (Some(link), Some(ConnectionState::Joined(player))) =
                (self.links.get_mut(&id), io.gateway.state(id))
            else {
                continue;
            };
            if !io
                .gateway
                .ledger()
                .affords(now, network, Relay::ShownValues)
            {
                continue;
            }
            let (mut audience, was_due) = (Audience::default(), link.has_due_values(now));
            let names = self
                .sources
                .names_of(node)
                .filter(|name| name.player != player);
            for update in names.filter_map(|name| self.sources.get(name, 0, recipients.world)) {
                let mut memory =
                    Allowance::of(network_of(recipients.world, update.name.player), io);
                let arrival = Arrival {
                    is_new: true,
                    ..Arrival::new(update, Subject::Other, recipients)
                };
                link.push(now, &arrival, Detail::default(), &mut memory, &mut audience);
                memory.settle(io);
            }
            audience.open_packet(!was_due);
            link.schedule(id, io);
            io.gateway
                .ledger()
                .charge_relay(now, network, Relay::ShownValues, audience.price());
        }
    }

    /// Schedules values of one site for all their receivers, and charges the site. Returns the
    /// shortest interval at which a receiver needs them.
    fn deliver(
        &mut self,
        site: NetworkHash,
        slice: &[Arrival],
        thinned_to: Micros,
        recipients: Recipients<'_>,
        io: &mut RoomIo<'_>,
    ) -> Micros {
        let (now, mut demand) = (io.now, INTERVAL_MAX);
        let (mut memory, mut audience) = (Allowance::of(site, io), Audience::default());
        for (id, state) in io.gateway.connections() {
            let ConnectionState::Joined(player) = state else {
                continue;
            };
            let link = self.links.entry(id).or_insert_with(|| Link::new(id, io));
            let (recipient, was_due) = (
                recipients.recipient(id, io.gateway),
                link.has_due_values(now),
            );
            for arrival in slice.iter().filter(|arrival| arrival.name.player != player) {
                // The sender is told the demand, which would reveal a distance or a range.
                if demand > Micros::ZERO
                    && recipient.has_position()
                    && recipients.is_unseen(player, arrival.name)
                {
                    demand = Micros::ZERO;
                }
                if !recipient.gets(arrival.name) {
                    continue;
                }
                let mut detail =
                    link.detail(recipient.distance_to(arrival.position), arrival.subject);
                demand = demand.min(detail.interval);
                // Thinning twice at the same interval would only add a delay.
                if arrival.is_thinned && detail.interval <= thinned_to {
                    detail.interval = Micros::ZERO;
                }
                link.push(now, arrival, detail, &mut memory, &mut audience);
            }
            // The sender visits the link again.
            audience.consider(slice.len() + 2);
            audience.open_packet(!was_due && link.has_due_values(now));
        }
        memory.settle(io);
        io.gateway
            .ledger()
            .charge_relay(now, site, Relay::SentValues, audience.price());
        for (&id, link) in &self.links {
            link.schedule(id, io);
        }
        demand
    }
}

fn slice_len(io: &RoomIo<'_>) -> usize {
    SLICE_PAIRS.div_ceil(io.gateway.player_count().max(1))
}

fn resume_at(site: NetworkHash, io: &mut RoomIo<'_>) -> Micros {
    io.gateway
        .ledger()
        .affords_at(site, Relay::SentValues, RESUME_WORK)
}
