//! Identifies the network of an address without revealing it.

use std::net::IpAddr;

use synced_protocol::{message::NetworkHash, network::Network};

use crate::secret::Secret;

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
