//! A group's snapshot file: one record with the members and the number of parts, then one record
//! per part.
//!
//! The file is synced before the log refers to it. It therefore needs no rename, and a truncated
//! file is never referenced.

use std::{fs, io::Write, path::Path};

use bytes::Bytes;
use synced_protocol::store::{LogSnapshot, Members};

use crate::{
    disk::{create, during, numbered, read},
    error::{StorageError, StorageResult},
    group_state::{Place, SnapshotRef},
    record::{Records, damage, put_record},
};

/// The prefix of a snapshot's file name, which ends with its number.
pub(crate) const SNAPSHOT: &str = "snapshot-";
/// The number of bytes written between syncs. Kept small, because a sync of the log may have to
/// wait for other files' pending writes.
const SYNC_BYTES: usize = 1024 * 1024;

/// The number of a file's first record. The others follow consecutively.
const fn first_record(file: u64) -> u64 {
    file << 32
}

/// Writes and syncs a snapshot file, but not its folder. Calls `meanwhile` after every
/// [`SYNC_BYTES`].
pub(crate) fn write(
    folder: &Path,
    file: u64,
    snapshot: &LogSnapshot,
    meanwhile: impl FnMut() -> StorageResult<()>,
) -> StorageResult<()> {
    let path = numbered(folder, SNAPSHOT, file);
    let written = write_records(&path, first_record(file), snapshot, meanwhile);
    if written.is_err() {
        // Free the space, in case the disk is full.
        let _ = fs::remove_file(&path);
    }
    written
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

/// Reads a snapshot. Its parts share one buffer.
pub(crate) fn read_snapshot(folder: &Path, at: &SnapshotRef) -> StorageResult<LogSnapshot> {
    let (members, parts) = match &at.place {
        Place::Inline(members) => (Members::clone(members), Vec::new()),
        Place::File(file) => read_file(folder, *file)?,
    };
    Ok(LogSnapshot {
        index: at.index,
        term: at.term,
        members,
        parts,
    })
}

fn read_file(folder: &Path, file: u64) -> StorageResult<(Members, Vec<Bytes>)> {
    let path = numbered(folder, SNAPSHOT, file);
    let bytes = Bytes::from(read(&path)?);
    let mut records = Records::of(&bytes);
    let mut numbers = first_record(file)..;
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
    Ok((members, parts))
}
