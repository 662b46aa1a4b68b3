//! Reads the world folder of a standalone server that is not running.

use std::path::Path;

use synced_server_core::recovery::{NewReplicas, Recovery, Remains};
use synced_storage::{Salvage, Store};

use crate::exit::Failure;

/// Returns the folder's content, which holds its lock, and the state with which it would continue.
///
/// # Errors
/// Fails if the folder is in use or belongs to a cluster, or if it is damaged and that is not
/// accepted.
pub(super) fn read(folder: &Path, accept_loss: bool) -> Result<(Salvage, Recovery), Failure> {
    let salvage = Store::salvage(folder).map_err(Failure::storage)?;
    // Only the members of a cluster have addresses.
    if salvage
        .groups
        .iter()
        .any(|log| !log.snapshot.members.addresses.is_empty())
    {
        return Err(Failure::configuration(format_args!(
            "--world-dir: {} belongs to a cluster; pass --directory with the cluster's folder",
            folder.display()
        )));
    }
    if let Err(damage) = &salvage.standing
        && !accept_loss
    {
        return Err(Failure::storage(damage));
    }
    let service = Recovery::of(&[remains(&salvage)], &NewReplicas::standalone());
    Ok((salvage, service.map_err(Failure::storage)?))
}

pub(super) fn remains(salvage: &Salvage) -> Remains<'_> {
    Remains {
        replica: salvage.identity.replica(),
        is_intact: salvage.standing.is_ok(),
        groups: &salvage.groups,
    }
}
