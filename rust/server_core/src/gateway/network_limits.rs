//! Limits what the players of one network address send together, since everybody receives it.

use std::collections::BTreeMap;

use synced_protocol::{message::NetworkHash, time::Micros};

use crate::{
    config::NETWORKS_COUNTED_MIN,
    log_throttle::LogThrottle,
    rate_limit::{RateLimit, TokenBucket},
};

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

    /// The bucket of a network. If there are many, those of idle networks are forgotten: they are full, as new ones are.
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

/// What each network may still send.
#[derive(Debug)]
pub(crate) struct NetworkLimits {
    buckets: NetworkBuckets,
    log_throttle: LogThrottle,
}

/// What becomes of something that a network sends.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ShareVerdict {
    Taken,
    /// It is too much, which the log is to tell if `is_news`.
    Exceeded {
        is_news: bool,
    },
}

impl NetworkLimits {
    /// So many bytes of each network.
    pub(crate) fn new(limit: RateLimit) -> Self {
        Self {
            buckets: NetworkBuckets::new(limit),
            log_throttle: LogThrottle::default(),
        }
    }

    /// Counts so many bytes.
    pub(crate) fn take(&mut self, now: Micros, network: NetworkHash, bytes: usize) -> ShareVerdict {
        if network == NetworkHash::UNKNOWN || self.buckets.of(now, network).take(now, bytes) {
            return ShareVerdict::Taken;
        }
        let is_news = self.log_throttle.allows(now);
        ShareVerdict::Exceeded { is_news }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Micros = Micros::from_secs(100);
    const LIMIT: RateLimit = RateLimit::new(100, 1_000);

    #[test]
    fn a_network_that_sends_too_much_leaves_the_others_alone() {
        let mut limits = NetworkLimits::new(LIMIT);
        let [greedy, other] = [1, 2].map(NetworkHash);
        assert_eq!(limits.take(NOW, greedy, 1_000), ShareVerdict::Taken);
        for is_news in [true, false] {
            let verdict = limits.take(NOW, greedy, 1);
            assert_eq!(verdict, ShareVerdict::Exceeded { is_news });
        }
        for (at, network, bytes) in [
            (NOW, other, 1_000),
            (NOW, NetworkHash::UNKNOWN, 1_001),
            (NOW + Micros::from_secs(1), greedy, 100),
        ] {
            assert_eq!(limits.take(at, network, bytes), ShareVerdict::Taken);
        }
    }

    #[test]
    fn idle_networks_are_forgotten() {
        let mut limits = NetworkLimits::new(LIMIT);
        let later = |number: u64| NOW + Micros::from_secs(number);
        for number in 1..1_000 {
            let verdict = limits.take(later(10 * number), NetworkHash(number), 1);
            assert_eq!(verdict, ShareVerdict::Taken);
        }
        assert!(limits.buckets.buckets.len() <= NETWORKS_COUNTED_MIN);
    }
}
