//! Limits a server's concurrent connections, and shares them fairly between client networks.

use std::{
    cmp::Reverse,
    collections::HashMap,
    net::IpAddr,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use synced_protocol::network::{Network, is_fair_share, is_fair_site_share};

use super::port_rate::site_of;
use crate::limits::NETWORK_CONNECTIONS_MIN;

/// The connection slots of an endpoint.
#[derive(Debug)]
pub(crate) struct ConnectionSlots {
    max: usize,
    taken: Mutex<TakenSlots>,
}

#[derive(Debug, Default)]
struct TakenSlots {
    count: usize,
    by_network: HashMap<Network, usize>,
    by_site: HashMap<Network, usize>,
}

/// A permit for one connection. The slot is released on drop.
#[derive(Debug)]
pub(crate) struct ConnectionSlot {
    slots: Arc<ConnectionSlots>,
    client: IpAddr,
}

impl ConnectionSlots {
    pub(crate) fn new(max: usize) -> Arc<Self> {
        let taken = Mutex::default();
        Arc::new(Self { max, taken })
    }

    /// Returns a slot for a client, or `None` if all slots are taken or the client's network or
    /// site would exceed its share.
    pub(crate) fn take(self: &Arc<Self>, client: IpAddr) -> Option<ConnectionSlot> {
        if self.is_full() {
            return None;
        }
        self.take_displacing(client)
    }

    pub(crate) fn is_full(&self) -> bool {
        self.taken().count >= self.max
    }

    /// Like [`take`](Self::take), for a caller that ends another connection if all slots are taken.
    pub(crate) fn take_displacing(self: &Arc<Self>, client: IpAddr) -> Option<ConnectionSlot> {
        let network = Network::of(client);
        let mut taken = self.taken();
        if let Some(network) = network {
            let own = taken.by_network.get(&network).map_or(1, |own| own + 1);
            let left = self.max.saturating_sub(taken.count + 1);
            let of_site = taken.by_site.get(&network.site()).map_or(1, |own| own + 1);
            if !is_fair_share(own, left, NETWORK_CONNECTIONS_MIN)
                || !is_fair_site_share(of_site, left, NETWORK_CONNECTIONS_MIN)
            {
                return None;
            }
            taken.by_network.insert(network, own);
            taken.by_site.insert(network.site(), of_site);
        }
        taken.count += 1;
        let slots = self.clone();
        Some(ConnectionSlot { slots, client })
    }

    fn taken(&self) -> MutexGuard<'_, TakenSlots> {
        self.taken.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl ConnectionSlot {
    /// The address whose quota the slot counts against.
    pub(crate) const fn client(&self) -> IpAddr {
        self.client
    }
}

impl Drop for ConnectionSlot {
    fn drop(&mut self) {
        let mut taken = self.slots.taken();
        taken.count -= 1;
        let Some(network) = Network::of(self.client) else {
            return;
        };
        decrement(&mut taken.by_network, network);
        decrement(&mut taken.by_site, network.site());
    }
}

/// Returns the first connection of the site that has the most, if that is more than `kept`, and
/// more than the `newcomer` would then have. Sites with equal shares would displace each other
/// without end. Localhost is never displaced, and a newcomer of `None` has no share to compare.
pub(crate) fn first_of_largest_holder<C>(
    connections: impl Iterator<Item = (C, IpAddr)>,
    newcomer: Option<Network>,
    kept: usize,
) -> Option<C> {
    let mut sites = HashMap::new();
    for (index, (connection, client)) in connections.enumerate() {
        if let Some(site) = site_of(client) {
            sites
                .entry(site)
                .or_insert((0, Reverse(index), connection))
                .0 += 1;
        }
    }
    let own = newcomer.map_or(0, |site| {
        sites.get(&site).map_or(1, |(count, ..)| count + 1)
    });
    let (count, _, first) = sites
        .into_values()
        .max_by_key(|(count, order, _)| (*count, *order))?;
    (count > own.max(kept)).then_some(first)
}

fn decrement(counts: &mut HashMap<Network, usize>, network: Network) {
    if let Some(count) = counts.get_mut(&network) {
        *count -= 1;
        if *count == 0 {
            counts.remove(&network);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MAX: usize = 1_000;

    fn take_all(slots: &Arc<ConnectionSlots>, client: [u8; 4]) -> Vec<ConnectionSlot> {
        std::iter::from_fn(|| slots.take(client.into())).collect()
    }

    #[test]
    fn a_network_gets_half_of_the_free_slots_and_releases_them_on_drop() {
        let slots = ConnectionSlots::new(MAX);
        let greedy = take_all(&slots, [192, 0, 2, 1]);
        assert_eq!(greedy.len(), 500);
        assert_eq!(take_all(&slots, [192, 0, 2, 2]).len(), 250);
        drop(greedy);
        assert_eq!(take_all(&slots, [192, 0, 2, 1]).len(), 500);
        assert_eq!(slots.taken().by_network, HashMap::new());
    }

    #[test]
    fn an_ipv6_household_may_use_half_of_the_slots_and_its_site_three_quarters() {
        let slots = ConnectionSlots::new(MAX);
        let take_from = |subnets: std::ops::Range<u16>, step: u16| -> Vec<_> {
            let clients = subnets.map(|n| IpAddr::from([0x2001, 0xdb8, 0, n * step, 0, 0, 0, 1]));
            let slots = &slots;
            let taken = clients.flat_map(|client| std::iter::from_fn(move || slots.take(client)));
            taken.collect()
        };
        let (household, neighbours) = (take_from(0..8, 1), take_from(1..9, 0x100));
        assert_eq!((household.len(), neighbours.len()), (500, 250));
        assert_eq!(take_all(&slots, [192, 0, 2, 1]).len(), 125);
        drop((household, neighbours));
        assert_eq!(slots.taken().by_site, HashMap::new());
    }

    #[test]
    fn loopback_clients_and_small_servers_have_no_network_quota() {
        let slots = ConnectionSlots::new(MAX);
        assert_eq!(take_all(&slots, [127, 0, 0, 1]).len(), MAX);
        let few = ConnectionSlots::new(8);
        assert_eq!(take_all(&few, [192, 0, 2, 1]).len(), 8);
    }
}
