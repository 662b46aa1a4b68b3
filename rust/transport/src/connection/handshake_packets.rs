//! Drops a flood of handshake packets unread, because even a Retry or a refusal derives keys.

use std::net::{IpAddr, SocketAddr};

use synced_protocol::{
    network::Network,
    rate_limit::{Buckets, RateLimit, TokenBucket},
    time::Micros,
};

use super::port_rate::site_of;
use crate::limits::{
    HANDSHAKE_SENDERS_MAX, PORT_HANDSHAKE_PACKETS, SENDER_HANDSHAKE_PACKETS, SITE_HANDSHAKE_PACKETS,
};

/// The recent handshake packets of one port.
#[derive(Debug)]
pub(super) struct HandshakePackets {
    port: TokenBucket,
    senders: Buckets<SocketAddr>,
    sites: Buckets<Network>,
}

impl HandshakePackets {
    pub(super) const fn new() -> Self {
        Self {
            port: TokenBucket::new(PORT_HANDSHAKE_PACKETS, Micros::ZERO),
            senders: Buckets::new(),
            sites: Buckets::new(),
        }
    }

    /// Counts a packet of `client`, and returns whether to read it.
    pub(super) fn admits(&mut self, now: Micros, sender: SocketAddr, client: IpAddr) -> bool {
        self.port.take(now, 1)
            || site_of(client).is_none_or(|site| {
                take(&mut self.senders, now, sender, SENDER_HANDSHAKE_PACKETS)
                    && take(&mut self.sites, now, site, SITE_HANDSHAKE_PACKETS)
            })
    }
}

/// A full table limits no new key, or forged addresses could keep everyone out.
fn take<K: Ord>(buckets: &mut Buckets<K>, now: Micros, key: K, limit: RateLimit) -> bool {
    let full = || TokenBucket::new(limit, now);
    !buckets.has_room(now, &key, HANDSHAKE_SENDERS_MAX)
        || buckets.entry(now, key, full).take(now, 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flood_of_handshake_packets_is_dropped_and_other_senders_are_read() {
        let mut packets = HandshakePackets::new();
        let mut admits = |host: u32, port: u16| {
            let client = IpAddr::from(host.to_be_bytes());
            u32::from(packets.admits(Micros::ZERO, (client, port).into(), client))
        };
        let of_one_port: u32 = (0..10_000).map(|_| admits(1, 1)).sum();
        assert_eq!(
            of_one_port,
            PORT_HANDSHAKE_PACKETS.burst + SENDER_HANDSHAKE_PACKETS.burst
        );
        assert_eq!(admits(1, 2), 1);
        let of_all_ports: u32 = (0..10_000).map(|port| admits(2, port)).sum();
        assert_eq!(of_all_ports, SITE_HANDSHAKE_PACKETS.burst);
        assert!((3..10_000).all(|host| admits(host, 1) == 1));
        assert_eq!(packets.senders.key_count(), HANDSHAKE_SENDERS_MAX);
    }
}
