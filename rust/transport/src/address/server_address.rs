//! Server addresses: `synced://host:port,host:port#sha256=fingerprint`.

use std::{fmt, str::FromStr};

use super::{
    error::{AddressError, FINGERPRINT_KEY, INVITATION_KEY, SCHEME, TCP_KEY},
    host_port::HostPort,
    pasted,
    tcp_route::TcpRoute,
};
use crate::{limits::SERVERS_MAX, tls::fingerprint::Fingerprint};

/// The address of a server, or of several servers of a cluster:
/// `synced://host:port,host:port#sha256=fingerprint`.
///
/// One host is enough; see [`HostPort`] for the syntax. If the address has a fingerprint, only that
/// certificate is trusted, for all hosts. The fingerprint identifies either the server's
/// certificate or the certificate authority that signed it. An optional `?tcp=` before the
/// fingerprint gives the [`TcpRoute`] of all hosts, and an optional `&key=` after it admits a
/// player to a hosted game.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ServerAddress {
    hosts: Vec<HostPort>,
    tcp: TcpRoute,
    fingerprint: Option<Fingerprint>,
    key: Option<String>,
}

impl ServerAddress {
    /// Returns between 1 and [`SERVERS_MAX`] hosts.
    #[must_use]
    pub fn hosts(&self) -> &[HostPort] {
        &self.hosts
    }

    /// The fingerprint of the pinned certificate, if there is one.
    #[must_use]
    pub fn fingerprint(&self) -> Option<Fingerprint> {
        self.fingerprint
    }

    /// The key of an invitation to a hosted game.
    #[must_use]
    pub fn key(&self) -> Option<&str> {
        self.key.as_deref()
    }

    /// Where a client connects if UDP is blocked.
    #[must_use]
    pub fn tcp(&self) -> &TcpRoute {
        &self.tcp
    }

    /// Returns this address with another fallback.
    #[must_use]
    pub fn with_tcp(self, tcp: TcpRoute) -> Self {
        Self { tcp, ..self }
    }

    /// Returns this address with a pinned certificate.
    #[must_use]
    pub fn pinned(self, fingerprint: Fingerprint) -> Self {
        Self {
            fingerprint: Some(fingerprint),
            ..self
        }
    }
}

impl fmt::Display for ServerAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{SCHEME}://")?;
        for (number, host) in self.hosts.iter().enumerate() {
            let comma = if number == 0 { "" } else { "," };
            write!(f, "{comma}{host}")?;
        }
        if self.tcp != TcpRoute::Automatic {
            write!(f, "?{TCP_KEY}{}", self.tcp)?;
        }
        self.fingerprint
            .map_or(Ok(()), |pin| write!(f, "#{FINGERPRINT_KEY}{pin}"))?;
        (self.key()).map_or(Ok(()), |key| write!(f, "{INVITATION_KEY}{key}"))
    }
}

impl FromStr for ServerAddress {
    type Err = AddressError;

    fn from_str(text: &str) -> Result<Self, AddressError> {
        let link = pasted::link_in(text)?;
        let (hosts, fragment) = match link.split_once('#') {
            Some((hosts, fragment)) => (hosts, Some(fragment.to_ascii_lowercase())),
            None => (&*link, None),
        };
        let parts = fragment
            .as_deref()
            .and_then(|all| all.split_once(INVITATION_KEY));
        let (fragment, key) = parts.map_or((fragment.as_deref(), None), |(pin, key)| {
            (Some(pin), Some(key))
        });
        let (hosts, tcp) = match hosts.split_once('?') {
            Some((hosts, query)) => (hosts, tcp_route(query)?),
            None => (hosts, TcpRoute::Automatic),
        };
        let hosts = without_scheme(hosts)?;
        let count = hosts.split(',').count();
        if count > SERVERS_MAX {
            return Err(AddressError::TooMany(count));
        }
        Ok(Self {
            hosts: hosts.split(',').map(str::parse).collect::<Result<_, _>>()?,
            tcp,
            fingerprint: fragment.map(pin).transpose()?,
            key: key.map(str::to_owned),
        })
    }
}

fn without_scheme(hosts: &str) -> Result<&str, AddressError> {
    if let Some((other, _)) = hosts.split_once("://") {
        return Err(AddressError::Scheme(other.to_owned()));
    }
    match hosts.strip_suffix('/').unwrap_or(hosts) {
        "" => Err(AddressError::Empty),
        rest => Ok(rest),
    }
}

fn tcp_route(query: &str) -> Result<TcpRoute, AddressError> {
    let route = query.strip_prefix(TCP_KEY);
    route
        .ok_or_else(|| AddressError::Tcp(query.to_owned()))?
        .parse()
}

