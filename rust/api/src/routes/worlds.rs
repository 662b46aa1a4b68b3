//! Repairs, backs up and restores the world of a room.

use axum::{
    Json,
    extract::{Path, State},
};
use http::{HeaderMap, StatusCode};
use synced_server_core::{
    BackupFile,
    requests::{
        Backup, BackupParts, DeleteDormant, Despawn, Empty, GetBackupParts, InRoom, NodeCount,
        Repair, Respawn, RestorePart, RoomRef,
    },
};
use utoipa_axum::{router::OpenApiRouter, routes};

use super::stored_data::edit_key;
use crate::{
    body::JsonBody,
    cluster,
    endpoint::{Call, Endpoint, room_path},
    error::ApiError,
    limits::{BACKUP_BYTES_MAX, BACKUP_PART_TIMEOUT, BODY_BYTES_MAX},
    state::ApiState,
};

pub(crate) fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::default()
        .routes(routes!(respawn_nodes))
        .routes(routes!(despawn_nodes))
        .routes(routes!(delete_dormant))
        .routes(routes!(back_up_room))
        .routes(routes!(restore_room))
}

/// Asks for a whole backup, which the answering server collects from the room's leader.
#[derive(Debug, Clone)]
pub struct BackUp {
    /// The room whose world is saved.
    pub room: RoomRef,
}

/// Restores the despawned nodes of a room's scenes.
#[utoipa::path(post, path = "/v1/rooms/{room}/respawn", tag = "worlds", request_body = Respawn,
    params(("room" = String, Path, description = "The room's code, or `default`")),
    responses((status = 200, description = "The number of restored nodes", body = NodeCount)),
)]
async fn respawn_nodes(
    State(state): State<ApiState>,
    Path(room): Path<String>,
    JsonBody(body): JsonBody<Respawn>,
) -> Result<Json<NodeCount>, ApiError> {
    let (room, key) = (room.into(), edit_key(&HeaderMap::new())?);
    let request = Repair { room, key, body };
    cluster::ask_leader(&state, request).await.map(Json)
}

impl Endpoint for InRoom<Respawn> {
    type Answer = NodeCount;

    fn call(&self) -> Call {
        Call::post(room_path(&self.room, "respawn"), &self.body)
    }
}

/// Deletes the state that updates of the game have left dormant.
#[utoipa::path(post, path = "/v1/rooms/{room}/delete-dormant", tag = "worlds",
    request_body = DeleteDormant,
    params(("room" = String, Path, description = "The room's code, or `default`")),
    responses((status = 200, description = "The number of changed nodes", body = NodeCount)),
)]
async fn delete_dormant(
    State(state): State<ApiState>,
    Path(room): Path<String>,
    JsonBody(body): JsonBody<DeleteDormant>,
) -> Result<Json<NodeCount>, ApiError> {
    let (room, key) = (room.into(), edit_key(&HeaderMap::new())?);
    let request = Repair { room, key, body };
    cluster::ask_leader(&state, request).await.map(Json)
}

impl Endpoint for InRoom<DeleteDormant> {
    type Answer = NodeCount;

    fn call(&self) -> Call {
        Call::post(room_path(&self.room, "delete-dormant"), &self.body)
    }
}

/// Despawns the nodes that certain players have spawned, even if the players have left.
#[utoipa::path(post, path = "/v1/rooms/{room}/despawn", tag = "worlds", request_body = Despawn,
    params(("room" = String, Path, description = "The room's code, or `default`")),
    responses((status = 200, description = "The number of despawned nodes", body = NodeCount)),
)]
async fn despawn_nodes(
    State(state): State<ApiState>,
    Path(room): Path<String>,
    JsonBody(body): JsonBody<Despawn>,
) -> Result<Json<NodeCount>, ApiError> {
    let (room, key) = (room.into(), edit_key(&HeaderMap::new())?);
    let request = Repair { room, key, body };
    cluster::ask_leader(&state, request).await.map(Json)
}

impl Endpoint for InRoom<Despawn> {
    type Answer = NodeCount;

    fn call(&self) -> Call {
        Call::post(room_path(&self.room, "despawn"), &self.body)
    }
}

/// Returns all confirmed state of a room, while its players continue.
#[utoipa::path(post, path = "/v1/rooms/{room}/backup", tag = "worlds",
    params(("room" = String, Path, description = "The room's code, or `default`")),
    responses((status = 200, description = "The backup file of this room", body = Backup)),
)]
async fn back_up_room(
    State(state): State<ApiState>,
    Path(room): Path<String>,
) -> Result<Json<Backup>, ApiError> {
    let (mut parts, mut log_index) = (Vec::new(), None);
    loop {
        let request = GetBackupParts {
            from: parts.len(),
            room: room.clone().into(),
        };
        let BackupParts {
            backup: mut next,
            whole,
        } = cluster::ask_leader_within(&state, request, BACKUP_PART_TIMEOUT).await?;
        // A server keeps one backup at a time, so these parts may be those of another.
        if *log_index.get_or_insert(next.log_index) != next.log_index {
            let message = "another backup was started meanwhile: start the backup again";
            return Err(ApiError::new(StatusCode::CONFLICT, message));
        }
        parts.append(&mut next.parts);
        if whole {
            return Ok(Json(Backup { parts, ..next }));
        }
    }
}

impl Endpoint for BackUp {
    type Answer = Backup;

    fn call(&self) -> Call {
        Call::post(room_path(&self.room, "backup"), &Empty {})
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
    let count = parts.len();
    for (from, part) in (0..).zip(parts) {
        let request = RestorePart {
            from,
            part,
            last: from as usize + 1 == count,
            room: room.clone().into(),
            game: Some(game.clone()),
        };
        cluster::ask_leader_within(&state, request, BACKUP_PART_TIMEOUT).await?;
    }
    Ok(Json(Empty {}))
}

impl Endpoint for InRoom<BackupFile> {
    type Answer = Empty;

    fn call(&self) -> Call {
        Call::post(room_path(&self.room, "restore"), &self.body)
    }
}
