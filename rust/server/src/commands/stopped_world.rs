//! Finds and reads the world folder of a standalone server that is not running.

use std::path::{Path, PathBuf};

use synced_server_core::recovery::{NewReplicas, Recovery, Remains};
use synced_storage::{Salvage, Store};

use crate::config::data_dir::DATA_DIR;
use crate::{cli::TargetDirectory, config::world, exit::Failure};

/// Returns the data folder of the standalone server that a command is for.
pub(super) fn data_dir(target: &TargetDirectory) -> &Path {
    target.directory.as_deref().unwrap_or(Path::new(DATA_DIR))
}

/// Returns the given world folder, or else the one in the server's data folder.
///
/// # Errors
/// Fails unless the data folder has exactly one world.
pub(super) fn find(given: Option<&Path>, target: &TargetDirectory) -> Result<PathBuf, Failure> {
    if let Some(folder) = given {
        return Ok(folder.to_owned());
    }
    let data_dir = data_dir(target);
    match world::saved_in(data_dir).as_slice() {
        [only] => {
            eprintln!("using the world in {}", only.display());
            Ok(only.clone())
        }
        [] => Err(Failure::configuration(format_args!(
            "found no world in {}; pass --directory with the server's data_dir, or --world-dir \
             with its world_dir",
            data_dir.display()
        ))),
        several => {
            let names = Vec::from_iter(several.iter().map(|world| world.display().to_string()));
            Err(Failure::configuration(format_args!(
                "{} has the worlds of several games; pass --world-dir with one of {}",
                data_dir.display(),
                names.join(", ")
            )))
        }
    }
}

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
