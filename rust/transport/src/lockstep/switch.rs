//! The network between the participants: their ports, and the packets in flight.

use std::{collections::BTreeMap, net::IpAddr};

use synced_protocol::{id::mix, time::Micros};

use super::wire::Packet;
use crate::conditioner::{conditions::NetworkConditions, link::Link};

/// Sockets that ask for any port get one of these.
const FREE_PORTS: std::ops::RangeInclusive<u16> = 49_152..=u16::MAX;
/// The seed gives each path a round trip of between one and five times this, as on a local network.
const ROUND_TRIP_MIN_US: u64 = 200;

/// The address, the source port and the destination port of a [`Packet`].
type Header = (IpAddr, u16, u16);

/// Participants are identified by their numbers.
#[derive(Debug)]
pub(super) struct Switch {
    seed: u64,
    owners: BTreeMap<u16, usize>,
    last_free_port: u16,
    /// By receiver and sender.
    links: BTreeMap<(usize, usize), Link<Header>>,
    conditions: BTreeMap<usize, NetworkConditions>,
    trace: u64,
}

impl Switch {
    pub(super) const fn new(seed: u64) -> Self {
        Self {
            seed,
            owners: BTreeMap::new(),
            last_free_port: 0,
            links: BTreeMap::new(),
            conditions: BTreeMap::new(),
            trace: seed,
        }
    }

    /// Returns the bound port, or `None` if it is in use.
    pub(super) fn bind(&mut self, who: usize, port: u16) -> Option<u16> {
        let is_free = |port: &u16| !self.owners.contains_key(port);
        let port = if port == 0 {
            // A port is reused as late as possible, so that old packets do not reach a new socket.
            let later = FREE_PORTS.filter(|port| *port > self.last_free_port);
            self.last_free_port = later.chain(FREE_PORTS).find(is_free)?;
            self.last_free_port
        } else {
            Some(port).filter(is_free)?
        };
        self.owners.insert(port, who);
        Some(port)
    }

    pub(super) fn close(&mut self, port: u16) {
        self.owners.remove(&port);
    }

    /// Closes a participant's ports. What it has sent still arrives.
    pub(super) fn remove(&mut self, who: usize) {
        self.owners.retain(|_, owner| *owner != who);
        self.links.retain(|(receiver, _), _| *receiver != who);
    }

    pub(super) fn set_conditions(&mut self, who: usize, conditions: NetworkConditions) {
        self.conditions.insert(who, conditions);
    }

    pub(super) fn send(&mut self, at: Micros, sender: usize, packet: &Packet) {
        let Some(&receiver) = self.owners.get(&packet.to) else {
            return;
        };
        let path = mix(mix(self.seed ^ sender as u64) ^ receiver as u64);
        for word in [at.0, path, packet.bytes.len() as u64] {
            self.trace = mix(self.trace ^ word);
        }
        let ends = [sender, receiver].map(|who| self.conditions.get(&who));
        let own = ends[0].or(ends[1]).filter(|_| sender != receiver);
        let mut conditions = own.copied().unwrap_or_default();
        conditions.round_trip.0 += ROUND_TRIP_MIN_US + path % (4 * ROUND_TRIP_MIN_US);
        let link = self.links.entry((receiver, sender));
        let header = (packet.ip, packet.from, packet.to);
        (link.or_insert_with(|| Link::new(path))).push(at, &conditions, header, &packet.bytes);
    }

    pub(super) fn next_arrival(&self, who: usize) -> Option<Micros> {
        let links = self.links.range((who, 0)..(who + 1, 0));
        links.filter_map(|(_, link)| link.next_arrival()).min()
    }

    /// Removes the packets that have reached a participant by `now`.
    pub(super) fn take_arrived(&mut self, who: usize, now: Micros) -> Vec<Packet> {
        let links = self.links.range_mut((who, 0)..(who + 1, 0));
        let arrived = links.flat_map(|(_, link)| std::iter::from_fn(move || link.pop(now)));
        let packet = |((ip, from, to), bytes)| Packet {
            ip,
            from,
            to,
            bytes,
        };
        arrived.map(packet).collect()
    }

    /// A hash of the time, the path and the size of every packet so far. Their contents differ
    /// from run to run, because TLS chooses its own keys.
    pub(super) const fn trace(&self) -> u64 {
        self.trace
    }
}
