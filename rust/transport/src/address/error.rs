//! Errors of server addresses that cannot be parsed.

use std::fmt;

use crate::limits::SERVERS_MAX;

/// The UDP port of a server whose address has none.
pub const DEFAULT_PORT: u16 = 4870;

pub(crate) const SCHEME: &str = "synced";
pub(crate) const FINGERPRINT_KEY: &str = "sha256=";

/// Why the text of a server address cannot be parsed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum AddressError {
    /// There is no host.
    Empty,
    /// The part before `://` is not `synced`.
    Scheme(String),
    /// The host is neither a DNS name nor an IP address.
    Host(String),
    /// The port is not a number from 1 to 65535.
    Port(String),
    /// More hosts than [`SERVERS_MAX`].
    TooMany(usize),
    /// The part after `#` is not a fingerprint.
    Fingerprint(String),
}

impl fmt::Display for AddressError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Empty => f.write_str(
                "the server address is empty; write for example \"game.example.org:4870\"",
            ),
            Self::Scheme(scheme) => write!(
                f,
                "\"{scheme}://\" is not understood; write \"{SCHEME}://\" or just host and port"
            ),
            Self::Host(host) => write!(
                f,
                "\"{host}\" is neither a host name nor an IP address; an IPv6 address with a port is written \"[::1]:{DEFAULT_PORT}\""
            ),
            Self::Port(port) => write!(
                f,
                "\"{port}\" is not a port; a port is a number from 1 to 65535"
            ),
            Self::TooMany(count) => write!(
                f,
                "{count} servers are too many for one address; at most {SERVERS_MAX} can be given"
            ),
            Self::Fingerprint(fragment) => write!(
                f,
                "\"#{fragment}\" is not a certificate fingerprint; write \"#{FINGERPRINT_KEY}\" and the 64 hexadecimal digits that the server shows"
            ),
        }
    }
}

impl std::error::Error for AddressError {}
