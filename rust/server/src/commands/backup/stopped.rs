//! The backup of a standalone server that is not running.

use std::path::Path;

use synced_server_core::{
    backup::{ServiceBackup, key_id},
    requests::Service,
};

use crate::{auth::resume_key, cli::Backup, commands::stopped_world, exit::Failure};

/// Returns the content of a world folder, and the service's secret.
///
/// # Errors
/// Fails if the server runs, or if something would be lost that the operator has not accepted.
pub(super) fn collect(
    folder: &Path,
    options: &Backup,
) -> Result<(ServiceBackup, [u8; 32]), Failure> {
    let (salvage, state) = stopped_world::read(folder, options.accept_loss)?;
    let unusable = |what: &str| Failure::storage(format_args!("{}: {what}", folder.display()));
    if let Some(room) = state.rooms().iter().find(|room| room.source.is_none())
        && !options.accept_loss
    {
        let name = room.name;
        return Err(unusable(&format!(
            "room {name} is damaged; pass --accept-loss to save it as empty"
        )));
    }
    let secret = resume_key::read(folder).map_err(Failure::storage)?;
    let version = options.game_version.clone();
    let service = Service {
        game: salvage.identity.cluster.clone(),
        game_version: version.map_or_else(String::new, |text| text.0),
        key_id: key_id(secret),
        time: state.time(),
    };
    let groups = state.held_by(salvage.identity.server);
    Ok((ServiceBackup { service, groups }, secret))
}
