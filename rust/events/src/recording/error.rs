//! Why a recording cannot be read.

use std::io;

use synced_protocol::{error::DecodeError, mutation::Rejection, versions::UnknownFormat};
use synced_world::SnapshotError;

/// Why a recording, or the rest of it, cannot be read.
#[derive(Debug, thiserror::Error)]
pub enum RecordingError {
    /// The file is something else.
    #[error("it is not a recording. Use a file that `synced rooms record` has written")]
    NotARecording,
    /// Another release has written the file.
    #[error(transparent)]
    OtherVersion(#[from] UnknownFormat),
    /// The file ends before the first snapshot is complete.
    #[error("it is cut off before the room's first state is complete")]
    Empty,
    /// A record is invalid.
    #[error("it is damaged at byte {offset}: {damage}")]
    Damaged {
        /// The position of the record, or of the first record of the entry.
        offset: u64,
        /// What is wrong with it.
        damage: Damage,
    },
    /// The source has failed.
    #[error(transparent)]
    Read(#[from] io::Error),
    /// The caller has lost interest.
    #[error("reading was canceled")]
    Canceled,
}

/// What is wrong with a record.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum Damage {
    /// The length or the body differs from its checksum.
    #[error("wrong checksum")]
    Checksum,
    /// The content cannot be decoded, or exceeds a limit.
    #[error(transparent)]
    Malformed(#[from] DecodeError),
    /// The record cannot follow the previous one.
    #[error("a record is out of order")]
    OutOfOrder,
    /// A snapshot is not a valid world.
    #[error(transparent)]
    Snapshot(#[from] SnapshotError),
    /// A change does not fit the world.
    #[error("a change cannot be applied: {0}")]
    Change(Rejection),
    /// The world differs from the room that was recorded.
    #[error("the state differs from the recorded room's digest")]
    Digest,
}
