use std::{
    fs,
    time::{Duration, SystemTime},
};

use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use synced_protocol::id::ServerId;
use tempfile::TempDir;

use super::*;
use crate::{
    Fingerprint, ServerIdentity, Trust,
    tls::trust::{TrustPolicy, verify_chain},
};

const HOUR: Duration = Duration::from_secs(3600);

fn past() -> SystemTime {
    SystemTime::now() - HOUR
}

fn authority(cluster: &str) -> CertificateAuthority {
    CertificateAuthority::new(&cluster.parse().unwrap()).unwrap()
}

fn server(authority: &CertificateAuthority) -> IssuedCertificate {
    authority
        .server(ServerId(3), &["game.example.org".to_owned()])
        .unwrap()
}

/// Verifies a server's certificate as a client that pins `pin`.
fn verify_pinned(pin: Fingerprint, issued: &IssuedCertificate) -> Result<(), String> {
    let identity = ServerIdentity::from_pem(&issued.certificates_pem, &issued.key_pem).unwrap();
    let policy = TrustPolicy::new(&Trust::Fingerprint(pin), None).unwrap();
    verify_chain(&policy, &identity.certified_key().cert, "elsewhere.example")
}

fn certificates(pem: &str) -> impl Iterator<Item = &str> {
    pem.split_inclusive("-----END CERTIFICATE-----\n")
}

fn authority_pem(authority: &CertificateAuthority) -> String {
    let chain = server(authority).certificates_pem;
    certificates(&chain).last().unwrap().to_owned()
}

/// Replaces the authority at the end of the chain.
fn with_authority(
    issued: &IssuedCertificate,
    authority: &CertificateAuthority,
) -> IssuedCertificate {
    let own = certificates(&issued.certificates_pem).next().unwrap();
    IssuedCertificate {
        certificates_pem: own.to_owned() + &authority_pem(authority),
        key_pem: issued.key_pem.clone(),
    }
}

/// A certificate that belongs to no cluster.
fn self_signed() -> IssuedCertificate {
    let key = rcgen::KeyPair::generate().unwrap();
    let params = rcgen::CertificateParams::new(["localhost".to_owned()]).unwrap();
    IssuedCertificate {
        certificates_pem: params.self_signed(&key).unwrap().pem(),
        key_pem: key.serialize_pem(),
    }
}

#[test]
fn pinning_an_authority_trusts_all_its_servers_regardless_of_name() {
    let authority = authority("cups");
    assert_eq!(
        verify_pinned(authority.fingerprint(), &server(&authority)),
        Ok(())
    );
}

#[test]
fn pinning_a_server_certificate_trusts_only_that_server() {
    let authority = authority("cups");
    let (one, other) = (server(&authority), server(&authority));
    let chain = Credentials::issued(&one)
        .unwrap()
        .identity()
        .certified_key();
    let pin = Fingerprint::of(&chain.cert[0]);
    assert_eq!(verify_pinned(pin, &one), Ok(()));
    assert!(
        verify_pinned(pin, &other)
            .unwrap_err()
            .contains(&pin.to_string())
    );
}

#[test]
fn a_foreign_chain_with_the_pinned_authority_appended_is_untrusted() {
    let (mine, other) = (authority("cups"), authority("cups"));
    let foreign = server(&other);
    assert!(verify_pinned(mine.fingerprint(), &foreign).is_err());
    let disguised = with_authority(&foreign, &mine);
    let rejection = verify_pinned(mine.fingerprint(), &disguised).unwrap_err();
    assert!(
        rejection.contains("from the pinned authority"),
        "{rejection}"
    );
}

#[test]
fn an_expired_certificate_of_a_pinned_authority_is_untrusted() {
    let authority = authority("cups");
    let expired = authority
        .issue(Subject::Server(ServerId(1)), &[], past())
        .unwrap();
    let rejection = verify_pinned(authority.fingerprint(), &expired).unwrap_err();
    assert!(rejection.contains("expired"), "{rejection}");
}

#[test]
fn players_reject_an_operators_certificate() {
    let authority = authority("cups");
    assert!(verify_pinned(authority.fingerprint(), &authority.operator().unwrap()).is_err());
}

