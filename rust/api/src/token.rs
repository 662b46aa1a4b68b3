//! The bearer tokens of the API.

use std::{fmt, str::FromStr};

use ring::{digest, hmac};
use synced_protocol::hexadecimal;

/// The length of 128 bits in hexadecimal.
const LENGTH_MIN: usize = 32;
const LENGTH_MAX: usize = 512;

/// A secret that grants access to the API.
#[derive(Clone)]
pub struct Token(String);

/// The text is not suitable as a token.
#[derive(Debug, thiserror::Error)]
#[error(
    "a token must have {LENGTH_MIN} to {LENGTH_MAX} random letters, digits or characters of \
     -._~+/=; create one with `openssl rand -hex 32`"
)]
pub struct InvalidToken;

impl Token {
    /// Derives a token from a random secret, which the token does not reveal.
    #[must_use]
    pub fn derive(secret: &[u8]) -> Self {
        Self(hexadecimal::encode(hmac::sign(&key(), secret).as_ref()))
    }

    /// Returns the text for the `Authorization` header.
    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Returns the start of the token's SHA-256 hash, which names the token without revealing it.
    pub(crate) fn id(&self) -> String {
        hexadecimal::encode(&digest::digest(&digest::SHA256, self.0.as_bytes()).as_ref()[..6])
    }

    /// Compares in constant time.
    pub(crate) fn matches(&self, shown: &[u8]) -> bool {
        let key = key();
        hmac::verify(&key, shown, hmac::sign(&key, self.0.as_bytes()).as_ref()).is_ok()
    }
}

fn key() -> hmac::Key {
    hmac::Key::new(hmac::HMAC_SHA256, b"synced api token")
}

impl FromStr for Token {
    type Err = InvalidToken;

    /// Ignores white space around the token, such as a file's last line break.
    fn from_str(text: &str) -> Result<Self, InvalidToken> {
        let text = text.trim();
        let is_allowed = |c: char| c.is_ascii_alphanumeric() || "-._~+/=".contains(c);
        let is_valid =
            (LENGTH_MIN..=LENGTH_MAX).contains(&text.len()) && text.chars().all(is_allowed);
        is_valid.then(|| Self(text.to_owned())).ok_or(InvalidToken)
    }
}

impl fmt::Debug for Token {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Token(secret)")
    }
}

/// The two tokens that a server accepts.
#[derive(Debug, Clone)]
pub struct Tokens {
    /// Allows every request.
    pub operator: Token,
    /// Allows only `GET` and `HEAD`.
    pub read_only: Token,
}

impl Tokens {
    /// If there is no `read_only` token, derives it from the operator's.
    #[must_use]
    pub fn new(operator: Token, read_only: Option<Token>) -> Self {
        Self {
            read_only: read_only.unwrap_or_else(|| Token::derive(operator.0.as_bytes())),
            operator,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_token_is_long_and_matches_only_itself() {
        let text = "0123456789abcdef".repeat(2);
        let tokens = Tokens::new(format!("{text}\n").parse().unwrap(), None);
        assert!(tokens.operator.matches(text.as_bytes()));
        for other in ["", &text[1..], tokens.read_only.as_str()] {
            assert!(!tokens.operator.matches(other.as_bytes()));
        }
        for invalid in [&text[1..], &format!("{text} {text}"), &text.repeat(17)] {
            assert!(invalid.parse::<Token>().is_err());
        }
    }
}
