//! Storage errors, with advice for the operator.

use std::{
    io,
    path::{Path, PathBuf},
};

use synced_protocol::versions::UnknownFormat;

/// The result type of this crate.
pub type StorageResult<T> = Result<T, StorageError>;

/// An error in a server's data folder. Its message names the file and suggests a fix.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum StorageError {
    /// The folder contains no store, because none was created or it was lost.
    #[error(
        "{0} contains no server data: create it with `synced cluster init`, or let the \
         server rejoin as a new replica"
    )]
    NotCreated(PathBuf),
    /// The machine went down while the server was running with
    /// [`Durability::Memory`](synced_protocol::store::Durability::Memory), so the last acknowledged
    /// writes may be lost.
    #[error(
        "the machine went down while a server was using {0}: its last acknowledged writes \
         may be lost, so it must rejoin as a new replica; if this happened to a majority \
         of the servers at once, stop all of them and run `synced cluster recover`"
    )]
    MemoryLost(PathBuf),
    /// The folder already contains a store.
    #[error("{0} already contains server data: choose another folder, or delete this one first")]
    AlreadyCreated(PathBuf),
    /// Another process is using the folder.
    #[error("another process uses {0}: stop that server first, or choose another folder")]
    InUse(PathBuf),
    /// A different version of this program wrote the folder, in an incompatible format.
    #[error(
        "{0} has an unknown layout: name the folder that contains `replica-0`, or run the \
         version of this program that wrote it"
    )]
    OtherLayout(PathBuf),
    /// Another release wrote the data, in a format that this one cannot read.
    #[error("{0} was left unchanged: {1}")]
    OtherFormat(PathBuf, UnknownFormat),
    /// A file is corrupt.
    #[error(
        "{file} is damaged: {what}; check the disk, then delete the folder so that the server \
         rejoins as a new replica and copies its data from the others"
    )]
    Corrupt {
        /// The file that cannot be read back.
        file: PathBuf,
        /// A description of the problem, with its offset or record.
        what: String,
    },
    /// An I/O error, such as a full disk, a missing permission or a failing device.
    #[error("cannot {doing} {path}: {source}{}", advice(.source.kind()))]
    System {
        /// The file or folder.
        path: PathBuf,
        /// The operation that failed.
        doing: &'static str,
        /// The underlying error.
        source: io::Error,
    },
    /// A write does not continue the stored log, which indicates a bug in this program.
    #[error("{what}: this is a bug, please report it; the store is unchanged")]
    Refused {
        /// How the write differs from what was expected.
        what: String,
    },
    /// An earlier write failed, so the store accepts no more writes.
    #[error("the store in {folder} accepts no more writes after an earlier failure: {reason}")]
    Failed {
        /// The data folder of the store.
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

    /// Whether the data is intact, but needs another release. It must not count as lost.
    #[must_use]
    pub const fn needs_other_release(&self) -> bool {
        matches!(self, Self::OtherLayout(_) | Self::OtherFormat(..))
    }

    pub(crate) fn corrupt(file: &Path, what: impl Into<String>) -> Self {
        Self::Corrupt {
            file: file.to_owned(),
            what: what.into(),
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
