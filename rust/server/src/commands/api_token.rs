//! `synced api-token`: prints a token for the HTTP API.

use super::{admin_client::Call, target::Target};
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
    let token = fetch(&options.target_dir, options.read_only)?;
    output::print(&format!("{token}\n"))
}

/// Asks a running server, which knows the token wherever it comes from.
///
/// # Errors
/// Fails if no server responds, or if the API is off.
pub(crate) fn fetch(target_dir: &TargetDirectory, read_only: bool) -> Result<String, Failure> {
    let tokens = Target::find(target_dir)?
        .client()
        .ask(&Call::get("/internal/tokens"))?;
    let token = &tokens[if read_only { "read_only" } else { "operator" }];
    Ok(token.as_str().unwrap_or_default().to_owned())
}
