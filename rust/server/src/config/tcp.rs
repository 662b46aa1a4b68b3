//! The `[tcp]` section: the fallback for players whose network blocks UDP.

use std::{net::SocketAddr, str::FromStr};

use serde::Deserialize;
use synced_transport::{AddressError, IpRange, TcpConfig, TcpRoute};

use super::values::{BoundedInt, ListenAddress, deserialize_from_text};

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct TcpSettings {
    enabled: bool,
    listen: Option<ListenAddress>,
    tls: bool,
    #[serde(default)]
    trusted_proxies: Vec<Parsed<IpRange>>,
    public_port: Option<Parsed<TcpRoute>>,
    connections_max: BoundedInt<1, 65_536>,
}

/// A value of the transport that is written as text.
#[derive(Debug)]
struct Parsed<T>(T);

deserialize_from_text!([] Parsed<IpRange>, [] Parsed<TcpRoute>);

impl<T: FromStr<Err = AddressError>> FromStr for Parsed<T> {
    type Err = AddressError;

    fn from_str(text: &str) -> Result<Self, AddressError> {
        text.parse().map(Self)
    }
}

impl TcpSettings {
    pub(crate) fn config(&self) -> Option<TcpConfig> {
        self.enabled.then(|| TcpConfig {
            listen: self.listen.map(|listen| listen.0),
            has_tls: self.tls,
            trusted_proxies: self.trusted_proxies.iter().map(|range| range.0).collect(),
            connections_max: self.connections_max.0 as usize,
        })
    }

    /// Returns the route for the invite URL of a server that has bound these addresses.
    pub(crate) fn route(&self, udp: SocketAddr, tcp: Option<SocketAddr>) -> TcpRoute {
        if let Some(Parsed(route)) = &self.public_port {
            return route.clone();
        }
        // A port without TLS is behind a proxy, whose port the server does not know.
        match tcp.map(|tcp| tcp.port()).filter(|_| self.tls) {
            Some(port) if !TcpRoute::Automatic.ports(udp).contains(&port) => {
                TcpRoute::At { port, path: None }
            }
            _ => TcpRoute::Automatic,
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::config::settings::Settings;

    #[test]
    fn the_invite_url_names_a_port_that_clients_would_not_try() {
        for (text, port, route) in [
            ("", 4870, "auto"),
            ("", 443, "auto"),
            ("", 8443, "8443"),
            ("tls = false", 8080, "auto"),
            ("public_port = \"443/game\"", 8080, "443/game"),
        ] {
            let settings = Settings::parse(&format!("[tcp]\n{text}")).unwrap();
            let (udp, tcp) = (([0; 4], 4870).into(), ([0; 4], port).into());
            assert_eq!(settings.tcp.route(udp, Some(tcp)).to_string(), route);
        }
    }
}
