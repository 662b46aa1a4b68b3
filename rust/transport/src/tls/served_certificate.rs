//! A server's certificate, which can be replaced while players are connected.

use std::sync::{Arc, PoisonError, RwLock};

use rustls::{
    server::{ClientHello, ResolvesServerCert},
    sign::CertifiedKey,
};

use super::identity::ServerIdentity;

/// The certificate that an endpoint presents to its clients.
#[derive(Debug, Clone)]
pub struct ServedCertificate(Arc<RwLock<Arc<CertifiedKey>>>);

impl ServedCertificate {
    pub(crate) fn new(identity: &ServerIdentity) -> Self {
        Self(Arc::new(RwLock::new(identity.certified_key())))
    }

    /// Replaces the certificate for new connections. Existing connections are not affected.
    pub fn replace(&self, identity: &ServerIdentity) {
        *self.0.write().unwrap_or_else(PoisonError::into_inner) = identity.certified_key();
    }
}

impl ResolvesServerCert for ServedCertificate {
    fn resolve(&self, _: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        let current = self.0.read().unwrap_or_else(PoisonError::into_inner);
        Some(current.clone())
    }
}
