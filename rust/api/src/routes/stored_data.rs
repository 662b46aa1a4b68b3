//! Sets a saved value, and exports or deletes what all rooms store under an identity.

use std::{num::NonZeroU64, time::Duration};

use axum::{
    Json,
    extract::{Path, Query, State},
};
use futures_util::{StreamExt as _, stream};
use http::{HeaderMap, StatusCode};
use serde::{Deserialize, Serialize};
use synced_server_core::requests::{
    AccountIdentity, Assigned, Assignment, Empty, EraseHistory, EraseIdentity, FindIdentity,
    ForgetReporter, GetIdentity, GetRoom, IdentityData, IdentityText, ListCurrentRooms, ListRooms,
    RoomRef, SetValue,
};
use utoipa::ToSchema;
use utoipa_axum::{router::OpenApiRouter, routes};

use super::rooms::request_key;
use crate::{
    body::JsonBody,
    cluster,
    endpoint::{Call, Endpoint, room_path},
    error::ApiError,
    state::ApiState,
};

/// The number of rooms that are searched at the same time.
const CONCURRENT_ROOMS: usize = 16;
/// How long a search waits for a room, which may need the memory of those searched before it.
const ROOM_TIMEOUT: Duration = Duration::from_secs(5);

pub(crate) fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::default()
        .routes(routes!(set_value))
        .routes(routes!(find_identity))
        .routes(routes!(export_identity))
        .routes(routes!(delete_identity))
}

/// Sets a saved value.
#[derive(Debug, Clone)]
pub struct Assign {
    /// The room, which need not be loaded.
    pub room: RoomRef,
    /// Any unique text. Requests with the same key take effect once.
    pub key: String,
    /// The value and its place.
    pub assignment: Assignment,
}

/// Searches one page of the rooms for an identity.
#[derive(Debug, Clone)]
pub struct SearchIdentity {
    /// The identity to search for.
    pub identity: IdentityText,
    /// What happens to the entries that are found.
    pub action: IdentityAction,
    /// The `next` of the previous page, or 0 for the first page.
    pub from: u32,
}

/// What a [`SearchIdentity`] does with the entries of the identity.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum IdentityAction {
    /// They are only returned.
    Export,
    /// They are returned and deleted.
    Delete,
}

/// The result for up to 500 rooms. The first page also covers the default room.
#[derive(Debug, Default, Serialize, Deserialize, ToSchema)]
pub struct IdentityPage {
    /// The rooms in which the identity was found, ordered by code.
    pub rooms: Vec<IdentityData>,
    /// The rooms that may hold further data.
    pub failures: Vec<RoomFailure>,
    /// The ids of the reports about the player, which a deletion keeps and names on its first page.
    /// Do not pass them on to the player.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub kept_reports: Vec<String>,
    /// The `from` of the next page, or null on the last page.
    pub next: Option<u32>,
}

/// A room that could not be searched or changed.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct RoomFailure {
    /// The room's code, or `default`.
    pub room: String,
    /// The problem and its remedy.
    pub error: String,
}

/// Sets a property or an element of it, with the rights of the server.
#[utoipa::path(post, path = "/v1/rooms/{room}/set", tag = "stored data", request_body = Assignment,
    params(
        ("room" = String, Path, description = "The room's code, or `default`"),
        ("Idempotency-Key" = Option<String>, Header,
            description = "Any unique text. While the room stays loaded, a request with the key of \
                a recent one has no further effect. One with another body is refused"),
    ),
    responses((status = 200, description = "The value is committed", body = Assigned)),
)]
async fn set_value(
    State(state): State<ApiState>,
    Path(room): Path<String>,
    headers: HeaderMap,
    JsonBody(assignment): JsonBody<Assignment>,
) -> Result<Json<Assigned>, ApiError> {
    let request = SetValue {
        room: room.into(),
        key: edit_key(&headers)?,
        assignment,
    };
    cluster::ask_leader(&state, request).await.map(Json)
}

impl Endpoint for Assign {
    type Answer = Assigned;

    fn call(&self) -> Call {
        Call::post(room_path(&self.room, "set"), &self.assignment)
            .with_idempotency_key(self.key.clone())
    }
}

/// Returns the identity that the players of an account have in this service.
#[utoipa::path(post, path = "/v1/identities/find", tag = "stored data", request_body = GetIdentity,
    responses((status = 200, description = "The identity", body = AccountIdentity)),
)]
async fn find_identity(
    State(state): State<ApiState>,
    JsonBody(request): JsonBody<GetIdentity>,
) -> Result<Json<AccountIdentity>, ApiError> {
    cluster::ask_leader(&state, request).await.map(Json)
}

impl Endpoint for GetIdentity {
    type Answer = AccountIdentity;

    fn call(&self) -> Call {
        Call::post("/v1/identities/find", self)
    }
}

