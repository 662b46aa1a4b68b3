//! Lists, creates, moves and closes rooms.

use std::collections::BTreeMap;

use axum::{
    Json,
    extract::{Path, Query, State},
    response::IntoResponse,
};
use http::{HeaderMap, StatusCode, header};
use ring::{
    digest,
    rand::{self, SystemRandom},
};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use synced_protocol::hexadecimal;
use utoipa::ToSchema;
use utoipa_axum::{router::OpenApiRouter, routes};

use crate::{
    body::{Empty, JsonBody},
    cluster,
    error::ApiError,
    state::{ApiState, typed},
};

pub(crate) fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::default()
        .routes(routes!(list_rooms, create_room))
        .routes(routes!(get_room, close_room))
        .routes(routes!(move_room))
        .routes(routes!(transfer_room))
        .routes(routes!(create_ticket))
}

/// A room with its settings and its servers.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub(super) struct Room {
    /// The code with which players join, or `default` for the default room.
    code: String,
    name: String,
    game: String,
    game_version: String,
    /// Whether players find the room in the list and by quick match.
    public: bool,
    has_password: bool,
    /// Whether the room stays open without players.
    persistent: bool,
    players: u32,
    players_max: u32,
    region: String,
    /// The number of servers that should hold the room, at most those of the cluster.
    replicas: u8,
    /// The servers that hold the room.
    servers: Vec<u16>,
    /// The servers that should hold the room, the preferred leader first.
    target: Vec<u16>,
    /// The servers whose copy is unusable.
    damaged: Vec<u16>,
    /// Null while the room is not loaded or has no leader.
    leader: Option<u16>,
    /// The number of synced nodes. Null while `leader` is.
    nodes: Option<u64>,
    /// The properties for quick match: booleans, numbers and strings.
    properties: BTreeMap<String, Value>,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
struct RoomPage {
    rooms: Vec<Room>,
    /// The `from` of the next page, or null on the last page.
    next: Option<u32>,
}

/// The settings of a new room. All are optional.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct NewRoom {
    /// Defaults to the game of the default room.
    game: Option<String>,
    game_version: Option<String>,
    /// Defaults to a random code.
    code: Option<String>,
    name: Option<String>,
    public: Option<bool>,
    password: Option<String>,
    players_max: Option<u32>,
    /// Without this, the room closes when it has been empty for `rooms.close_after_ms`.
    persistent: Option<bool>,
    region: Option<String>,
    /// 1, 3 or 5.
    replicas: Option<u8>,
    properties: Option<BTreeMap<String, Value>>,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct PageQuery {
    #[serde(default)]
    from: u32,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct CloseQuery {
    #[serde(default)]
    force: bool,
}

#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct Move {
    /// The servers that should hold the room, of which the first should lead.
    to: Vec<u16>,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct Transfer {
    /// The new leader. A request without it selects the most up-to-date voter.
    to: Option<u16>,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
struct Ticket {
    /// The secret with which a game server enters its room.
    ticket: String,
}

/// Lists the rooms, up to 500 per page. The first page starts with the default room.
#[utoipa::path(get, path = "/v1/rooms", tag = "rooms",
    params(("from" = Option<u32>, Query, description = "The `next` of the previous page")),
    responses((status = 200, description = "A page of rooms", body = RoomPage)),
)]
async fn list_rooms(
    State(state): State<ApiState>,
    Query(PageQuery { from }): Query<PageQuery>,
) -> Result<Json<RoomPage>, ApiError> {
    let mut page: RoomPage = typed(
        state
            .ask_here(&json!({"do": "rooms", "from": from}))
            .await?,
    )?;
    if from == 0 {
        page.rooms
            .insert(0, typed(state.ask_here(&json!({"do": "room"})).await?)?);
    }
    add_leaders(&state, &mut page.rooms).await?;
    Ok(Json(page))
}

/// Returns one room.
#[utoipa::path(get, path = "/v1/rooms/{room}", tag = "rooms",
    params(("room" = String, Path, description = "The room's code, or `default`")),
    responses((status = 200, description = "The room", body = Room)),
)]
async fn get_room(
    State(state): State<ApiState>,
    Path(room): Path<String>,
) -> Result<Json<Room>, ApiError> {
    find(&state, &room).await.map(Json)
}

/// Creates a room.
#[utoipa::path(post, path = "/v1/rooms", tag = "rooms", request_body = NewRoom,
    params(("Idempotency-Key" = Option<String>, Header,
        description = "Any unique text. While the room is open, a request with the same key returns it")),
    responses((status = 201, description = "The room", body = Room)),
)]
async fn create_room(
    State(state): State<ApiState>,
    headers: HeaderMap,
    JsonBody(new): JsonBody<NewRoom>,
) -> Result<impl IntoResponse, ApiError> {
    let mut request = json!(new);
    request["do"] = "create_room".into();
    request["key"] = hexadecimal::encode(&request_key(&headers)?).into();
    let created = cluster::ask_leader(&state, &request).await?;
    let room = find(&state, created["code"].as_str().unwrap_or_default()).await?;
    let location = [(header::LOCATION, format!("/v1/rooms/{}", room.code))];
    Ok((StatusCode::CREATED, location, Json(room)))
}

