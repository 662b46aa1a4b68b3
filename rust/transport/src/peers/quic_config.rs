//! The TLS settings of peers and operators. Both sides present a certificate of the cluster.

use std::{ops::RangeInclusive, sync::Arc, time::Duration};

use rustls::{RootCertStore, server::WebPkiClientVerifier, sign::SingleCertAndKey};

use crate::{
    cluster::{ClusterVerifier, Credentials},
    connection::{
        policy::{ConnectionPolicy, PEER_POLICY},
        quic_config::{self, tls_error},
    },
    error::TransportError,
    tls::crypto::crypto_provider,
};

/// The ALPN protocol of operators.
pub(crate) const OPERATOR_PROTOCOL: &[u8] = b"synced-operator/1";

/// Returns the ALPN protocols for these versions, newest first.
pub(crate) fn peer_protocols(versions: &RangeInclusive<u16>) -> Vec<Vec<u8>> {
    let name = |version| format!("synced-peer/{version}").into_bytes();
    versions.clone().rev().map(name).collect()
}

/// Returns the configuration for incoming connections from peers and operators.
pub(crate) fn server_config(
    credentials: &Credentials,
    versions: &RangeInclusive<u16>,
    idle_timeout: Duration,
    segmentation_offload: bool,
) -> Result<quinn::ServerConfig, TransportError> {
    let mut roots = RootCertStore::empty();
    roots
        .add(credentials.authority().clone())
        .map_err(tls_error)?;
    let verifier = WebPkiClientVerifier::builder_with_provider(Arc::new(roots), crypto_provider())
        .build()
        .map_err(tls_error)?;
    let certificate = SingleCertAndKey::from(credentials.identity().certified_key());
    let mut protocols = peer_protocols(versions);
    protocols.push(OPERATOR_PROTOCOL.to_vec());
    quic_config::server_config(
        &ConnectionPolicy {
            idle_timeout,
            ..PEER_POLICY
        },
        verifier,
        Arc::new(certificate),
        protocols,
        segmentation_offload,
    )
}

/// Returns the configuration for outgoing connections of a server or an operator.
pub(crate) fn client_config(
    credentials: &Credentials,
    verifier: Arc<ClusterVerifier>,
    protocols: Vec<Vec<u8>>,
    idle_timeout: Duration,
    segmentation_offload: bool,
) -> Result<quinn::ClientConfig, TransportError> {
    let identity = Some(credentials.identity());
    quic_config::client_config(
        &ConnectionPolicy {
            idle_timeout,
            ..PEER_POLICY
        },
        verifier,
        identity,
        protocols,
        segmentation_offload,
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn protocol_versions_are_listed_newest_first() {
        assert_eq!(
            peer_protocols(&(2..=3)),
            [b"synced-peer/3", b"synced-peer/2"]
        );
    }
}
