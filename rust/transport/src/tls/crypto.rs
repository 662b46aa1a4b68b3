//! The cryptography provider for TLS.

use std::sync::Arc;

use rustls::crypto::CryptoProvider;

/// Returns this crate's cryptography provider, so that other TLS users can share it.
#[must_use]
#[expect(deprecated, reason = "DESIGN.md explains why ring remains")]
pub fn crypto_provider() -> Arc<CryptoProvider> {
    Arc::new(rustls::crypto::ring::default_provider())
}
