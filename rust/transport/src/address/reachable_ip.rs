//! Finds the IP address at which other machines can reach this machine.

use std::net::{IpAddr, Ipv4Addr, SocketAddr, UdpSocket};

use super::scope::Scope;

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

/// Whether a server that listens on `listening` seems to have an address on the internet. Firewalls
/// and forwarded ports are not detected.
#[must_use]
pub fn listens_publicly(listening: IpAddr) -> bool {
    Scope::of_ip(reachable_ip(listening)) == Scope::Internet
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_address_on_the_internet_is_public() {
        let ips = [[127, 0, 0, 1], [10, 0, 0, 7], [203, 0, 113, 7]];
        assert_eq!(
            ips.map(|ip| listens_publicly(ip.into())),
            [false, false, true]
        );
    }

    #[test]
    fn a_specific_address_is_kept_and_the_unspecified_address_is_replaced() {
        let certain = IpAddr::from([10, 0, 0, 7]);
        assert_eq!(reachable_ip(certain), certain);
        assert!(!reachable_ip(Ipv4Addr::UNSPECIFIED.into()).is_unspecified());
    }
}
