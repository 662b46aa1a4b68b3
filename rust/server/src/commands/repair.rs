//! `synced respawn` and `synced despawn`: the operator repairs what players have ruined.

use serde_json::{Value, json};
use synced_server_core::ServerStats;

use super::{players, target::Target};
use crate::{
    cli::{Despawn, Place, Respawn},
    exit::Failure,
    output,
};

/// Lets despawned nodes of the scenes come back.
///
/// # Errors
/// When none is away, or no server leads.
pub(crate) fn respawn(options: &Respawn) -> Result<(), Failure> {
    let request = json!({"do": "respawn", "below": options.path});
    let nodes = ask(&options.place, &request)?;
    output::print(&format!("{} of the scenes may come back\n", counted(nodes)))
}

/// Removes what players have spawned.
///
/// # Errors
/// When there is nothing, or no server leads.
pub(crate) fn despawn(options: &Despawn) -> Result<(), Failure> {
    let request = json!({"do": "despawn", "who": players::described(&options.whom)});
    let nodes = ask(&options.place, &request)?;
    output::print(&format!("removed: {}\n", counted(nodes)))
}

/// What `synced status` says about despawned nodes, if there are any.
pub(super) fn remark(server: &ServerStats) -> String {
    match server.despawned as u64 {
        0 => String::new(),
        nodes => format!(
            "\n{} of the scenes despawned; `synced respawn` lets them come back\n",
            counted(nodes)
        ),
    }
}

fn ask(place: &Place, request: &Value) -> Result<u64, Failure> {
    let answer = Target::find(place)?.client().ask_leader(request)?;
    Ok(answer["nodes"].as_u64().unwrap_or_default())
}

fn counted(nodes: u64) -> String {
    if nodes == 1 {
        "1 node".to_owned()
    } else {
        format!("{nodes} nodes")
    }
}
