//! The addresses under which quinn and the server's logic know the peers of a carrier.
//!
//! Quotas apply to a /48, so each peer has a whole one, within the unassigned prefix 101::/16.

use std::{
    hash::{BuildHasher, RandomState},
    net::{IpAddr, Ipv6Addr, SocketAddr},
};

const PREFIX: u16 = 0x0101;
/// QUIC does not accept the port 0.
const PORT_BASE: u16 = 0x100;

/// The name by which a guest asks for its host. No authority certifies it (RFC 6761).
pub const CARRIER_HOST_NAME: &str = "carrier.invalid";

pub(crate) const fn is_alias(address: SocketAddr) -> bool {
    matches!(address.ip(), IpAddr::V6(ip) if ip.segments()[0] == PREFIX)
}

/// The aliases of one carrier. They differ for each, because a ban can outlast its session, and the
/// next carrier may give the same id to someone else.
#[derive(Debug, Clone, Copy)]
pub(super) struct Aliases {
    mask: u32,
}

impl Aliases {
    pub(super) fn new() -> Self {
        let mask = (RandomState::new().hash_one(0) >> 32) as u32;
        Self { mask }
    }

    pub(super) fn address(self, peer: i32, port: u8) -> SocketAddr {
        let site = peer.cast_unsigned() ^ self.mask;
        let ip = Ipv6Addr::from_bits(u128::from(PREFIX) << 112 | u128::from(site) << 80);
        (ip, PORT_BASE + u16::from(port)).into()
    }

    /// The inverse of [`address`](Self::address).
    pub(super) fn resolve(self, address: SocketAddr) -> Option<(i32, u8)> {
        let IpAddr::V6(ip) = address.ip() else {
            return None;
        };
        let site = (ip.to_bits() << 16 >> 96) as u32;
        let (peer, port) = (
            (site ^ self.mask).cast_signed(),
            address.port().to_le_bytes()[0],
        );
        (self.address(peer, port) == address).then_some((peer, port))
    }
}
