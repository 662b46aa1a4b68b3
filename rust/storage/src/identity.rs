//! Identifies the replica whose data a folder holds.

use std::{fs, path::Path};

use serde::{Deserialize, Serialize};
use synced_protocol::{
    id::{ReplicaId, ServerId},
    store::Durability,
    versions::Format,
};

use crate::{
    disk::{during, read, sync_folder, write},
    error::{StorageError, StorageResult},
    record::{Records, damage, put_record},
};

const IDENTITY_FILE: &str = "identity";
const DRAFT_FILE: &str = "identity.draft";
/// The version of the framing of all files. It is stored as the identity's record number.
const LAYOUT: u64 = 3;

/// The replica whose data a folder holds, and its durability.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoreIdentity {
    /// The cluster's id, as it appears in its certificates.
    pub cluster: String,
    /// The server's id in the cluster.
    pub server: ServerId,
    /// 0 for one of the cluster's initial replicas. Otherwise a random number, chosen when the
    /// server lost its data and became a new replica.
    pub incarnation: u32,
    /// The point at which the server acknowledges a write.
    pub durability: Durability,
    /// No data in the folder is newer. The store raises it before it writes such data.
    pub format: Format,
}

/// The field that every release can read, whatever else a later one changes.
#[derive(Deserialize)]
struct FormatNumber {
    #[serde(default)]
    format: u8,
}

impl StoreIdentity {
    /// The id of the replica.
    #[must_use]
    pub const fn replica(&self) -> ReplicaId {
        ReplicaId::new(self.server, self.incarnation)
    }

    /// Replaces the file atomically and durably.
    pub(crate) fn write(&self, folder: &Path) -> StorageResult<()> {
        let mut record = Vec::new();
        put_record(&mut record, LAYOUT, |out| {
            serde_json::to_writer(out, self).map_err(|error| error.to_string())
        })?;
        let (draft, path) = (folder.join(DRAFT_FILE), folder.join(IDENTITY_FILE));
        write(&draft, &record)?;
        during(fs::rename(&draft, &path), "write", &path)?;
        sync_folder(folder)
    }

    pub(crate) fn read(folder: &Path) -> StorageResult<Self> {
        let path = folder.join(IDENTITY_FILE);
        let bytes = read(&path)?;
        let record = Records::of(&bytes).next();
        let (layout, identity) = record.ok_or_else(|| damage(&path, 0))?;
        if layout != LAYOUT {
            return Err(StorageError::OtherLayout(folder.to_owned()));
        }
        let corrupt = |error: serde_json::Error| StorageError::corrupt(&path, error.to_string());
        let FormatNumber { format } = serde_json::from_slice(identity).map_err(corrupt)?;
        Format::try_from(format)
            .map_err(|error| StorageError::OtherFormat(folder.to_owned(), error))?;
        serde_json::from_slice(identity).map_err(corrupt)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Store;

    #[test]
    fn a_folder_of_a_newer_format_is_neither_opened_salvaged_nor_replaced() {
        let temporary = tempfile::tempdir().unwrap();
        let (folder, replica) = (temporary.path(), temporary.path().join("replica-0"));
        let identity = StoreIdentity {
            cluster: "cups".to_owned(),
            server: ServerId(1),
            incarnation: 0,
            durability: Durability::Memory,
            format: Format::NEWEST,
        };
        Store::create(folder, &identity, &[]).unwrap();
        let (newer, mut record) = (
            format!("{{\"format\": {}}}", Format::NEWEST.number() + 1),
            Vec::new(),
        );
        put_record(&mut record, LAYOUT, |out| {
            out.extend(newer.bytes());
            Ok(())
        })
        .unwrap();
        fs::write(replica.join(IDENTITY_FILE), record).unwrap();
        let files = || {
            let entries = [folder, &replica]
                .into_iter()
                .flat_map(|folder| fs::read_dir(folder).unwrap())
                .flatten();
            entries
                .map(|entry| (entry.path(), fs::read(entry.path()).ok()))
                .collect::<Vec<_>>()
        };
        let before = files();
        for error in [
            Store::open(folder).unwrap_err(),
            Store::salvage(folder).unwrap_err(),
            Store::recreate(folder, &identity, &[]).unwrap_err(),
        ] {
            assert!(matches!(error, StorageError::OtherFormat(..)), "{error}");
        }
        assert_eq!(files(), before);
    }
}
