//! A client's trust in server certificates.

use std::{assert_matches, net::SocketAddr};

use synced_protocol::link::CloseReason;
use synced_transport::{
    CERTIFICATE_FILE, ClientEndpoint, ClientEndpointConfig, Fingerprint, ServerEndpointConfig,
    ServerIdentity, TransportError, Trust, cluster::CertificateAuthority,
};
use tempfile::TempDir;

use crate::support::{ScriptedEndpoint, client_config, server_config};

fn client(server: SocketAddr, trust: Trust) -> ScriptedEndpoint {
    ScriptedEndpoint::client(ClientEndpointConfig {
        trust,
        ..client_config(server)
    })
}

fn assert_untrusted(client: &ScriptedEndpoint, presented: Fingerprint) {
    let reason = client.closed_reason();
    let CloseReason::Untrusted(text) = reason else {
        panic!("{reason:?}")
    };
    assert!(text.contains(&presented.to_string()), "{text}");
}

#[test]
fn a_pinned_certificate_is_accepted_and_any_other_is_untrusted() {
    let config = server_config();
    let fingerprint = config.identity.fingerprint();
    let (_server, address) = ScriptedEndpoint::server(config);
    client(address, Trust::Fingerprint(fingerprint)).connected();
    assert_untrusted(
        &client(address, Trust::Fingerprint(Fingerprint([7; 32]))),
        fingerprint,
    );
}

#[test]
fn only_the_fingerprint_in_the_address_is_accepted() {
    let config = server_config();
    let fingerprint = config.identity.fingerprint();
    let (_server, address) = ScriptedEndpoint::server(config);
    let at = |pin: Fingerprint| {
        let mut config = client_config(address);
        config.server = format!("synced://{address}#sha256={pin}").parse().unwrap();
        ScriptedEndpoint::client(config)
    };
    at(fingerprint).connected();
    assert_untrusted(&at(Fingerprint([7; 32])), fingerprint);
}

#[test]
fn a_server_on_loopback_is_trusted_unless_roots_are_required() {
    let config = server_config();
    let fingerprint = config.identity.fingerprint();
    let (_server, address) = ScriptedEndpoint::server(config);
    client(address, Trust::default()).connected();
    assert_untrusted(&client(address, Trust::SystemRoots), fingerprint);
}

#[test]
fn a_certificate_of_a_trusted_root_is_accepted_for_its_names_only() {
    let dir = TempDir::new().unwrap();
    let identity = ServerIdentity::load_or_create(dir.path()).unwrap();
    let fingerprint = identity.fingerprint();
    let listen = "[::]:0".parse().unwrap();
    let (_server, address) = ScriptedEndpoint::server(ServerEndpointConfig::new(listen, identity));
    let named = |host: &str| {
        let mut config = client_config(address);
        config.server = format!("{host}:{}", address.port()).parse().unwrap();
        config.trust = Trust::Roots(dir.path().join(CERTIFICATE_FILE));
        ScriptedEndpoint::client(config)
    };
    named("localhost").connected();
    named("127.0.0.1").connected();
    assert_untrusted(&named("127.0.0.2"), fingerprint);
}

#[test]
fn unreadable_roots_are_an_error_before_anything_is_sent() {
    let mut config = client_config("127.0.0.1:1".parse().unwrap());
    config.trust = Trust::Roots("no/such/roots.pem".into());
    let error = ClientEndpoint::new(config).unwrap_err();
    assert_matches!(error, TransportError::File { .. });
    assert!(error.to_string().contains("roots.pem"), "{error}");
}

#[test]
fn after_the_first_use_no_other_server_is_accepted() {
    let [(_first, first), (_other, other)] =
        [server_config(), server_config()].map(ScriptedEndpoint::server);
    let mut config = client_config(first);
    config.trust = Trust::FirstUse {
        allows_public: false,
    };
    let at = |address| {
        ScriptedEndpoint::client(ClientEndpointConfig {
            server: client_config(address).server,
            ..config.clone()
        })
    };
    at(first).connected();
    let reason = at(other).closed_reason();
    assert!(matches!(reason, CloseReason::Untrusted(_)), "{reason:?}");
    at(first).connected();
}

#[test]
fn a_public_certificate_is_only_for_clients_that_pin_nothing() {
    let dir = TempDir::new().unwrap();
    let authority = CertificateAuthority::load_or_create(dir.path()).unwrap();
    let (_server, address) = ScriptedEndpoint::server(ServerEndpointConfig {
        identity: authority.standalone(None).unwrap(),
        public_identity: Some(ServerIdentity::load_or_create(dir.path()).unwrap()),
        ..server_config()
    });
    let service = authority.fingerprint();
    client(address, Trust::Fingerprint(service)).connected();
    client(address, Trust::Roots(dir.path().join(CERTIFICATE_FILE))).connected();
    assert_untrusted(
        &client(address, Trust::Fingerprint(Fingerprint([7; 32]))),
        service,
    );
}
