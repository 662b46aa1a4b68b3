//! Parses the public keys that verify tokens. Each key has a fixed algorithm, regardless of a
//! token's header.

use jsonwebtoken::{
    Algorithm, DecodingKey,
    jwk::{AlgorithmParameters, EllipticCurve, Jwk, JwkSet, PublicKeyUse},
};

/// The maximum number of keys. A token without a key id is checked against each key.
const KEYS_MAX: usize = 32;
const BEGIN: &str = "-----BEGIN ";

/// A public key and its optional key id (`kid`).
#[derive(Debug, Clone)]
pub(crate) struct PublicKey {
    pub(crate) id: Option<String>,
    pub(crate) algorithm: Algorithm,
    pub(crate) key: DecodingKey,
}

/// Parses PEM keys or a JSON Web Key Set (RFC 7517). Keys in a set that cannot verify signatures
/// are skipped.
///
/// # Errors
/// Fails if the text is malformed, contains a private key, or has no keys or too many.
pub(crate) fn parse(text: &str) -> Result<Vec<PublicKey>, String> {
    let keys: Vec<_> = if text.trim_start().starts_with('{') {
        let set: JwkSet = serde_json::from_str(text)
            .map_err(|error| format!("invalid JSON Web Key Set: {error}"))?;
        set.keys.iter().filter_map(of_jwk).collect()
    } else {
        let blocks = text.split(BEGIN).skip(1);
        blocks
            .map(|block| of_pem(&[BEGIN, block].concat()))
            .collect::<Result<_, _>>()?
    };
    match keys.len() {
        0 => {
            Err("no public signing key found; expected a PEM key or a JSON Web Key Set".to_owned())
        }
        1..=KEYS_MAX => Ok(keys),
        count => Err(format!("found {count} keys, but the limit is {KEYS_MAX}")),
    }
}

fn of_pem(block: &str) -> Result<PublicKey, String> {
    let label = block.lines().next().unwrap_or_default();
    if label.contains("PRIVATE") {
        return Err(
            "found a private key; keep it with the signer, and use the matching public \
            key here"
                .to_owned(),
        );
    }
    let block = block.as_bytes();
    let key = DecodingKey::from_ed_pem(block)
        .or_else(|_| DecodingKey::from_ec_pem(block))
        .or_else(|_| DecodingKey::from_rsa_pem(block));
    let key = key.ok().filter(|_| label.contains("PUBLIC KEY"));
    let algorithm = key.as_ref().and_then(algorithm_of);
    match (key, algorithm) {
        (Some(key), Some(algorithm)) => Ok(PublicKey {
            id: None,
            algorithm,
            key,
        }),
        _ => Err("unsupported key type; expected Ed25519, P-256, P-384 or RSA".to_owned()),
    }
}

fn algorithm_of(key: &DecodingKey) -> Option<Algorithm> {
    /// The size of an uncompressed point in bytes.
    const P256_BYTES: usize = 65;
    const P384_BYTES: usize = 97;
    match key.family() {
        jsonwebtoken::AlgorithmFamily::Ed => Some(Algorithm::EdDSA),
        jsonwebtoken::AlgorithmFamily::Rsa => Some(Algorithm::RS256),
        jsonwebtoken::AlgorithmFamily::Ec => match key.try_get_as_bytes().ok()?.len() {
            P256_BYTES => Some(Algorithm::ES256),
            P384_BYTES => Some(Algorithm::ES384),
            _ => None,
        },
        jsonwebtoken::AlgorithmFamily::Hmac => None,
    }
}

/// Returns `None` for encryption keys, symmetric keys and unsupported key types.
fn of_jwk(jwk: &Jwk) -> Option<PublicKey> {
    if jwk.common.public_key_use == Some(PublicKeyUse::Encryption) {
        return None;
    }
    let usual = match &jwk.algorithm {
        AlgorithmParameters::RSA(_) => Algorithm::RS256,
        AlgorithmParameters::OctetKeyPair(key) if key.curve == EllipticCurve::Ed25519 => {
            Algorithm::EdDSA
        }
        AlgorithmParameters::EllipticCurve(key) => match key.curve {
            EllipticCurve::P256 => Algorithm::ES256,
            EllipticCurve::P384 => Algorithm::ES384,
            _ => return None,
        },
        _ => return None,
    };
    let named = jwk.common.key_algorithm.map(Algorithm::try_from);
    // The library does not know the name `Ed25519`, and such a key has only one use.
    let named = named
        .filter(|_| usual != Algorithm::EdDSA)
        .transpose()
        .ok()?;
    let algorithm = named.unwrap_or(usual);
    let is_rsa = matches!(jwk.algorithm, AlgorithmParameters::RSA(_));
    let fits = algorithm == usual || (is_rsa && algorithm.family() == usual.family());
    Some(PublicKey {
        id: jwk.common.key_id.clone(),
        algorithm,
        key: DecodingKey::from_jwk(jwk).ok().filter(|_| fits)?,
    })
}
