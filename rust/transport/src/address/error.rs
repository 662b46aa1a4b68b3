//! Errors from parsing a server address.

use crate::limits::SERVERS_MAX;

/// The UDP port that is used if a server address has no port.
pub const DEFAULT_PORT: u16 = 4870;

pub(crate) const SCHEME: &str = "synced";
pub(crate) const TCP_KEY: &str = "tcp=";
pub(crate) const INVITATION_KEY: &str = "&key=";
pub(crate) const FINGERPRINT_KEY: &str = "sha256=";

/// An error from parsing a server address.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum AddressError {
    /// The address has no host.
    #[error("the server address is empty; expected an address such as \"game.example.org:4870\"")]
    Empty,
    /// The text has several links, or one that a line break may have cut.
    #[error("the text has several links, or a line break in its link; copy only the link")]
    Ambiguous,
    /// The part before `://` is not `synced`.
    #[error("unsupported scheme \"{0}://\"; use \"{SCHEME}://\" or omit the scheme")]
    Scheme(String),
    /// The host is neither a DNS name nor an IP address.
    #[error(
        "\"{0}\" is neither a host name nor an IP address; an IPv6 address with a port is \
         written \"[::1]:{DEFAULT_PORT}\""
    )]
    Host(String),
    /// The port is not a number from 1 to 65535.
    #[error("\"{0}\" is not a port; expected a number from 1 to 65535")]
    Port(String),
    /// The address lists more than [`SERVERS_MAX`] hosts.
    #[error("the address lists {0} servers, but at most {SERVERS_MAX} are allowed")]
    TooMany(usize),
    /// The part after `#` is not a fingerprint.
    #[error(
        "\"#{0}\" is not a certificate fingerprint; expected \"#{FINGERPRINT_KEY}\" followed by \
         the 64 hexadecimal digits that the server prints"
    )]
    Fingerprint(String),
    /// The part after `?` is not a [`TcpRoute`](crate::TcpRoute).
    #[error(
        "\"{0}\" is not a TCP fallback; expected a port with an optional path, or \"off\", as in \
         \"?{TCP_KEY}443/my-game\""
    )]
    Tcp(String),
    /// The text is not an [`IpRange`](crate::IpRange).
    #[error("\"{0}\" is neither an IP address nor a range such as \"10.0.0.0/8\"")]
    Range(String),
}
