//! Ties a world to the keys of its service.
//!
//! The identities of players follow from the fingerprint of the service's certificate authority.
//! With another authority, a world would work as usual, but no player would find its own data.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use serde::{Deserialize, Serialize};
use synced_transport::cluster::{AUTHORITY_FILE, CertificateAuthority};

use crate::{
    config::{
        cluster::RESUME_KEY_FILE,
        world::{self, KEYS_FILE},
    },
    exit::{Exit, Failure},
    files::{absolute, replace_private, sync_folder},
};

const HEADER: &str = "# The server refuses to start this world with other keys than these.\n";

#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
struct WorldKeys {
    fingerprint: String,
    /// Where the keys were last seen. It serves only the error message, so they may be moved.
    data_dir: String,
}

/// Checks that `data_dir` has the keys of a world. Changes nothing.
///
/// # Errors
/// Fails if the world has recorded other keys, or has lost its own secret.
pub(crate) fn check(folder: &Path, data_dir: &Path) -> Result<(), Failure> {
    let Some(own) = read(folder)? else {
        return Ok(());
    };
    let refusal = |what: String, loss: &str| {
        Failure::new(
            Exit::Identity,
            format_args!(
                "the world in {} {what}. If that is impossible, delete {} to continue with new \
                 keys: {loss}",
                absolute(folder).display(),
                file(folder).display()
            ),
        )
    };
    let has_keys = has_keys(data_dir);
    if !has_keys || fingerprint(data_dir)? != own.fingerprint {
        let what = format!(
            "belongs to the keys that were in {}, but {} has {} keys. Set data_dir to the folder \
             with the world's keys, or restore that folder",
            own.data_dir,
            absolute(data_dir).display(),
            if has_keys { "other" } else { "no" }
        );
        let loss = "the invite URL changes, and players without tokens lose their data";
        return Err(refusal(what, loss));
    }
    if !world::is_at(folder) {
        let what = format!("has lost its file {RESUME_KEY_FILE}. Restore that file");
        let loss = "passwords and bans no longer match, and identities can change";
        return Err(refusal(what, loss));
    }
    Ok(())
}

/// Records that a world belongs to the keys in `data_dir`.
pub(crate) fn record(folder: &Path, data_dir: &Path) -> Result<(), Failure> {
    let keys = WorldKeys {
        fingerprint: fingerprint(data_dir)?,
        data_dir: absolute(data_dir).display().to_string(),
    };
    if read(folder)?.as_ref() == Some(&keys) {
        return Ok(());
    }
    // Both folders may be new, and a power cut must not leave one without the other.
    for new in [data_dir, folder] {
        absolute(new).ancestors().for_each(sync_folder);
    }
    let text = toml::to_string(&keys).map_err(Failure::internal)?;
    replace_private(&file(folder), format!("{HEADER}{text}").as_bytes())
}

/// Returns a warning if a world that has run before is about to get keys that have never been used.
pub(super) fn doubt(folder: &Path, data_dir: &Path) -> Option<String> {
    (world::is_at(folder) && !has_keys(data_dir)).then(|| {
        format!(
            "the world in {} gets new keys in {}, so players without tokens get new identities. \
             If its former keys exist, stop the server, delete {}, and set data_dir to their \
             folder",
            absolute(folder).display(),
            absolute(data_dir).display(),
            file(folder).display()
        )
    })
}

fn has_keys(data_dir: &Path) -> bool {
    // If the folder cannot be searched, loading the keys reports the reason.
    data_dir.join(AUTHORITY_FILE).try_exists().unwrap_or(true)
}

fn fingerprint(data_dir: &Path) -> Result<String, Failure> {
    let authority = CertificateAuthority::load(data_dir)?;
    Ok(authority.fingerprint().to_string())
}

fn file(folder: &Path) -> PathBuf {
    absolute(&folder.join(KEYS_FILE))
}

fn read(folder: &Path) -> Result<Option<WorldKeys>, Failure> {
    let path = file(folder);
    let bytes = match fs::read(&path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        read => read.map_err(|error| {
            Failure::storage(format_args!("cannot read {}: {error}", path.display()))
        })?,
    };
    toml::from_slice(&bytes).map(Some).map_err(|_| {
        Failure::storage(format_args!(
            "{} is damaged; check that data_dir has this world's keys, then delete the file",
            path.display()
        ))
    })
}
