//! Lists, creates, moves and closes rooms.

use std::time::Duration;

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
use synced_protocol::hexadecimal;
use synced_server_core::requests::{
    CloseRoom, CreateRoom, Empty, GetLedRooms, GetRoom, GetTicket, InRoom, ListRooms, Move,
    NewRoom, Room, RoomActivity, RoomPage, RoomRef, Ticket, Transfer, Transferred,
};
use tokio::time::{self, Instant};
use utoipa::ToSchema;
use utoipa_axum::{router::OpenApiRouter, routes};

use crate::{
    body::JsonBody,
    cluster,
    endpoint::{Call, Endpoint, room_path},
    error::ApiError,
    limits,
    state::ApiState,
};

/// How often a transfer of leadership is checked, and repeated if it has failed.
const TRANSFER_INTERVAL: Duration = Duration::from_millis(50);

pub(crate) fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::default()
        .routes(routes!(list_rooms, create_room))
        .routes(routes!(get_room, close_room))
        .routes(routes!(move_room))
        .routes(routes!(transfer_room))
        .routes(routes!(create_ticket))
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct CloseQuery {
    #[serde(default)]
    force: bool,
}

/// A room is closed.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct Closed {
    /// Whether this request has closed it.
    pub was_open: bool,
}

/// Lists the rooms, up to 500 per page. The first page starts with the default room.
#[utoipa::path(get, path = "/v1/rooms", tag = "rooms",
    params(("from" = Option<u32>, Query, description = "The `next` of the previous page")),
    responses((status = 200, description = "A page of rooms", body = RoomPage)),
)]
async fn list_rooms(
    State(state): State<ApiState>,
    Query(request): Query<ListRooms>,
) -> Result<Json<RoomPage>, ApiError> {
    let mut page = state.ask_here(request).await?;
    if request.from == 0 {
        let room = RoomRef::default();
        page.rooms
            .insert(0, state.ask_here(GetRoom { room }).await?);
    }
    add_leaders(&state, &mut page.rooms).await?;
    Ok(Json(page))
}

impl Endpoint for ListRooms {
    type Answer = RoomPage;

    fn call(&self) -> Call {
        Call::get(format!("/v1/rooms?from={}", self.from))
    }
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
    find(&state, room).await.map(Json)
}

/// Creates a room.
#[utoipa::path(post, path = "/v1/rooms", tag = "rooms", request_body = NewRoom,
    params(("Idempotency-Key" = Option<String>, Header,
        description = "Any unique text. While the room is open, a request with the same key \
            and settings returns it. Other settings are refused")),
    responses((status = 201, description = "The room", body = Room)),
)]
async fn create_room(
    State(state): State<ApiState>,
    headers: HeaderMap,
    JsonBody(settings): JsonBody<NewRoom>,
) -> Result<impl IntoResponse, ApiError> {
    let request = CreateRoom {
        key: hexadecimal::encode(&request_key(&headers)?),
        settings: Box::new(settings),
    };
    let created = cluster::ask_leader(&state, request).await?;
    let room = find(&state, created.code).await?;
    let location = [(header::LOCATION, format!("/v1/rooms/{}", room.code))];
    Ok((StatusCode::CREATED, location, Json(room)))
}

impl Endpoint for CreateRoom {
    type Answer = Room;

    fn call(&self) -> Call {
        Call::post("/v1/rooms", &self.settings).with_idempotency_key(self.key.clone())
    }
}

/// Returns the key by which a server recognizes a repeated request.
pub(super) fn request_key(headers: &HeaderMap) -> Result<Vec<u8>, ApiError> {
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
    responses((status = 200, description = "The room is closed", body = Closed)),
)]
async fn close_room(
    State(state): State<ApiState>,
    Path(room): Path<String>,
    Query(CloseQuery { force }): Query<CloseQuery>,
) -> Result<Json<Closed>, ApiError> {
    let room = RoomRef::from(room);
    let was_open = state.ask_here(GetRoom { room: room.clone() }).await.is_ok();
    cluster::ask_leader(&state, CloseRoom { room, force }).await?;
    Ok(Json(Closed { was_open }))
}

impl Endpoint for CloseRoom {
    type Answer = Closed;

    fn call(&self) -> Call {
        Call::delete(format!("/v1/rooms/{}?force={}", self.room, self.force))
    }
}

