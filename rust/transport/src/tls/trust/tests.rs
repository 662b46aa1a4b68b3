use std::fs;

use rustls::{
    ClientConfig, ClientConnection, ServerConfig, ServerConnection,
    sign::{CertifiedKey, SingleCertAndKey},
};
use tempfile::TempDir;

use super::*;
use crate::ServerIdentity;

fn accepts(policy: &TrustPolicy, ip: &str) -> AcceptedCertificates {
    Arc::into_inner(policy.verifier(ip.parse().unwrap()).unwrap())
        .unwrap()
        .into_policy()
}

fn verify(policy: &TrustPolicy, identity: &ServerIdentity) -> Result<(), String> {
    verify_chain(policy, &identity.certified_key().cert, "localhost")
}

#[test]
fn by_default_any_certificate_is_accepted_on_loopback_only() {
    let policy = TrustPolicy::new(&Trust::default(), None).unwrap();
    for local in ["127.0.0.1", "127.9.9.9", "::1", "::ffff:127.0.0.1"] {
        assert!(
            matches!(accepts(&policy, local), AcceptedCertificates::Any),
            "{local}"
        );
    }
    for remote in ["192.0.2.1", "0.0.0.0", "2001:db8::1", "::ffff:192.0.2.1"] {
        assert!(
            !matches!(accepts(&policy, remote), AcceptedCertificates::Any),
            "{remote}"
        );
    }
}

#[test]
fn an_unknown_certificate_needs_a_local_name_and_a_local_address() {
    let is_accepted = |url: &str, ip: &str, allows_public| {
        let address: ServerAddress = url.parse().unwrap();
        let trust = Trust::for_address(&address, allows_public);
        let policy = TrustPolicy::new(&trust, address.fingerprint()).unwrap();
        let accepted = accepts(policy.for_host(address.hosts()[0].host()), ip);
        matches!(accepted, AcceptedCertificates::Any)
    };
    for (url, ip, is_local) in [
        ("192.168.1.2", "192.168.1.2", true),
        ("169.254.1.2", "169.254.1.2", true),
        ("[fd00::1]", "fd00::1", true),
        ("[::ffff:10.0.0.1]", "::ffff:10.0.0.1", true),
        ("Ada.LOCAL", "172.16.0.1", true),
        ("ada", "127.0.1.1", true),
        ("172.32.0.1", "172.32.0.1", false),
        ("[2001:db8::1]", "2001:db8::1", false),
        ("ada.local", "192.0.2.1", false),
        ("game.example", "192.168.1.2", false),
        ("game.example", "127.0.0.1", false),
        ("game.example,10.0.0.1", "10.0.0.1", false),
    ] {
        assert_eq!(is_accepted(url, ip, false), is_local, "{url} at {ip}");
        assert!(is_accepted(url, ip, true), "{url} at {ip}");
        let pinned = format!("{url}#sha256={}", Fingerprint([7; 32]));
        assert!(!is_accepted(&pinned, ip, true), "{url} at {ip}");
    }
}

#[test]
fn a_fingerprint_in_the_address_takes_precedence() {
    let (identity, other) = (
        ServerIdentity::self_signed().unwrap(),
        ServerIdentity::self_signed().unwrap(),
    );
    let policy = TrustPolicy::new(&Trust::LoopbackOrSystem, Some(identity.fingerprint())).unwrap();
    assert_eq!(verify(&policy, &identity), Ok(()));
    assert!(verify(&policy, &other).is_err());
}

#[test]
fn a_mismatch_with_the_pinned_certificate_shows_both_fingerprints() {
    let (expected, presented) = (
        ServerIdentity::self_signed().unwrap(),
        ServerIdentity::self_signed().unwrap(),
    );
    let policy = TrustPolicy::new(&Trust::Fingerprint(expected.fingerprint()), None).unwrap();
    let text = verify(&policy, &presented).unwrap_err();
    for fingerprint in [expected.fingerprint(), presented.fingerprint()] {
        assert!(text.contains(&fingerprint.to_string()), "{text}");
    }
}

