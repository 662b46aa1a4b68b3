//! `synced token`: signs players' tokens for development, and prints the token of the HTTP API.

use jsonwebtoken::{Algorithm, Header, encode, get_current_timestamp};
use serde::Serialize;

use super::api_token;
use crate::{
    auth::key_pair::private_key,
    cli::{PlayerToken, TokenCommand},
    exit::Failure,
    output,
};

/// The payload of a player's token.
#[derive(Serialize)]
struct Claims<'a> {
    #[serde(skip_serializing_if = "Option::is_none")]
    aud: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    create_rooms: Option<bool>,
    exp: u64,
    iat: u64,
    name: &'a str,
    roles: Vec<&'a str>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    rooms: Vec<&'a str>,
    sub: &'a str,
}

/// Prints a token.
///
/// # Errors
/// Fails if the keys cannot be written or read, or if no server tells the API's token.
pub(crate) fn run(command: &TokenCommand) -> Result<(), Failure> {
    match command {
        TokenCommand::Player(options) => sign(options),
        TokenCommand::Api(options) => api_token::print(options),
    }
}

fn sign(options: &PlayerToken) -> Result<(), Failure> {
    let key = private_key(&options.keys, |public| {
        format!(
            "a server with --tokens {} accepts the signed tokens",
            public.display()
        )
    })?;
    let now = get_current_timestamp();
    let claims = Claims {
        aud: options
            .audience
            .as_ref()
            .map(|audience| audience.0.as_str()),
        create_rooms: options.create_rooms,
        exp: now + options.valid.0.as_secs(),
        iat: now,
        name: &options.player.0,
        roles: options.role.iter().map(|role| role.0.as_str()).collect(),
        rooms: options.room.iter().map(|room| room.0.as_str()).collect(),
        sub: &options.player.0,
    };
    let token = encode(&Header::new(Algorithm::EdDSA), &claims, &key);
    let token = token.map_err(Failure::internal)?;
    output::print(&format!("{token}\n"))
}
