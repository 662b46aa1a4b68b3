//! The TLS settings of player connections. Only the server presents a certificate.

use std::sync::Arc;

use rustls::{client::danger::ServerCertVerifier, server::WebPkiClientVerifier};

use crate::{
    connection::{
        policy::{PLAYER_AND_HTTP_POLICY, PLAYER_POLICY},
        quic_config,
    },
    error::TransportError,
    http::handover::H3,
    tls::served_certificate::ServedCertificate,
};

/// The ALPN protocol. TLS rejects clients that speak other protocols over QUIC.
const ALPN: &[u8] = b"synced";

pub(crate) fn server_config(
    certificate: ServedCertificate,
    segmentation_offload: bool,
    accepts_http: bool,
) -> Result<quinn::ServerConfig, TransportError> {
    let (policy, protocols) = if accepts_http {
        (&PLAYER_AND_HTTP_POLICY, vec![ALPN.to_vec(), H3.to_vec()])
    } else {
        (&PLAYER_POLICY, vec![ALPN.to_vec()])
    };
    quic_config::server_config(
        policy,
        WebPkiClientVerifier::no_client_auth(),
        Arc::new(certificate),
        protocols,
        segmentation_offload,
    )
}

pub(crate) fn client_config(
    verifier: Arc<dyn ServerCertVerifier>,
    segmentation_offload: bool,
) -> Result<quinn::ClientConfig, TransportError> {
    let protocols = vec![ALPN.to_vec()];
    quic_config::client_config(
        &PLAYER_POLICY,
        verifier,
        None,
        protocols,
        segmentation_offload,
    )
}
