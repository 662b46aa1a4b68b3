//! The folder with one player's save, which has a file for each section.
//!
//! Writers take turns through a lock, and replace files only by renaming, so a reader needs no
//! lock. Several files are replaced together by renaming a folder that holds all of them. Readers
//! prefer that folder until its files have been moved into place.

use std::{
    collections::BTreeSet,
    fs::{self, File},
    io::{self, ErrorKind},
    path::{Path, PathBuf},
};

use synced_client::player_data::{Change, Files, Report, SaveFault, Values};

use super::file::{decode, encode};
use crate::engine::file;

const LOCK: &str = "save.lock";
const DRAFT: &str = "save.draft";
const COMMITTED: &str = "save.committed";

/// Reads the file of a section, which need not exist.
///
/// # Errors
/// Returns a message for the player's log.
pub(super) fn read(folder: &Path, section: &str) -> Result<Values, String> {
    let places = [folder.join(COMMITTED), folder.to_owned()];
    for path in places.map(|place| path_in(&place, section)) {
        let fault = match fs::read(&path).map(|bytes| decode(&bytes)) {
            Ok(Some(values)) => return Ok(values),
            Ok(None) => "it is damaged, or from a newer version of the game".to_owned(),
            Err(error) if error.kind() == ErrorKind::NotFound => continue,
            Err(error) => error.to_string(),
        };
        return Err(format!(
            "cannot read {}: {fault}. Nothing is saved in it until that file is restored or \
             deleted",
            path.display()
        ));
    }
    Ok(Values::new())
}

/// Applies the changes to what the files hold now, and flushes all that fit together.
pub(super) fn write(folder: &Path, changes: &[Change]) -> Report {
    let cannot_write = |error: io::Error| {
        SaveFault::Disk(format!(
            "cannot write to {}: {error}. Free some space, or make that folder writable",
            folder.display()
        ))
    };
    let _lock = match lock(folder) {
        Ok(lock) => lock,
        Err(error) => return failure(changes, cannot_write(error)),
    };
    let (mut before, mut unreadable) = (Files::new(), Vec::new());
    for section in BTreeSet::from_iter(changes.iter().flat_map(Change::sections)) {
        match read(folder, section) {
            Ok(values) => _ = before.insert(section.to_owned(), values),
            Err(fault) => unreadable.push((section, fault)),
        }
    }
    let mut files = before.clone();
    let apply = |change: &Change| {
        let is_needed = |section| change.sections().any(|needed| needed == section);
        match unreadable.iter().find(|(section, _)| is_needed(*section)) {
            Some((_, fault)) => Err(SaveFault::Disk(fault.clone())),
            None => change.apply(&mut files).map_err(SaveFault::Refused),
        }
    };
    let results = changes.iter().map(apply).collect();
    match replace(folder, &before, &files) {
        Ok(()) => Report { results, files },
        Err(error) => Report {
            files: before,
            ..failure(changes, cannot_write(error))
        },
    }
}

/// Returns the report of changes that have all failed.
pub(super) fn failure(changes: &[Change], fault: SaveFault) -> Report {
    Report {
        results: vec![Err(fault); changes.len()],
        files: Files::new(),
    }
}

/// Takes the lock, and completes the work of a writer that was killed.
fn lock(folder: &Path) -> io::Result<File> {
    fs::create_dir_all(folder)?;
    let lock = file::lock(&folder.join(LOCK))?;
    move_into_place(folder)?;
    Ok(lock)
}

fn replace(folder: &Path, before: &Files, after: &Files) -> io::Result<()> {
    if before.values().any(Values::is_empty) {
        file::flush_ancestors(folder);
    }
    let is_changed = |(section, values): &(&String, &Values)| before.get(*section) != Some(values);
    match Vec::from_iter(after.iter().filter(is_changed)).as_slice() {
        // The writer of these values may have been killed before it has flushed their name.
        [] => file::flush_folder(folder),
        [(section, values)] => file::replace(&path_in(folder, section), encode(values)),
        several => {
            let draft = folder.join(DRAFT);
            commit(folder, &draft, several).inspect_err(|_| _ = fs::remove_dir_all(&draft))?;
            // The changes are saved, and the next writer tries this again.
            _ = move_into_place(folder);
            Ok(())
        }
    }
}

fn commit(folder: &Path, draft: &Path, files: &[(&String, &Values)]) -> io::Result<()> {
    if draft.exists() {
        fs::remove_dir_all(draft)?;
    }
    fs::create_dir(draft)?;
    for (section, values) in files {
        file::write(&path_in(draft, section), encode(values).as_bytes())?;
    }
    file::flush_folder(draft)?;
    fs::rename(draft, folder.join(COMMITTED))?;
    file::flush_folder(folder)
}

fn move_into_place(folder: &Path) -> io::Result<()> {
    let committed = folder.join(COMMITTED);
    let entries = match fs::read_dir(&committed) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
        entries => entries?.collect::<io::Result<Vec<_>>>()?,
    };
    for entry in entries {
        fs::rename(entry.path(), folder.join(entry.file_name()))?;
    }
    file::flush_folder(folder)?;
    fs::remove_dir(committed)
}

fn path_in(folder: &Path, section: &str) -> PathBuf {
    folder.join(format!("{section}.txt"))
}

#[cfg(test)]
mod tests {
    use synced_protocol::value::Value;

    use super::*;

    fn coins(count: i64) -> Values {
        [("coins".to_owned(), Value::Int(count))].into()
    }

    #[test]
    fn a_kill_at_any_step_leaves_both_files_old_or_both_new() -> io::Result<()> {
        let (old, new) = (encode(&coins(1)), encode(&coins(2)));
        let steps: [(&[(&str, &str)], i64); 5] = [
            (&[("save.draft/a.txt", &new[..30])], 1),
            (&[("save.draft/a.txt", &new), ("save.draft/b.txt", &new)], 1),
            (
                &[
                    ("save.committed/a.txt", &new),
                    ("save.committed/b.txt", &new),
                ],
                2,
            ),
            (&[("a.txt", &new), ("save.committed/b.txt", &new)], 2),
            (&[("a.txt.draft", &new[..30])], 1),
        ];
        for (left, expected) in steps {
            let folder = tempfile::tempdir()?;
            let folder = folder.path();
            for (name, text) in [("a.txt", &*old), ("b.txt", &*old)].iter().chain(left) {
                let path = folder.join(name);
                fs::create_dir_all(path.parent().unwrap())?;
                fs::write(path, text)?;
            }
            let both = || ["a", "b"].map(|section| read(folder, section).unwrap());
            assert_eq!(both(), [coins(expected), coins(expected)], "{left:?}");
            let _lock = lock(folder)?;
            assert_eq!(both(), [coins(expected), coins(expected)], "{left:?}");
            let next = ["a", "b"].map(|section| (section.to_owned(), coins(3)));
            replace(folder, &Files::new(), &next.into())?;
            assert_eq!(both(), [coins(3), coins(3)], "{left:?}");
        }
        Ok(())
    }
}
