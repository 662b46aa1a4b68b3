//! Errors from parsing a server address.

use std::fmt;

use crate::limits::SERVERS_MAX;

/// The UDP port that is used if a server address has no port.
pub const DEFAULT_PORT: u16 = 4870;

pub(crate) const SCHEME: &str = "synced";
pub(crate) const FINGERPRINT_KEY: &str = "sha256=";

/// An error from parsing a server address.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum AddressError {
    /// The address has no host.
    Empty,
    /// The part before `://` is not `synced`.
    Scheme(String),
    /// The host is neither a DNS name nor an IP address.
    Host(String),
    /// The port is not a number from 1 to 65535.
    Port(String),
    /// The address lists more than [`SERVERS_MAX`] hosts.
    TooMany(usize),
    /// The part after `#` is not a fingerprint.
    Fingerprint(String),
}

impl fmt::Display for AddressError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Empty => f.write_str(
                "the server address is empty; expected an address such as \"game.example.org:4870\"",
            ),
            Self::Scheme(scheme) => write!(
                f,
                "unsupported scheme \"{scheme}://\"; use \"{SCHEME}://\" or omit the scheme"
            ),
            Self::Host(host) => write!(
                f,
                "\"{host}\" is neither a host name nor an IP address; an IPv6 address with a port is written \"[::1]:{DEFAULT_PORT}\""
            ),
            Self::Port(port) => write!(
                f,
                "\"{port}\" is not a port; expected a number from 1 to 65535"
            ),
            Self::TooMany(count) => write!(
                f,
                "the address lists {count} servers, but at most {SERVERS_MAX} are allowed"
            ),
            Self::Fingerprint(fragment) => write!(
                f,
                "\"#{fragment}\" is not a certificate fingerprint; expected \"#{FINGERPRINT_KEY}\" followed by the 64 hexadecimal digits that the server prints"
            ),
        }
    }
}

impl std::error::Error for AddressError {}
