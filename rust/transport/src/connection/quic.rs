//! Helpers for quinn's connections.

use std::{any::Any, net::SocketAddr};

use rustls::pki_types::CertificateDer;

/// The TLS alert `no_application_protocol` as a QUIC error code (RFC 9001 section 4.8).
pub(crate) const NO_APPLICATION_PROTOCOL: u64 = 0x100 + 120;

/// Converts an IPv4-mapped IPv6 address to IPv4.
pub(crate) fn canonical(address: SocketAddr) -> SocketAddr {
    SocketAddr::new(address.ip().to_canonical(), address.port())
}

/// Returns the chain of a connection's peer identity, which begins with the peer's own certificate.
pub(crate) fn certificates(identity: Option<Box<dyn Any>>) -> Vec<CertificateDer<'static>> {
    let chain = identity.and_then(|identity| identity.downcast().ok());
    chain.map_or_else(Vec::new, |chain| *chain)
}
