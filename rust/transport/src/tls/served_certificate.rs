//! Chooses the certificate that a server presents on its ports for players.

use std::sync::Arc;

use rustls::{
    server::{ClientHello, ResolvesServerCert},
    sign::CertifiedKey,
};

use super::identity::ServerIdentity;

/// The ALPN entry by which a client asks for the service's own certificate. It is never selected.
pub(crate) const OWN_CERTIFICATE: &[u8] = b"synced-pinned";

/// Presents the public certificate, if there is one, unless the client pins the service.
#[derive(Debug, Clone)]
pub(crate) struct ServedCertificate {
    own: ServerIdentity,
    public: Option<ServerIdentity>,
}

impl ServedCertificate {
    pub(crate) fn new(own: ServerIdentity, public: Option<ServerIdentity>) -> Self {
        Self { own, public }
    }
}

impl ResolvesServerCert for ServedCertificate {
    fn resolve(&self, hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        let mut protocols = hello.alpn().into_iter().flatten();
        let wants_own = protocols.any(|name| name == OWN_CERTIFICATE);
        let public = self.public.as_ref().filter(|_| !wants_own);
        Some(public.unwrap_or(&self.own).certified_key())
    }
}
