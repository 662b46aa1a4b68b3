//! Replaces the data folders of all servers, or of none.
//!
//! All new folders are complete before any old folder moves, and all old folders move before any
//! new folder takes their place. An interruption therefore never lets old and new replicas start
//! together. [`complete`] finishes an interrupted exchange.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use super::survey::{DataFolder, Survey};
use crate::{
    commands::cluster::folder::{ClusterFolder, DATA_DIR},
    exit::Failure,
    files::{cannot_write, rename_durably, with_suffix},
    runtime::cluster_store::{RECOVERED_SUFFIX, is_recovery_interrupted},
};

const PREVIOUS_SUFFIX: &str = ".before-recover-";

/// Replaces data folders, and keeps the old folders under a suffix.
#[derive(Debug)]
pub(crate) struct FolderExchange {
    previous_suffix: String,
}

impl FolderExchange {
    /// Chooses a suffix that no folder has yet.
    pub(crate) fn new(survey: &Survey) -> Self {
        let is_free = |ending: &String| {
            let mut data_folders = survey.here();
            data_folders.all(|data_folder| !with_suffix(&data_folder.data, ending).exists())
        };
        let mut endings = (1..=u32::MAX).map(|number| format!("{PREVIOUS_SUFFIX}{number}"));
        let previous_suffix = endings.find(is_free);
        Self {
            previous_suffix: previous_suffix.unwrap_or_else(|| PREVIOUS_SUFFIX.to_owned()),
        }
    }

    /// Returns the name that the old folders get.
    pub(crate) fn previous_name(&self) -> String {
        format!("{DATA_DIR}{}", self.previous_suffix)
    }

    /// Creates the folder that will replace `data`.
    pub(crate) fn draft(
        &self,
        data: &Path,
        make: impl FnOnce(&Path) -> Result<(), Failure>,
    ) -> Result<(), Failure> {
        let draft = with_suffix(data, RECOVERED_SUFFIX);
        match fs::remove_dir_all(&draft) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => {
                Err(cannot_write(&draft, error))
            }
            _ => make(&draft),
        }
    }

    /// Replaces the old folders with the new folders.
    ///
    /// # Errors
    /// Fails if a folder cannot be renamed. Either nothing has changed, or the next call completes
    /// the exchange.
    pub(crate) fn exchange(&self, data_folders: &[PathBuf]) -> Result<(), Failure> {
        let kept = |data: &Path| with_suffix(data, &self.previous_suffix);
        let drafted: Vec<_> = data_folders
            .iter()
            .filter(|data| with_suffix(data, RECOVERED_SUFFIX).exists())
            .collect();
        let mut moves = drafted.iter();
        if let Err(failure) = moves.try_for_each(|data| rename_if_exists(data, &kept(data))) {
            for data in drafted {
                // If the rollback also fails, the folder keeps its new name.
                let _ = rename_if_exists(&kept(data), data);
            }
            return Err(failure);
        }
        let mut moves = drafted.iter();
        moves.try_for_each(|data| rename_if_exists(&with_suffix(data, RECOVERED_SUFFIX), data))
    }
}

/// Completes an exchange that was interrupted, and returns whether there was one.
///
/// # Errors
/// Fails if a server is running, or if a folder cannot be renamed.
pub(crate) fn complete(folder: &ClusterFolder) -> Result<bool, Failure> {
    let data_folders = DataFolder::all(folder)?
        .into_iter()
        .map(|data_folder| data_folder.data);
    let data_folders: Vec<_> = data_folders.collect();
    let endings = (1..=u32::MAX).map(|number| format!("{PREVIOUS_SUFFIX}{number}"));
    let was_used = |ending: &String| {
        data_folders
            .iter()
            .any(|data| with_suffix(data, ending).exists())
    };
    let Some(previous_suffix) = endings.take_while(was_used).last() else {
        return Ok(false);
    };
    let is_away = |data: &PathBuf| {
        is_recovery_interrupted(data) && with_suffix(data, &previous_suffix).exists()
    };
    if !data_folders.iter().any(is_away) {
        return Ok(false);
    }
    // Fails if a server runs.
    drop(Survey::of(folder)?);
    FolderExchange { previous_suffix }.exchange(&data_folders)?;
    Ok(true)
}

fn rename_if_exists(from: &Path, to: &Path) -> Result<(), Failure> {
    match rename_durably(from, to) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        result => result.map_err(|error| cannot_write(to, error)),
    }
}

#[cfg(test)]
mod tests {
    use tempfile::TempDir;

    use super::*;

    /// Creates the old and new folders of three servers, with some already moved.
    fn interrupted(old_moved: usize, new_moved: usize) -> (TempDir, Vec<PathBuf>) {
        let folder = TempDir::new().unwrap();
        let data_folders: Vec<_> = (0..3)
            .map(|n| folder.path().join(format!("{n}/data")))
            .collect();
        for (number, data) in data_folders.iter().enumerate() {
            let put = |path: PathBuf, content: &str| {
                fs::create_dir_all(&path).unwrap();
                fs::write(path.join("content"), content).unwrap();
            };
            let old = if number < old_moved {
                PREVIOUS_SUFFIX.to_owned() + "1"
            } else {
                String::new()
            };
            let new = if number < new_moved {
                ""
            } else {
                RECOVERED_SUFFIX
            };
            put(with_suffix(data, &old), "old");
            put(with_suffix(data, new), "new");
        }
        (folder, data_folders)
    }

    fn content(data: &Path, ending: &str) -> String {
        fs::read_to_string(with_suffix(data, ending).join("content")).unwrap()
    }

    #[test]
    fn an_interrupted_exchange_is_completed() {
        for (old_moved, new_moved) in [(0, 0), (1, 0), (2, 0), (3, 0), (3, 1), (3, 2), (3, 3)] {
            let (_folder, data_folders) = interrupted(old_moved, new_moved);
            let previous_suffix = format!("{PREVIOUS_SUFFIX}1");
            FolderExchange { previous_suffix }
                .exchange(&data_folders)
                .unwrap();
            for data in &data_folders {
                assert_eq!(
                    content(data, ""),
                    "new",
                    "{old_moved} and {new_moved} moved"
                );
                assert_eq!(content(data, ".before-recover-1"), "old");
                assert!(!with_suffix(data, RECOVERED_SUFFIX).exists());
            }
        }
    }
}
