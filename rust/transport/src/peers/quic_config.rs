//! The QUIC and TLS configuration of connections between servers, and of operators.

use std::{ops::RangeInclusive, sync::Arc, time::Duration};

use quinn::{IdleTimeout, TransportConfig, VarInt};
use rustls::{RootCertStore, server::WebPkiClientVerifier, sign::SingleCertAndKey, version::TLS13};

use crate::{
    cluster::{ClusterVerifier, Credentials},
    connection::{
        congestion::FixedWindow,
        quic_config::{
            ack_frequency, tls_error, transport_config, with_client_tls, with_server_tls,
        },
    },
    error::TransportError,
    limits,
    tls::crypto::crypto_provider,
};

/// The ALPN protocol of operators.
pub(crate) const OPERATOR_PROTOCOL: &[u8] = b"synced-operator/1";

/// Servers are near each other. A lost first packet is sent again after three times this.
const INITIAL_RTT: Duration = Duration::from_millis(10);
const PACKET_THRESHOLD: u32 = 16;
const MAX_ACK_DELAY: Duration = Duration::from_millis(5);

/// The ALPN protocols of these versions, the newest first.
pub(crate) fn peer_protocols(versions: &RangeInclusive<u16>) -> Vec<Vec<u8>> {
    let name = |version| format!("synced-peer/{version}").into_bytes();
    versions.clone().rev().map(name).collect()
}

/// The configuration of incoming connections, from servers and operators.
pub(crate) fn server_config(
    credentials: &Credentials,
    versions: &RangeInclusive<u16>,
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
    let mut tls = rustls::ServerConfig::builder_with_provider(crypto_provider())
        .with_protocol_versions(&[&TLS13])
        .map_err(tls_error)?
        .with_client_cert_verifier(verifier)
        .with_cert_resolver(Arc::new(certificate));
    tls.alpn_protocols = peer_protocols(versions);
    tls.alpn_protocols.push(OPERATOR_PROTOCOL.to_vec());
    let mut config = with_server_tls(tls, peer_transport(segmentation_offload))?;
    config.migration(false);
    Ok(config)
}

/// The configuration of connections to other servers, or of an operator.
pub(crate) fn client_config(
    credentials: &Credentials,
    verifier: Arc<ClusterVerifier>,
    protocols: Vec<Vec<u8>>,
    segmentation_offload: bool,
) -> Result<quinn::ClientConfig, TransportError> {
    let certificate = SingleCertAndKey::from(credentials.identity().certified_key());
    let mut tls = rustls::ClientConfig::builder_with_provider(crypto_provider())
        .with_protocol_versions(&[&TLS13])
        .map_err(tls_error)?
        .dangerous()
        .with_custom_certificate_verifier(verifier)
        .with_client_cert_resolver(Arc::new(certificate));
    tls.alpn_protocols = protocols;
    let mut transport = peer_transport(segmentation_offload);
    transport.max_concurrent_bidi_streams(VarInt::from_u32(0));
    with_client_tls(tls, transport)
}

fn peer_transport(segmentation_offload: bool) -> TransportConfig {
    let mut config = transport_config(segmentation_offload);
    config
        .max_concurrent_bidi_streams(VarInt::from_u32(limits::PEER_STREAMS_MAX))
        .initial_rtt(INITIAL_RTT)
        .stream_receive_window(VarInt::from_u32(limits::PEER_STREAM_WINDOW_BYTES))
        .receive_window(VarInt::from_u32(2 * limits::PEER_STREAM_WINDOW_BYTES))
        .datagram_send_buffer_size(limits::PEER_DATAGRAM_SEND_BUFFER_BYTES)
        .send_window(limits::PEER_SEND_WINDOW_BYTES)
        .congestion_controller_factory(Arc::new(FixedWindow {
            bytes: limits::PEER_CONGESTION_WINDOW_BYTES,
        }))
        .packet_threshold(PACKET_THRESHOLD)
        .ack_frequency_config(Some(ack_frequency(MAX_ACK_DELAY)))
        .keep_alive_interval(Some(limits::PEER_KEEP_ALIVE_INTERVAL))
        .max_idle_timeout(IdleTimeout::try_from(limits::PEER_IDLE_TIMEOUT).ok());
    config
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_newest_version_in_common_comes_first() {
        assert_eq!(
            peer_protocols(&(2..=3)),
            [b"synced-peer/3", b"synced-peer/2"]
        );
    }

    #[test]
    fn the_idle_timeout_can_be_encoded() {
        assert!(IdleTimeout::try_from(limits::PEER_IDLE_TIMEOUT).is_ok());
    }
}
