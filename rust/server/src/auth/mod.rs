//! Verifies players' tokens and the signatures of mods.

mod claims;
pub(crate) mod key_pair;
mod key_source;
mod keys;
pub(crate) mod mod_keys;
pub(crate) mod random_secret;
pub(crate) mod resume_key;
mod ring_provider;
#[cfg(test)]
mod tests;
mod verifier;

use std::net::SocketAddr;

use synced_server_core::Server;

use crate::{config::settings::TokenRules, exit::Failure};

/// Makes the server require tokens. Without `rules`, warns if the server is reachable from other
/// machines.
///
/// # Errors
/// Fails if the key file contains no usable key.
pub(crate) fn require_tokens(
    rules: Option<TokenRules>,
    secret: &[u8],
    listens_on: SocketAddr,
    server: &mut Server,
) -> Result<(), Failure> {
    if let Some(rules) = rules {
        tracing::info!("players need a token signed by a key in {}", rules.keys);
        server.require_tokens(Box::new(verifier::JwtVerifier::new(rules, secret)?));
    } else if !listens_on.ip().is_loopback() {
        tracing::warn!(
            "anyone who can reach {listens_on} can join under any name; use --tokens FILE to \
             require signed tokens, or --listen 127.0.0.1:{} to accept only local players",
            listens_on.port()
        );
    }
    Ok(())
}
