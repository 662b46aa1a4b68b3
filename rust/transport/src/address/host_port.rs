//! A host and its port, as written in a server address.

use std::{
    fmt,
    net::{Ipv6Addr, SocketAddr},
    str::FromStr,
};

use rustls::pki_types::ServerName;

use super::error::{AddressError, DEFAULT_PORT};
use crate::driver::blocking::blocking;

/// A host and a UDP port: `host:port`.
///
/// The host is a DNS name, an IPv4 address or an IPv6 address, which needs brackets if a port
/// follows. The default port is [`DEFAULT_PORT`].
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct HostPort {
    host: String,
    port: u16,
}

impl HostPort {
    /// Returns the DNS name or IP address. An IPv6 address has no brackets.
    #[must_use]
    pub fn host(&self) -> &str {
        &self.host
    }

    /// The UDP port.
    #[must_use]
    pub fn port(&self) -> u16 {
        self.port
    }

    pub(crate) fn with_port(&self, port: u16) -> Self {
        let host = self.host.clone();
        Self { host, port }
    }

    /// Returns at least one address, or an error message.
    pub(crate) async fn resolve(&self) -> Result<Vec<SocketAddr>, String> {
        let failed = |why: &dyn fmt::Display| format!("cannot resolve \"{}\": {why}", self.host);
        if let Ok(ip) = self.host.parse() {
            return Ok(vec![SocketAddr::new(ip, self.port)]);
        }
        let name = (self.host.clone(), self.port);
        let found = blocking(move || std::net::ToSocketAddrs::to_socket_addrs(&name)).await;
        let found = found.map_err(|error| failed(&error))?;
        let addresses: Vec<_> = found.map_err(|error| failed(&error))?.collect();
        if addresses.is_empty() {
            return Err(failed(&"no addresses found"));
        }
        Ok(addresses)
    }
}

impl fmt::Display for HostPort {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { host, port } = self;
        if host.contains(':') {
            write!(f, "[{host}]:{port}")
        } else {
            write!(f, "{host}:{port}")
        }
    }
}

impl FromStr for HostPort {
    type Err = AddressError;

    fn from_str(text: &str) -> Result<Self, AddressError> {
        let (host, port) = split_port(text.trim())?;
        ServerName::try_from(host).map_err(|_| AddressError::Host(host.to_owned()))?;
        Ok(Self {
            host: host.to_owned(),
            port,
        })
    }
}

fn split_port(text: &str) -> Result<(&str, u16), AddressError> {
    if let Some(bracketed) = text.strip_prefix('[') {
        let unclosed = || AddressError::Host(text.to_owned());
        let (host, rest) = bracketed.split_once(']').ok_or_else(unclosed)?;
        host.parse::<Ipv6Addr>().map_err(|_| unclosed())?;
        return match rest.strip_prefix(':') {
            Some(digits) => Ok((host, port(digits)?)),
            None if rest.is_empty() => Ok((host, DEFAULT_PORT)),
            None => Err(unclosed()),
        };
    }
    match text.split_once(':') {
        None => Ok((text, DEFAULT_PORT)),
        Some(_) if text.parse::<Ipv6Addr>().is_ok() => Ok((text, DEFAULT_PORT)),
        Some((host, digits)) => Ok((host, port(digits)?)),
    }
}

fn port(digits: &str) -> Result<u16, AddressError> {
    let wrong = || AddressError::Port(digits.to_owned());
    if !digits.bytes().all(|b| b.is_ascii_digit()) {
        return Err(wrong());
    }
    match digits.parse() {
        Ok(0) | Err(_) => Err(wrong()),
        Ok(port) => Ok(port),
    }
}
