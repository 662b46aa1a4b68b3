//! A group's snapshot, in a file of its own: its members and the number of its parts, then each part, all as records.
//!
//! The disk has it before the log refers to it. So it needs no rename, and a file that is cut off belongs to nothing.

use std::{fs, io::Write, path::Path};

use bytes::Bytes;
use synced_protocol::store::{LogSnapshot, Members};

use crate::{
    disk::{create, during, numbered, read, sync_folder},
    error::{StorageError, StorageResult},
    group_state::SnapshotRef,
    record::{Records, damage, put_record},
};

/// The name of these files, before the number.
pub(crate) const SNAPSHOT: &str = "snapshot-";
/// How much is written before the disk is waited for, in bytes. A sync of the log may have to wait for what other files have to write.
const SYNC_BYTES: usize = 1024 * 1024;

/// The number of the first record; the others follow.
const fn first_record(file: u64) -> u64 {
    file << 32
}

/// Writes a file, and waits for the disk. Calls `meanwhile` after each [`SYNC_BYTES`].
pub(crate) fn write(
    folder: &Path,
    file: u64,
    snapshot: &LogSnapshot,
    meanwhile: impl FnMut() -> StorageResult<()>,
) -> StorageResult<()> {
    let path = numbered(folder, SNAPSHOT, file);
    let written = write_records(&path, first_record(file), snapshot, meanwhile);
    if written.is_err() {
        // On a full disk the space is needed.
        let _ = fs::remove_file(&path);
    }
    written.and_then(|()| sync_folder(folder))
}

fn write_records(
    path: &Path,
    first: u64,
    snapshot: &LogSnapshot,
    mut meanwhile: impl FnMut() -> StorageResult<()>,
) -> StorageResult<()> {
    let head = serde_json::json!((&snapshot.members, snapshot.parts.len())).to_string();
    let mut file = create(path)?;
    let mut records = Vec::new();
    let parts = snapshot.parts.iter().map(|part| &part[..]);
    for (number, content) in (first..).zip([head.as_bytes()].into_iter().chain(parts)) {
        put_record(&mut records, number, |out| {
            out.extend_from_slice(content);
            Ok(())
        })?;
        if records.len() >= SYNC_BYTES {
            during(file.write_all(&records), "write", path)?;
            during(file.sync_data(), "write", path)?;
            records.clear();
            meanwhile()?;
        }
    }
    during(file.write_all(&records), "write", path)?;
    during(file.sync_all(), "write", path)
}

/// Reads a snapshot; its parts are slices of what was read.
pub(crate) fn read_snapshot(folder: &Path, at: SnapshotRef) -> StorageResult<LogSnapshot> {
    let path = numbered(folder, SNAPSHOT, at.file);
    let bytes = Bytes::from(read(&path)?);
    let mut records = Records::of(&bytes);
    let mut numbers = first_record(at.file)..;
    let mut next = || {
        let offset = records.offset();
        let record = records.next().filter(|(n, _)| numbers.next() == Some(*n));
        record.map_or_else(|| Err(damage(&path, offset)), |(_, content)| Ok(content))
    };
    let (members, count): (Members, usize) = serde_json::from_slice(next()?)
        .map_err(|error| StorageError::corrupt(&path, error.to_string()))?;
    let mut parts = Vec::new();
    for _ in 0..count {
        parts.push(bytes.slice_ref(next()?));
    }
    Ok(LogSnapshot {
        index: at.index,
        term: at.term,
        members,
        parts,
    })
}