/// Returns the key by which the directory recognizes a repeated request.
fn request_key(headers: &HeaderMap) -> Result<Vec<u8>, ApiError> {
    match headers.get("idempotency-key") {
        Some(key) if key.is_empty() => {
            Err(ApiError::bad_request("Idempotency-Key must not be empty"))
        }
        Some(key) => {
            let text = [b"synced idempotency key ".as_slice(), key.as_bytes()].concat();
            Ok(digest::digest(&digest::SHA256, &text).as_ref()[..16].to_vec())
        }
        None => {
            let random = rand::generate::<[u8; 16]>(&SystemRandom::new());
            Ok(random.map_err(ApiError::internal)?.expose().to_vec())
        }
    }
}

/// Closes a room: disconnects its players, and deletes its world.
#[utoipa::path(delete, path = "/v1/rooms/{room}", tag = "rooms",
    params(
        ("room" = String, Path, description = "The room's code"),
        ("force" = Option<bool>, Query,
            description = "Close the room at once, and give up its transactions with other rooms"),
    ),
    responses((status = 200, description = "The room is closed", body = Empty)),
)]
async fn close_room(
    State(state): State<ApiState>,
    Path(room): Path<String>,
    Query(CloseQuery { force }): Query<CloseQuery>,
) -> Result<Json<Empty>, ApiError> {
    cluster::ask_leader(
        &state,
        &json!({"do": "close_room", "room": room, "force": force}),
    )
    .await?;
    Ok(Json(Empty {}))
}

/// Moves a room to other servers, while its players continue.
#[utoipa::path(post, path = "/v1/rooms/{room}/move", tag = "rooms", request_body = Move,
    params(("room" = String, Path, description = "The room's code")),
    responses(
        (status = 200, description = "The room has arrived", body = Room),
        (status = 202, description = "The room is moving. Repeat the request to wait for it", body = Room),
    ),
)]
async fn move_room(
    State(state): State<ApiState>,
    Path(room): Path<String>,
    JsonBody(Move { to }): JsonBody<Move>,
) -> Result<(StatusCode, Json<Room>), ApiError> {
    let moved =
        cluster::ask_leader(&state, &json!({"do": "move_room", "room": room, "to": to})).await;
    let room = find(&state, &room).await?;
    match moved {
        Ok(_) => Ok((StatusCode::OK, Json(room))),
        Err(error) if error.is_temporary() && room.target == to => {
            Ok((StatusCode::ACCEPTED, Json(room)))
        }
        Err(error) => Err(error),
    }
}

/// Makes another of a room's servers its leader.
#[utoipa::path(post, path = "/v1/rooms/{room}/transfer", tag = "rooms", request_body = Transfer,
    params(("room" = String, Path, description = "The room's code, or `default`")),
    responses((status = 202, description = "The transfer has begun", body = Transfer)),
)]
async fn transfer_room(
    State(state): State<ApiState>,
    Path(room): Path<String>,
    JsonBody(Transfer { to }): JsonBody<Transfer>,
) -> Result<(StatusCode, Json<Transfer>), ApiError> {
    let request = json!({"do": "transfer", "room": room, "to": to});
    let transfer = typed(cluster::ask_leader(&state, &request).await?)?;
    Ok((StatusCode::ACCEPTED, Json(transfer)))
}

/// Returns the ticket for a room's external game server.
#[utoipa::path(post, path = "/v1/rooms/{room}/ticket", tag = "rooms",
    params(("room" = String, Path, description = "The room's code, or `default`")),
    responses((status = 200, description = "The ticket", body = Ticket)),
)]
async fn create_ticket(
    State(state): State<ApiState>,
    Path(room): Path<String>,
) -> Result<Json<Ticket>, ApiError> {
    typed(
        state
            .ask_here(&json!({"do": "ticket", "room": room}))
            .await?,
    )
    .map(Json)
}

async fn find(state: &ApiState, code: &str) -> Result<Room, ApiError> {
    let mut room = typed(state.ask_here(&json!({"do": "room", "room": code})).await?)?;
    add_leaders(state, std::slice::from_mut(&mut room)).await?;
    Ok(room)
}

/// Asks the rooms' servers which of them they lead, and how many players and nodes those have.
async fn add_leaders(state: &ApiState, rooms: &mut [Room]) -> Result<(), ApiError> {
    let mut members = cluster::members(state).await?;
    let may_hold = |room: &Room, server| room.servers.is_empty() || room.servers.contains(&server);
    members.retain(|member| member.up && rooms.iter().any(|room| may_hold(room, member.server)));
    let codes: Vec<_> = rooms.iter().map(|room| &room.code).collect();
    let request = json!({"do": "led", "rooms": codes});
    for (server, led) in cluster::ask_each(state, members, &request).await.values() {
        for room in &mut *rooms {
            if let Some(players) = led[&room.code]["players"].as_u64() {
                room.nodes = led[&room.code]["nodes"].as_u64();
                room.leader = Some(server);
                room.players = u32::try_from(players).unwrap_or(u32::MAX);
            }
        }
    }
    Ok(())
}
