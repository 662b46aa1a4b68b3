//! `synced api-token`: prints a token for the HTTP API.

use super::{admin_client::Call, target::Target};
use crate::{cli::ApiToken, exit::Failure, output};

/// Asks a running server, which knows the token wherever it comes from.
///
/// # Errors
/// Fails if no server responds, or if the API is off.
pub(crate) fn print(options: &ApiToken) -> Result<(), Failure> {
    let target = Target::find(&options.target_dir)?;
    let tokens = target.client().ask(&Call::get("/internal/tokens"))?;
    let token = &tokens[if options.read_only {
        "read_only"
    } else {
        "operator"
    }];
    output::print(&format!("{}\n", token.as_str().unwrap_or_default()))
}
