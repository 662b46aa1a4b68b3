//! Limits the rate of new connections per site, before any cryptography is done for them.

use std::net::IpAddr;

use synced_protocol::{
    network::Network,
    rate_limit::{Buckets, TokenBucket},
    time::Micros,
};

use crate::limits::{SITE_HANDSHAKES, SITES_UNVALIDATED_MAX};

const BURST: usize = SITE_HANDSHAKES.burst as usize;
/// The share of a site's burst that is reserved for validated addresses, so that packets with a
/// forged source address cannot lock the site out.
const VALIDATED_RESERVE: usize = 3 * BURST / 4;

/// The recent connections of each [site](Network::site).
#[derive(Debug, Default)]
pub(crate) struct HandshakeRate {
    sites: Buckets<Network>,
}

/// Whether a client has shown that it receives what is sent to its address.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Address {
    Validated,
    Unvalidated,
}

impl HandshakeRate {
    /// Counts a handshake, and returns whether it is within the rate limit. If a client is rejected
    /// before address validation, it may still be admitted after validation.
    pub(crate) fn admits(&mut self, now: Micros, client: IpAddr, address: Address) -> bool {
        let validated = address == Address::Validated;
        let Some(site) = Network::of(client).map(Network::site) else {
            return true;
        };
        if !validated && !self.sites.has_room(now, &site, SITES_UNVALIDATED_MAX) {
            return false;
        }
        let full = || TokenBucket::new(SITE_HANDSHAKES, now);
        let bucket = self.sites.entry(now, site, full);
        (validated || bucket.has(now, VALIDATED_RESERVE + 1)) && bucket.take(now, 1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Micros = Micros::from_secs(100);

    fn admitted(rate: &mut HandshakeRate, at: Micros, client: &str, address: Address) -> usize {
        let client = client.parse().unwrap();
        let attempts = 0..1_000;
        attempts
            .filter(|_| rate.admits(at, client, address))
            .count()
    }

    #[test]
    fn each_site_has_its_own_burst_and_rate_limit() {
        let mut rate = HandshakeRate::default();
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
            admitted(&mut rate, NOW, "127.0.0.1", Address::Unvalidated),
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
        let mut rate = HandshakeRate::default();
        admitted(&mut rate, NOW, "192.0.2.1", Address::Unvalidated);
        for forged in 0..2 * SITES_UNVALIDATED_MAX as u32 {
            rate.admits(NOW, forged.to_be_bytes().into(), Address::Unvalidated);
        }
        assert_eq!(rate.sites.key_count(), SITES_UNVALIDATED_MAX);
        assert_eq!(
            admitted(&mut rate, NOW, "192.0.2.1", Address::Validated),
            VALIDATED_RESERVE
        );
        admitted(
            &mut rate,
            NOW + Micros::from_secs(60),
            "192.0.2.2",
            Address::Unvalidated,
        );
        assert_eq!(rate.sites.key_count(), 1);
    }
}
