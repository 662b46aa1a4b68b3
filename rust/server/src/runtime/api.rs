//! Prepares the HTTP API's port and tokens.

use std::{fs, net::TcpListener, path::Path};

use synced_api::{ApiConfig, Feed, Monitor, Token, Tokens};
use synced_transport::ClusterEndpoint;

use super::deployment::Deployment;
use crate::{
    config::api::ApiSettings,
    exit::{Exit, Failure},
};

/// Binds the port for plain HTTP, and loads the tokens, if the settings need them.
pub(super) fn configure(
    settings: &ApiSettings,
    deployment: &dyn Deployment,
    endpoint: &ClusterEndpoint,
    feed: Feed,
) -> Result<ApiConfig, Failure> {
    let listener = settings.listen.map(|listen| {
        if !listen.0.ip().is_loopback() {
            tracing::info!(
                "api.listen is not encrypted: keep {} in a private network",
                listen.0
            );
        }
        TcpListener::bind(listen.0).map_err(|error| {
            let problem = format_args!("api.listen: cannot listen on TCP {}: {error}", listen.0);
            Failure::new(Exit::Address, problem)
        })
    });
    let needs_tokens = settings.listen.is_some() || settings.public;
    Ok(ApiConfig {
        requests: endpoint.requests(),
        credentials: deployment.peer_endpoint().credentials,
        feed,
        monitor: Monitor::new(endpoint.players().stats(), endpoint.peer_stats()),
        listener: listener.transpose()?,
        tokens: needs_tokens
            .then(|| tokens(settings, deployment))
            .transpose()?,
    })
}

/// Returns the lines that announce the port for plain HTTP, if there is one.
pub(super) fn announcement(config: &ApiConfig, has_dashboard: bool) -> String {
    let address = config
        .listener
        .as_ref()
        .and_then(|listener| listener.local_addr().ok());
    match address.zip(config.tokens.as_ref()) {
        None => String::new(),
        Some((address, tokens)) if has_dashboard => {
            let token = tokens.operator.as_str();
            format!("api http://{address}\ndashboard http://{address}/#token={token}\n")
        }
        Some((address, _)) => format!("api http://{address}\n"),
    }
}

fn tokens(settings: &ApiSettings, deployment: &dyn Deployment) -> Result<Tokens, Failure> {
    let operator = match &settings.token_file {
        Some(file) => read_token(&file.0)?,
        None => Token::derive(&deployment.api_secret()?),
    };
    let read_only = settings
        .read_token_file
        .as_ref()
        .map(|file| read_token(&file.0))
        .transpose()?;
    if read_only
        .as_ref()
        .is_some_and(|token| token.as_str() == operator.as_str())
    {
        return Err(Failure::configuration(
            "api.read_token_file holds the token that allows every request: create another one",
        ));
    }
    Ok(Tokens::new(operator, read_only))
}

fn read_token(path: &Path) -> Result<Token, Failure> {
    let failure = |error: &dyn std::fmt::Display| {
        Failure::configuration(format_args!("the API token in {}: {error}", path.display()))
    };
    let text = synced_transport::read_text(path).map_err(|error| failure(&error))?;
    // Only warns, because a container's secrets are often mounted like this.
    #[cfg(unix)]
    if fs::metadata(path)
        .is_ok_and(|metadata| std::os::unix::fs::MetadataExt::mode(&metadata) & 0o004 != 0)
    {
        tracing::warn!(
            "every user can read {}: run `chmod 600` on it",
            path.display()
        );
    }
    text.parse().map_err(|error| failure(&error))
}
