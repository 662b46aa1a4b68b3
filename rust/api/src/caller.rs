//! The client at the other end of a connection.

use std::{
    net::IpAddr,
    sync::{Arc, Mutex, PoisonError},
};

use synced_protocol::network::Network;
use synced_transport::cluster::Subject;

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
    site: Option<Network>,
    certificate: Option<Subject>,
    proven: Arc<Mutex<Access>>,
}

impl Caller {
    pub(crate) fn new(address: IpAddr, certificate: Option<Subject>) -> Self {
        let access = certificate.map_or(Access::Anonymous, |_| Access::Certificate);
        Self {
            site: Network::of(address).map(Network::site),
            certificate,
            proven: Arc::new(Mutex::new(access)),
        }
    }

    /// Returns the site that limits apply to, or `None` for this machine.
    pub(crate) const fn site(&self) -> Option<Network> {
        self.site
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
