//! A server's certificate, which can be replaced while players are connected.

use std::sync::{Arc, PoisonError, RwLock};

use rustls::{
    server::{ClientHello, ResolvesServerCert},
    sign::CertifiedKey,
};

use super::identity::ServerIdentity;

/// What an endpoint presents to its clients.
#[derive(Debug, Clone)]
pub struct ServedCertificate(Arc<RwLock<Arc<CertifiedKey>>>);

impl ServedCertificate {
    pub(crate) fn new(identity: &ServerIdentity) -> Self {
        Self(Arc::new(RwLock::new(identity.certified_key())))
    }

    /// Presents this certificate to whoever connects from now on. Connections that exist go on.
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
