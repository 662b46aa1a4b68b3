//! Tests with tokens from other issuers, and with invalid tokens.

use std::{assert_matches, fs, time::Duration};

use jsonwebtoken::{Algorithm, EncodingKey, Header, encode, get_current_timestamp};
use rcgen::{KeyPair, PKCS_ED25519};
use serde_json::{Value, json};
use synced_protocol::{message::TokenFault, time::Micros};
use synced_server_core::{Grant, TokenVerdict, TokenVerifier as _};
use tempfile::{NamedTempFile, TempPath};

use super::{keys, ring_provider, verifier::JwtVerifier};
use crate::config::settings::TokenRules;

/// A key set and a token for each algorithm, made with Python's `cryptography`; the tokens expire
/// in 2100.
const OTHERS: &str = include_str!("signed_by_others.json");

/// A key pair whose public half is in a file.
struct Issuer {
    keys: KeyPair,
    file: TempPath,
}

impl Issuer {
    fn new() -> Self {
        ring_provider::install();
        let file = NamedTempFile::new().unwrap().into_temp_path();
        let keys = KeyPair::generate_for(&PKCS_ED25519).unwrap();
        fs::write(&file, keys.public_key_pem()).unwrap();
        Self { keys, file }
    }

    fn verifier(&self, audience: Option<&str>) -> JwtVerifier {
        let rules = TokenRules {
            keys: self.file.to_str().unwrap().parse().unwrap(),
            audience: audience.map(str::to_owned),
            resume_max: Micros::from_secs(100),
        };
        JwtVerifier::new(rules, b"secret").unwrap()
    }

    /// Returns a token with the extra claims `more` that expires after `seconds`.
    fn token(&self, seconds: i64, more: Value) -> String {
        let exp = get_current_timestamp().strict_add_signed(seconds);
        let mut claims = json!({"sub": "anna", "exp": exp});
        claims
            .as_object_mut()
            .unwrap()
            .extend(more.as_object().unwrap().clone());
        let key = EncodingKey::from_ed_pem(self.keys.serialize_pem().as_bytes()).unwrap();
        encode(&Header::new(Algorithm::EdDSA), &claims, &key).unwrap()
    }
}

fn grant(verdict: TokenVerdict) -> Grant {
    match verdict {
        TokenVerdict::Valid(grant) => *grant,
        other => panic!("{other:?}"),
    }
}

fn fault(verdict: TokenVerdict) -> TokenFault {
    match verdict {
        TokenVerdict::Refused { fault, .. } => fault,
        other => panic!("{other:?}"),
    }
}

#[test]
fn tokens_of_each_algorithm_verify_only_with_their_own_key() {
    let issuer = Issuer::new();
    fs::write(&issuer.file, OTHERS).unwrap();
    let mut verifier = issuer.verifier(None);
    let others: Value = serde_json::from_str(OTHERS).unwrap();
    let tokens = others["tokens"].as_object().unwrap();
    assert_eq!(tokens.len(), 5);
    for (algorithm, token) in tokens {
        let token = token.as_str().unwrap();
        let granted = grant(verifier.verify(token));
        assert_eq!(
            (granted.subject.as_str(), granted.roles[0].as_str()),
            ("anna", "admin")
        );
        let (message, _) = token.rsplit_once('.').unwrap();
        for (other, signed) in tokens.iter().filter(|(other, _)| *other != algorithm) {
            let signature = signed.as_str().unwrap().rsplit_once('.').unwrap().1;
            let forged = format!("{message}.{signature}");
            assert_eq!(
                fault(verifier.verify(&forged)),
                TokenFault::Invalid,
                "{other}"
            );
        }
    }
}

#[test]
fn symmetric_and_encryption_keys_are_skipped() {
    let ids = keys::parse(OTHERS)
        .unwrap()
        .into_iter()
        .filter_map(|key| key.id);
    assert_eq!(
        ids.collect::<Vec<_>>(),
        ["RS256", "PS256", "ES256", "ES384", "EdDSA"]
    );
}

#[test]
fn a_token_cannot_choose_its_algorithm() {
    let issuer = Issuer::new();
    let mut verifier = issuer.verifier(None);
    let token = issuer.token(60, json!({}));
    let claims = token.split('.').nth(1).unwrap();
    // {"alg":"none"}, and {"alg":"HS256"} as if the public key were a shared secret.
    for header in ["eyJhbGciOiJub25lIn0", "eyJhbGciOiJIUzI1NiJ9"] {
        let forged = format!("{header}.{claims}.AAAA");
        assert_eq!(fault(verifier.verify(&forged)), TokenFault::Invalid);
    }
}

#[test]
fn each_invalid_token_reports_its_fault() {
    let issuer = Issuer::new();
    let mut verifier = issuer.verifier(None);
    let valid = issuer.token(60, json!({"name": "Anna", "roles": ["admin", "referee"]}));
    let granted = grant(verifier.verify(&valid));
    assert_eq!(granted.name.as_deref(), Some("Anna"));
    assert_eq!(granted.roles.len(), 2);
    let later = get_current_timestamp() + 1_000;
    let long = "r".repeat(32);
    for (token, expected) in [
        (issuer.token(-60, json!({})), TokenFault::Expired),
        (
            issuer.token(60, json!({"nbf": later})),
            TokenFault::TooEarly,
        ),
        (
            issuer.token(60, json!({"aud": "lobby 1"})),
            TokenFault::OtherSession,
        ),
        (issuer.token(60, json!({"sub": ""})), TokenFault::Invalid),
        (issuer.token(60, json!({"sub": null})), TokenFault::Invalid),
        (issuer.token(60, json!({"exp": null})), TokenFault::Invalid),
        (
            issuer.token(60, json!({"roles": [long]})),
            TokenFault::Invalid,
        ),
        (
            issuer.token(60, json!({"roles": vec!["r"; 17]})),
            TokenFault::Invalid,
        ),
        ("nonsense".to_owned(), TokenFault::Invalid),
    ] {
        assert_eq!(fault(verifier.verify(&token)), expected, "{token}");
    }
}

