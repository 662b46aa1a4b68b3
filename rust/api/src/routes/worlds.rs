//! Repairs, backs up and restores the world of a room.

use axum::{
    Json,
    extract::{Path, State},
};
use http::StatusCode;
use serde::{Deserialize, Serialize};
use serde_json::json;
use utoipa::ToSchema;
use utoipa_axum::{router::OpenApiRouter, routes};

use super::{players::Who, rooms::Room};
use crate::{
    body::{Empty, JsonBody},
    cluster,
    error::ApiError,
    limits::{BACKUP_BYTES_MAX, BACKUP_PART_TIMEOUT, BODY_BYTES_MAX},
    state::{ApiState, typed},
};

pub(crate) fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::default()
        .routes(routes!(respawn_nodes))
        .routes(routes!(despawn_nodes))
        .routes(routes!(back_up_room))
        .routes(routes!(restore_room))
}

#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct Respawn {
    /// Restores only the nodes at and below this path.
    below: Option<String>,
}

#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct Despawn {
    who: Who,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
struct NodeCount {
    nodes: u64,
}

/// The content of a backup file.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
struct Backup {
    game: String,
    /// The last log entry that the backup includes.
    log_index: u64,
    /// The parts of the snapshot, in hexadecimal.
    parts: Vec<String>,
    /// The room's settings. Null for the default room.
    room: Option<Room>,
}

/// Restores the despawned nodes of a room's scenes.
#[utoipa::path(post, path = "/v1/rooms/{room}/respawn", tag = "worlds", request_body = Respawn,
    params(("room" = String, Path, description = "The room's code, or `default`")),
    responses((status = 200, description = "The number of restored nodes", body = NodeCount)),
)]
async fn respawn_nodes(
    State(state): State<ApiState>,
    Path(room): Path<String>,
    JsonBody(Respawn { below }): JsonBody<Respawn>,
) -> Result<Json<NodeCount>, ApiError> {
    let request = json!({"do": "respawn", "room": room, "below": below});
    typed(cluster::ask_leader(&state, &request).await?).map(Json)
}

/// Despawns the nodes that certain players have spawned, even if the players have left.
#[utoipa::path(post, path = "/v1/rooms/{room}/despawn", tag = "worlds", request_body = Despawn,
    params(("room" = String, Path, description = "The room's code, or `default`")),
    responses((status = 200, description = "The number of despawned nodes", body = NodeCount)),
)]
async fn despawn_nodes(
    State(state): State<ApiState>,
    Path(room): Path<String>,
    JsonBody(Despawn { who }): JsonBody<Despawn>,
) -> Result<Json<NodeCount>, ApiError> {
    let request = json!({"do": "despawn", "room": room, "who": who});
    typed(cluster::ask_leader(&state, &request).await?).map(Json)
}

/// Returns all confirmed state of a room, while its players continue.
#[utoipa::path(post, path = "/v1/rooms/{room}/backup", tag = "worlds",
    params(("room" = String, Path, description = "The room's code, or `default`")),
    responses((status = 200, description = "The file that `synced backup` writes", body = Backup)),
)]
async fn back_up_room(
    State(state): State<ApiState>,
    Path(room): Path<String>,
) -> Result<Json<Backup>, ApiError> {
    let (mut parts, mut log_index) = (Vec::new(), None);
    loop {
        let request = json!({"do": "backup", "room": room, "from": parts.len()});
        let response = cluster::ask_leader_within(&state, &request, BACKUP_PART_TIMEOUT).await?;
        let is_whole = response["whole"] == true;
        let mut next: Backup = typed(response)?;
        // A server keeps one backup at a time, so these parts may be those of another.
        if *log_index.get_or_insert(next.log_index) != next.log_index {
            let message = "another backup was started meanwhile: start the backup again";
            return Err(ApiError::new(StatusCode::CONFLICT, message));
        }
        parts.append(&mut next.parts);
        if is_whole {
            return Ok(Json(Backup { parts, ..next }));
        }
    }
}

/// Replaces the world of a room that has no players. The room keeps its settings.
#[utoipa::path(post, path = "/v1/rooms/{room}/restore", tag = "worlds", request_body = Backup,
    params(("room" = String, Path, description = "The room's code, or `default`")),
    responses((status = 200, description = "The world is replaced", body = Empty)),
)]
async fn restore_room(
    State(state): State<ApiState>,
    Path(room): Path<String>,
    JsonBody(backup): JsonBody<Backup, BACKUP_BYTES_MAX>,
) -> Result<Json<Empty>, ApiError> {
    let Backup { game, parts, .. } = backup;
    // This also keeps the server's thread from parsing a huge request.
    if parts.is_empty()
        || parts
            .iter()
            .any(|part| part.len() + game.len() > BODY_BYTES_MAX)
    {
        return Err(ApiError::bad_request("the file is not a valid backup"));
    }
    for (from, part) in parts.iter().enumerate() {
        let last = from + 1 == parts.len();
        let request = json!({"do": "restore", "room": room, "from": from, "part": part, "last": last, "game": game});
        cluster::ask_leader_within(&state, &request, BACKUP_PART_TIMEOUT).await?;
    }
    Ok(Json(Empty {}))
}
