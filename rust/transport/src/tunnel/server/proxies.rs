//! Finds the address of a client that may be behind proxies.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use crate::address::ip_range::IpRange;

/// Stands for the clients of a proxy on this machine whose own address is not known. A loopback
/// address would exempt them from the quotas.
const UNKNOWN: IpAddr = IpAddr::V4(Ipv4Addr::UNSPECIFIED);

/// The proxies that the operator trusts.
#[derive(Debug)]
pub(super) struct TrustedProxies(pub(super) Vec<IpRange>);

impl TrustedProxies {
    pub(super) fn contains(&self, ip: IpAddr) -> bool {
        self.0.iter().any(|range| range.contains(ip))
    }

    /// Returns the client of a connection from `peer`, which is never a loopback address.
    ///
    /// Each proxy appends its own peer to `forwarded_for`, and the client may have written the
    /// rest. The list is therefore read from its end, up to the first address that is not trusted.
    pub(super) fn client(&self, peer: IpAddr, forwarded_for: &str) -> IpAddr {
        let mut hops = forwarded_for.rsplit(',').map(str::trim);
        let mut client = peer.to_canonical();
        while self.contains(client)
            && let Some(hop) = hops.next().and_then(parse)
        {
            client = hop.to_canonical();
        }
        if client.is_loopback() {
            UNKNOWN
        } else {
            client
        }
    }
}

/// Some proxies add the port.
fn parse(hop: &str) -> Option<IpAddr> {
    let with_port = || hop.parse().ok().map(|address: SocketAddr| address.ip());
    hop.parse().ok().or_else(with_port)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_trusted_proxies_name_a_client_and_never_as_loopback() {
        let ranges = ["127.0.0.1", "10.0.0.0/8"].map(|range| range.parse().unwrap());
        let proxies = TrustedProxies(ranges.to_vec());
        for (peer, forwarded_for, client) in [
            ("192.0.2.1", "192.0.2.9", "192.0.2.1"),
            ("::ffff:127.0.0.1", "192.0.2.9", "192.0.2.9"),
            ("127.0.0.1", "192.0.2.8, 192.0.2.9, 10.1.1.1", "192.0.2.9"),
            ("10.0.0.1", "[2001:db8::1]:5000", "2001:db8::1"),
            ("10.0.0.1", "192.0.2.8, nonsense", "10.0.0.1"),
            ("10.0.0.1", "::ffff:127.0.0.1", "0.0.0.0"),
            ("127.0.0.1", "::ffff:192.0.2.9", "192.0.2.9"),
            ("127.0.0.1", "", "0.0.0.0"),
            ("::1", "192.0.2.9", "0.0.0.0"),
        ] {
            let found = proxies.client(peer.parse().unwrap(), forwarded_for);
            assert_eq!(found.to_string(), client, "{peer}, {forwarded_for}");
        }
    }
}