#[test]
fn a_configured_audience_is_required() {
    let issuer = Issuer::new();
    let mut verifier = issuer.verifier(Some("lobby 1"));
    for audience in [json!("lobby 1"), json!(["other", "lobby 1"])] {
        grant(verifier.verify(&issuer.token(60, json!({"aud": audience}))));
    }
    for claims in [json!({}), json!({"aud": "lobby 2"})] {
        let token = issuer.token(60, claims);
        assert_eq!(fault(verifier.verify(&token)), TokenFault::OtherSession);
    }
}

#[test]
fn the_account_hash_depends_on_the_subject() {
    let issuer = Issuer::new();
    let mut verifier = issuer.verifier(None);
    let mut account = |sub: &str| {
        let granted = grant(verifier.verify(&issuer.token(60, json!({"sub": sub}))));
        granted.admission.unwrap().account
    };
    assert_eq!(account("anna"), account("anna"));
    assert_ne!(account("anna"), account("ben"));
}

#[test]
fn replaced_keys_are_reloaded_in_the_background() {
    let issuer = Issuer::new();
    let mut verifier = issuer.verifier(None);
    let next = Issuer::new();
    let token = next.token(60, json!({}));
    assert_eq!(fault(verifier.verify(&token)), TokenFault::Invalid);
    fs::copy(&next.file, &issuer.file).unwrap();
    // Invalid tokens do not trigger another reload immediately.
    assert_eq!(fault(verifier.verify(&token)), TokenFault::Invalid);
    verifier.let_pass(Duration::from_secs(20));
    assert_matches!(verifier.verify(&token), TokenVerdict::Undecided);
    let granted = (0..1_000).find_map(|_| {
        std::thread::sleep(Duration::from_millis(10));
        match verifier.verify(&token) {
            TokenVerdict::Undecided => None,
            verdict => Some(grant(verdict)),
        }
    });
    assert_eq!(granted.unwrap().subject, "anna");
}

#[test]
fn a_revoked_key_admits_nobody_after_ten_quiet_minutes() {
    let (issuer, next) = (Issuer::new(), Issuer::new());
    let mut verifier = issuer.verifier(None);
    let old = issuer.token(6_000, json!({}));
    fs::copy(&next.file, &issuer.file).unwrap();
    verifier.let_pass(Duration::from_secs(601));
    let mut verdicts = std::iter::repeat_with(|| verifier.verify(&old));
    let first = verdicts.find(|verdict| !matches!(verdict, TokenVerdict::Undecided));
    assert_eq!(fault(first.unwrap()), TokenFault::Invalid);
}

#[test]
fn the_algorithm_may_be_named_ed25519_and_optional_claims_may_be_null() {
    use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};

    let issuer = Issuer::new();
    let claims = json!({"sub": "anna", "exp": get_current_timestamp() + 60, "roles": null});
    let key = EncodingKey::from_ed_der(issuer.keys.serialized_der());
    let token = |algorithm: &str| {
        let parts = [json!({"alg": algorithm}), claims.clone()];
        let signed = parts
            .map(|part| URL_SAFE_NO_PAD.encode(part.to_string()))
            .join(".");
        let signature = jsonwebtoken::crypto::sign(signed.as_bytes(), &key, Algorithm::EdDSA);
        format!("{signed}.{}", signature.unwrap())
    };
    let mut verifier = issuer.verifier(None);
    assert_eq!(grant(verifier.verify(&token("Ed25519"))).roles, []);
    assert_eq!(fault(verifier.verify(&token("none"))), TokenFault::Invalid);

    let x = URL_SAFE_NO_PAD.encode(rcgen::PublicKeyData::der_bytes(&issuer.keys));
    let set = json!({"keys": [{"kty": "OKP", "crv": "Ed25519", "alg": "Ed25519", "x": x}]});
    assert_eq!(keys::parse(&set.to_string()).unwrap().len(), 1);
}

#[test]
fn a_failed_reload_is_repeated_so_that_a_revoked_key_ends() {
    let (issuer, next) = (Issuer::new(), Issuer::new());
    let mut verifier = issuer.verifier(None);
    let [old, new] = [&issuer, &next].map(|issuer| issuer.token(600, json!({})));
    fs::write(&issuer.file, "").unwrap();
    verifier.let_pass(Duration::from_secs(20));
    while matches!(verifier.verify(&new), TokenVerdict::Undecided) {
        std::thread::yield_now();
    }
    fs::copy(&next.file, &issuer.file).unwrap();
    verifier.let_pass(Duration::from_secs(20));
    assert!((0..6_000).any(|_| {
        std::thread::sleep(Duration::from_millis(10));
        !matches!(verifier.verify(&old), TokenVerdict::Valid(_))
    }));
}

#[test]
fn unusable_key_files_are_rejected_with_advice() {
    let issuer = Issuer::new();
    let private = keys::parse(&issuer.keys.serialize_pem()).unwrap_err();
    assert!(private.contains("private key"), "{private}");
    for text in ["", "nonsense", "{\"keys\": []}", "{}"] {
        assert!(
            keys::parse(text).unwrap_err().contains("JSON Web Key Set"),
            "{text}"
        );
    }
    let two = issuer.keys.public_key_pem() + &issuer.keys.public_key_pem();
    assert_eq!(keys::parse(&two).unwrap().len(), 2);
}