fn pin(fragment: &str) -> Result<Fingerprint, AddressError> {
    fragment
        .strip_prefix(FINGERPRINT_KEY)
        .and_then(|digits| digits.parse().ok())
        .ok_or_else(|| AddressError::Fingerprint(fragment.to_owned()))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::address::error::DEFAULT_PORT;

    fn parse(text: &str) -> Result<ServerAddress, AddressError> {
        text.parse()
    }

    fn hosts_and_ports(text: &str) -> Vec<(String, u16)> {
        let address = parse(text).unwrap();
        let hosts = address.hosts().iter();
        hosts
            .map(|host| (host.host().to_owned(), host.port()))
            .collect()
    }

    #[test]
    fn every_form_of_address_is_parsed() {
        for (text, host, port) in [
            ("localhost", "localhost", DEFAULT_PORT),
            (" game.example.org:99 ", "game.example.org", 99),
            ("synced://10.0.0.1", "10.0.0.1", DEFAULT_PORT),
            ("synced://10.0.0.1:65535/", "10.0.0.1", 65535),
            ("::1", "::1", DEFAULT_PORT),
            ("[::1]", "::1", DEFAULT_PORT),
            ("synced://[2001:db8::7]:5000", "2001:db8::7", 5000),
            ("game_server:4871", "game_server", 4871),
        ] {
            assert_eq!(hosts_and_ports(text), [(host.to_owned(), port)], "{text}");
        }
    }

    #[test]
    fn an_address_can_name_several_servers() {
        let servers = [
            ("a.example".to_owned(), 1),
            ("10.0.0.2".to_owned(), DEFAULT_PORT),
            ("::3".to_owned(), 3),
        ];
        for text in [
            "synced://a.example:1,10.0.0.2,[::3]:3",
            " a.example:1, 10.0.0.2 ,[::3]:3 ",
        ] {
            assert_eq!(hosts_and_ports(text), servers, "{text}");
        }
    }

    #[test]
    fn an_address_is_limited_to_the_maximum_cluster_size() {
        let hosts = |count| vec!["host"; count].join(",");
        assert_eq!(hosts_and_ports(&hosts(SERVERS_MAX)).len(), SERVERS_MAX);
        let one_more = SERVERS_MAX + 1;
        assert_eq!(
            parse(&hosts(one_more)),
            Err(AddressError::TooMany(one_more))
        );
    }

    #[test]
    fn the_fingerprint_in_an_address_is_parsed() {
        let pin = Fingerprint::of(b"certificate");
        let address = parse(&format!("localhost#sha256={pin}")).unwrap();
        assert_eq!(address.fingerprint(), Some(pin));
        assert_eq!(parse("localhost").unwrap().pinned(pin), address);
    }

    #[test]
    fn each_error_names_the_wrong_part_of_the_address() {
        let owned = |text: &str| text.to_owned();
        for (text, error) in [
            ("", AddressError::Empty),
            ("synced://", AddressError::Empty),
            ("http://host", AddressError::Scheme(owned("http"))),
            ("host:0", AddressError::Port(owned("0"))),
            ("host:65536", AddressError::Port(owned("65536"))),
            ("host:+80", AddressError::Port(owned("+80"))),
            ("host:", AddressError::Port(owned(""))),
            ("host:1:2", AddressError::Port(owned("1:2"))),
            ("a b", AddressError::Host(owned("a b"))),
            (":4870", AddressError::Host(owned(""))),
            ("[::1", AddressError::Host(owned("[::1"))),
            ("[host]:1", AddressError::Host(owned("[host]:1"))),
            ("[::1]4870", AddressError::Host(owned("[::1]4870"))),
            ("host/path", AddressError::Host(owned("host/path"))),
            ("host,,other", AddressError::Host(owned(""))),
            ("host:1,other:x", AddressError::Port(owned("x"))),
            ("host#", AddressError::Fingerprint(owned(""))),
            (
                "host#sha256=12",
                AddressError::Fingerprint(owned("sha256=12")),
            ),
        ] {
            assert_eq!(parse(text), Err(error), "{text}");
        }
    }

    proptest! {
            #[test]
            fn parsing_arbitrary_text_never_panics(text in ".{0,80}") {
                let _ = parse(&text);
            }

            #[test]
            fn an_address_survives_formatting_and_parsing(
                hosts in proptest::collection::vec(
                    (
                        "([a-z][a-z0-9-]{0,10}[a-z0-9]\\.){0,2}[a-z][a-z0-9]{0,5}|([1-9]{1,2}\\.\
                         ){3}[1-9]|2001:db8::[1-9a-f]{1,4}",
                        1_u16..,
                    ),
                    1..=SERVERS_MAX,
                ),
                pin in proptest::option::of(any::<[u8; 32]>()),
            ) {
                let hosts = hosts.into_iter().map(|(host, port)| {
                    let text = if host.contains(':') { format!("[{host}]") } else { host.clone() };
                    let parsed: HostPort = format!("{text}:{port}").parse().unwrap();
                    assert_eq!((parsed.host(), parsed.port()), (&*host, port));
                    parsed
                });
                let hosts = hosts.collect();
                let address = ServerAddress {
                    hosts,
                    tcp: TcpRoute::Automatic,
                    fingerprint: pin.map(Fingerprint),
    key: None,
                };
                prop_assert_eq!(parse(&address.to_string()), Ok(address));
            }
        }
}
