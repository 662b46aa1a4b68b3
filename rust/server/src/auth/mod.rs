//! Verifies players' tokens and the signatures of mods.

pub(crate) mod key_pair;
mod key_source;
mod keys;
pub(crate) mod mod_keys;
pub(crate) mod random_secret;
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
        tracing::info!(
            "players need a token that is signed by a key of {}",
            rules.keys
        );
        server.require_tokens(Box::new(verifier::JwtVerifier::new(rules, secret)?));
    } else if !listens_on.ip().is_loopback() {
        tracing::warn!(
            "whoever reaches {listens_on} may join, under any name: --tokens FILE lets in only who brings a signed token, and \
             --listen 127.0.0.1:{} only this machine",
            listens_on.port()
        );
    }
    Ok(())
}
