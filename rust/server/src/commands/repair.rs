//! `synced respawn` and `synced despawn`: undoes damage that players did to the world.

use serde_json::json;
use synced_server_core::ServerStats;

use super::{
    admin_client::{Call, room_path},
    players,
    target::Target,
};
use crate::{
    cli::{Despawn, Respawn, TargetDirectory},
    exit::Failure,
    output,
};

/// Restores despawned scene nodes.
///
/// # Errors
/// Fails if no node is despawned, or if there is no leader.
pub(crate) fn respawn(options: &Respawn) -> Result<(), Failure> {
    let request = json!({"below": options.path});
    let nodes = ask(
        &options.target_dir,
        &Call::post(room_path(options.room.room, "respawn"), &request),
    )?;
    output::print(&format!("restored {}\n", counted(nodes, "scene node")))
}

/// Despawns the nodes that the selected players spawned.
///
/// # Errors
/// Fails if there are no such nodes, or if there is no leader.
pub(crate) fn despawn(options: &Despawn) -> Result<(), Failure> {
    let request = json!({"who": players::described(&options.selector)});
    let nodes = ask(
        &options.target_dir,
        &Call::post(room_path(options.room.room, "despawn"), &request),
    )?;
    output::print(&format!("despawned {}\n", counted(nodes, "node")))
}

/// Returns the note of `synced status` about despawned nodes, or an empty string.
pub(super) fn remark(server: &ServerStats) -> String {
    match server.despawned as u64 {
        0 => String::new(),
        nodes => format!(
            "\n{} despawned; `synced respawn` restores them\n",
            counted(nodes, "scene node")
        ),
    }
}

fn ask(target_dir: &TargetDirectory, call: &Call) -> Result<u64, Failure> {
    let answer = Target::find(target_dir)?.client().ask(call)?;
    Ok(answer["nodes"].as_u64().unwrap_or_default())
}

fn counted(count: u64, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}
