//! Writes the game's own files. Any thread may use this.

use std::{
    fs::{self, File, TryLockError},
    io::{self, ErrorKind, Write as _},
    path::Path,
    thread,
    time::{Duration, Instant},
};

/// How long another instance of the game may keep a lock. It may be suspended, or in a debugger.
const LOCK_WAIT_MAX: Duration = Duration::from_secs(5);
const LOCK_RETRY_INTERVAL: Duration = Duration::from_millis(1);

/// Replaces a file so that a crash or a power loss leaves either the old or the new content, and
/// the new one once this has returned.
pub(crate) fn replace(path: &Path, content: impl AsRef<[u8]>) -> io::Result<()> {
    let draft = path.with_added_extension("draft");
    write(&draft, content.as_ref())
        .and_then(|()| fs::rename(&draft, path))
        .inspect_err(|_| _ = fs::remove_file(&draft))?;
    flush_folder(&path.with_file_name("."))
}

/// The options of a file that only its owner can read, if it is created.
pub(crate) fn private() -> fs::OpenOptions {
    let mut options = File::options();
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    options
}

/// Writes a private file and flushes its content, but not its name.
pub(crate) fn write(path: &Path, content: &[u8]) -> io::Result<()> {
    let mut file = private()
        .write(true)
        .create(true)
        .truncate(true)
        .open(path)?;
    file.write_all(content)?;
    file.sync_all()
}

/// Flushes the names in a folder.
pub(crate) fn flush_folder(folder: &Path) -> io::Result<()> {
    use ErrorKind::{InvalidInput, PermissionDenied, Unsupported};
    match File::open(folder).and_then(|folder| folder.sync_all()) {
        // Windows cannot open a folder as a file, and some file systems cannot flush one.
        Err(error) if matches!(error.kind(), InvalidInput | PermissionDenied | Unsupported) => {
            Ok(())
        }
        result => result,
    }
}

/// Flushes the name of a folder, and those of all above it. Godot may just have created them.
pub(crate) fn flush_ancestors(folder: &Path) {
    for ancestor in folder.ancestors().skip(1) {
        // The folders of the system may be out of reach, and are not new.
        _ = flush_folder(ancestor);
    }
}

/// Opens a file, which may be new, and keeps other instances of the game from locking it until it
/// is closed. Waits for them, so the main thread must not call this.
pub(crate) fn lock(path: &Path) -> io::Result<File> {
    let until = Instant::now() + LOCK_WAIT_MAX;
    while Instant::now() < until {
        if let Some(file) = try_lock(path)? {
            return Ok(file);
        }
        thread::sleep(LOCK_RETRY_INTERVAL);
    }
    Err(io::Error::new(
        ErrorKind::TimedOut,
        "another instance of the game keeps it locked",
    ))
}

/// Like [`lock`], but returns `None` instead of waiting.
pub(crate) fn try_lock(path: &Path) -> io::Result<Option<File>> {
    let mut options = private();
    options.read(true).write(true).create(true).truncate(false);
    // A read-only disk can still be read and locked.
    let file = options
        .open(path)
        .or_else(|error| File::open(path).map_err(|_| error))?;
    match file.try_lock() {
        Err(TryLockError::WouldBlock) => Ok(None),
        // Platforms without file locks run one instance of an application.
        Err(TryLockError::Error(error)) if error.kind() != ErrorKind::Unsupported => Err(error),
        _ => Ok(Some(file)),
    }
}
