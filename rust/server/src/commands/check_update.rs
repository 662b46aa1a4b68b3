//! `synced check-update`: shows what new scene rules would do to saved worlds.

use std::{fmt, fs, path::Path};

use synced_protocol::{id::GroupId, store::StoredGroup};
use synced_server_core::{
    BackupFile, RestoreError, StoredSession, read_snapshot,
    scene_rules::{SceneRules, WorldUpdate},
    stored_rooms,
};
use synced_storage::Store;
use synced_world::World;

use crate::{cli::CheckUpdate, exit::Failure, output, runtime::scene_rules};

/// Prints the changes to each world in a backup file or a server's folder, and makes none of them.
///
/// # Errors
/// Fails if the scene rules or a world cannot be read.
pub(crate) fn run(options: &CheckUpdate) -> Result<(), Failure> {
    let rules = scene_rules::load(&options.scene_rules)?;
    if let Some(path) = &options.file {
        let bytes = fs::read(path).map_err(|error| unreadable(path, error))?;
        let (_, parts) = BackupFile::parse(&bytes).map_err(|error| unreadable(path, error))?;
        let world = read_snapshot(&parts).map_err(|error| unreadable(path, error))?;
        report(&path.display().to_string(), &rules, &world)?;
    }
    if let Some(folder) = &options.world_dir {
        let found = Store::salvage(folder).map_err(Failure::storage)?;
        let rooms = stored_rooms(&found.groups).map_err(|error| unreadable(folder, error))?;
        let mut damaged = 0;
        for group in found
            .groups
            .iter()
            .filter(|it| it.group != GroupId::DIRECTORY)
        {
            let title = match rooms.get(&group.group) {
                Some(room) => format!("room {}", room.code),
                None if group.group == GroupId::DEFAULT_ROOM => "the default room".to_owned(),
                // The room was closed, and the server deletes it at its next start.
                None => continue,
            };
            match latest_world(group) {
                Ok(world) => report(&title, &rules, &world)?,
                Err(error) => {
                    damaged += 1;
                    output::print(&format!("{title}: cannot be read: {error}\n"))?;
                }
            }
        }
        if damaged > 0 {
            return Err(unreadable(
                folder,
                format_args!("{damaged} rooms cannot be read"),
            ));
        }
    }
    output::print("this was a dry run: nothing was changed\n")
}

/// Includes the entries that are not known to be committed, because a restart usually commits them.
fn latest_world(group: &StoredGroup) -> Result<World, RestoreError> {
    if group.is_unloaded && group.snapshot.parts.is_empty() {
        return Err(RestoreError::Incomplete);
    }
    let StoredSession { mut world, commits } = StoredSession::read(group)?;
    for commit in commits {
        // Entries that were rejected originally are rejected again.
        let _ = world.apply(commit.log_index, &commit.entry, &mut Vec::new());
    }
    Ok(world)
}

fn report(title: &str, rules: &SceneRules, world: &World) -> Result<(), Failure> {
    let update = WorldUpdate::plan(rules, world);
    let mut lines: Vec<_> = update.lines().collect();
    if lines.is_empty() {
        lines.push("no changes".to_owned());
    }
    if update.unknown_nodes() > 0 {
        lines.push(format!(
            "{} nodes are in no exported scene and stay as they are",
            update.unknown_nodes()
        ));
    }
    let nodes = world.nodes().len();
    output::print(&format!(
        "{title} ({nodes} nodes):\n  {}\n",
        lines.join("\n  ")
    ))
}

fn unreadable(path: &Path, error: impl fmt::Display) -> Failure {
    Failure::storage(format_args!("{}: {error}", path.display()))
}
