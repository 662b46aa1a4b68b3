//! The folder in which a standalone server saves its world.

use std::{io, path::Path};

use synced_protocol::{
    id::{GroupId, ServerId},
    store::{Durability, StoredGroup},
    versions::Format,
};
use synced_server_core::recovery::NewReplicas;
use synced_storage::{OpenedStore, StorageError, StorageResult, Store, StoreIdentity};

use crate::{
    auth::{random_secret::random_secret, resume_key},
    config::{cluster::RESUME_KEY_FILE, world::KEYS_FILE},
    exit::Failure,
    files::replace_private,
    new_folder,
};

/// A saved world, either resumed or newly created.
#[derive(Debug)]
pub(crate) struct SavedWorld {
    pub(crate) opened: OpenedStore,
    /// The key for resume tokens, which lets players resume after a restart.
    pub(crate) resume_key: [u8; 32],
}

impl SavedWorld {
    /// Opens the world of a game, or creates it.
    ///
    /// # Errors
    /// Fails if the folder belongs to another game, is in use, or is corrupt.
    pub(crate) fn open(folder: &Path, game: &str) -> Result<Self, Failure> {
        new_folder::check_complete(folder)?;
        let opened = match Store::open(folder) {
            Err(StorageError::NotCreated { .. }) if folder.join(KEYS_FILE).exists() => {
                return Err(Failure::storage(format_args!(
                    "the world in {} has lost its log; restore the folder from a backup, or \
                     delete it to start with an empty world",
                    folder.display()
                )));
            }
            Err(StorageError::NotCreated { .. }) => create(
                folder,
                game,
                Format::NEWEST,
                &[StoredGroup::new(
                    GroupId(0),
                    NewReplicas::standalone().members,
                )],
            )
            .and_then(|()| Store::open(folder)),
            opened => opened,
        };
        let opened = opened.map_err(|error| storage(&error))?;
        let kept = &opened.identity.cluster;
        if kept != game {
            return Err(Failure::storage(format_args!(
                "{} contains a world of the game {kept:?}, not {game:?}; set world_dir to \
                 another folder",
                folder.display()
            )));
        }
        Ok(Self {
            opened,
            resume_key: read_or_create_key(folder)?,
        })
    }
}

/// Creates a game's world folder, with groups whose only member is [`NewReplicas::standalone`].
///
/// # Errors
/// Fails if the folder already has a world, or cannot be written.
pub(crate) fn create(
    folder: &Path,
    game: &str,
    format: Format,
    groups: &[StoredGroup],
) -> StorageResult<()> {
    let identity = StoreIdentity {
        cluster: game.to_owned(),
        server: ServerId(1),
        incarnation: 0,
        durability: Durability::Disk,
        format,
    };
    Store::create(folder, &identity, groups)
}

/// Reads the key for resume tokens, or generates it if it is missing.
fn read_or_create_key(folder: &Path) -> Result<[u8; 32], Failure> {
    match resume_key::read(folder) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            let key = random_secret()?;
            replace_private(&folder.join(RESUME_KEY_FILE), &key)?;
            Ok(key)
        }
        Err(error) if error.kind() == io::ErrorKind::InvalidData => Err(Failure::storage(
            format_args!("{error}; restore the file, or else delete it"),
        )),
        read => read.map_err(Failure::storage),
    }
}

/// Replaces the advice for a corrupt store, since a standalone server has no peers to restore it
/// from.
fn storage(error: &StorageError) -> Failure {
    match error {
        StorageError::Corrupt { file, what } => Failure::storage(format_args!(
            "{} is damaged: {what}; check the disk, then restore the folder from a backup, or \
             set world_dir to another folder",
            file.display()
        )),
        error => Failure::storage(error),
    }
}

#[cfg(test)]
#[cfg(unix)]
mod tests {
    use std::os::unix::fs::PermissionsExt as _;

    use super::*;

    #[test]
    fn other_users_cannot_read_a_saved_world() {
        let parent = tempfile::tempdir().unwrap();
        let folder = parent.path().join("world");
        SavedWorld::open(&folder, "game").unwrap();
        for path in [folder.join("replica-0"), folder] {
            assert_eq!(path.metadata().unwrap().permissions().mode() & 0o077, 0);
        }
    }
}