#[test]
fn an_untrusted_certificate_error_explains_how_to_pin_it() {
    let identity = ServerIdentity::self_signed().unwrap();
    let policy = TrustPolicy::new(&Trust::SystemRoots, None).unwrap();
    let text = verify(&policy, &identity).unwrap_err();
    assert!(
        text.contains(&format!("#sha256={}", identity.fingerprint())),
        "{text}"
    );
}

#[test]
fn only_certificates_of_the_given_roots_are_accepted() {
    let dir = TempDir::new().unwrap();
    let rooted = ServerIdentity::load_or_create(dir.path()).unwrap();
    let roots = dir.path().join(identity::CERTIFICATE_FILE);
    let policy = TrustPolicy::new(&Trust::Roots(roots), None).unwrap();
    assert_eq!(verify(&policy, &rooted), Ok(()));
    assert!(verify(&policy, &ServerIdentity::self_signed().unwrap()).is_err());
}

/// Each of Android's files holds one PEM certificate and a text dump of its fields.
#[test]
fn roots_are_read_from_the_first_existing_android_folder() {
    let dir = TempDir::new().unwrap();
    let root = ServerIdentity::load_or_create(dir.path()).unwrap();
    let pem = fs::read_to_string(dir.path().join(identity::CERTIFICATE_FILE)).unwrap();
    let folder = dir.path().join("cacerts");
    fs::create_dir(&folder).unwrap();
    fs::write(folder.join("12d55845.0"), pem + "Certificate:\n    Data:\n").unwrap();
    let found = read_first_folder(&["/nowhere", folder.to_str().unwrap(), "/also/nowhere"]);
    assert_eq!(found.certs, root.certified_key().cert);
    assert!(found.errors.is_empty(), "{:?}", found.errors);
    assert!(read_first_folder(&["/nowhere"]).certs.is_empty());
}

#[test]
fn a_root_file_that_cannot_be_used_is_an_error_that_names_it() {
    let dir = TempDir::new().unwrap();
    let path = dir.path().join("roots.pem");
    let wrong = |path: &PathBuf| {
        TrustPolicy::new(&Trust::Roots(path.clone()), None)
            .unwrap_err()
            .to_string()
    };
    assert!(wrong(&path).contains("roots.pem"));
    fs::write(&path, "").unwrap();
    assert!(wrong(&path).contains("contains no certificate"));
}

#[test]
fn a_certificate_without_its_key_is_refused_even_where_any_certificate_is_accepted() {
    let [host, impostor] = [(); 2].map(|()| ServerIdentity::self_signed().unwrap().certified_key());
    let policy = TrustPolicy::new(&Trust::default(), None).unwrap();
    for (key, is_accepted) in [(&host.key, true), (&impostor.key, false)] {
        let shown = SingleCertAndKey::from(CertifiedKey::new(host.cert.clone(), Arc::clone(key)));
        let server = ServerConfig::builder_with_provider(crate::crypto_provider())
            .with_safe_default_protocol_versions()
            .unwrap()
            .with_no_client_auth()
            .with_cert_resolver(Arc::new(shown));
        let client = ClientConfig::builder_with_provider(crate::crypto_provider())
            .with_safe_default_protocol_versions()
            .unwrap()
            .dangerous()
            .with_custom_certificate_verifier(policy.verifier([127, 0, 0, 1].into()).unwrap())
            .with_no_client_auth();
        let mut server = ServerConnection::new(server.into()).unwrap();
        let mut client =
            ClientConnection::new(client.into(), "localhost".try_into().unwrap()).unwrap();
        let (mut hello, mut answer) = (Vec::new(), Vec::new());
        client.write_tls(&mut hello).unwrap();
        server.read_tls(&mut &hello[..]).unwrap();
        server.process_new_packets().unwrap();
        server.write_tls(&mut answer).unwrap();
        client.read_tls(&mut &answer[..]).unwrap();
        assert_eq!(client.process_new_packets().is_ok(), is_accepted);
    }
}
