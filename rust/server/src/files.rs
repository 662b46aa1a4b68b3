//! Helpers for reading and writing files.

use std::{
    fs::{self, File, OpenOptions, TryLockError},
    io::{self, Write as _},
    path::{self, Path, PathBuf},
    process,
};

use crate::exit::Failure;

/// The options of a file that only its owner can read, if it is created.
pub(crate) fn private() -> OpenOptions {
    let mut options = OpenOptions::new();
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    options
}

/// Replaces a file atomically.
pub(crate) fn replace_file(path: &Path, text: &str) -> Result<(), Failure> {
    let draft = path.with_extension("draft");
    let written = fs::write(&draft, text).and_then(|()| fs::rename(&draft, path));
    written.map_err(|error| cannot_write(path, error))
}

/// Creates a file that only its owner can read. Fails if the file exists.
pub(crate) fn write_private(path: &Path, bytes: &[u8]) -> io::Result<()> {
    let mut file = private().write(true).create_new(true).open(path)?;
    file.write_all(bytes)?;
    file.sync_all()
}

/// Replaces a file atomically and durably by one that only its owner can read.
pub(crate) fn replace_private(path: &Path, bytes: &[u8]) -> Result<(), Failure> {
    let draft = with_suffix(path, &format!(".{}.tmp", process::id()));
    // A killed process with the same id may have left a draft.
    let _ = fs::remove_file(&draft);
    let written = write_private(&draft, bytes).and_then(|()| rename_durably(&draft, path));
    written.map_err(|error| {
        let _ = fs::remove_file(&draft);
        cannot_write(path, error)
    })
}

/// Renames a file or a folder, so that a power cut cannot undo it.
pub(crate) fn rename_durably(from: &Path, to: &Path) -> io::Result<()> {
    fs::rename(from, to)?;
    sync_folder(&to.with_file_name("."));
    Ok(())
}

/// Makes the entries of a folder durable.
pub(crate) fn sync_folder(folder: &Path) {
    // Windows cannot open a folder as a file, and some network file systems cannot sync one.
    let _ = File::open(folder).and_then(|folder| folder.sync_all());
}

/// Creates a folder and a file in it, and locks that file until it is dropped or the process ends.
/// Returns `None` if another process has the lock.
pub(crate) fn lock(folder: &Path, name: &str) -> Result<Option<File>, Failure> {
    let path = folder.join(name);
    let file = fs::create_dir_all(folder)
        .and_then(|()| {
            File::options()
                .create(true)
                .append(true)
                .read(true)
                .open(&path)
        })
        .map_err(|error| cannot_write(&path, error))?;
    let is_taken = matches!(file.try_lock(), Err(TryLockError::WouldBlock));
    Ok((!is_taken).then_some(file))
}

/// Returns a path that does not depend on the working directory, if that is known.
pub(crate) fn absolute(path: &Path) -> PathBuf {
    path::absolute(path).unwrap_or_else(|_| path.to_owned())
}

/// Appends `suffix` to the last component of `path`.
pub(crate) fn with_suffix(path: &Path, suffix: &str) -> PathBuf {
    let mut name = path.file_name().unwrap_or_default().to_owned();
    name.push(suffix);
    path.with_file_name(name)
}

pub(crate) fn cannot_write(path: &Path, error: io::Error) -> Failure {
    Failure::storage(format_args!("cannot write {}: {error}", path.display()))
}
