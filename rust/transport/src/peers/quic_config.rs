//! The TLS settings of peers and operators. Both sides present a certificate of the cluster.

use std::{ops::RangeInclusive, sync::Arc};

use rustls::{RootCertStore, server::WebPkiClientVerifier};

use crate::{
    cluster::{ClusterVerifier, Credentials},
    connection::{
        policy::{PEER_HTTP_POLICY, PEER_POLICY},
        quic_config::{self, PortConfig, tls_error},
    },
    error::TransportError,
    tls::crypto::crypto_provider,
};

/// Returns the ALPN protocols for these versions, newest first.
pub(crate) fn peer_protocols(versions: &RangeInclusive<u16>) -> Vec<Vec<u8>> {
    let name = |version| format!("synced-peer/{version}").into_bytes();
    versions.clone().rev().map(name).collect()
}

/// Returns the configuration for incoming connections from peers and operators.
pub(crate) fn server_config(
    credentials: &Credentials,
    versions: &RangeInclusive<u16>,
    accepts_http: bool,
    segmentation_offload: bool,
) -> Result<PortConfig, TransportError> {
    let mut roots = RootCertStore::empty();
    roots
        .add(credentials.authority().clone())
        .map_err(tls_error)?;
    let verifier = WebPkiClientVerifier::builder_with_provider(Arc::new(roots), crypto_provider())
        .build()
        .map_err(tls_error)?;
    let certificate = credentials.identity().clone();
    let protocols = peer_protocols(versions);
    quic_config::port_config(
        &PEER_POLICY,
        accepts_http.then_some(&PEER_HTTP_POLICY),
        verifier,
        Arc::new(certificate),
        protocols,
        segmentation_offload,
    )
}

/// Returns the configuration for a server's connections to its peers.
pub(crate) fn client_config(
    credentials: &Credentials,
    verifier: Arc<ClusterVerifier>,
    protocols: Vec<Vec<u8>>,
    segmentation_offload: bool,
) -> Result<quinn::ClientConfig, TransportError> {
    let identity = Some(credentials.identity());
    quic_config::client_config(
        &PEER_POLICY,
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
