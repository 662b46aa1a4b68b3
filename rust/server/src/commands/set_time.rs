//! `synced maintenance set-time`: moves a stopped service to the time of this machine's clock.
//!
//! Timestamps grow along a log, so every log is replaced by a new one, as in a recovery.

use std::path::Path;

use synced_server_core::recovery::Recovery;
use synced_storage::Store;
use synced_transport::clock;

use super::{
    cluster::{folder::ClusterFolder, recover},
    recovery_report::time,
    stopped_world,
    target::CLUSTER_DIR,
};
use crate::{
    cli::{RecoveryFlags, TargetDirectory},
    exit::Failure,
    output,
};

/// Sets the time of a standalone server's world, or else of a cluster.
///
/// # Errors
/// Fails without changing anything if a server is running, or if data would be lost.
pub(super) fn run(
    world_dir: Option<&Path>,
    target: &TargetDirectory,
    flags: &RecoveryFlags,
) -> Result<(), Failure> {
    let folder = target
        .directory
        .as_deref()
        .unwrap_or(Path::new(CLUSTER_DIR));
    if world_dir.is_some() || !ClusterFolder::is_at(folder) {
        return standalone(&stopped_world::find(world_dir, target)?, flags);
    }
    recover::rewrite(&ClusterFolder::open(folder)?, flags, move_to_present)
}

fn standalone(folder: &Path, flags: &RecoveryFlags) -> Result<(), Failure> {
    let (salvage, service) = stopped_world::read(folder, flags.accept_loss)?;
    let service = move_to_present(service)?;
    if !recover::confirm(&service, flags)? {
        return Ok(());
    }
    let identity = salvage.identity.clone();
    drop(salvage);
    Store::recreate(folder, &identity, &service.held_by(identity.server))
        .and_then(|opened| opened.store.close())
        .map_err(Failure::storage)?;
    output::print("The time is set. Start the server.\n")
}

fn move_to_present(service: Recovery) -> Result<Recovery, Failure> {
    let (from, to) = (service.time(), clock::unix_now());
    output::print(&format!(
        "The service's time moves from {} to {}. Bans and rooms keep the time that they have \
         left. Players must join again, and announced maintenance is canceled.\n",
        time(from),
        time(to)
    ))?;
    if to < from {
        output::print(
            "An export ignores events that are dated before its last one. If you export events, \
             give the export an empty folder or database before you start.\n",
        )?;
    }
    service.at_time(to).map_err(Failure::storage)
}
