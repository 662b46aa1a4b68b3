//! Verifies players' tokens and extracts their claims.

use jsonwebtoken::{crypto, get_current_timestamp};
use ring::hmac;
use synced_protocol::{
    limits::{MAX_NAME_BYTES, MAX_ROLE_BYTES, MAX_ROLES},
    message::{AccountHash, Admission, TokenFault},
    short_text::Role,
    time::Micros,
};
use synced_server_core::{Grant, TokenVerdict, TokenVerifier};

use super::{
    claims::{self, Claims, Header},
    key_source::KeySource,
    keys::PublicKey,
    ring_provider,
};
use crate::{config::settings::TokenRules, exit::Failure};

#[derive(Debug)]
pub(crate) struct JwtVerifier {
    keys: KeySource,
    audience: Option<String>,
    resume_max: Micros,
    /// Keys the account hash, so that players cannot test it against known account names.
    account_key: hmac::Key,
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
        let [header, payload, signature] = token.split('.').collect::<Vec<_>>()[..] else {
            return Err(TokenError::invalid("it does not have three parts"));
        };
        let signed = &token.as_bytes()[..header.len() + 1 + payload.len()];
        let header: Header = claims::decode(header).map_err(TokenError::invalid)?;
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
            let is_named = header.names(key.algorithm);
            let verify = || crypto::verify(signature, signed, &key.key, key.algorithm);
            if is_named && verify().is_ok_and(|is_valid| is_valid) {
                return self.grant(claims::decode(payload).map_err(TokenError::invalid)?);
            }
            error = TokenError {
                may_need_new_keys: key.id.is_none(),
                ..TokenError::invalid(if is_named {
                    "the signature is wrong"
                } else {
                    "the algorithm is not that of the key"
                })
            };
        }
        Err(error)
    }

    fn grant(&self, claims: Claims) -> Result<Grant, TokenError> {
        let checked = claims.check(get_current_timestamp() as f64, self.audience.as_ref());
        checked.map_err(|fault| TokenError {
            fault,
            ..TokenError::invalid("")
        })?;
        let named = claims.roles.unwrap_or_default();
        let roles = named.iter().map(|role| Role::whole(role));
        let roles = roles.collect::<Option<Vec<_>>>();
        let roles = roles
            .filter(|roles| roles.len() <= MAX_ROLES)
            .ok_or_else(|| {
                TokenError::invalid(format_args!(
                    "the roles {named:?} exceed the limit of {MAX_ROLES} roles of \
                     {MAX_ROLE_BYTES} bytes each"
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
            identity: None,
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
    pub(super) fn let_pass(&mut self, time: std::time::Duration) {
        self.keys.let_pass(time);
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
        if self.keys.is_overdue() {
            return TokenVerdict::Undecided;
        }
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
