//! Builds the QUIC and TLS configuration from a [`ConnectionPolicy`].

use std::sync::Arc;

use quinn::{
    AckFrequencyConfig, EndpointConfig, IdleTimeout, Side, TransportConfig, VarInt,
    crypto::rustls::{QuicClientConfig, QuicServerConfig},
};
use quinn_proto::{HashedConnectionIdGenerator, RandomConnectionIdGenerator};
use ring::hmac;
use rustls::{
    client::{Resumption, danger::ServerCertVerifier},
    server::{NoServerSessionStorage, ResolvesServerCert, danger::ClientCertVerifier},
    sign::SingleCertAndKey,
    version::TLS13,
};
use synced_protocol::limits::MAX_UDP_PAYLOAD_BYTES;

use super::{
    http_endpoint::{ExceptHttp, H3},
    policy::{CARRIER_POLICY, ConnectionPolicy},
};
use crate::{
    error::TransportError,
    limits,
    tls::{crypto::crypto_provider, identity::ServerIdentity},
};

#[expect(clippy::cast_possible_truncation, reason = "asserted below")]
const UDP_PAYLOAD_BYTES: u16 = MAX_UDP_PAYLOAD_BYTES as u16;
const _: () = assert!(UDP_PAYLOAD_BYTES as usize == MAX_UDP_PAYLOAD_BYTES);

const TIME_THRESHOLD: f32 = 2.0;
const ACK_ELICITING_THRESHOLD: u32 = 10;

/// Returns the configuration of a client's endpoint. A client has one socket per connection, so it
/// uses empty connection IDs. This saves 8 bytes in each packet to the client.
pub(crate) fn client_endpoint_config() -> EndpointConfig {
    let mut config = EndpointConfig::default();
    config.cid_generator(|| Box::new(RandomConnectionIdGenerator::new(0)));
    with_payload_limit(config)
}

/// Returns the configuration of a server's endpoint, and the key of its connection IDs. `purpose`
/// distinguishes the endpoints of one server.
///
/// The keys for connection IDs and stateless resets (RFC 9000 section 10.3) are derived from the
/// private key, so that a restarted server can reset the connections of its previous process.
pub(crate) fn endpoint_config(identity: &ServerIdentity, purpose: &str) -> (EndpointConfig, u64) {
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
    (with_payload_limit(config), key)
}

fn with_payload_limit(mut config: EndpointConfig) -> EndpointConfig {
    if config.max_udp_payload_size(UDP_PAYLOAD_BYTES).is_err() {
        unreachable!("QUIC allows every payload size from 1200 bytes");
    }
    config
}

