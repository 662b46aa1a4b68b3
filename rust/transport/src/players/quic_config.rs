//! The TLS settings of player connections. Only the server presents a certificate.

use std::sync::Arc;

use rustls::server::WebPkiClientVerifier;

use crate::{
    connection::{
        policy::{PLAYER_POLICY, PUBLIC_HTTP_POLICY},
        quic_config::{self, PortConfig},
    },
    error::TransportError,
    tls::{
        served_certificate::{OWN_CERTIFICATE, ServedCertificate},
        trust::TrustVerifier,
    },
};

/// The ALPN protocol. TLS rejects clients that speak other protocols over QUIC.
const ALPN: &[u8] = b"synced";

pub(crate) fn server_config(
    certificate: ServedCertificate,
    segmentation_offload: bool,
    accepts_http: bool,
) -> Result<PortConfig, TransportError> {
    quic_config::port_config(
        &PLAYER_POLICY,
        accepts_http.then_some(&PUBLIC_HTTP_POLICY),
        WebPkiClientVerifier::no_client_auth(),
        Arc::new(certificate),
        vec![ALPN.to_vec()],
        segmentation_offload,
    )
}

pub(crate) fn client_config(
    verifier: Arc<TrustVerifier>,
    segmentation_offload: bool,
) -> Result<quinn::ClientConfig, TransportError> {
    let mut protocols = vec![ALPN.to_vec()];
    if verifier.policy().is_by_fingerprint() {
        protocols.push(OWN_CERTIFICATE.to_vec());
    }
    quic_config::client_config(
        &PLAYER_POLICY,
        verifier,
        None,
        protocols,
        segmentation_offload,
    )
}
