//! Limits the total traffic from the players of one network, because that traffic is relayed to all
//! players.

use std::{collections::BTreeMap, net::IpAddr};

use synced_protocol::{
    log_throttle::LogThrottle,
    message::NetworkHash,
    network::Network,
    rate_limit::{RateLimit, TokenBucket},
    time::Micros,
};

use crate::{
    config::{NETWORK_BUSY_ROOMS_MAX, NETWORKS_COUNTED_MIN},
    secret::Secret,
};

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

/// The remaining quota of each network.
#[derive(Debug)]
pub(crate) struct NetworkLimits {
    buckets: NetworkBuckets,
    log_throttle: LogThrottle,
}

/// The result of charging a quota.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum QuotaVerdict {
    Taken,
    /// The quota is used up. `should_log` is set once a minute.
    Exceeded {
        should_log: bool,
    },
}

impl NetworkLimits {
    /// Gives each network the quota `limit`, in bytes.
    pub(crate) fn new(limit: RateLimit) -> Self {
        Self {
            buckets: NetworkBuckets::new(limit),
            log_throttle: LogThrottle::default(),
        }
    }

    /// Gives each network the quota for all rooms together, where `limit` is that for one room.
    pub(crate) fn for_all_rooms(limit: RateLimit) -> Self {
        Self::new(RateLimit::new(
            limit.per_second * NETWORK_BUSY_ROOMS_MAX,
            limit.burst * NETWORK_BUSY_ROOMS_MAX,
        ))
    }

    /// Charges `bytes` to a network's quota, and then to its quota in `shared`.
    pub(crate) fn take_with(
        &mut self,
        shared: &mut Self,
        now: Micros,
        network: NetworkHash,
        bytes: usize,
    ) -> QuotaVerdict {
        match self.take(now, network, bytes) {
            QuotaVerdict::Taken => shared.take(now, network, bytes),
            exceeded => exceeded,
        }
    }

    /// Charges `bytes` to a network's quota.
    pub(crate) fn take(&mut self, now: Micros, network: NetworkHash, bytes: usize) -> QuotaVerdict {
        if network == NetworkHash::UNKNOWN || self.buckets.of(now, network).take(now, bytes) {
            return QuotaVerdict::Taken;
        }
        let should_log = self.log_throttle.allows(now);
        QuotaVerdict::Exceeded { should_log }
    }

    /// Charges for `bytes` that were already sent, even if they exceed the quota.
    pub(crate) fn overdraw(&mut self, now: Micros, network: NetworkHash, bytes: usize) {
        self.buckets.of(now, network).overdraw(now, bytes);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Micros = Micros::from_secs(100);
    const LIMIT: RateLimit = RateLimit::new(100, 1_000);

    #[test]
    fn a_network_over_its_quota_does_not_affect_others() {
        let mut limits = NetworkLimits::new(LIMIT);
        let [greedy, other] = [1, 2].map(NetworkHash);
        assert_eq!(limits.take(NOW, greedy, 1_000), QuotaVerdict::Taken);
        for should_log in [true, false] {
            let verdict = limits.take(NOW, greedy, 1);
            assert_eq!(verdict, QuotaVerdict::Exceeded { should_log });
        }
        for (at, network, bytes) in [
            (NOW, other, 1_000),
            (NOW, NetworkHash::UNKNOWN, 1_001),
            (NOW + Micros::from_secs(1), greedy, 100),
        ] {
            assert_eq!(limits.take(at, network, bytes), QuotaVerdict::Taken);
        }
    }

    #[test]
    fn idle_networks_are_forgotten() {
        let mut limits = NetworkLimits::new(LIMIT);
        let later = |number: u64| NOW + Micros::from_secs(number);
        for number in 1..1_000 {
            let verdict = limits.take(later(10 * number), NetworkHash(number), 1);
            assert_eq!(verdict, QuotaVerdict::Taken);
        }
        assert!(limits.buckets.buckets.len() <= NETWORKS_COUNTED_MIN);
    }
}
