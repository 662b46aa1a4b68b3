//! Assigns addresses to the servers of a new cluster.

use std::{
    collections::BTreeMap,
    net::{Ipv6Addr, SocketAddr, UdpSocket},
    ops::Range,
};

use synced_protocol::{id::ServerId, peer::PeerAddress, store::MemberAddress};

use crate::{
    auth::random_secret::random_secret,
    config::server_list::{HostPort, ServerList},
    exit::Failure,
};

/// The offset from a server's port for players to its peer port. This also limits the servers per
/// host.
pub(crate) const PEER_PORT_OFFSET: u16 = 100;
/// The range searched for free ports. It lies below the ephemeral ports (RFC 6056), which another
/// program could take while a server is down.
const FREE_PORTS: Range<u16> = 10_000..32_768;

/// Assigns addresses to `count` servers, round-robin over `hosts`. The servers of a host get
/// consecutive ports for players, starting at `base_port`. A `base_port` of 0 picks free ports on
/// this machine.
///
/// # Errors
/// Fails if a host is invalid or the ports run out.
pub(crate) fn assign(hosts: &[String], count: u16, base_port: u16) -> Result<ServerList, Failure> {
    let mut ports = match base_port {
        0 => Ports::Free(Box::new(free_ports()?)),
        base => Ports::From {
            base,
            on_host: BTreeMap::new(),
        },
    };
    let hosts = hosts.iter().cycle().take(usize::from(count));
    let members = (1..=count).zip(hosts).map(|(number, host)| {
        let (peers, players) = ports.next(host)?;
        Ok(MemberAddress {
            peer: PeerAddress {
                server: ServerId(number),
                address: address("--hosts", host, peers)?,
            },
            players: address("--hosts", host, players)?,
        })
    });
    members.collect::<Result<_, _>>().map(ServerList)
}

/// Makes servers that share a machine reach each other on the loopback interface, so that their
/// peer ports are not exposed.
pub(crate) fn keep_peers_local(servers: &mut ServerList) {
    for member in &mut servers.0 {
        if let Some((_, port)) = member.peer.address.rsplit_once(':') {
            member.peer.address = format!("127.0.0.1:{port}");
        }
    }
}

/// Makes the servers reach each other at these hosts, in order. Their ports stay the same. Does
/// nothing without hosts.
///
/// # Errors
/// Fails if a host is invalid, or if there is not one for each server.
pub(crate) fn set_peer_hosts(servers: &mut ServerList, hosts: &[String]) -> Result<(), Failure> {
    if !hosts.is_empty() && hosts.len() != servers.0.len() {
        return Err(Failure::configuration(format_args!(
            "--peer-hosts has {} hosts for {} servers; pass one host per server",
            hosts.len(),
            servers.0.len()
        )));
    }
    for (member, host) in servers.0.iter_mut().zip(hosts) {
        let port = member.peer.address.rsplit(':').next();
        let port = port.and_then(|port| port.parse().ok()).unwrap_or_default();
        member.peer.address = address("--peer-hosts", host, port)?;
    }
    Ok(())
}

enum Ports {
    /// Consecutive ports per host, starting at `base`.
    From {
        base: u16,
        on_host: BTreeMap<String, u16>,
    },
    /// Free ports of this machine.
    Free(Box<dyn Iterator<Item = u16>>),
}

impl Ports {
    /// Returns the peer port and the port for players of the next server on `host`.
    fn next(&mut self, host: &str) -> Result<(u16, u16), Failure> {
        match self {
            Self::From { base, on_host } => {
                let offset = on_host.entry(host.to_owned()).or_default();
                let ports = beginning_at(*base, *offset)?;
                *offset += 1;
                Ok(ports)
            }
            Self::Free(ports) => ports
                .next()
                .zip(ports.next())
                .ok_or_else(|| Failure::configuration("found no free port; pass --base-port")),
        }
    }
}

fn beginning_at(base: u16, offset: u16) -> Result<(u16, u16), Failure> {
    let players = base.checked_add(offset);
    let peers = players.and_then(|players| players.checked_add(PEER_PORT_OFFSET));
    peers.zip(players).ok_or_else(|| {
        Failure::configuration(format_args!(
            "--base-port {base} leaves too few ports; use at most {}",
            u16::MAX - PEER_PORT_OFFSET - offset
        ))
    })
}

