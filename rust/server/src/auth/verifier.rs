//! Verifies players' tokens and extracts their claims.

use jsonwebtoken::{
    Validation, decode, decode_header,
    errors::{Error, ErrorKind},
};
use ring::hmac;
use serde::Deserialize;
use synced_protocol::{
    limits::{MAX_NAME_BYTES, MAX_ROLE_BYTES, MAX_ROLES},
    message::{AccountHash, Admission, TokenFault},
    short_text::Role,
    time::Micros,
};
use synced_server_core::{Grant, TokenVerdict, TokenVerifier};

use super::{key_source::KeySource, keys::PublicKey, ring_provider};
use crate::{config::settings::TokenRules, exit::Failure};

/// The tolerated clock skew between the token issuer and this server.
const CLOCK_LEEWAY_S: u64 = 10;

#[derive(Debug)]
pub(crate) struct JwtVerifier {
    keys: KeySource,
    audience: Option<String>,
    resume_max: Micros,
    /// Keys the account hash, so that players cannot test it against known account names.
    account_key: hmac::Key,
}

#[derive(Deserialize)]
struct Claims {
    sub: String,
    /// Seconds since the Unix epoch.
    exp: f64,
    name: Option<String>,
    #[serde(default)]
    roles: Vec<String>,
    /// The codes or names of the rooms that the player may join, or "default". Any room if absent.
    rooms: Option<Vec<String>>,
    create_rooms: Option<bool>,
}

/// Why a token is refused.
struct TokenError {
    fault: TokenFault,
    detail: String,
    /// Whether the token might be valid with newer keys.
    may_need_new_keys: bool,
}

impl JwtVerifier {
    /// `secret` must be the same on all servers of a session.
    ///
    /// # Errors
    /// Fails if the key file contains no usable key.
    pub(crate) fn new(rules: TokenRules, secret: &[u8]) -> Result<Self, Failure> {
        ring_provider::install();
        Ok(Self {
            keys: KeySource::open(rules.keys)?,
            audience: rules.audience,
            resume_max: rules.resume_max,
            account_key: hmac::Key::new(hmac::HMAC_SHA256, secret),
        })
    }

    fn check(&self, token: &str) -> Result<Grant, TokenError> {
        let header = decode_header(token)?;
        let is_named = |key: &&PublicKey| match (&key.id, &header.kid) {
            (Some(id), Some(named)) => id == named,
            _ => true,
        };
        let mut error = TokenError {
            fault: TokenFault::UnknownKey,
            detail: format!(
                "the key id is {:?}",
                header.kid.as_deref().unwrap_or_default()
            ),
            may_need_new_keys: true,
        };
        for key in self.keys.keys().iter().filter(is_named) {
            match decode::<Claims>(token, &key.key, &self.validation(key)) {
                Ok(token) => return self.grant(token.claims),
                Err(wrong) => {
                    error = wrong.into();
                    error.may_need_new_keys &= key.id.is_none();
                }
            }
            // The signature is valid but a claim is not, so other keys cannot help.
            if error.fault != TokenFault::Invalid {
                break;
            }
        }
        Err(error)
    }

    fn validation(&self, key: &PublicKey) -> Validation {
        let mut validation = Validation::new(key.algorithm);
        validation.leeway = CLOCK_LEEWAY_S;
        validation.validate_nbf = true;
        if let Some(audience) = &self.audience {
            validation.set_audience(&[audience]);
            validation.set_required_spec_claims(&["exp", "aud"]);
        }
        validation
    }

    fn grant(&self, claims: Claims) -> Result<Grant, TokenError> {
        let roles = claims.roles.iter().map(|role| Role::whole(role));
        let roles = roles.collect::<Option<Vec<_>>>();
        let roles = roles
            .filter(|roles| roles.len() <= MAX_ROLES)
            .ok_or_else(|| {
                TokenError::invalid(format_args!(
                    "the roles {:?} exceed the limit of {MAX_ROLES} roles of {MAX_ROLE_BYTES} \
                     bytes each",
                    claims.roles
                ))
            })?;
        if claims.sub.is_empty() {
            return Err(TokenError::invalid("the subject is empty"));
        }
        let name = claims.name.filter(|name| !name.is_empty());
        let account = self.account(&claims.sub);
        Ok(Grant {
            name: name.map(|name| name[..name.floor_char_boundary(MAX_NAME_BYTES)].to_owned()),
            subject: claims.sub,
            may_create_rooms: claims.create_rooms.unwrap_or(claims.rooms.is_none()),
            rooms: claims.rooms,
            roles,
            admission: Some(Admission {
                account,
                resumes_until: Micros((claims.exp * 1e6) as u64) + self.resume_max,
            }),
        })
    }
}

#[cfg(test)]
impl JwtVerifier {
    /// Simulates that the reload interval has passed.
    pub(super) fn forget_last_reading(&mut self) {
        self.keys.forget_last_reading();
    }
}

impl TokenVerifier for JwtVerifier {
    fn account(&self, subject: &str) -> AccountHash {
        let mut account = AccountHash::default();
        let tag = hmac::sign(&self.account_key, subject.as_bytes());
        account.0.copy_from_slice(&tag.as_ref()[..16]);
        account
    }

    fn verify(&mut self, token: &str) -> TokenVerdict {
        self.keys.update();
        match self.check(token) {
            Ok(grant) => TokenVerdict::Valid(Box::new(grant)),
            Err(error) if error.may_need_new_keys && self.keys.read_again() => {
                TokenVerdict::Undecided
            }
            Err(TokenError { fault, detail, .. }) => TokenVerdict::Refused { fault, detail },
        }
    }
}

impl TokenError {
    fn invalid(detail: impl ToString) -> Self {
        Self {
            fault: TokenFault::Invalid,
            detail: detail.to_string(),
            may_need_new_keys: false,
        }
    }
}

impl From<Error> for TokenError {
    fn from(error: Error) -> Self {
        let fault = match error.kind() {
            ErrorKind::ExpiredSignature => TokenFault::Expired,
            ErrorKind::ImmatureSignature => TokenFault::TooEarly,
            ErrorKind::InvalidAudience => TokenFault::OtherSession,
            ErrorKind::MissingRequiredClaim(claim) if claim == "aud" => TokenFault::OtherSession,
            _ => TokenFault::Invalid,
        };
        Self {
            fault,
            detail: error.to_string(),
            may_need_new_keys: matches!(error.kind(), ErrorKind::InvalidSignature),
        }
    }
}
