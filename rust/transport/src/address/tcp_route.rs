//! The part of a server address that says how to reach the server over TCP.

use std::{fmt, net::SocketAddr, num::NonZeroU16, str::FromStr};

use super::error::AddressError;

pub(crate) const HTTPS_PORT: u16 = 443;
const DEFAULT_PATH: &str = "/synced";
const PATH_BYTES_MAX: usize = 256;

/// Where a client connects if UDP is blocked. It is written `off`, `8443` or `443/path`.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub enum TcpRoute {
    /// The TCP port with the number of the server's UDP port, and port 443. Nothing blocks UDP
    /// within a machine, so a loopback address has no fallback.
    #[default]
    Automatic,
    /// No fallback.
    Off,
    /// Only this port.
    At {
        /// The TCP port.
        port: u16,
        /// The start of the request's path instead of `/synced`, without a final slash.
        path: Option<String>,
    },
}

impl TcpRoute {
    /// Returns the TCP ports to try for the server at a UDP address.
    #[must_use]
    pub fn ports(&self, server: SocketAddr) -> Vec<u16> {
        match self {
            Self::Off => Vec::new(),
            Self::Automatic if server.ip().to_canonical().is_loopback() => Vec::new(),
            Self::Automatic if server.port() == HTTPS_PORT => vec![HTTPS_PORT],
            Self::Automatic => vec![server.port(), HTTPS_PORT],
            Self::At { port, .. } => vec![*port],
        }
    }

    /// Returns the path of the request. It ends with the server's UDP port, by which a proxy tells
    /// the servers of one machine apart.
    pub(crate) fn path(&self, udp_port: u16) -> String {
        match self {
            Self::At {
                path: Some(path), ..
            } => format!("{path}/{udp_port}"),
            _ => format!("{DEFAULT_PATH}/{udp_port}"),
        }
    }
}

/// Whether `text` is an absolute path that needs no escaping.
pub(crate) fn is_path(text: &str) -> bool {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"/-._~".contains(&byte);
    text.starts_with('/') && text.bytes().all(is_plain)
}

impl fmt::Display for TcpRoute {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Automatic => f.write_str("auto"),
            Self::Off => f.write_str("off"),
            Self::At { port, path } => write!(f, "{port}{}", path.as_deref().unwrap_or("")),
        }
    }
}

impl FromStr for TcpRoute {
    type Err = AddressError;

    fn from_str(text: &str) -> Result<Self, AddressError> {
        let wrong = || AddressError::Tcp(text.to_owned());
        let (port, path) = match text {
            "auto" => return Ok(Self::Automatic),
            "off" => return Ok(Self::Off),
            _ => text.split_at(text.find('/').unwrap_or(text.len())),
        };
        let port: NonZeroU16 = port.parse().map_err(|_| wrong())?;
        let path = Some(path.trim_end_matches('/')).filter(|path| !path.is_empty());
        if path.is_some_and(|path| !is_path(path) || path.len() > PATH_BYTES_MAX) {
            return Err(wrong());
        }
        Ok(Self::At {
            port: port.get(),
            path: path.map(str::to_owned),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ServerAddress;

    #[test]
    fn an_address_says_where_to_fall_back() {
        for (text, ports, path) in [
            ("synced://a:9", &[9, 443][..], "/synced/9"),
            ("synced://a:9?tcp=off", &[], "/synced/9"),
            ("synced://a:9?tcp=8443", &[8443], "/synced/9"),
            ("synced://a:9,b:9?tcp=443/my/game", &[443], "/my/game/9"),
        ] {
            let address: ServerAddress = text.parse().unwrap();
            assert_eq!(address.to_string(), text);
            assert_eq!(address.tcp().ports(([192, 0, 2, 1], 9).into()), ports);
            assert_eq!(address.tcp().path(9), path);
        }
        assert!(
            TcpRoute::Automatic
                .ports(([127, 0, 0, 1], 9).into())
                .is_empty()
        );
        let long = format!("a?tcp=1/{}", "x".repeat(PATH_BYTES_MAX));
        for wrong in [
            "a?tcp",
            "a?udp=1",
            "a?tcp=0",
            "a?tcp=/x",
            "a?tcp=1/x y",
            &long,
        ] {
            let parsed = wrong.parse::<ServerAddress>();
            assert!(matches!(parsed, Err(AddressError::Tcp(_))), "{wrong}");
        }
        let two_lines = "a?tcp=1/x\r\ny".parse::<ServerAddress>();
        assert_eq!(two_lines, Err(AddressError::Ambiguous));
    }
}
