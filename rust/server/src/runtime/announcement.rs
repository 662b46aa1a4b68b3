//! Announces the server on the local network.

use std::net::SocketAddr;

use synced_transport::{
    Fingerprint,
    lan::{Announcement, Announcer},
};

use crate::{config::settings::Settings, exit::Failure};

/// Starts announcing if `lan_name` is set.
///
/// # Errors
/// Fails if players could not use the announcement.
pub(super) fn start(
    settings: &Settings,
    listen: SocketAddr,
    fingerprint: Fingerprint,
) -> Result<Option<Announcer>, Failure> {
    let Some(name) = &settings.lan_name else {
        return Ok(None);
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
