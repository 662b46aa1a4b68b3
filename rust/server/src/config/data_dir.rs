//! Finds the data folder of a configuration file that names none.
//!
//! The default is relative to the working directory, where admin commands look for it too. A note
//! beside the file leads a later start from another directory to the same folder.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use super::{
    settings::Settings,
    values::FilePath,
    world::{self, KEYS_FILE},
};
use crate::{
    exit::Failure,
    files::{absolute, replace_private, with_suffix},
};

/// The data folder in the working directory.
pub(crate) const DATA_DIR: &str = "synced-data";
const NOTE_SUFFIX: &str = ".data-dir";

pub(super) fn default() -> FilePath {
    FilePath(DATA_DIR.into())
}

/// Returns the folder that is set, or else the one that `config` was last started with. Without a
/// note, that is an existing default folder in the working directory or beside the file, or else a
/// new one in the former.
///
/// # Errors
/// Fails if two folders could be meant, or if a new folder may take the place of one elsewhere.
pub(crate) fn locate(config: &Path, settings: &Settings) -> Result<PathBuf, Failure> {
    let here = &settings.data_dir.0;
    // A pipe has no place by which a later start could know it.
    if settings.is_data_dir_set || !config.is_file() {
        return Ok(here.clone());
    }
    let unclear = |why: String| {
        Failure::configuration(format_args!(
            "{} sets no data_dir, and {why}; set data_dir to the folder for this server's keys",
            config.display()
        ))
    };
    let note = with_suffix(config, NOTE_SUFFIX);
    let noted = read_note(&note, here)
        .map_err(|error| unclear(format!("{} is unreadable: {error}", note.display())))?;
    match noted {
        Some(noted) if !here.is_dir() => return Ok(noted),
        Some(noted) if is_same(&noted, here) => return Ok(here.clone()),
        Some(noted) => {
            return Err(unclear(format!(
                "was last started with {}, but the working directory has {}",
                absolute(&noted).display(),
                absolute(here).display()
            )));
        }
        None => {}
    }
    let beside = config.with_file_name(here);
    let found = [here, &beside].into_iter().find(|folder| folder.is_dir());
    if found.is_none()
        && let Some(world) = &settings.world_dir
        && world::is_at(&world.0)
        && !world.0.join(KEYS_FILE).exists()
    {
        return Err(unclear(format!(
            "the keys of the world in {} are not in {}",
            absolute(&world.0).display(),
            absolute(here).display()
        )));
    }
    let folder = found.unwrap_or(here);
    let is_beside = is_same(&folder.with_file_name("."), &config.with_file_name("."));
    // A relative path stays right when the file and the folder are moved together.
    let text = if is_beside { here } else { &absolute(folder) };
    if let Err(failure) = replace_private(&note, format!("{}\n", text.display()).as_bytes())
        && found.is_none()
        && world::is_in_data_dir(settings)
    {
        return Err(unclear(format!(
            "a start from another directory would not find the world ({failure})"
        )));
    }
    Ok(folder.clone())
}

/// Returns the folder in a note, if both exist.
fn read_note(note: &Path, name: &Path) -> io::Result<Option<PathBuf>> {
    let text = match fs::read_to_string(note) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        text => text?,
    };
    let folder = note.with_file_name(text.trim_end());
    Ok((folder.ends_with(name) && folder.is_dir()).then_some(folder))
}

fn is_same(one: &Path, other: &Path) -> bool {
    matches!((one.canonicalize(), other.canonicalize()), (Ok(one), Ok(other)) if one == other)
}
