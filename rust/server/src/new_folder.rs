//! Creates a folder whose content appears only once it is complete.
//!
//! The content is written to a draft beside the folder, which is then renamed. An existing folder
//! may be a mount point, which cannot be replaced, so its draft is inside it.

use std::{
    fs::{self, File, TryLockError},
    io,
    path::Path,
};

use crate::{
    exit::Failure,
    files::{cannot_write, rename_durably, with_suffix},
};

const DRAFT: &str = ".synced.incomplete";
/// A finished draft whose entries are being moved up into the folder.
const FINISHED: &str = ".synced.complete";
/// A new file system has this folder.
const LOST_AND_FOUND: &str = "lost+found";

/// Fills a folder that [is not taken](is_taken). The draft of an interrupted run is discarded.
pub(crate) fn create(
    path: &Path,
    fill: impl FnOnce(&Path) -> Result<(), Failure>,
) -> Result<(), Failure> {
    if path.file_name().is_none() {
        return Err(Failure::configuration(format_args!(
            "{}: must end in a folder name",
            path.display()
        )));
    }
    let (draft, finished) = if path.is_dir() {
        (path.join(DRAFT), path.join(FINISHED))
    } else {
        (with_suffix(path, DRAFT), path.to_owned())
    };
    let _lock = claim(&draft).map_err(|error| cannot_write(&draft, error))?;
    fill(&draft)
        .and_then(|()| rename_durably(&draft, &finished).map_err(|error| cannot_write(path, error)))
        .inspect_err(|_| _ = fs::remove_dir_all(&draft))?;
    move_up(path).map(drop)
}

/// Returns whether a folder has content.
///
/// # Errors
/// Fails after completing a run that was interrupted in its last step, and whose options may have
/// been different.
pub(crate) fn is_taken(path: &Path) -> Result<bool, Failure> {
    if move_up(path)? {
        return Err(Failure::storage(format_args!(
            "{} was filled by an interrupted command, and is now complete; use it as it is, or \
             choose another folder",
            path.display()
        )));
    }
    let mut entries = fs::read_dir(path).into_iter().flatten().flatten();
    Ok(entries.any(|entry| entry.file_name() != DRAFT && entry.file_name() != LOST_AND_FOUND))
}

/// Fails if the creation of a folder has begun but not ended.
pub(crate) fn check_complete(path: &Path) -> Result<(), Failure> {
    let drafts = if path.is_dir() {
        vec![path.join(DRAFT), path.join(FINISHED)]
    } else {
        vec![with_suffix(path, DRAFT)]
    };
    drafts
        .iter()
        .find(|draft| draft.exists())
        .map_or(Ok(()), |draft| {
            Err(Failure::storage(format_args!(
                "{} is left from an unfinished restore; run that command again",
                draft.display()
            )))
        })
}

/// Provides an empty draft, and locks it where the system can lock a folder.
fn claim(draft: &Path) -> io::Result<Option<File>> {
    fs::create_dir_all(draft)?;
    let lock = File::open(draft).ok();
    if let Some(Err(TryLockError::WouldBlock)) = lock.as_ref().map(File::try_lock) {
        return Err(io::Error::other("another command is writing it"));
    }
    for entry in fs::read_dir(draft)? {
        let path = entry?.path();
        fs::remove_file(&path).or_else(|_| fs::remove_dir_all(&path))?;
    }
    Ok(lock)
}

/// Returns whether there was a finished draft.
fn move_up(path: &Path) -> Result<bool, Failure> {
    let finished = path.join(FINISHED);
    if !finished.exists() {
        return Ok(false);
    }
    let move_all = || {
        for entry in fs::read_dir(&finished)?.collect::<io::Result<Vec<_>>>()? {
            rename_durably(&entry.path(), &path.join(entry.file_name()))?;
        }
        fs::remove_dir(&finished)
    };
    move_all().map_err(|error| cannot_write(path, error))?;
    Ok(true)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_half_moved_draft_is_refused_until_the_next_run_completes_it() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path();
        fs::create_dir_all(path.join(FINISHED).join("second")).unwrap();
        fs::create_dir(path.join("first")).unwrap();
        check_complete(path).unwrap_err();
        is_taken(path).unwrap_err();
        check_complete(path).unwrap();
        assert!(path.join("first").exists() && path.join("second").exists());
    }

    #[test]
    #[cfg(unix)]
    fn a_draft_in_use_is_not_discarded() {
        let folder = tempfile::tempdir().unwrap();
        let fill = |draft: &Path| {
            fs::write(draft.join("kept"), "").unwrap();
            create(folder.path(), |_| Ok(())).unwrap_err();
            Ok(())
        };
        create(folder.path(), fill).unwrap();
        assert!(folder.path().join("kept").exists());
    }
}