/// Moves a room to other servers, while its players continue.
#[utoipa::path(post, path = "/v1/rooms/{room}/move", tag = "rooms", request_body = Move,
    params(("room" = String, Path, description = "The room's code")),
    responses(
        (status = 200, description = "The room has arrived", body = Room),
        (status = 202, description = "The room is moving. Repeat the request to wait for it",
            body = Room),
    ),
)]
async fn move_room(
    State(state): State<ApiState>,
    Path(room): Path<String>,
    JsonBody(body): JsonBody<Move>,
) -> Result<(StatusCode, Json<Room>), ApiError> {
    let moved = cluster::ask_leader(&state, InRoom::new(room.clone(), body.clone())).await;
    if moved.is_ok() {
        // Servers that only change their order would keep their leader until a player joins.
        let to = body.to.first().copied();
        let transfer = || {
            let body = JsonBody(Transfer { to });
            transfer_room(State(state.clone()), Path(room.clone()), body)
        };
        // A server that has just arrived can be silent for a moment, while it loads the room.
        let deadline = Instant::now() + limits::LEADER_TIMEOUT;
        while let Err(error) = transfer().await {
            if Instant::now() > deadline {
                return Err(error);
            }
            time::sleep(TRANSFER_INTERVAL).await;
        }
    }
    let room = find(&state, room).await?;
    match moved {
        Ok(_) => Ok((StatusCode::OK, Json(room))),
        Err(error) if error.is_temporary() && room.target == body.to => {
            Ok((StatusCode::ACCEPTED, Json(room)))
        }
        Err(error) => Err(error),
    }
}

impl Endpoint for InRoom<Move> {
    type Answer = Room;

    fn call(&self) -> Call {
        Call::post(room_path(&self.room, "move"), &self.body)
    }
}

/// Makes another of a room's servers its leader, and keeps the room there.
#[utoipa::path(post, path = "/v1/rooms/{room}/transfer", tag = "rooms", request_body = Transfer,
    params(("room" = String, Path, description = "The room's code, or `default`")),
    responses((status = 200, description = "The server `to` leads", body = Transferred)),
)]
async fn transfer_room(
    State(state): State<ApiState>,
    Path(room): Path<String>,
    JsonBody(body): JsonBody<Transfer>,
) -> Result<Json<Transferred>, ApiError> {
    let ask = |body| cluster::ask_leader(&state, InRoom::new(room.clone(), body));
    let (first, deadline) = (ask(body).await?, Instant::now() + limits::LEADER_TIMEOUT);
    let (to, mut leader) = (first.to, first.from);
    while leader != Some(to) {
        if Instant::now() > deadline {
            return Err(ApiError::unavailable(format_args!(
                "server {to} has not taken over the room: check `synced status`"
            )));
        }
        time::sleep(TRANSFER_INTERVAL).await;
        // A repetition can be refused while the new leader campaigns.
        leader = match ask(Transfer { to: Some(to) }).await {
            Ok(answer) => answer.from,
            Err(_) => find(&state, room.clone())
                .await?
                .activity
                .and_then(|now| now.leader),
        };
    }
    Ok(Json(first))
}

impl Endpoint for InRoom<Transfer> {
    type Answer = Transferred;

    fn call(&self) -> Call {
        Call::post(room_path(&self.room, "transfer"), &self.body)
    }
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
    let room = room.into();
    state.ask_here(GetTicket { room }).await.map(Json)
}

impl Endpoint for GetTicket {
    type Answer = Ticket;

    fn call(&self) -> Call {
        Call::post(room_path(&self.room, "ticket"), &Empty {})
    }
}

async fn find(state: &ApiState, code: String) -> Result<Room, ApiError> {
    let mut room = state.ask_here(GetRoom { room: code.into() }).await?;
    add_leaders(state, std::slice::from_mut(&mut room)).await?;
    Ok(room)
}

/// Asks the rooms' servers which of them they lead, and how many players and nodes those have.
async fn add_leaders(state: &ApiState, rooms: &mut [Room]) -> Result<(), ApiError> {
    let mut members = cluster::members(state).await?;
    let may_hold = |room: &Room, server| room.servers.is_empty() || room.servers.contains(&server);
    members.retain(|member| member.up && rooms.iter().any(|room| may_hold(room, member.server)));
    let request = GetLedRooms {
        rooms: rooms.iter().map(|room| room.code.clone()).collect(),
    };
    for (server, led) in cluster::ask_each(state, members, request).await.answers() {
        for room in &mut *rooms {
            if let Some(led) = led.get(&room.code) {
                room.players = u32::try_from(led.players).unwrap_or(u32::MAX);
                room.size_bytes = led.size_bytes;
                room.activity = Some(RoomActivity {
                    leader: Some(server),
                    nodes: Some(led.nodes as u64),
                });
            }
        }
    }
    Ok(())
}
