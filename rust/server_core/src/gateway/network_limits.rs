//! Limits the total traffic from the players of one network, because that traffic is relayed to all
//! players.

use std::{collections::BTreeMap, net::IpAddr};

use synced_protocol::{
    message::NetworkHash,
    network::Network,
    rate_limit::{RateLimit, TokenBucket},
    time::Micros,
};

use crate::{config::NETWORKS_COUNTED_MIN, secret::Secret};

/// Returns the keyed hash of an address's network: the site in the low 32 bits and, for IPv6, the
/// network within the site in the high 32 bits.
pub(super) fn network_hash(secret: Secret, address: IpAddr) -> NetworkHash {
    let Some(network) = Network::of(address) else {
        return NetworkHash::UNKNOWN;
    };
    let hash = |prefix: Network| {
        let nonce = match prefix.address() {
            IpAddr::V4(address) => address.to_bits().into(),
            IpAddr::V6(address) => (address.to_bits() >> 64) as u64,
        };
        let [b0, b1, b2, b3, ..] = secret.keystream(nonce);
        u64::from(u32::from_le_bytes([b0, b1, b2, b3]))
    };
    let within_site = if network.address().is_ipv6() {
        hash(network)
    } else {
        0
    };
    NetworkHash(within_site << 32 | hash(network.site()).max(1))
}

/// A token bucket for each [site](NetworkHash::site).
#[derive(Debug)]
pub(crate) struct NetworkBuckets {
    limit: RateLimit,
    buckets: BTreeMap<NetworkHash, TokenBucket>,
}

impl NetworkBuckets {
    pub(crate) const fn new(limit: RateLimit) -> Self {
        Self {
            limit,
            buckets: BTreeMap::new(),
        }
    }

    /// Returns the bucket of a network. When there are many buckets, full ones are evicted, because
    /// a full bucket is equivalent to a new one.
    pub(crate) fn of(&mut self, now: Micros, network: NetworkHash) -> &mut TokenBucket {
        let Self { limit, buckets } = self;
        let network = network.site();
        if buckets.len() >= NETWORKS_COUNTED_MIN && !buckets.contains_key(&network) {
            buckets.retain(|_, bucket| !bucket.has(now, limit.burst as usize));
        }
        let full = || TokenBucket::new(*limit, now);
        buckets.entry(network).or_insert_with(full)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Micros = Micros::from_secs(100);
    const LIMIT: RateLimit = RateLimit::new(100, 1_000);

    #[test]
    fn a_network_over_its_quota_does_not_affect_others() {
        let mut buckets = NetworkBuckets::new(LIMIT);
        let taken = [1, 1, 2].map(|site| buckets.of(NOW, NetworkHash(site)).take(NOW, 1_000));
        assert_eq!(taken, [true, false, true]);
    }

    #[test]
    fn idle_networks_are_forgotten() {
        let mut buckets = NetworkBuckets::new(LIMIT);
        for number in 1..1_000 {
            let now = NOW + Micros::from_secs(10 * number);
            assert!(buckets.of(now, NetworkHash(number)).take(now, 1));
        }
        assert!(buckets.buckets.len() <= NETWORKS_COUNTED_MIN);
    }
}