#[test]
fn authority_and_credentials_can_be_saved_and_loaded() {
    let dir = TempDir::new().unwrap();
    let made = CertificateAuthority::create(dir.path(), &"cups".parse().unwrap()).unwrap();
    let authority = CertificateAuthority::load(dir.path()).unwrap();
    assert_eq!(authority.fingerprint(), made.fingerprint());
    assert_eq!(authority.cluster().as_str(), "cups");
    let folder = dir.path().join("server-3");
    server(&authority).write(&folder, SERVER_FILES).unwrap();
    authority
        .operator()
        .unwrap()
        .write(dir.path(), OPERATOR_FILES)
        .unwrap();
    let credentials = Credentials::load(&folder, SERVER_FILES).unwrap();
    assert_eq!(credentials.subject(), Subject::Server(ServerId(3)));
    assert_eq!(credentials.cluster(), made.cluster());
    assert_eq!(credentials.authority_fingerprint(), made.fingerprint());
    let operator = Credentials::load(dir.path(), OPERATOR_FILES).unwrap();
    assert_eq!(operator.subject(), Subject::Operator);
}

#[test]
fn with_the_authority_as_root_a_certificate_is_valid_for_its_hosts_only() {
    let dir = TempDir::new().unwrap();
    let authority = CertificateAuthority::create(dir.path(), &"cups".parse().unwrap()).unwrap();
    let roots = Trust::Roots(dir.path().join(AUTHORITY_FILE));
    let policy = TrustPolicy::new(&roots, None).unwrap();
    let shown = server(&authority);
    let identity = ServerIdentity::from_pem(&shown.certificates_pem, &shown.key_pem).unwrap();
    let chain = &identity.certified_key().cert;
    assert_eq!(verify_chain(&policy, chain, "game.example.org"), Ok(()));
    assert!(verify_chain(&policy, chain, "other.example.org").is_err());
}

#[test]
fn existing_files_are_not_overwritten() {
    let dir = TempDir::new().unwrap();
    let authority = CertificateAuthority::create(dir.path(), &"cups".parse().unwrap()).unwrap();
    let again = CertificateAuthority::create(dir.path(), authority.cluster()).unwrap_err();
    assert!(again.to_string().contains(AUTHORITY_FILE), "{again}");
    server(&authority).write(dir.path(), SERVER_FILES).unwrap();
    let again = server(&authority)
        .write(dir.path(), SERVER_FILES)
        .unwrap_err();
    assert!(
        again.to_string().contains(SERVER_FILES.certificate),
        "{again}"
    );
}

#[cfg(unix)]
#[test]
fn the_keys_can_be_read_by_their_owner_only() {
    use std::os::unix::fs::PermissionsExt;
    let dir = TempDir::new().unwrap();
    let authority = CertificateAuthority::create(dir.path(), &"cups".parse().unwrap()).unwrap();
    server(&authority).write(dir.path(), SERVER_FILES).unwrap();
    for file in [AUTHORITY_KEY_FILE, SERVER_FILES.key] {
        let mode = fs::metadata(dir.path().join(file))
            .unwrap()
            .permissions()
            .mode();
        assert_eq!(mode & 0o777, 0o600, "{file}");
    }
}

#[test]
fn authority_load_errors_name_the_file() {
    for (file, content) in [
        (AUTHORITY_FILE, "nonsense"),
        (AUTHORITY_FILE, &self_signed().certificates_pem),
        (AUTHORITY_FILE, &authority_pem(&authority("cups"))),
        (AUTHORITY_KEY_FILE, "nonsense"),
    ] {
        let dir = TempDir::new().unwrap();
        CertificateAuthority::create(dir.path(), &"cups".parse().unwrap()).unwrap();
        fs::write(dir.path().join(file), content).unwrap();
        let error = CertificateAuthority::load(dir.path())
            .unwrap_err()
            .to_string();
        assert!(error.contains(file), "{error}");
    }
}

#[test]
fn credential_load_errors_name_the_file() {
    let authority = authority("cups");
    let (alone, mut unnamed) = (self_signed(), self_signed());
    unnamed.certificates_pem += &authority_pem(&authority);
    let expired = authority.issue(Subject::Operator, &[], past()).unwrap();
    let foreign = with_authority(&server(&authority), &self::authority("cups"));
    for (issued, expected) in [
        (alone, "two certificates"),
        (unnamed, "neither a server nor an operator"),
        (expired, "expired"),
        (foreign, "cannot be used"),
    ] {
        let dir = TempDir::new().unwrap();
        issued.write(dir.path(), SERVER_FILES).unwrap();
        let error = Credentials::load(dir.path(), SERVER_FILES)
            .unwrap_err()
            .to_string();
        assert!(error.contains(SERVER_FILES.certificate), "{error}");
        assert!(
            error.to_lowercase().contains(&expected.to_lowercase()),
            "{error}"
        );
    }
}

