//! Announces the server on the local network.

use std::net::SocketAddr;

use synced_transport::{
    ServerAddress,
    lan::{Announcement, Announcer},
};

use crate::{
    config::{Certificate, settings::Settings},
    exit::Failure,
};

/// Starts announcing if `lan_name` is set.
///
/// # Errors
/// Fails if players could not use the announcement.
pub(super) fn start(
    settings: &Settings,
    certificate: &Certificate,
    listen: SocketAddr,
    invitation: &ServerAddress,
) -> Result<Option<Announcer>, Failure> {
    let Some(name) = &settings.lan_name else {
        return Ok(None);
    };
    let (Certificate::Own, Some(fingerprint)) = (certificate, invitation.fingerprint()) else {
        return Err(Failure::configuration(
            "lan_name: players pin the announced certificate, but certificate_file is renewed; \
             remove one of the two settings",
        ));
    };
    let announcement = Announcement {
        name: name.0.clone(),
        game: settings.game()?,
        listen,
        fingerprint,
    };
    Announcer::start(announcement, |message| tracing::warn!("{message}"))
        .map(Some)
        .map_err(|error| Failure::configuration(format_args!("lan_name: {error}")))
}
