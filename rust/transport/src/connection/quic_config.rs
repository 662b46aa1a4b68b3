//! The QUIC and TLS configuration of players' connections.

use std::{sync::Arc, time::Duration};

use quinn::{
    AckFrequencyConfig, EndpointConfig, IdleTimeout, TransportConfig, VarInt,
    crypto::rustls::{QuicClientConfig, QuicServerConfig},
};
use quinn_proto::{HashedConnectionIdGenerator, RandomConnectionIdGenerator};
use ring::hmac;
use rustls::{
    client::{Resumption, danger::ServerCertVerifier},
    server::NoServerSessionStorage,
    version::TLS13,
};
use synced_protocol::limits::MAX_UDP_PAYLOAD_BYTES;

use super::congestion::FixedWindow;
use crate::{
    error::TransportError,
    limits,
    tls::{
        crypto::crypto_provider, identity::ServerIdentity, served_certificate::ServedCertificate,
    },
};

/// The ALPN protocol, by which TLS rejects other protocols over QUIC.
const ALPN: &[u8] = b"synced";
#[expect(clippy::cast_possible_truncation, reason = "asserted below")]
const UDP_PAYLOAD_BYTES: u16 = MAX_UDP_PAYLOAD_BYTES as u16;
const _: () = assert!(UDP_PAYLOAD_BYTES as usize == MAX_UDP_PAYLOAD_BYTES);

/// The application paces live traffic, so a gap in packet numbers is far more often reordering (jitter) than loss.
const PACKET_THRESHOLD: u32 = 64;
const TIME_THRESHOLD: f32 = 2.0;
const ACK_ELICITING_THRESHOLD: u32 = 10;
/// The assumed round-trip time of a new connection: a lost first packet is sent again after three times this.
const INITIAL_RTT: Duration = Duration::from_millis(100);
const MAX_ACK_DELAY: Duration = Duration::from_millis(20);

/// The configuration of a client's endpoint. Since it has a socket for each connection, packets to it need no connection ID, which
/// saves 8 bytes in each.
pub(crate) fn client_endpoint_config() -> EndpointConfig {
    let mut config = EndpointConfig::default();
    config.cid_generator(|| Box::new(RandomConnectionIdGenerator::new(0)));
    with_payload_limit(config)
}

/// The configuration of a server's endpoint at the port for `purpose`. After a restart it tells clients of the previous process by
/// a stateless reset (RFC 9000 section 10.3) that their connections are gone. For this the keys of connection IDs and of resets are
/// derived from the certificate's.
pub(crate) fn endpoint_config(identity: &ServerIdentity, purpose: &str) -> EndpointConfig {
    let secret = |what| {
        identity
            .key_derivation()
            .derive(&format!("{purpose} {what}"))
    };
    let reset_key = hmac::Key::new(hmac::HMAC_SHA256, &secret("stateless reset"));
    let bytes = secret("connection ids").into_iter().take(size_of::<u64>());
    let key = bytes.fold(0, |key, byte| key << 8 | u64::from(byte));
    let mut config = EndpointConfig::new(Arc::new(reset_key));
    config.cid_generator(move || Box::new(HashedConnectionIdGenerator::from_key(key)));
    with_payload_limit(config)
}

fn with_payload_limit(mut config: EndpointConfig) -> EndpointConfig {
    if config.max_udp_payload_size(UDP_PAYLOAD_BYTES).is_err() {
        unreachable!("QUIC allows every payload size from 1200 bytes");
    }
    config
}

pub(crate) fn server_config(
    certificate: ServedCertificate,
    segmentation_offload: bool,
) -> Result<quinn::ServerConfig, TransportError> {
    let mut tls = rustls::ServerConfig::builder_with_provider(crypto_provider())
        .with_protocol_versions(&[&TLS13])
        .map_err(tls_error)?
        .with_no_client_auth()
        .with_cert_resolver(Arc::new(certificate));
    tls.alpn_protocols = vec![ALPN.to_vec()];
    let mut transport = transport_config(segmentation_offload);
    transport.max_concurrent_bidi_streams(VarInt::from_u32(1));
    with_server_tls(tls, transport)
}