/// Starts the search at a random port, since the ports of a stopped cluster appear free.
fn free_ports() -> Result<impl Iterator<Item = u16>, Failure> {
    let [low, high, ..] = random_secret()?;
    let first = usize::from(u16::from_le_bytes([low, high]));
    let ports = FREE_PORTS.cycle().skip(first).take(FREE_PORTS.len());
    Ok(ports.filter(|port| UdpSocket::bind(("127.0.0.1", *port)).is_ok()))
}

fn address(flag: &str, host: &str, port: u16) -> Result<String, Failure> {
    let text = match host.parse::<Ipv6Addr>() {
        Ok(_) => format!("[{host}]:{port}"),
        Err(_) => format!("{host}:{port}"),
    };
    let public_address = text.parse().map(|HostPort(address)| address);
    public_address.map_err(|error| Failure::configuration(format_args!("{flag}: {error}")))
}

/// Returns the listen address for a server reachable at `public_address`: the same address for
/// loopback, and otherwise the wildcard address.
pub(crate) fn listen_for(public_address: &str) -> String {
    if let Ok(address) = public_address.parse::<SocketAddr>() {
        return match address {
            address if address.ip().is_loopback() => address.to_string(),
            SocketAddr::V6(address) => format!("[::]:{}", address.port()),
            SocketAddr::V4(address) => format!("0.0.0.0:{}", address.port()),
        };
    }
    let (host, port) = public_address
        .rsplit_once(':')
        .unwrap_or((public_address, "0"));
    if host == "localhost" {
        format!("127.0.0.1:{port}")
    } else {
        format!("[::]:{port}")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn assigned(hosts: &[&str], count: u16) -> String {
        let hosts: Vec<_> = hosts.iter().map(|host| (*host).to_owned()).collect();
        assign(&hosts, count, 4870).unwrap().to_string()
    }

    #[test]
    fn each_hosts_first_server_gets_the_base_ports() {
        let expected = "1 a:4970 a:4870, 2 [::1]:4970 [::1]:4870, 3 10.0.0.3:4970 10.0.0.3:4870";
        assert_eq!(assigned(&["a", "::1", "10.0.0.3"], 3), expected);
    }

    #[test]
    fn servers_that_share_a_host_get_the_next_ports() {
        let expected = "1 a:4970 a:4870, 2 b:4970 b:4870, 3 a:4971 a:4871";
        assert_eq!(assigned(&["a", "b"], 3), expected);
    }

    #[test]
    fn peer_hosts_change_only_the_hosts_of_the_peer_addresses() {
        let mut list = assign(&["play".to_owned()], 3, 4870).unwrap();
        let hosts = ["a", "b", "::1"].map(str::to_owned);
        let error = set_peer_hosts(&mut list, &hosts[..2]).unwrap_err();
        assert!(
            error.to_string().contains("2 hosts for 3 servers"),
            "{error}"
        );
        set_peer_hosts(&mut list, &hosts).unwrap();
        let expected = "1 a:4970 play:4870, 2 b:4971 play:4871, 3 [::1]:4972 play:4872";
        assert_eq!(list.to_string(), expected);
    }

    #[test]
    fn free_ports_are_all_different_and_not_ephemeral() {
        let list = assign(&["127.0.0.1".to_owned()], 5, 0).unwrap();
        assert_eq!(crate::config::checks::servers(&list.0), Ok(()));
        for address in list
            .0
            .iter()
            .flat_map(|member| [&member.players, &member.peer.address])
        {
            assert!(address.parse::<SocketAddr>().unwrap().port() < 32_768);
        }
    }

    #[test]
    fn an_invalid_host_or_base_port_reports_the_allowed_values() {
        let error = assign(&["a b".to_owned()], 1, 1).unwrap_err().to_string();
        assert!(
            error.contains("--hosts") && error.contains("a host and a port"),
            "{error}"
        );
        let error = assign(&["a".to_owned()], 3, u16::MAX - PEER_PORT_OFFSET).unwrap_err();
        assert!(error.to_string().contains("at most 65434"), "{error}");
    }

    #[test]
    fn a_server_listens_on_loopback_or_on_the_wildcard_address() {
        for (public_address, listens) in [
            ("127.0.0.1:1", "127.0.0.1:1"),
            ("[::1]:1", "[::1]:1"),
            ("localhost:1", "127.0.0.1:1"),
            ("10.0.0.1:1", "0.0.0.0:1"),
            ("[2001:db8::1]:1", "[::]:1"),
            ("one.example.org:1", "[::]:1"),
        ] {
            assert_eq!(listen_for(public_address), listens);
        }
    }
}
