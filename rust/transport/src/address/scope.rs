//! Whether a host is on this machine, on a local network, or anywhere.

use std::net::IpAddr;

/// The domains that the public DNS does not serve, and for which no public certificate is issued.
const LOCAL_DOMAINS: [&str; 4] = [".local", ".lan", ".internal", ".home.arpa"];

/// How far away a host can be, from nearest to farthest.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Scope {
    Machine,
    LocalNetwork,
    Internet,
}

impl Scope {
    pub(crate) fn of_ip(ip: IpAddr) -> Self {
        match ip.to_canonical() {
            ip if ip.is_loopback() => Self::Machine,
            IpAddr::V4(ip) if ip.is_private() || ip.is_link_local() => Self::LocalNetwork,
            IpAddr::V6(ip) if ip.is_unique_local() || ip.is_unicast_link_local() => {
                Self::LocalNetwork
            }
            _ => Self::Internet,
        }
    }

    /// Judges a name by its text alone, because anyone on the path can forge its address.
    pub(crate) fn of_host(host: &str) -> Self {
        if let Ok(ip) = host.parse() {
            return Self::of_ip(ip);
        }
        let name = host.trim_end_matches('.').to_ascii_lowercase();
        if name == "localhost" {
            Self::Machine
        } else if !name.contains('.') || LOCAL_DOMAINS.iter().any(|end| name.ends_with(end)) {
            Self::LocalNetwork
        } else {
            Self::Internet
        }
    }
}
