//! A range of IP addresses in CIDR notation.

use std::{net::IpAddr, str::FromStr};

use super::error::AddressError;

/// An IP address, or all addresses with a prefix: `10.0.0.1`, `10.0.0.0/8`, `2001:db8::/32`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct IpRange {
    address: IpAddr,
    prefix_bits: u32,
}

impl IpRange {
    pub(crate) fn contains(self, ip: IpAddr) -> bool {
        let common_bits = match (self.address, ip.to_canonical()) {
            (IpAddr::V4(a), IpAddr::V4(b)) => (a.to_bits() ^ b.to_bits()).leading_zeros(),
            (IpAddr::V6(a), IpAddr::V6(b)) => (a.to_bits() ^ b.to_bits()).leading_zeros(),
            _ => return false,
        };
        common_bits >= self.prefix_bits
    }
}

impl FromStr for IpRange {
    type Err = AddressError;

    fn from_str(text: &str) -> Result<Self, AddressError> {
        let wrong = || AddressError::Range(text.to_owned());
        let mut parts = text.trim().splitn(2, '/');
        let address = parts.next().and_then(|address| address.parse().ok());
        let address: IpAddr = address.ok_or_else(wrong)?;
        let all = if address.is_ipv4() { 32 } else { 128 };
        let bits = parts.next().map_or(Some(all), |bits| bits.parse().ok());
        Ok(Self {
            address,
            prefix_bits: bits.filter(|bits| *bits <= all).ok_or_else(wrong)?,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_range_contains_the_addresses_with_its_prefix() {
        for (range, inside, outside) in [
            ("10.0.0.1", "::ffff:10.0.0.1", "10.0.0.0"),
            ("172.16.0.0/12", "172.31.255.255", "172.32.0.0"),
            ("2001:db8::/32", "2001:db8:ffff::1", "2001:db9::"),
            ("0.0.0.0/0", "192.0.2.1", "::1"),
        ] {
            let range: IpRange = range.parse().unwrap();
            assert!(range.contains(inside.parse().unwrap()), "{inside}");
            assert!(!range.contains(outside.parse().unwrap()), "{outside}");
        }
        for wrong in ["", "proxy", "10.0.0.0/33", "10.0.0.0/"] {
            assert!(wrong.parse::<IpRange>().is_err(), "{wrong}");
        }
    }
}
