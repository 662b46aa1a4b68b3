//! `synced backup` and `synced restore`: saves a running world to a file, and creates a world from
//! that file.

use std::{fmt, fs, path::Path};

use serde_json::Value;
use synced_api::BackUp;
use synced_consensus::{INDEX_GAP, RecreatedLog, TERM_GAP};
use synced_protocol::{
    id::{GroupId, LogIndex, Term},
    store::{Members, StoredGroup},
};
use synced_server_core::{
    BackupFile,
    requests::{self, Room},
};

use super::{cluster::restore::restore_cluster, target::Target};
use crate::{
    cli::{Backup, Restore},
    exit::{Exit, Failure},
    files::replace_file,
    output,
    runtime::world_dir,
};

/// Reads a backup file, with the settings that are needed to create its room again.
///
/// # Errors
/// Fails if the file is not a complete backup.
pub(super) fn read(path: &Path) -> Result<requests::Backup, Failure> {
    let text = fs::read(path).map_err(|error| storage(path, &error))?;
    BackupFile::parse(&text).map_err(|error| storage(path, &error))?;
    serde_json::from_slice(&text)
        .or_else(|error| with_default_settings(&text).ok_or(error))
        .map_err(|error| storage(path, &error))
}

/// Parses a file that lacks some of the room's settings, such as one of an earlier version.
fn with_default_settings(text: &[u8]) -> Option<requests::Backup> {
    let mut backup: Value = serde_json::from_slice(text).ok()?;
    let saved = backup.get_mut("room")?.as_object_mut()?;
    for (name, default) in serde_json::to_value(Room::default()).ok()?.as_object()? {
        saved.entry(name).or_insert_with(|| default.clone());
    }
    serde_json::from_value(backup).ok()
}

/// Writes all confirmed state to a file.
///
/// # Errors
/// Fails if there is no leader, or if the file cannot be written.
pub(crate) fn back_up(options: &Backup) -> Result<(), Failure> {
    let (target, path) = (Target::find(&options.target_dir)?, &options.file);
    let room = options.room.room.into();
    let mut backup = target.client().ask(&BackUp { room })?;
    backup.room = backup.room.map(Room::without_activity);
    let text = serde_json::to_string(&backup).map_err(Failure::internal)?;
    let file = BackupFile::from(backup);
    // The server keeps one backup at a time, so a concurrent backup can mix its parts into this
    // one. Such a result must not replace a good file.
    if file
        .decode_parts()
        .is_none_or(|parts| synced_server_core::read_snapshot(&parts).is_err())
    {
        return Err(Failure::new(
            Exit::Declined,
            "another backup was started meanwhile: start the backup again",
        ));
    }

    let log_index = file.log_index;
    replace_file(path, &text)?;
    output::print(&format!(
        "wrote {} with the world at log index {log_index}\n",
        path.display()
    ))
}

/// Creates a world from a backup file.
///
/// # Errors
/// Fails if the file is not a complete backup, or if the folder already has a world.
pub(crate) fn restore(options: &Restore) -> Result<(), Failure> {
    let path = &options.file;
    let text = fs::read(path).map_err(|error| storage(path, &error))?;
    let (file, parts) = BackupFile::parse(&text).map_err(|error| storage(path, &error))?;
    // The gap makes clients that remember a later state load this snapshot.
    let index = LogIndex(file.log_index + INDEX_GAP);
    let parts = synced_server_core::rebase_snapshot(&parts, index);
    let parts = parts.map_err(|error| storage(path, &error))?;
    let group = |members: Members| {
        let log = RecreatedLog {
            members,
            index,
            term: Term(TERM_GAP),
        };
        log.restore_from(
            &StoredGroup::new(GroupId(0), Members::default()),
            parts.clone(),
        )
    };
    if let Some(folder) = &options.world_dir {
        world_dir::create(folder, &file.game, group).map_err(|error| storage(folder, &error))?;
        return output::print(&format!(
            "restored; run it with `synced serve --game {:?} --world-dir {}`\n",
            file.game,
            folder.display()
        ));
    }
    let folder = options.directory.as_deref().unwrap_or(Path::new(""));
    restore_cluster(folder, group)?;
    output::print("restored; start the cluster's servers to run it\n")
}

fn storage(path: &Path, error: &dyn fmt::Display) -> Failure {
    Failure::storage(format_args!("{}: {error}", path.display()))
}