#[test]
fn a_certificate_for_an_invalid_host_is_an_error() {
    let hosts = ["a b\u{e4}".to_owned()];
    assert!(authority("cups").server(ServerId(1), &hosts).is_err());
}

fn verify_server(
    wanted: Option<ServerId>,
    mine: &CertificateAuthority,
    shown: &IssuedCertificate,
) -> Result<(), String> {
    use rustls::client::danger::ServerCertVerifier;
    let me = Credentials::issued(&mine.operator().unwrap()).unwrap();
    let verifier = cluster_verifier(&me, wanted);
    let chain: Vec<CertificateDer<'static>> =
        ServerIdentity::from_pem(&shown.certificates_pem, &shown.key_pem)
            .unwrap()
            .certified_key()
            .cert
            .clone();
    let name = ServerName::try_from("any").unwrap();
    verifier
        .verify_server_cert(&chain[0], &chain[1..], &name, &[], UnixTime::now())
        .map(drop)
        .map_err(|_| verifier.rejection().unwrap().to_owned())
}

#[test]
fn a_servers_certificate_is_valid_for_its_own_id_only() {
    let authority = authority("cups");
    let shown = server(&authority);
    assert_eq!(verify_server(Some(ServerId(3)), &authority, &shown), Ok(()));
    assert_eq!(verify_server(None, &authority, &shown), Ok(()));
    let another = verify_server(Some(ServerId(2)), &authority, &shown).unwrap_err();
    assert!(
        another.contains("belongs to server 3, not server 2"),
        "{another}"
    );
    assert!(verify_server(None, &authority, &authority.operator().unwrap()).is_err());
}

#[test]
fn certificates_of_other_clusters_are_rejected() {
    let (mine, namesake) = (authority("cups"), authority("cups"));
    assert!(verify_server(None, &mine, &server(&namesake)).is_err());
    assert!(verify_server(None, &mine, &with_authority(&server(&namesake), &mine)).is_err());
    let expired = mine
        .issue(Subject::Server(ServerId(1)), &[], past())
        .unwrap();
    assert!(
        verify_server(None, &mine, &expired)
            .unwrap_err()
            .contains("expired")
    );
    assert_eq!(
        verify_server(
            None,
            &mine,
            &mine
                .issue(Subject::Server(ServerId(1)), &[], SystemTime::now() + HOUR)
                .unwrap()
        ),
        Ok(())
    );
}

#[test]
fn a_first_contact_covers_its_cluster_but_no_server_that_only_shows_the_authority() {
    let (ours, theirs) = (authority("ours"), authority("ours"));
    let contact = crate::FirstContact::default();
    let meet = |issued: IssuedCertificate| {
        let identity = ServerIdentity::from_pem(&issued.certificates_pem, &issued.key_pem).unwrap();
        contact.meet(&identity.certified_key().cert)
    };
    assert!(meet(server(&ours)));
    assert!(!meet(server(&theirs)));
    assert!(!meet(with_authority(&server(&theirs), &ours)));
    assert!(meet(server(&ours)));
}

#[test]
fn an_impostor_that_shows_the_hosts_authority_gets_another_verification_code() {
    let (ours, theirs) = (authority("ours"), authority("ours"));
    let [real, impostor] = [server(&ours), with_authority(&server(&theirs), &ours)].map(|issued| {
        let identity = ServerIdentity::from_pem(&issued.certificates_pem, &issued.key_pem).unwrap();
        let contact = crate::FirstContact::default();
        assert!(contact.meet(&identity.certified_key().cert));
        contact.verification_code().unwrap().to_owned()
    });
    assert_ne!(real, impostor);
}

#[test]
fn a_standalone_server_keeps_its_fingerprint_and_secrets_and_never_expires() {
    let dir = TempDir::new().unwrap();
    let [first, second] = [None, Some("play.example.org")].map(|host| {
        let authority = CertificateAuthority::load_or_create(dir.path()).unwrap();
        authority.standalone(host).unwrap()
    });
    assert_eq!(first.fingerprint(), second.fingerprint());
    assert_eq!(
        first.key_derivation().derive("reset"),
        second.key_derivation().derive("reset")
    );
    let year_9000 = SystemTime::UNIX_EPOCH + Duration::from_secs(221_845_392_000);
    for certificate in &first.certified_key().cert {
        assert!(crate::tls::chain::expiry(certificate).unwrap() > year_9000);
    }
}
