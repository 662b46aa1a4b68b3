//! Restores a backup into the servers of a new cluster.

use std::{fs, path::Path};

use synced_protocol::store::{Members, StoredGroup};
use synced_storage::Store;

use super::folder::{ClusterFolder, DATA_DIR};
use crate::{exit::Failure, files::cannot_write};

/// Replaces each server's store with the group that `make` builds from the store's members.
///
/// # Errors
/// Fails without changing anything if a server's folder is missing or already has a world.
pub(crate) fn restore_cluster(
    folder: &Path,
    make: impl Fn(Members) -> StoredGroup,
) -> Result<(), Failure> {
    let folder = ClusterFolder::open(folder)?;
    let storage = |what: &dyn std::fmt::Display| Failure::storage(what);
    let mut replaced = Vec::new();
    for member in folder.servers() {
        let data = folder.server(member.peer.server).join(DATA_DIR);
        let found = Store::salvage(&data).map_err(|error| storage(&error))?;
        let group = found.groups.first().filter(|_| !found.has_data());
        let group = group.ok_or_else(|| {
            storage(&format_args!(
                "{} already has a world; create a new cluster with `synced cluster init`, and \
                 restore before starting it",
                data.display()
            ))
        })?;
        replaced.push((
            data,
            found.identity.clone(),
            make(group.snapshot.members.clone()),
        ));
    }
    for (data, identity, group) in replaced {
        fs::remove_dir_all(&data).map_err(|error| cannot_write(&data, error))?;
        Store::create(&data, &identity, &[group]).map_err(|error| storage(&error))?;
    }
    Ok(())
}
