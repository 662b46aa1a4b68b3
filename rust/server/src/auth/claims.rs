//! Reads a token's header and claims, and checks its times and its audience.
//!
//! The library that verifies the signature cannot read a header with the algorithm `Ed25519`
//! (RFC 9864), and checks the claims only together with the header.

use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use jsonwebtoken::Algorithm;
use serde::{Deserialize, de::DeserializeOwned};
use synced_protocol::message::TokenFault;

/// The tolerated clock skew between the token issuer and this server, in seconds.
const CLOCK_LEEWAY_S: f64 = 10.0;

#[derive(Deserialize)]
pub(super) struct Header {
    alg: String,
    pub(super) kid: Option<String>,
}

impl Header {
    pub(super) fn names(&self, algorithm: Algorithm) -> bool {
        self.alg.parse().ok() == Some(algorithm)
            || algorithm == Algorithm::EdDSA && self.alg == "Ed25519"
    }
}

/// An optional claim may also be null.
#[derive(Deserialize)]
pub(super) struct Claims {
    pub(super) sub: String,
    /// Seconds since the Unix epoch.
    pub(super) exp: f64,
    nbf: Option<f64>,
    aud: Option<Audience>,
    pub(super) name: Option<String>,
    pub(super) roles: Option<Vec<String>>,
    /// The codes or names of the rooms that the player may join, or "default". Any room if absent.
    pub(super) rooms: Option<Vec<String>>,
    pub(super) create_rooms: Option<bool>,
}

#[derive(Deserialize)]
#[serde(untagged)]
enum Audience {
    One(String),
    Several(Vec<String>),
}

impl Claims {
    /// Checks that the token is for this audience, at `now` seconds since the Unix epoch.
    pub(super) fn check(&self, now: f64, audience: Option<&String>) -> Result<(), TokenFault> {
        let is_addressed = match (&self.aud, audience) {
            (None, None) => true,
            (Some(Audience::One(named)), Some(own)) => named == own,
            (Some(Audience::Several(named)), Some(own)) => named.contains(own),
            _ => false,
        };
        if self.exp + CLOCK_LEEWAY_S < now {
            Err(TokenFault::Expired)
        } else if self.nbf.is_some_and(|first| first > now + CLOCK_LEEWAY_S) {
            Err(TokenFault::TooEarly)
        } else if is_addressed {
            Ok(())
        } else {
            Err(TokenFault::OtherSession)
        }
    }
}

/// Decodes the header or the claims.
pub(super) fn decode<T: DeserializeOwned>(part: &str) -> Result<T, String> {
    let json = URL_SAFE_NO_PAD.decode(part);
    serde_json::from_slice(&json.map_err(|error| error.to_string())?)
        .map_err(|error| error.to_string())
}
