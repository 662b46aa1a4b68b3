//! The file with the backup of a service.
//!
//! ```text
//! file  = MAGIC [format u8] block(service as JSON) group* [SHA-256 of all earlier bytes]
//! group = [id u32] [term u64] [index u64] [parts u32] block(part)*
//! block = [length u32] bytes
//! ```
//! Numbers are little-endian. The format is the newest among the snapshots.

use std::collections::BTreeSet;

use bytes::{Buf, BufMut, Bytes};
use ring::digest::{SHA256, SHA256_OUTPUT_LEN, digest};
use synced_consensus::RecreatedLog;
use synced_protocol::{
    hexadecimal,
    id::{GroupId, LogIndex, Term},
    replica::{self, ReplicaPart},
    store::{Members, StoredGroup},
    versions::{Format, Release, UnknownFormat},
};

use crate::{requests::Service, secret::Secret};

const MAGIC: &[u8] = b"synced service backup\n";

/// The directory and all rooms at one instant.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ServiceBackup {
    /// The service, and the time of the cut.
    pub service: Service,
    /// One snapshot per group, without members. Transactions between rooms may be open.
    pub groups: Vec<StoredGroup>,
}

/// Why a file is not a usable backup of a service.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum InvalidBackup {
    /// The file is something else.
    #[error("not a backup of a service")]
    OtherFormat,
    /// The checksum or the structure is wrong.
    #[error("the backup is damaged or incomplete; use another copy")]
    Damaged,
    /// The snapshots have another format.
    #[error(transparent)]
    OtherVersion(#[from] UnknownFormat),
}

/// Returns a name for a service's secret that does not reveal it, as 16 hexadecimal digits.
#[must_use]
pub fn key_id(secret: [u8; 32]) -> String {
    hexadecimal::encode(&Secret::new(secret).hash("key id", &[])[..8])
}

impl ServiceBackup {
    /// Returns the content of the file.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        let parts = self.groups.iter().flat_map(StoredGroup::messages);
        let format = Format::of_all(parts)
            .map_or_else(|unknown| unknown.0, |format| format.continued().number());
        let mut file = [MAGIC, &[format]].concat();
        // Texts and numbers always serialize.
        put_block(
            &mut file,
            &serde_json::to_vec(&self.service).unwrap_or_default(),
        );
        for StoredGroup {
            group, snapshot, ..
        } in &self.groups
        {
            file.put_u32_le(group.0);
            file.put_u64_le(snapshot.term.0);
            file.put_u64_le(snapshot.index.0);
            file.put_u32_le(snapshot.parts.len() as u32);
            snapshot
                .parts
                .iter()
                .for_each(|part| put_block(&mut file, part));
        }
        file.put_slice(digest(&SHA256, &file).as_ref());
        file
    }

    /// Checks and splits a file. It does not decode the snapshots.
    ///
    /// # Errors
    /// Returns what is wrong with the file.
    pub fn decode(mut file: Bytes) -> Result<Self, InvalidBackup> {
        if !file.starts_with(MAGIC) {
            return Err(InvalidBackup::OtherFormat);
        }
        let checksum = file.split_off(file.len().saturating_sub(SHA256_OUTPUT_LEN));
        if file.len() <= MAGIC.len() || digest(&SHA256, &file).as_ref() != checksum {
            return Err(InvalidBackup::Damaged);
        }
        file.advance(MAGIC.len());
        Format::try_from(file.get_u8())?;
        Self::take(&mut file).ok_or(InvalidBackup::Damaged)
    }

    /// Returns the releases that have written the rooms' snapshots, in ascending order. A snapshot
    /// in format 8 or 22 names none.
    #[must_use]
    pub fn releases(&self) -> BTreeSet<Release> {
        let rooms = self
            .groups
            .iter()
            .filter(|log| log.group != GroupId::DIRECTORY);
        rooms
            .filter_map(|log| match replica::decode(log.snapshot.parts.last()?) {
                Ok(ReplicaPart::End { release, .. }) => release,
                _ => None,
            })
            .collect()
    }

    fn take(file: &mut Bytes) -> Option<Self> {
        let (service, mut groups) = (serde_json::from_slice(&take_block(file)?).ok()?, Vec::new());
        while file.has_remaining() {
            let group = GroupId(file.try_get_u32_le().ok()?);
            let term = Term(file.try_get_u64_le().ok()?);
            let index = LogIndex(file.try_get_u64_le().ok()?);
            let parts = (0..file.try_get_u32_le().ok()?).map(|_| take_block(file));
            groups.push(saved_group(
                group,
                (term, index),
                parts.collect::<Option<_>>()?,
            ));
        }
        Some(Self { service, groups })
    }
}

pub(super) fn saved_group(
    group: GroupId,
    (term, index): (Term, LogIndex),
    parts: Vec<Bytes>,
) -> StoredGroup {
    let members = Members::default();
    RecreatedLog {
        members,
        index,
        term,
    }
    .into_group(group, parts)
}

fn put_block(file: &mut Vec<u8>, bytes: &[u8]) {
    file.put_u32_le(bytes.len() as u32);
    file.put_slice(bytes);
}

fn take_block(file: &mut Bytes) -> Option<Bytes> {
    let length = file.try_get_u32_le().ok()? as usize;
    (length <= file.len()).then(|| file.split_to(length))
}

#[cfg(test)]
mod tests {
    use synced_protocol::time::Micros;

    use super::*;

    #[test]
    fn every_truncation_and_every_changed_byte_is_refused() {
        let format = Format::OLDEST_WRITTEN.number();
        let backup = ServiceBackup {
            service: Service {
                game: "A \"Bank\"".to_owned(),
                game_version: "1".to_owned(),
                key_id: key_id([1; 32]),
                time: Micros(5),
            },
            groups: vec![saved_group(
                GroupId(2),
                (Term(3), LogIndex(4)),
                vec![vec![format, 1].into(), vec![format, 2, 3].into()],
            )],
        };
        let file = backup.encode();
        assert_eq!(ServiceBackup::decode(file.clone().into()), Ok(backup));
        for position in 0..file.len() {
            let mut changed = file.clone();
            changed[position] ^= 1;
            assert!(ServiceBackup::decode(changed.into()).is_err());
            assert!(ServiceBackup::decode(file[..position].to_vec().into()).is_err());
        }
    }
}
