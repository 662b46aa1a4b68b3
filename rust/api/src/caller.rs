//! The client at the other end of a connection.

use std::{
    net::IpAddr,
    sync::{Arc, Mutex, PoisonError},
};

use quinn::rustls::pki_types::CertificateDer;
use synced_protocol::network::Network;
use synced_transport::{Fingerprint, cluster::Subject};

/// What a request or a connection has proven, from the least to the most.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Access {
    Anonymous,
    ReadOnly,
    Operator,
    /// A certificate of the cluster.
    Certificate,
}

/// The client of a connection. Every request carries it as an extension.
#[derive(Debug, Clone)]
pub(crate) struct Caller {
    address: IpAddr,
    certificate: Option<Subject>,
    fingerprint: Option<Fingerprint>,
    proven: Arc<Mutex<Access>>,
}

impl Caller {
    pub(crate) fn new(address: IpAddr, certificate: Option<Subject>) -> Self {
        let access = certificate.map_or(Access::Anonymous, |_| Access::Certificate);
        Self {
            address,
            certificate,
            fingerprint: None,
            proven: Arc::new(Mutex::new(access)),
        }
    }

    /// Adds the fingerprint of the certificate that the client has shown, if it has shown one.
    pub(crate) fn with_fingerprint_of(self, connection: &quinn::Connection) -> Self {
        let fingerprint = connection.peer_identity().and_then(|identity| {
            let chain = identity.downcast::<Vec<CertificateDer<'static>>>().ok()?;
            Some(Fingerprint::of(chain.first()?))
        });
        Self {
            fingerprint,
            ..self
        }
    }

    pub(crate) const fn address(&self) -> IpAddr {
        self.address.to_canonical()
    }

    pub(crate) const fn fingerprint(&self) -> Option<Fingerprint> {
        self.fingerprint
    }

    /// Returns the site that limits apply to, or `None` for this machine.
    pub(crate) fn site(&self) -> Option<Network> {
        Network::of(self.address).map(Network::site)
    }

    pub(crate) const fn certificate(&self) -> Option<Subject> {
        self.certificate
    }

    /// Returns the most that any request on the connection has proven. This selects the limits of
    /// the connection, and authorizes nothing: a proxy sends many clients' requests on one.
    pub(crate) fn proven(&self) -> Access {
        *self.proven.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn prove(&self, access: Access) {
        let mut proven = self.proven.lock().unwrap_or_else(PoisonError::into_inner);
        *proven = access.max(*proven);
    }
}
