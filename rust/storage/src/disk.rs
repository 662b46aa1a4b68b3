//! File operations whose errors name the operation and the path.

#[cfg(not(unix))]
use std::io::Seek;
use std::{
    fs::{self, File, OpenOptions, TryLockError},
    io::{self, Write},
    path::{Path, PathBuf},
    sync::Arc,
};

use crate::error::{StorageError, StorageResult};

/// Adds the operation and the path to an I/O error.
pub(crate) fn during<T>(
    result: io::Result<T>,
    doing: &'static str,
    path: &Path,
) -> StorageResult<T> {
    result.map_err(|source| match source.kind() {
        io::ErrorKind::NotFound => StorageError::corrupt(path, "not found"),
        _ => StorageError::System {
            path: path.to_owned(),
            doing,
            source,
        },
    })
}

/// The path of a file whose name ends in a number.
pub(crate) fn numbered(folder: &Path, name: &str, number: u64) -> PathBuf {
    folder.join(format!("{name}{number}"))
}

/// The files in `folder` that are named `name` followed by a number, sorted by number.
pub(crate) fn numbered_files(folder: &Path, name: &str) -> StorageResult<Vec<(u64, PathBuf)>> {
    let mut files = Vec::new();
    for file in during(fs::read_dir(folder), "read", folder)? {
        let path = during(file, "read", folder)?.path();
        let found = path.file_name().and_then(|found| found.to_str());
        let number = found.and_then(|found| found.strip_prefix(name)?.parse().ok());
        files.extend(number.map(|number| (number, path)));
    }
    files.sort_unstable();
    Ok(files)
}

/// Opens an existing file for reading and writing.
pub(crate) fn open(path: &Path) -> StorageResult<File> {
    let file = OpenOptions::new().read(true).write(true).open(path);
    during(file, "open", path)
}

/// Creates an empty file, or truncates an existing one.
pub(crate) fn create(path: &Path) -> StorageResult<File> {
    during(File::create(path), "create", path)
}

pub(crate) fn read(path: &Path) -> StorageResult<Vec<u8>> {
    during(fs::read(path), "read", path)
}

/// Writes and syncs a whole file.
pub(crate) fn write(path: &Path, bytes: &[u8]) -> StorageResult<()> {
    let mut file = create(path)?;
    during(file.write_all(bytes), "write", path)?;
    during(file.sync_all(), "write", path)
}

/// Writes all bytes at an offset, in a single system call if possible.
#[cfg(unix)]
pub(crate) fn write_at(file: &File, bytes: &[u8], offset: u64) -> io::Result<()> {
    std::os::unix::fs::FileExt::write_all_at(file, bytes, offset)
}

/// Writes all bytes at an offset, on systems without positioned writes. Only one thread at a time
/// may write to the file.
#[cfg(not(unix))]
pub(crate) fn write_at(mut file: &File, bytes: &[u8], offset: u64) -> io::Result<()> {
    file.seek(io::SeekFrom::Start(offset))?;
    file.write_all(bytes)
}

/// Syncs the folder's entries. Windows has no such call, and does not need one.
pub(crate) fn sync_folder(folder: &Path) -> StorageResult<()> {
    if cfg!(windows) {
        return Ok(());
    }
    let opened = during(File::open(folder), "open", folder)?;
    during(opened.sync_all(), "write", folder)
}

/// Deletes files or folders. Errors are ignored, because a leftover file only wastes space.
pub(crate) fn delete(obsolete: impl IntoIterator<Item = impl AsRef<Path>>) {
    for path in obsolete {
        let _ = if path.as_ref().is_dir() {
            fs::remove_dir_all(path)
        } else {
            fs::remove_file(path)
        };
    }
}

/// Locks a folder against other processes until the last clone is dropped. The operating system
/// releases the lock when the process exits.
#[derive(Debug, Clone)]
pub(crate) struct FolderLock {
    _file: Arc<File>,
}

impl FolderLock {
    pub(crate) fn take(folder: &Path) -> StorageResult<Self> {
        let path = folder.join("lock");
        let mut options = OpenOptions::new();
        let file = options.write(true).create(true).truncate(false).open(&path);
        let not_found = |error: &io::Error| error.kind() == io::ErrorKind::NotFound;
        if file.as_ref().is_err_and(not_found) {
            return Err(StorageError::NotCreated(folder.to_owned()));
        }
        let file = during(file, "open", &path)?;
        match file.try_lock() {
            Ok(()) => Ok(Self {
                _file: Arc::new(file),
            }),
            Err(TryLockError::WouldBlock) => Err(StorageError::InUse(folder.to_owned())),
            Err(TryLockError::Error(error)) => during(Err(error), "lock", &path),
        }
    }
}
