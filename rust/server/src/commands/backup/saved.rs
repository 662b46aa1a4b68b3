//! Reads a backup file of either kind.

use std::{fmt, fs, path::Path};

use bytes::Bytes;
use synced_consensus::RecreatedLog;
use synced_events::RoomName;
use synced_protocol::{
    id::{GroupId, LogIndex, Term},
    message::Game,
    store::Members,
    time::Micros,
    versions::Format,
};
use synced_server_core::{
    BackupFile,
    backup::{InvalidBackup, ServiceBackup},
    recovery::{NewReplicas, Recovery},
    requests::{Backup, Service},
    room_backup,
};

use crate::exit::Failure;

/// A backup whose checksum and structure are intact.
pub(crate) struct Saved<'a> {
    path: &'a Path,
    /// The backup of a single room appears as a service with only a default room.
    backup: ServiceBackup,
    single_room: Option<Backup>,
}

impl<'a> Saved<'a> {
    /// # Errors
    /// Fails if the file is not a complete backup.
    pub(crate) fn read(path: &'a Path) -> Result<Self, Failure> {
        let bytes = fs::read(path).map_err(|error| unusable(path, &error))?;
        Self::parse(path, &bytes.into())
    }

    pub(super) fn parse(path: &'a Path, bytes: &Bytes) -> Result<Self, Failure> {
        match ServiceBackup::decode(bytes.clone()) {
            Ok(backup) => {
                return Ok(Self {
                    path,
                    backup,
                    single_room: None,
                });
            }
            Err(InvalidBackup::OtherFormat) => {}
            Err(error) => return Err(unusable(path, &error)),
        }
        let (file, parts) = BackupFile::parse(bytes).map_err(|error| unusable(path, &error))?;
        let single: Backup =
            serde_json::from_slice(bytes).map_err(|error| unusable(path, &error))?;
        let version = single.room.as_ref().map(|room| room.game_version.clone());
        let log = RecreatedLog {
            members: Members::default(),
            index: LogIndex(file.log_index.max(1)),
            term: Term(0),
        };
        let backup = ServiceBackup {
            service: Service {
                game: file.game,
                game_version: version.unwrap_or_default(),
                key_id: String::new(),
                time: Micros::ZERO,
            },
            groups: vec![log.into_group(GroupId::DEFAULT_ROOM, parts)],
        };
        Ok(Self {
            path,
            backup,
            single_room: Some(single),
        })
    }

    /// Returns a line for each release that has written a room.
    pub(super) fn releases(&self) -> String {
        self.backup
            .releases()
            .iter()
            .map(|release| format!("written by release {release}\n"))
            .collect()
    }

    pub(super) fn game(&self) -> Game {
        Game {
            name: self.backup.service.game.clone(),
            version: self.backup.service.game_version.clone(),
        }
    }

    /// Returns `None` for the backup of a single room.
    pub(crate) fn service(&self) -> Option<&Service> {
        self.single_room.is_none().then_some(&self.backup.service)
    }

    /// Decodes and checks every room, and finishes the open transactions. Nothing is written.
    pub(crate) fn restore(&self, new: &NewReplicas) -> Result<Recovery, Failure> {
        let restored =
            Recovery::of_backup(&self.backup, new).map_err(|error| unusable(self.path, &error))?;
        for room in restored.rooms().iter().filter(|room| room.source.is_none()) {
            eprintln!(
                "warning: room {} had no copy to save, so a restore leaves it empty",
                room.name
            );
        }
        Ok(restored)
    }

    /// Returns the file's only room, or the `wanted` room of a service.
    pub(crate) fn into_room(self, wanted: Option<RoomName>) -> Result<Backup, Failure> {
        let (path, restored) = (self.path, self.restore(&NewReplicas::standalone())?);
        let parts = self
            .backup
            .groups
            .iter()
            .flat_map(|group| &group.snapshot.parts);
        let is_outdated = Format::of_all(parts).is_ok_and(|format| format < Format::OLDEST_WRITTEN);
        match (self.single_room, wanted) {
            // Until an upgrade is finalized, a server may be unable to read formats 8 and 9.
            (Some(room), _) => {
                let continued = room_backup(&restored, &room.game, None).filter(|_| is_outdated);
                let parts = continued.map_or(room.parts, |continued| continued.parts);
                Ok(Backup { parts, ..room })
            }
            (None, None) => Err(unusable(
                path,
                &"holds the whole service; select a room with --room, or restore all rooms with \
                  --world-dir or `synced cluster init --from`",
            )),
            (None, Some(name)) => room_backup(&restored, &self.backup.service.game, name.0)
                .ok_or_else(|| unusable(path, &format_args!("has no room {name}"))),
        }
    }
}

fn unusable(path: &Path, what: &dyn fmt::Display) -> Failure {
    Failure::storage(format_args!("{}: {what}", path.display()))
}
