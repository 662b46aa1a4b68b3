//! The file that `synced rooms backup` and a hosting game write.

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use synced_protocol::{hexadecimal, versions::Format};
use synced_world::World;

use crate::{
    requests::Backup,
    room::log::restore::{RestoreError, write_snapshot},
};

/// The content of a backup file, which is stored as JSON.
#[derive(Debug, Serialize, Deserialize)]
pub struct BackupFile {
    /// The name of the game.
    pub game: String,
    /// The last log entry that the backup includes.
    pub log_index: u64,
    /// The parts of the snapshot, hex-encoded.
    pub parts: Vec<String>,
}

impl From<Backup> for BackupFile {
    /// Drops the room's settings, which a restored world does not change.
    fn from(backup: Backup) -> Self {
        Self {
            game: backup.game,
            log_index: backup.log_index,
            parts: backup.parts,
        }
    }
}

impl BackupFile {
    /// Encodes a game's world.
    ///
    /// # Errors
    /// Returns the errors of [`write_snapshot`].
    pub fn of(game: String, world: World) -> Result<Self, RestoreError> {
        let log_index = world.log_index().0;
        let parts = write_snapshot(world)?;
        let parts = parts.iter().map(|part| hexadecimal::encode(part)).collect();
        Ok(Self {
            game,
            log_index,
            parts,
        })
    }

    /// Parses the bytes of a file, and returns it with its decoded parts.
    ///
    /// # Errors
    /// Returns a message for the user if the file is not a complete backup, or is too new.
    pub fn parse(bytes: &[u8]) -> Result<(Self, Vec<Bytes>), String> {
        let file: Self = serde_json::from_slice(bytes)
            .map_err(|error| format!("not a complete backup: {error}"))?;
        let parts = file.decode_parts().ok_or("not a complete backup")?;
        Format::of_all(&parts).map_err(|error| error.to_string())?;
        Ok((file, parts))
    }

    /// Returns the text of the file.
    #[must_use]
    pub fn to_json(&self) -> String {
        // Texts and numbers always serialize.
        serde_json::to_string(self).unwrap_or_default()
    }

    /// Returns `None` if a part is not hexadecimal, or if there is no part, which would restore an
    /// empty world.
    #[must_use]
    pub fn decode_parts(&self) -> Option<Vec<Bytes>> {
        let parts = self
            .parts
            .iter()
            .map(|part| hexadecimal::decode(part).map(Bytes::from));
        parts
            .collect::<Option<Vec<_>>>()
            .filter(|parts| !parts.is_empty())
    }
}
