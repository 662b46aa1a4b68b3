//! `synced rooms respawn`, `despawn` and `delete-dormant`: undoes damage that players did to the
//! world, and removes what updates have left in it.

use synced_server_core::{
    ServerStats,
    requests::{self, InRoom},
};

use super::{players, target::Target};
use crate::{
    cli::{DeleteDormant, Despawn, Respawn, TargetDirectory},
    exit::Failure,
    output,
};

/// Restores despawned scene nodes.
///
/// # Errors
/// Fails if no node is despawned, or if there is no leader.
pub(crate) fn respawn(options: &Respawn, target_dir: &TargetDirectory) -> Result<(), Failure> {
    let below = options.path.clone();
    let request = InRoom::new(options.room.code(), requests::Respawn { below });
    let target = Target::find(target_dir)?;
    let nodes = target.client().ask(&request)?.nodes;
    output::print(&format!("restored {}\n", counted(nodes, "scene node")))
}

/// Despawns the nodes that the selected players spawned.
///
/// # Errors
/// Fails if there are no such nodes, or if there is no leader.
pub(crate) fn despawn(options: &Despawn, target_dir: &TargetDirectory) -> Result<(), Failure> {
    let who = players::selected(&options.selector)?;
    let request = InRoom::new(options.room.code(), requests::Despawn { who });
    let target = Target::find(target_dir)?;
    let nodes = target.client().ask(&request)?.nodes;
    output::print(&format!("despawned {}\n", counted(nodes, "node")))
}

/// Deletes dormant state.
///
/// # Errors
/// Fails if the path has no dormant node, or if there is no leader.
pub(crate) fn delete_dormant(
    options: &DeleteDormant,
    target_dir: &TargetDirectory,
) -> Result<(), Failure> {
    let (path, force) = (options.path.clone(), options.force);
    let request = InRoom::new(options.room.code(), requests::DeleteDormant { path, force });
    let nodes = Target::find(target_dir)?.client().ask(&request)?.nodes;
    output::print(&format!(
        "deleted the dormant state of {}\n",
        counted(nodes, "node")
    ))
}

/// Returns the note of `synced status` about despawned nodes, or an empty string.
pub(super) fn remark(server: &ServerStats) -> String {
    match server.despawned as u64 {
        0 => String::new(),
        nodes => format!(
            "\n{} despawned; `synced rooms respawn` restores them\n",
            counted(nodes, "scene node")
        ),
    }
}

fn counted(count: u64, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}