/// The configurations for the incoming connections of one port.
#[derive(Debug)]
pub(crate) struct PortConfig {
    pub(crate) own: quinn::ServerConfig,
    pub(crate) http: Option<(quinn::ServerConfig, &'static ConnectionPolicy)>,
}

/// Returns the configurations for `protocols`, and for HTTP/3 if it has a policy.
pub(crate) fn port_config(
    policy: &ConnectionPolicy,
    http_policy: Option<&'static ConnectionPolicy>,
    verifier: Arc<dyn ClientCertVerifier>,
    certificate: Arc<dyn ResolvesServerCert>,
    protocols: Vec<Vec<u8>>,
    segmentation_offload: bool,
) -> Result<PortConfig, TransportError> {
    let config = |policy, certificate, protocols| {
        server_config(
            policy,
            verifier.clone(),
            certificate,
            protocols,
            segmentation_offload,
        )
    };
    let Some(http_policy) = http_policy else {
        return Ok(PortConfig {
            own: config(policy, certificate, protocols)?,
            http: None,
        });
    };
    let own = config(policy, Arc::new(ExceptHttp(certificate.clone())), protocols)?;
    let for_http = config(http_policy, certificate, vec![H3.to_vec()])?;
    // A clone accepts the tokens with which the other endpoint has validated an address.
    let mut http = own.clone();
    (http.crypto, http.transport) = (for_http.crypto, for_http.transport);
    http.migration(http_policy.allows_migration);
    Ok(PortConfig {
        own,
        http: Some((http, http_policy)),
    })
}

/// Returns the configuration for incoming connections. Resumption is disabled, because a resumed
/// session does not present its certificate again, and 0-RTT data can be replayed.
fn server_config(
    policy: &ConnectionPolicy,
    verifier: Arc<dyn ClientCertVerifier>,
    certificate: Arc<dyn ResolvesServerCert>,
    protocols: Vec<Vec<u8>>,
    segmentation_offload: bool,
) -> Result<quinn::ServerConfig, TransportError> {
    let mut tls = rustls::ServerConfig::builder_with_provider(crypto_provider())
        .with_protocol_versions(&[&TLS13])
        .map_err(tls_error)?
        .with_client_cert_verifier(verifier)
        .with_cert_resolver(certificate);
    tls.alpn_protocols = protocols;
    tls.max_early_data_size = 0;
    tls.send_tls13_tickets = 0;
    tls.session_storage = Arc::new(NoServerSessionStorage {});
    let tls = QuicServerConfig::try_from(tls).map_err(tls_error)?;
    let mut config = quinn::ServerConfig::with_crypto(Arc::new(tls));
    config
        .transport_config(transport_config(policy, Side::Server, segmentation_offload))
        .migration(policy.allows_migration)
        .max_incoming(limits::HANDSHAKES_MAX)
        .incoming_buffer_size(limits::INCOMING_BUFFER_BYTES)
        .incoming_buffer_size_total(limits::INCOMING_BUFFERS_BYTES);
    Ok(config)
}

/// Returns the configuration for outgoing connections, which present `identity` if there is one.
/// Resumption is disabled, because it would not verify the server's certificate again.
pub(crate) fn client_config(
    policy: &ConnectionPolicy,
    verifier: Arc<dyn ServerCertVerifier>,
    identity: Option<&ServerIdentity>,
    protocols: Vec<Vec<u8>>,
    segmentation_offload: bool,
) -> Result<quinn::ClientConfig, TransportError> {
    let builder = rustls::ClientConfig::builder_with_provider(crypto_provider())
        .with_protocol_versions(&[&TLS13])
        .map_err(tls_error)?
        .dangerous()
        .with_custom_certificate_verifier(verifier);
    let mut tls = match identity.map(ServerIdentity::certified_key) {
        Some(key) => builder.with_client_cert_resolver(Arc::new(SingleCertAndKey::from(key))),
        None => builder.with_no_client_auth(),
    };
    tls.alpn_protocols = protocols;
    tls.resumption = Resumption::disabled();
    let tls = QuicClientConfig::try_from(tls).map_err(tls_error)?;
    let mut config = quinn::ClientConfig::new(Arc::new(tls));
    config.transport_config(transport_config(policy, Side::Client, segmentation_offload));
    Ok(config)
}

/// Returns what replaces the transport settings of a player's connection over a carrier.
pub(crate) fn carrier_transport(side: Side) -> Arc<TransportConfig> {
    transport_config(&CARRIER_POLICY, side, false)
}

pub(crate) fn tls_error(error: impl std::fmt::Display) -> TransportError {
    TransportError::system("the TLS configuration", error)
}

fn transport_config(
    policy: &ConnectionPolicy,
    side: Side,
    segmentation_offload: bool,
) -> Arc<TransportConfig> {
    // Only the connecting side may open streams.
    let incoming_streams = u32::from(side.is_server()) * policy.streams_max;
    let keeps_alive = side.is_client() || policy.server_keeps_alive;
    let mut acks = AckFrequencyConfig::default();
    acks.ack_eliciting_threshold(VarInt::from_u32(ACK_ELICITING_THRESHOLD))
        .reordering_threshold(VarInt::from_u32(0))
        .max_ack_delay(Some(policy.max_ack_delay));
    let mut config = TransportConfig::default();
    config
        // Packets never exceed the size that every path supports, so MTU discovery is disabled.
        .initial_mtu(UDP_PAYLOAD_BYTES)
        .min_mtu(UDP_PAYLOAD_BYTES)
        .mtu_discovery_config(None)
        .initial_rtt(policy.initial_rtt)
        .enable_segmentation_offload(segmentation_offload)
        .max_concurrent_bidi_streams(VarInt::from_u32(incoming_streams))
        .max_concurrent_uni_streams(VarInt::from_u32(policy.uni_streams_max))
        .stream_receive_window(VarInt::from_u32(policy.stream_window_bytes))
        .receive_window(VarInt::from_u32(
            policy.streams_max * policy.stream_window_bytes,
        ))
        .send_window(policy.send_window_bytes)
        .datagram_send_buffer_size(policy.datagram_send_buffer_bytes)
        .datagram_receive_buffer_size(Some(limits::DATAGRAM_RECEIVE_BUFFER_BYTES))
        .congestion_controller_factory(Arc::new(policy.congestion))
        .packet_threshold(policy.packet_threshold)
        .time_threshold(TIME_THRESHOLD)
        .ack_frequency_config(Some(acks))
        .keep_alive_interval(keeps_alive.then_some(policy.keep_alive_interval))
        .max_idle_timeout(IdleTimeout::try_from(policy.idle_timeout).ok());
    Arc::new(config)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_idle_timeouts_can_be_encoded() {
        assert!(IdleTimeout::try_from(limits::IDLE_TIMEOUT).is_ok());
        assert!(IdleTimeout::try_from(limits::PEER_IDLE_TIMEOUT).is_ok());
    }

    #[test]
    fn the_maximum_udp_payload_matches_the_protocol_limit() {
        assert_eq!(
            client_endpoint_config().get_max_udp_payload_size(),
            MAX_UDP_PAYLOAD_BYTES as u64
        );
    }
}
