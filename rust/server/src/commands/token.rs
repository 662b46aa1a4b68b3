//! `synced token`: signs tokens for development.

use jsonwebtoken::{Algorithm, Header, encode, get_current_timestamp};
use serde_json::json;

use crate::{auth::key_pair::private_key, cli::TokenOptions, exit::Failure, output};

/// Prints a token.
///
/// # Errors
/// Fails if the keys cannot be written or read.
pub(crate) fn run(options: &TokenOptions) -> Result<(), Failure> {
    let key = private_key(&options.directory, |public| {
        format!(
            "a server with --tokens {} accepts the signed tokens",
            public.display()
        )
    })?;
    let now = get_current_timestamp();
    let roles: Vec<_> = options.role.iter().map(|role| &role.0).collect();
    let mut claims = json!({
        "sub": options.player.0,
        "name": options.player.0,
        "roles": roles,
        "iat": now,
        "exp": now + options.valid.0.as_secs(),
    });
    if let Some(audience) = &options.audience {
        claims["aud"] = audience.0.clone().into();
    }
    if !options.room.is_empty() {
        claims["rooms"] = json!(options.room);
    }
    if let Some(may_create) = options.create_rooms {
        claims["create_rooms"] = may_create.into();
    }
    let token = encode(&Header::new(Algorithm::EdDSA), &claims, &key);
    let token = token.map_err(Failure::internal)?;
    output::print(&format!("{token}\n"))
}
