//! `synced backup` and `synced restore`: saves a running world to a file, and creates a world from
//! that file.

use std::{fmt, fs, path::Path};

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use serde_json::json;
use synced_consensus::{INDEX_GAP, RecreatedLog, TERM_GAP};
use synced_protocol::{
    hexadecimal,
    id::{GroupId, LogIndex, Term},
    store::{Members, StoredGroup},
};

use super::{cluster::restore::restore_cluster, target::Target};
use crate::{
    cli::{Backup, Restore},
    exit::{Exit, Failure},
    files::replace_file,
    output,
    runtime::world_dir,
};

/// The content of a backup file.
#[derive(Debug, Serialize, Deserialize)]
struct BackupFile {
    game: String,
    /// The last log entry that the backup includes.
    log_index: u64,
    /// The parts of the snapshot, hex-encoded.
    parts: Vec<String>,
}

impl BackupFile {
    /// Returns `None` if a part is not hexadecimal, or if there is no part, which would restore an
    /// empty world.
    fn decode_parts(&self) -> Option<Vec<Bytes>> {
        let parts = self
            .parts
            .iter()
            .map(|part| hexadecimal::decode(part).map(Bytes::from));
        parts
            .collect::<Option<Vec<_>>>()
            .filter(|parts| !parts.is_empty())
    }
}

/// One response from the server: the next parts of the backup, and whether they are the last.
#[derive(Debug, Deserialize)]
struct Answer {
    #[serde(flatten)]
    file: BackupFile,
    whole: bool,
}

/// Writes all confirmed state to a file.
///
/// # Errors
/// Fails if there is no leader, or if the file cannot be written.
pub(crate) fn back_up(options: &Backup) -> Result<(), Failure> {
    let target = Target::find(&options.target_dir)?;
    let mut parts = Vec::new();
    let file = loop {
        let answer = target
            .client()
            .ask_leader(&json!({"do": "backup", "from": parts.len()}))?;
        let Answer { file, whole } = serde_json::from_value(answer).map_err(Failure::internal)?;
        parts.extend(file.parts);
        if whole {
            break BackupFile { parts, ..file };
        }
    };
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
    let text = serde_json::to_string(&file).map_err(Failure::internal)?;
    let path = &options.file;
    replace_file(path, &text)?;
    output::print(&format!(
        "wrote {} with the world at log index {}\n",
        path.display(),
        file.log_index
    ))
}

/// Creates a world from a backup file.
///
/// # Errors
/// Fails if the file is not a complete backup, or if the folder already has a world.
pub(crate) fn restore(options: &Restore) -> Result<(), Failure> {
    let path = &options.file;
    let text = fs::read(path).map_err(|error| storage(path, &error))?;
    let file: BackupFile = serde_json::from_slice(&text)
        .map_err(|error| storage(path, &format_args!("not a complete backup: {error}")))?;
    let parts = file.decode_parts();
    let parts = parts.ok_or_else(|| storage(path, &"not a complete backup"))?;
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
            "restored; run it with `synced serve --game {} --world-dir {}`\n",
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
