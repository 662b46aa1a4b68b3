//! `synced token api`: prints a token for the HTTP API.

use synced_api::{ApiTokens, GetTokens};

use super::target::Target;
use crate::{
    cli::{ApiToken, TargetDirectory},
    exit::Failure,
    output,
};

/// Prints the token.
///
/// # Errors
/// See [`fetch`].
pub(crate) fn print(options: &ApiToken) -> Result<(), Failure> {
    let tokens = fetch(&options.target_dir)?;
    let token = if options.read_only {
        tokens.read_only
    } else {
        tokens.operator
    };
    output::print(&format!("{token}\n"))
}

/// Asks a running server, which knows the tokens wherever they come from.
///
/// # Errors
/// Fails if no server responds, or if the API is off.
pub(crate) fn fetch(target_dir: &TargetDirectory) -> Result<ApiTokens, Failure> {
    Target::find(target_dir)?.client().ask(&GetTokens)
}
