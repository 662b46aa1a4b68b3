//! Identifies the replica whose data a folder holds.

use std::path::Path;

use serde::{Deserialize, Serialize};
use synced_protocol::{
    id::{ReplicaId, ServerId},
    store::Durability,
};

use crate::{
    disk::{read, write},
    error::{StorageError, StorageResult},
    record::{Records, damage, put_record},
};

const IDENTITY_FILE: &str = "identity";
/// The format version of all files in the folder. It is stored as the identity's record number.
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
}

impl StoreIdentity {
    /// The id of the replica.
    #[must_use]
    pub const fn replica(&self) -> ReplicaId {
        ReplicaId::new(self.server, self.incarnation)
    }

    pub(crate) fn write(&self, folder: &Path) -> StorageResult<()> {
        let mut record = Vec::new();
        put_record(&mut record, LAYOUT, |out| {
            serde_json::to_writer(out, self).map_err(|error| error.to_string())
        })?;
        write(&folder.join(IDENTITY_FILE), &record)
    }

    pub(crate) fn read(folder: &Path) -> StorageResult<Self> {
        let path = folder.join(IDENTITY_FILE);
        let bytes = read(&path)?;
        let record = Records::of(&bytes).next();
        let (layout, identity) = record.ok_or_else(|| damage(&path, 0))?;
        if layout != LAYOUT {
            return Err(StorageError::OtherLayout(folder.to_owned()));
        }
        serde_json::from_slice(identity)
            .map_err(|error| StorageError::corrupt(&path, error.to_string()))
    }
}
