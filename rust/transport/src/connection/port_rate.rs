//! Limits the rate of handshakes or of migrations, for a port and for each of its sites.

use std::net::IpAddr;

use synced_protocol::{
    network::Network,
    rate_limit::{Buckets, RateLimit, TokenBucket},
    time::Micros,
};

use crate::limits::{BUSY_PORT_FACTOR, PORT_HANDSHAKES, SITE_HANDSHAKES};

/// The share of a site's burst that is reserved for validated addresses, so that packets with a
/// forged source address cannot lock the site out.
const VALIDATED_RESERVE: usize = 3 * SITE_HANDSHAKES.burst as usize / 4;
/// The same for the burst of a port.
const PORT_RESERVE: usize = 15 * PORT_HANDSHAKES.burst as usize / 16;

/// The budget of a port, and the recent use of each [site](Network::site). A port without budget
/// raises the cost instead of refusing everyone, so only the sites that have used much must wait.
#[derive(Debug)]
pub(crate) struct PortRate {
    port: TokenBucket,
    site_limit: RateLimit,
    sites: Buckets<Network>,
}

/// Whether a client has shown that it receives what is sent to its address.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Address {
    Validated,
    Unvalidated,
}

impl PortRate {
    pub(super) const fn new(port_limit: RateLimit, site_limit: RateLimit) -> Self {
        Self {
            port: TokenBucket::new(port_limit, Micros::ZERO),
            site_limit,
            sites: Buckets::new(),
        }
    }

    pub(crate) const fn of_handshakes() -> Self {
        Self::new(PORT_HANDSHAKES, SITE_HANDSHAKES)
    }

    /// Counts a handshake, and returns whether it is within the rate limit. If a client is rejected
    /// before address validation, it may still be admitted after validation.
    pub(crate) fn admits(&mut self, now: Micros, client: IpAddr, address: Address) -> bool {
        let is_admitted = match address {
            Address::Validated => self.allows(now, client),
            Address::Unvalidated => {
                self.port.has(now, PORT_RESERVE + 1)
                    && site_of(client)
                        .is_none_or(|site| self.site_has(now, site, VALIDATED_RESERVE + 1))
            }
        };
        if is_admitted {
            self.count(now, client);
        }
        is_admitted
    }

    /// Whether a validated address is within its limit.
    pub(super) fn allows(&self, now: Micros, client: IpAddr) -> bool {
        site_of(client).is_none_or(|site| self.site_has(now, site, self.cost(now)))
    }

    pub(super) fn count(&mut self, now: Micros, client: IpAddr) {
        if let Some(site) = site_of(client) {
            let (cost, full) = (self.cost(now), || TokenBucket::new(self.site_limit, now));
            self.sites.entry(now, site, full).take(now, cost);
        }
        self.port.take(now, 1);
    }

    fn cost(&self, now: Micros) -> usize {
        if self.port.has(now, 1) {
            1
        } else {
            BUSY_PORT_FACTOR
        }
    }

    fn site_has(&self, now: Micros, site: Network, tokens: usize) -> bool {
        self.sites
            .get(&site)
            .is_none_or(|bucket| bucket.has(now, tokens))
    }
}

/// Returns the site that limits apply to, or `None` for localhost.
pub(crate) fn site_of(client: IpAddr) -> Option<Network> {
    Network::of(client).map(Network::site)
}

#[cfg(test)]
mod tests {
    use super::*;

    const BURST: usize = SITE_HANDSHAKES.burst as usize;
    const NOW: Micros = Micros::from_secs(100);

    fn admitted(rate: &mut PortRate, at: Micros, client: &str, address: Address) -> usize {
        let client = client.parse().unwrap();
        let attempts = 0..1_000;
        attempts
            .filter(|_| rate.admits(at, client, address))
            .count()
    }

    #[test]
    fn each_site_has_its_own_burst_and_rate_limit() {
        let mut rate = PortRate::of_handshakes();
        assert_eq!(
            admitted(&mut rate, NOW, "2001:db8::1", Address::Validated),
            BURST
        );
        assert_eq!(
            admitted(&mut rate, NOW, "2001:db8:0:ff00::1", Address::Validated),
            0
        );
        assert_eq!(
            admitted(&mut rate, NOW, "2001:db8:1::1", Address::Validated),
            BURST
        );
        assert_eq!(
            admitted(&mut rate, NOW, "127.0.0.1", Address::Validated),
            1_000
        );
        let later = NOW + Micros::from_secs(1);
        let per_second = SITE_HANDSHAKES.per_second as usize;
        assert_eq!(
            admitted(&mut rate, later, "2001:db8::1", Address::Validated),
            per_second
        );
    }

    #[test]
    fn forged_addresses_neither_lock_a_site_out_nor_fill_the_memory() {
        let mut rate = PortRate::of_handshakes();
        admitted(&mut rate, NOW, "192.0.2.1", Address::Unvalidated);
        for forged in 0..10_000_u32 {
            rate.admits(NOW, forged.to_be_bytes().into(), Address::Unvalidated);
        }
        assert!(rate.sites.key_count() <= PORT_HANDSHAKES.burst as usize - PORT_RESERVE);
        assert_eq!(
            admitted(&mut rate, NOW, "192.0.2.1", Address::Validated),
            VALIDATED_RESERVE
        );
    }

    #[test]
    fn a_port_without_budget_slows_its_heavy_users_and_admits_thirty_newcomers() {
        let mut rate = PortRate::of_handshakes();
        let mut flood = |at| -> usize {
            let sites = (0..100).map(|host| format!("192.0.2.{host}"));
            sites
                .map(|site| admitted(&mut rate, at, &site, Address::Validated))
                .sum()
        };
        let later = NOW + Micros::from_secs(1);
        flood(NOW);
        assert!(flood(later) <= 3 * PORT_HANDSHAKES.per_second as usize);
        assert!(admitted(&mut rate, later, "192.0.2.200", Address::Validated) >= 30);
    }
}
