//! Finds the address at which others reach this machine.

use std::net::{IpAddr, Ipv4Addr, SocketAddr, UdpSocket};

/// An address of the block of RFC 5737, which belongs to nobody.
const ELSEWHERE: (Ipv4Addr, u16) = (Ipv4Addr::new(192, 0, 2, 1), 9);

/// An address at which others are likely to reach a server that listens at `listening`: that one or, if it stands for all of them, the one
/// that the system would send from; the loopback address without a network. Sends nothing.
#[must_use]
pub fn reachable_ip(listening: IpAddr) -> IpAddr {
    if !listening.is_unspecified() {
        return listening;
    }
    let outward = || {
        let socket = UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0))?;
        socket.connect(ELSEWHERE)?;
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
    fn a_certain_address_stays_and_all_addresses_become_one() {
        let certain = IpAddr::from([10, 0, 0, 7]);
        assert_eq!(reachable_ip(certain), certain);
        assert!(!reachable_ip(Ipv4Addr::UNSPECIFIED.into()).is_unspecified());
    }
}
