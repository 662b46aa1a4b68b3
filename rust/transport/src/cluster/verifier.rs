//! Verifies the certificates of a cluster's servers, for other servers and operators.

use std::sync::Arc;

use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use synced_protocol::id::ServerId;

use super::{
    credentials::Credentials,
    names::{ClusterId, Subject},
};
use crate::tls::{
    chain::{CertificateUsage, check_chain},
    server_verifier::{CertificatePolicy, ServerVerifier},
};

/// Verifies the certificate of a cluster's server.
pub(crate) type ClusterVerifier = ServerVerifier<ClusterServers>;

/// Accepts the certificate of any server of a cluster, or only that of the expected server.
#[derive(Debug)]
pub(crate) struct ClusterServers {
    authority: CertificateDer<'static>,
    cluster: ClusterId,
    expected: Option<ServerId>,
}

/// Returns a verifier for one connection attempt. If `expected` is `None`, any server of the
/// cluster is accepted.
pub(crate) fn cluster_verifier(
    credentials: &Credentials,
    expected: Option<ServerId>,
) -> Arc<ClusterVerifier> {
    Arc::new(ServerVerifier::new(ClusterServers {
        authority: credentials.authority().clone(),
        cluster: credentials.cluster().clone(),
        expected,
    }))
}

impl CertificatePolicy for ClusterServers {
    fn check(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        _name: &ServerName<'_>,
        now: UnixTime,
    ) -> Result<(), String> {
        let (cluster, usage) = (&self.cluster, CertificateUsage::Server);
        check_chain(leaf, intermediates, &self.authority, usage, now).map_err(|error| {
            format!("the server's certificate is not valid for cluster {cluster}: {error}")
        })?;
        match (Subject::from_certificate(leaf), self.expected) {
            (Some((Subject::Server(found), named)), expected) if named == *cluster => {
                match expected {
                    Some(expected) if expected != found => Err(format!(
                        "the certificate belongs to {found}, not {expected}"
                    )),
                    _ => Ok(()),
                }
            }
            _ => Err(format!(
                "the certificate does not identify a server of cluster {cluster}"
            )),
        }
    }
}
