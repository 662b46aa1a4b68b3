//! `synced rooms check-update`: shows what new scene rules would do to saved worlds.

use std::path::Path;

use synced_server_core::{
    read_snapshot,
    recovery::{NewReplicas, Recovery, Remains},
    scene_rules::{SceneRules, WorldUpdate},
};
use synced_storage::Store;
use synced_world::World;

use super::{backup::Saved, stopped_world};
use crate::{
    cli::{CheckUpdate, TargetDirectory},
    exit::Failure,
    output,
    runtime::scene_rules,
};

const DEFAULT_TITLE: &str = "the default room";

/// Prints the changes to each world in a backup file or a server's folder, and makes none of them.
///
/// # Errors
/// Fails if the scene rules or a world cannot be read.
pub(crate) fn run(options: &CheckUpdate, target: &TargetDirectory) -> Result<(), Failure> {
    let rules = scene_rules::load(&options.scene_rules)?;
    if let Some(path) = &options.file {
        let saved = Saved::read(path)?;
        let default_title = saved
            .service()
            .map_or_else(|| path.display().to_string(), |_| DEFAULT_TITLE.to_owned());
        report_all(
            &saved.restore(&NewReplicas::standalone())?,
            &default_title,
            &rules,
        )?;
    } else {
        let folder = stopped_world::find(options.world_dir.as_deref(), target)?;
        report_all(&read_folder(&folder)?, DEFAULT_TITLE, &rules)?;
    }
    output::print("this was a dry run: nothing was changed\n")
}

/// Includes the entries that are not known to be committed, because a restart usually commits them.
fn read_folder(folder: &Path) -> Result<Recovery, Failure> {
    let found = Store::salvage(folder).map_err(Failure::storage)?;
    let remains = Remains {
        replica: found.identity.replica(),
        is_intact: true,
        groups: &found.groups,
    };
    Recovery::of(&[remains], &NewReplicas::standalone())
        .map_err(|error| Failure::storage(format_args!("{}: {error}", folder.display())))
}

fn report_all(service: &Recovery, default_title: &str, rules: &SceneRules) -> Result<(), Failure> {
    let rooms = service.rooms().iter();
    for room in rooms.filter(|room| !service.holds_player_data(room.group)) {
        let title = room
            .name
            .0
            .map_or_else(|| default_title.to_owned(), |code| format!("room {code}"));
        match room.source.and(service.snapshot(room.group)) {
            Some(snapshot) => report(
                &title,
                rules,
                &read_snapshot(&snapshot.parts).map_err(Failure::internal)?,
            )?,
            None => output::print(&format!("{title}: this server has no intact copy\n"))?,
        }
    }
    Ok(())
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