/// Returns what the rooms store under an identity, whether they are loaded or not.
#[utoipa::path(post, path = "/v1/identities/{identity}/export", tag = "stored data",
    params(
        ("identity" = String, Path, description = "32 hexadecimal digits"),
        ("from" = Option<u32>, Query, description = "The `next` of the previous page"),
    ),
    responses((status = 200, description = "A page of the findings", body = IdentityPage)),
)]
async fn export_identity(
    State(state): State<ApiState>,
    Path(identity): Path<IdentityText>,
    Query(ListRooms { from }): Query<ListRooms>,
) -> Result<Json<IdentityPage>, ApiError> {
    let action = IdentityAction::Export;
    search(
        &state,
        &SearchIdentity {
            identity,
            action,
            from,
        },
    )
    .await
    .map(Json)
}

/// Deletes the dictionary entries whose key contains an identity, in loaded and saved rooms.
///
/// The reports that the player has made lose their reporter.
#[utoipa::path(post, path = "/v1/identities/{identity}/delete", tag = "stored data",
    params(
        ("identity" = String, Path, description = "32 hexadecimal digits"),
        ("from" = Option<u32>, Query, description = "The `next` of the previous page"),
    ),
    responses((status = 200, description = "What the rooms held before", body = IdentityPage)),
)]
async fn delete_identity(
    State(state): State<ApiState>,
    Path(identity): Path<IdentityText>,
    Query(ListRooms { from }): Query<ListRooms>,
) -> Result<Json<IdentityPage>, ApiError> {
    let action = IdentityAction::Delete;
    search(
        &state,
        &SearchIdentity {
            identity,
            action,
            from,
        },
    )
    .await
    .map(Json)
}

impl Endpoint for SearchIdentity {
    type Answer = IdentityPage;

    fn call(&self) -> Call {
        let Self { identity, from, .. } = self;
        let action = match self.action {
            IdentityAction::Export => "export",
            IdentityAction::Delete => "delete",
        };
        Call::post(
            format!("/v1/identities/{identity}/{action}?from={from}"),
            &Empty {},
        )
    }
}

async fn search(state: &ApiState, request: &SearchIdentity) -> Result<IdentityPage, ApiError> {
    let listed =
        cluster::ask_leader(state, ListCurrentRooms(ListRooms { from: request.from })).await?;
    let mut rooms = Vec::from_iter((request.from == 0).then(RoomRef::default));
    rooms.extend(listed.rooms.into_iter().map(|room| room.code.into()));
    let mut results = stream::iter(rooms)
        .map(|room| async move { (search_room(state, request, room.clone()).await, room) })
        .buffer_unordered(CONCURRENT_ROOMS);
    let mut page = IdentityPage {
        next: listed.next,
        ..IdentityPage::default()
    };
    if request.action == IdentityAction::Delete && request.from == 0 {
        let identity = request.identity.clone();
        page.kept_reports = cluster::ask_leader(state, ForgetReporter { identity }).await?;
    }
    while let Some((result, room)) = results.next().await {
        match result {
            Ok(found) if found.is_empty() => {}
            Ok(found) => page.rooms.push(found),
            Err(error) => page.failures.push(RoomFailure {
                room: room.to_string(),
                error: error.to_string(),
            }),
        }
    }
    if request.action == IdentityAction::Delete && page.next.is_none() {
        // A room in which the player has played had a copy of the data.
        let key = edit_key(&HeaderMap::new())?;
        cluster::ask_leader(state, EraseHistory { key }).await?;
    }
    page.rooms.sort_by(|one, other| one.room.cmp(&other.room));
    Ok(page)
}

async fn search_room(
    state: &ApiState,
    request: &SearchIdentity,
    room: RoomRef,
) -> Result<IdentityData, ApiError> {
    let identity = request.identity.clone();
    let find = FindIdentity {
        room: room.clone(),
        identity: identity.clone(),
    };
    let found = match cluster::ask_leader_within(state, find, ROOM_TIMEOUT).await {
        Ok(found) => found,
        Err(error) => {
            let listed = state.ask_here(GetRoom { room }).await;
            let is_closed = listed.is_err_and(|error| error.status() == StatusCode::NOT_FOUND);
            return is_closed.then(IdentityData::default).ok_or(error);
        }
    };
    if request.action == IdentityAction::Delete && (found.truncated || !found.entries.is_empty()) {
        let key = edit_key(&HeaderMap::new())?;
        cluster::ask_leader_within(
            state,
            EraseIdentity {
                room,
                key,
                identity,
            },
            ROOM_TIMEOUT,
        )
        .await?;
    }
    Ok(found)
}

pub(super) fn edit_key(headers: &HeaderMap) -> Result<NonZeroU64, ApiError> {
    let bytes = request_key(headers)?.first_chunk().copied();
    Ok(NonZeroU64::MIN | u64::from_le_bytes(bytes.unwrap_or_default()))
}