/// Completes a server's configuration. There is no resumption: a resumed session would not present its certificate again, and data
/// with 0-RTT can be replayed.
pub(crate) fn with_server_tls(
    mut tls: rustls::ServerConfig,
    transport: TransportConfig,
) -> Result<quinn::ServerConfig, TransportError> {
    tls.max_early_data_size = 0;
    tls.send_tls13_tickets = 0;
    tls.session_storage = Arc::new(NoServerSessionStorage {});
    let tls = QuicServerConfig::try_from(tls).map_err(tls_error)?;
    let mut config = quinn::ServerConfig::with_crypto(Arc::new(tls));
    config
        .transport_config(Arc::new(transport))
        .max_incoming(limits::HANDSHAKES_MAX)
        .incoming_buffer_size(limits::INCOMING_BUFFER_BYTES)
        .incoming_buffer_size_total(limits::INCOMING_BUFFERS_BYTES);
    Ok(config)
}

pub(crate) fn client_config(
    verifier: Arc<dyn ServerCertVerifier>,
    segmentation_offload: bool,
) -> Result<quinn::ClientConfig, TransportError> {
    let mut tls = rustls::ClientConfig::builder_with_provider(crypto_provider())
        .with_protocol_versions(&[&TLS13])
        .map_err(tls_error)?
        .dangerous()
        .with_custom_certificate_verifier(verifier)
        .with_no_client_auth();
    tls.alpn_protocols = vec![ALPN.to_vec()];
    let mut transport = transport_config(segmentation_offload);
    transport.keep_alive_interval(Some(limits::KEEP_ALIVE_INTERVAL));
    with_client_tls(tls, transport)
}

/// Completes a client's configuration. There is no resumption, which would not verify the certificate again.
pub(crate) fn with_client_tls(
    mut tls: rustls::ClientConfig,
    transport: TransportConfig,
) -> Result<quinn::ClientConfig, TransportError> {
    tls.resumption = Resumption::disabled();
    let tls = QuicClientConfig::try_from(tls).map_err(tls_error)?;
    let mut config = quinn::ClientConfig::new(Arc::new(tls));
    config.transport_config(Arc::new(transport));
    Ok(config)
}

pub(crate) fn tls_error(error: impl std::fmt::Display) -> TransportError {
    TransportError::system("TLS 1.3", error)
}

/// What clients and servers have in common. The peer may open no stream; a server then allows one.
pub(crate) fn transport_config(segmentation_offload: bool) -> TransportConfig {
    let mut config = TransportConfig::default();
    config
        // No packet may exceed what every path carries, so there is no MTU discovery.
        .initial_mtu(UDP_PAYLOAD_BYTES)
        .min_mtu(UDP_PAYLOAD_BYTES)
        .initial_rtt(INITIAL_RTT)
        .mtu_discovery_config(None)
        .enable_segmentation_offload(segmentation_offload)
        .max_concurrent_bidi_streams(VarInt::from_u32(0))
        .max_concurrent_uni_streams(VarInt::from_u32(0))
        .stream_receive_window(VarInt::from_u32(limits::STREAM_WINDOW_BYTES))
        .receive_window(VarInt::from_u32(limits::STREAM_WINDOW_BYTES))
        .send_window(limits::SEND_WINDOW_BYTES)
        .datagram_send_buffer_size(limits::DATAGRAM_SEND_BUFFER_BYTES)
        .datagram_receive_buffer_size(Some(limits::DATAGRAM_RECEIVE_BUFFER_BYTES))
        .congestion_controller_factory(Arc::new(FixedWindow {
            bytes: limits::CONGESTION_WINDOW_BYTES,
        }))
        .packet_threshold(PACKET_THRESHOLD)
        .time_threshold(TIME_THRESHOLD)
        .ack_frequency_config(Some(ack_frequency(MAX_ACK_DELAY)))
        .max_idle_timeout(IdleTimeout::try_from(limits::IDLE_TIMEOUT).ok());
    config
}

pub(crate) fn ack_frequency(max_ack_delay: Duration) -> AckFrequencyConfig {
    let mut config = AckFrequencyConfig::default();
    config
        .ack_eliciting_threshold(VarInt::from_u32(ACK_ELICITING_THRESHOLD))
        .reordering_threshold(VarInt::from_u32(0))
        .max_ack_delay(Some(max_ack_delay));
    config
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_idle_timeout_can_be_encoded() {
        assert!(IdleTimeout::try_from(limits::IDLE_TIMEOUT).is_ok());
    }

    #[test]
    fn the_maximum_udp_payload_is_that_of_the_protocol() {
        assert_eq!(
            client_endpoint_config().get_max_udp_payload_size(),
            MAX_UDP_PAYLOAD_BYTES as u64
        );
    }
}
