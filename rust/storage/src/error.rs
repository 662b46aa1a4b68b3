//! Storage errors, with advice for the operator.

use std::{
    error, fmt, io,
    path::{Path, PathBuf},
};

/// The result type of this crate.
pub type StorageResult<T> = Result<T, StorageError>;

/// An error in a server's data folder. Its message names the file and suggests a fix.
#[derive(Debug)]
#[non_exhaustive]
pub enum StorageError {
    /// The folder contains no store, because none was created or it was lost.
    NotCreated(PathBuf),
    /// The machine went down while the server was running with
    /// [`Durability::Memory`](synced_protocol::store::Durability::Memory), so the last acknowledged
    /// writes may be lost.
    MemoryLost(PathBuf),
    /// The folder already contains a store.
    AlreadyCreated(PathBuf),
    /// Another process is using the folder.
    InUse(PathBuf),
    /// A different version of this program wrote the folder, in an incompatible format.
    OtherLayout(PathBuf),
    /// A file is corrupt.
    Corrupt {
        /// The file.
        file: PathBuf,
        /// A description of the problem, with its offset or record.
        what: String,
    },
    /// An I/O error, such as a full disk, a missing permission or a failing device.
    System {
        /// The file or folder.
        path: PathBuf,
        /// The operation that failed.
        doing: &'static str,
        /// The underlying error.
        source: io::Error,
    },
    /// A write does not continue the stored log, which indicates a bug in this program.
    Refused {
        /// The reason.
        what: String,
    },
    /// An earlier write failed, so the store accepts no more writes.
    Failed {
        /// The folder.
        folder: PathBuf,
        /// Why the write failed.
        reason: String,
    },
}

impl StorageError {
    /// Whether the server may continue as a new replica, using
    /// [`Store::recreate`](crate::Store::recreate). Otherwise the operator must intervene.
    #[must_use]
    pub const fn needs_new_replica(&self) -> bool {
        matches!(self, Self::NotCreated(_) | Self::MemoryLost(_))
    }

    pub(crate) fn corrupt(file: &Path, what: impl Into<String>) -> Self {
        Self::Corrupt {
            file: file.to_owned(),
            what: what.into(),
        }
    }
}

impl fmt::Display for StorageError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NotCreated(folder) => write!(
                f,
                "{} contains no server data: create it with `synced cluster init`, or let the \
                 server rejoin as a new replica",
                folder.display()
            ),
            Self::MemoryLost(folder) => write!(
                f,
                "the machine went down while a server was using {}: its last acknowledged writes \
                 may be lost, so it must rejoin as a new replica; if this happened to a majority \
                 of the servers at once, stop all of them and run `synced cluster recover`",
                folder.display()
            ),
            Self::AlreadyCreated(folder) => write!(
                f,
                "{} already contains server data: choose another folder, or delete this one first",
                folder.display()
            ),
            Self::InUse(folder) => write!(
                f,
                "another process uses {}: stop that server first, or choose another folder",
                folder.display()
            ),
            Self::OtherLayout(folder) => write!(
                f,
                "{} was written by another version of this program, in an incompatible format: \
                 run that version, or delete the folder to start without its data",
                folder.display()
            ),
            Self::Corrupt { file, what } => write!(
                f,
                "{} is damaged: {what}; check the disk, then delete the folder so that the server \
                 rejoins as a new replica and copies its data from the others",
                file.display()
            ),
            Self::System {
                path,
                doing,
                source,
            } => {
                let advice = advice(source.kind());
                write!(f, "cannot {doing} {}: {source}{advice}", path.display())
            }
            Self::Refused { what } => write!(
                f,
                "{what}: this is a bug, please report it; the store is unchanged"
            ),
            Self::Failed { folder, reason } => write!(
                f,
                "the store in {} accepts no more writes after an earlier failure: {reason}",
                folder.display()
            ),
        }
    }
}

const fn advice(kind: io::ErrorKind) -> &'static str {
    match kind {
        io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => {
            "; free some space, then restart the server"
        }
        io::ErrorKind::FileTooLarge => {
            "; raise the file size limit (ulimit -f), then restart the server"
        }
        io::ErrorKind::PermissionDenied | io::ErrorKind::ReadOnlyFilesystem => {
            "; give the server's user write access, then restart the server"
        }
        _ => "; check the disk, then restart the server",
    }
}

impl error::Error for StorageError {
    fn source(&self) -> Option<&(dyn error::Error + 'static)> {
        match self {
            Self::System { source, .. } => Some(source),
            _ => None,
        }
    }
}
