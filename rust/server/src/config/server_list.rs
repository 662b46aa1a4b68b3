//! The servers of a cluster and their addresses, as text in settings and flags.

use std::{fmt, net::Ipv6Addr, str::FromStr};

use serde::{Deserialize, Deserializer, de};
use synced_protocol::{
    id::ServerId, limits::MAX_NAME_BYTES, peer::PeerAddress, store::MemberAddress,
};
use synced_transport::{Fingerprint, ServerAddress, cluster::ClusterId};

use super::values::{BoundedInt, InvalidValue, deserialize_from_text};
use crate::exit::Failure;

/// The cluster's name in its servers' certificates.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ClusterName(pub(crate) ClusterId);

impl FromStr for ClusterName {
    type Err = InvalidValue;

    fn from_str(text: &str) -> Result<Self, InvalidValue> {
        const ALLOWED: &str = "1 to 32 lowercase letters and digits, like \"cups5\"";
        let parsed = text.parse().map(Self);
        parsed.map_err(|_| InvalidValue::new(text, ALLOWED))
    }
}

/// An address like `host:port`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct HostPort(pub(crate) String);

impl FromStr for HostPort {
    type Err = InvalidValue;

    fn from_str(text: &str) -> Result<Self, InvalidValue> {
        const ALLOWED: &str = "a host and a port, like \"10.0.0.3:4970\", \"[::1]:4970\" or \
            \"three.example.org:4970\"";
        let is_one = text.len() <= MAX_NAME_BYTES
            && text.rsplit_once(':').is_some_and(|(host, port)| {
                is_host(host) && port.parse::<u16>().is_ok_and(|port| port > 0)
            });
        is_one
            .then(|| Self(text.to_owned()))
            .ok_or_else(|| InvalidValue::new(text, ALLOWED))
    }
}

fn is_host(host: &str) -> bool {
    if let Some(inner) = host.strip_prefix('[') {
        return inner
            .strip_suffix(']')
            .is_some_and(|inner| inner.parse::<Ipv6Addr>().is_ok());
    }
    let is_inner = |b: u8| b.is_ascii_alphanumeric() || matches!(b, b'.' | b'-' | b'_');
    !host.is_empty() && host.bytes().all(is_inner)
}

/// The initial servers of a cluster, or some of its current servers. [`crate::config::checks`]
/// validates the list.
#[derive(Debug, Default, Clone, PartialEq, Eq)]
pub(crate) struct ServerList(pub(crate) Vec<MemberAddress>);

impl ServerList {
    /// The entry of a server.
    pub(crate) fn of(&self, server: ServerId) -> Option<&MemberAddress> {
        self.0.iter().find(|member| member.peer.server == server)
    }

    /// Returns the list without `servers`.
    pub(crate) fn without(&self, servers: &[u16]) -> Self {
        let stays = |member: &&MemberAddress| !servers.contains(&member.peer.server.0);
        Self(self.0.iter().filter(stays).cloned().collect())
    }

    fn from_lines<'a>(lines: impl Iterator<Item = &'a str>) -> Result<Self, InvalidValue> {
        lines.map(entry).collect::<Result<_, _>>().map(Self)
    }

    /// Formats the list as a TOML array.
    pub(crate) fn to_toml(&self) -> String {
        let lines = self
            .0
            .iter()
            .map(|member| format!("    \"{}\",\n", line(member)));
        format!("[\n{}]", lines.collect::<String>())
    }
}

/// Formats the list on one line, as in an environment variable.
impl fmt::Display for ServerList {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let lines: Vec<_> = self.0.iter().map(line).collect();
        f.write_str(&lines.join(", "))
    }
}

impl FromStr for ServerList {
    type Err = InvalidValue;

    fn from_str(text: &str) -> Result<Self, InvalidValue> {
        Self::from_lines(text.split(','))
    }
}

impl<'de> Deserialize<'de> for ServerList {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let lines = Vec::<String>::deserialize(deserializer)?;
        Self::from_lines(lines.iter().map(String::as_str)).map_err(de::Error::custom)
    }
}

/// Returns the URL that lists these servers and pins the cluster's certificate authority.
pub(crate) fn invitation_url<'a>(
    servers: impl IntoIterator<Item = &'a MemberAddress>,
    authority: Fingerprint,
) -> Result<ServerAddress, Failure> {
    let hosts: Vec<_> = servers
        .into_iter()
        .map(|server| server.players.as_str())
        .collect();
    let address: ServerAddress = hosts
        .join(",")
        .parse()
        .map_err(|error| Failure::configuration(format_args!("cluster.servers: {error}")))?;
    Ok(address.pinned(authority))
}

/// Converts a server number from a setting or flag to an id.
pub(crate) fn server_id(number: BoundedInt<1, 65_535>) -> ServerId {
    ServerId(u16::try_from(number.0).unwrap_or(u16::MAX))
}

/// Formats one entry of the list.
pub(crate) fn line(member: &MemberAddress) -> String {
    format!(
        "{} {} {}",
        member.peer.server.0, member.peer.address, member.players
    )
}

fn entry(text: &str) -> Result<MemberAddress, InvalidValue> {
    const ALLOWED: &str = "a server id, a peer address and an address for players, like \
                           \"3 10.0.0.3:4970 10.0.0.3:4870\"";
    let not_allowed = || InvalidValue::new(text.trim(), ALLOWED);
    let words: Vec<_> = text.split_whitespace().collect();
    let [server, peer, players] = words[..] else {
        return Err(not_allowed());
    };
    let server = server
        .parse()
        .ok()
        .filter(|server| *server > 0)
        .map(ServerId);
    let server = server.ok_or_else(not_allowed)?;
    let reached = |text: &str| {
        text.parse()
            .map(|HostPort(address)| address)
            .map_err(|_| not_allowed())
    };
    Ok(MemberAddress {
        peer: PeerAddress {
            server,
            address: reached(peer)?,
        },
        players: reached(players)?,
    })
}

deserialize_from_text!([] ClusterName, [] HostPort);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_server_list_round_trips_in_both_formats() {
        let text = "1 10.0.0.1:4970 10.0.0.1:4870, 2 [::1]:4970 two.example.org:4870";
        let list: ServerList = text.parse().unwrap();
        assert_eq!(list.to_string(), text);
        #[derive(Deserialize)]
        struct File {
            servers: ServerList,
        }
        let file: File = toml::from_str(&format!("servers = {}", list.to_toml())).unwrap();
        assert_eq!(file.servers, list);
        assert_eq!(
            list.of(ServerId(2)).unwrap().players,
            "two.example.org:4870"
        );
    }

    #[test]
    fn an_invalid_entry_reports_the_expected_format() {
        for wrong in [
            "",
            "1",
            "1 here:1",
            "0 a:1 b:1",
            "65536 a:1 b:1",
            "x a:1 b:1",
            "1 a b:1",
            "1 a:0 b:1",
            "1 a:65536 b:1",
            "1 [::1:1 b:1",
            "1 ::1:1 b:1",
            "1 a/b:1 b:1",
            "1 a:1 b:1 c:1",
        ] {
            let error = wrong.parse::<ServerList>().unwrap_err().to_string();
            assert!(
                error.contains("like \"3 10.0.0.3:4970 10.0.0.3:4870\""),
                "{error}"
            );
        }
    }

    #[test]
    fn an_invalid_cluster_name_reports_the_expected_format() {
        assert!("cups5".parse::<ClusterName>().is_ok());
        let error = "Cups".parse::<ClusterName>().unwrap_err().to_string();
        assert!(error.contains("like \"cups5\""), "{error}");
    }
}
