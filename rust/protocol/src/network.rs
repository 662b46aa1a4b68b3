//! Groups client IP addresses into networks, which are the unit for per-IP quotas.

use serde::{Deserialize, Serialize};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

/// The prefix length that providers assign to a household.
const NETWORK_PREFIX_BITS: u32 = 56;
/// The prefix length that providers and tunnel brokers assign to a site.
const SITE_PREFIX_BITS: u32 = 48;

/// An IPv4 address or an IPv6 /56 prefix, which typically corresponds to one household.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Network(IpAddr);

impl Network {
    /// Returns the network of an address, or `None` for localhost, whose processes the operator
    /// controls.
    #[must_use]
    pub fn of(address: IpAddr) -> Option<Self> {
        let network = match address.to_canonical() {
            IpAddr::V4(Ipv4Addr::LOCALHOST) | IpAddr::V6(Ipv6Addr::LOCALHOST) => return None,
            IpAddr::V4(address) => IpAddr::V4(address),
            IpAddr::V6(address) => prefix(address, NETWORK_PREFIX_BITS),
        };
        Some(Self(network))
    }

    /// The IPv6 /48 that contains the network, or the same IPv4 address. One client may control
    /// all 256 networks of a site, so quotas apply to sites too.
    #[must_use]
    pub const fn site(self) -> Self {
        match self.0 {
            IpAddr::V4(_) => self,
            IpAddr::V6(address) => Self(prefix(address, SITE_PREFIX_BITS)),
        }
    }

    /// The network's address. For IPv6, the bits after the prefix are zero.
    #[must_use]
    pub const fn address(self) -> IpAddr {
        self.0
    }
}

const fn prefix(address: Ipv6Addr, bits: u32) -> IpAddr {
    let mask = u128::MAX << (Ipv6Addr::BITS - bits);
    IpAddr::V6(Ipv6Addr::from_bits(address.to_bits() & mask))
}

/// Like [`is_fair_share`], for all networks of a site combined. A site may use three quarters of a
/// resource, so that one network using its half does not lock out its neighbors.
#[must_use]
pub const fn is_fair_site_share(own: usize, left: usize, always: usize) -> bool {
    is_fair_share(own, left.saturating_mul(3), always)
}

/// Whether a network may hold `own` units of a resource when `left` units remain free. A network
/// may not hold more units than remain free, so there is always capacity for new networks. Up to
/// `always` units are allowed in any case.
#[must_use]
pub const fn is_fair_share(own: usize, left: usize, always: usize) -> bool {
    own <= left || own <= always
}

/// Identifies the [network](Network) that a player connects from, without
/// revealing it. The lower 32 bits identify the network's site.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct NetworkHash(pub u64);

impl NetworkHash {
    /// The hash used for the server's own machine, and wherever the network is irrelevant.
    pub const UNKNOWN: Self = Self(0);

    /// The hash that all networks of the same [site](Network::site) share.
    #[must_use]
    pub const fn site(self) -> Self {
        Self(self.0 & u32::MAX as u64)
    }
}

/// What a server limits across all of its rooms.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum Resource {
    /// An address's share of the processor time.
    #[error(
        "this address has used its share of the server's processor time: try again in a few seconds"
    )]
    AddressWork,
    /// An address's share of the memory.
    #[error(
        "the address that created this node or room has used its share of the server's memory: \
         despawn nodes, or raise memory_mb_max on the server"
    )]
    AddressMemory,
    /// An address's share of the disk.
    #[error(
        "the address that created this node or room has used its share of the server's disk: \
         despawn nodes, or raise disk_mb_max on the server"
    )]
    AddressDisk,
    /// The memory for all rooms.
    #[error("the server's memory is full: try again later, or raise memory_mb_max on the server")]
    ServerMemory,
    /// The disk space for all rooms.
    #[error("the server's disk is full: close rooms, or raise disk_mb_max on the server")]
    ServerDisk,
    /// An address's share of the stored data of players.
    #[error(
        "the address from which this player first saved has used its share of the players' data: \
         store less, or set rooms.expire_records_after or raise memory_mb_max on the server"
    )]
    AddressRecords,
    /// The number of players of an address who save data for the first time.
    #[error(
        "too many new players of this address have saved data today: try again later, or raise \
         rooms.new_records_per_day on the server"
    )]
    AddressNewRecords,
}

impl Resource {
    /// A stable identifier for game scripts.
    #[must_use]
    pub const fn code(self) -> &'static str {
        match self {
            Self::AddressWork => "address_work",
            Self::AddressMemory => "address_memory",
            Self::AddressDisk => "address_disk",
            Self::ServerMemory => "server_memory",
            Self::ServerDisk => "server_disk",
            Self::AddressRecords => "address_records",
            Self::AddressNewRecords => "address_new_records",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn network(address: &str) -> Option<Network> {
        Network::of(address.parse().unwrap())
    }

    #[test]
    fn ipv6_addresses_are_grouped_by_prefix_and_localhost_is_exempt() {
        assert_eq!(network("2001:db8::1"), network("2001:db8::ffff:2"));
        assert_eq!(network("2001:db8::1"), network("2001:db8:0:ff::1"));
        assert_ne!(network("2001:db8::1"), network("2001:db8:0:100::1"));
        let site = |address| network(address).map(Network::site);
        assert_eq!(site("2001:db8::1"), site("2001:db8:0:ff00::1"));
        assert_ne!(site("2001:db8::1"), site("2001:db8:1::1"));
        assert_eq!(site("192.0.2.1"), network("192.0.2.1"));
        assert_eq!(network("::ffff:192.0.2.1"), network("192.0.2.1"));
        assert_ne!(network("192.0.2.1"), network("192.0.2.2"));
        assert_eq!([network("127.0.0.1"), network("::1")], [None; 2]);
        assert!(network("127.0.0.2").is_some());
    }

    #[test]
    fn a_greedy_network_gets_only_half_of_the_remaining_capacity() {
        let mut left = 1_024;
        for expected in [512, 256, 128, 64] {
            let mut own = 0;
            while left > 0 && is_fair_share(own + 1, left - 1, 16) {
                (own, left) = (own + 1, left - 1);
            }
            assert_eq!(own, expected);
        }
    }
}
