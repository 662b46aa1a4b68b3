//! Finds the IP address at which other machines can reach this machine.

use std::net::{IpAddr, Ipv4Addr, SocketAddr, UdpSocket};

/// An address that RFC 5737 reserves for documentation.
const UNROUTABLE: (Ipv4Addr, u16) = (Ipv4Addr::new(192, 0, 2, 1), 9);

/// Returns an address at which clients can probably reach a server that listens on `listening`.
///
/// If `listening` is unspecified, this is the source address of the default route, or the loopback
/// address if there is no network. No packets are sent.
#[must_use]
pub fn reachable_ip(listening: IpAddr) -> IpAddr {
    if !listening.is_unspecified() {
        return listening;
    }
    let outward = || {
        let socket = UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0))?;
        socket.connect(UNROUTABLE)?;
        socket.local_addr()
    };
    outward().map_or(Ipv4Addr::LOCALHOST.into(), |address: SocketAddr| {
        address.ip()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_specific_address_is_kept_and_the_unspecified_address_is_replaced() {
        let certain = IpAddr::from([10, 0, 0, 7]);
        assert_eq!(reachable_ip(certain), certain);
        assert!(!reachable_ip(Ipv4Addr::UNSPECIFIED.into()).is_unspecified());
    }
}
