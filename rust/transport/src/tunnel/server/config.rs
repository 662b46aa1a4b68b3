//! The configuration of a server's TCP port.

use std::net::SocketAddr;

use crate::{address::ip_range::IpRange, limits};

/// How a server accepts players whose network blocks UDP.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TcpConfig {
    /// The TCP address to bind. `None` stands for the address and port of the UDP socket, unless
    /// that is a loopback address; the server then also starts if the port is in use.
    pub listen: Option<SocketAddr>,
    /// Whether the port uses TLS. Clients always do, so a port without it needs a proxy.
    pub has_tls: bool,
    /// The proxies whose `X-Forwarded-For` header is believed.
    pub trusted_proxies: Vec<IpRange>,
    /// The maximum number of TCP connections, including handshakes in progress.
    pub connections_max: usize,
}

impl Default for TcpConfig {
    fn default() -> Self {
        Self {
            listen: None,
            has_tls: true,
            trusted_proxies: Vec::new(),
            connections_max: limits::TUNNELS_MAX,
        }
    }
}
