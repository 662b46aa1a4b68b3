//! Lists, kicks and bans players. Each server has its own players and bans, so all are asked.

use axum::{
    Json,
    extract::{Query, State},
};
use serde::{Deserialize, Serialize};
use synced_server_core::requests::{
    ActiveBan, AddBans, DEFAULT_ROOM, GetStatus, Kick, ListPlayers, Player, RemovedPlayer, Unban,
};
use utoipa::ToSchema;
use utoipa_axum::{router::OpenApiRouter, routes};

use crate::{
    body::JsonBody,
    cluster::{self, ServerFailure},
    endpoint::{Call, Endpoint},
    error::ApiError,
    state::ApiState,
};

pub(crate) fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::default()
        .routes(routes!(list_players))
        .routes(routes!(kick_players))
        .routes(routes!(list_bans, lift_ban))
}

/// The players of all servers.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct PlayerList {
    /// The players by room and id, starting with the default room.
    pub players: Vec<Player>,
    /// The servers whose players are missing.
    pub failures: Vec<ServerFailure>,
}

/// What a kick has done on all servers.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct Kicked {
    /// Empty if a ban matches no connected player.
    pub removed: Vec<RemovedPlayer>,
    /// Whether a ban was added.
    pub banned: bool,
    /// The servers that have not applied the request.
    pub failures: Vec<ServerFailure>,
}

#[derive(Debug, Serialize, ToSchema)]
struct BanList {
    bans: Vec<ActiveBan>,
    /// The servers whose bans are missing.
    failures: Vec<ServerFailure>,
}

/// A ban is lifted on all servers that have responded.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct Lifted {
    /// The servers that may still have the ban.
    pub failures: Vec<ServerFailure>,
}

/// Lists the connected players.
#[utoipa::path(get, path = "/v1/players", tag = "players",
    params(("room" = Option<String>, Query,
        description = "A room's code, or `default`. Defaults to all rooms")),
    responses((status = 200, description = "The players, by room and id", body = PlayerList)),
)]
async fn list_players(
    State(state): State<ApiState>,
    Query(request): Query<ListPlayers>,
) -> Result<Json<PlayerList>, ApiError> {
    let responses = cluster::ask_all(&state, request).await?.accepted()?;
    let mut players = Vec::new();
    for (server, list) in responses.answers() {
        for mut player in list.iter().cloned() {
            if let Some(connection) = &mut player.connection {
                connection.server = Some(server);
            }
            players.push(player);
        }
    }
    players.sort_by_key(|it| (it.room.clone(), it.player));
    for player in &mut players {
        player.room.get_or_insert_with(|| DEFAULT_ROOM.to_owned());
    }
    let failures = responses.failures();
    Ok(Json(PlayerList { players, failures }))
}

impl Endpoint for ListPlayers {
    type Answer = PlayerList;

    fn call(&self) -> Call {
        match &self.room {
            Some(room) => Call::get(format!("/v1/players?room={room}")),
            None => Call::get("/v1/players"),
        }
    }
}

/// Disconnects players, and optionally bans them.
#[utoipa::path(post, path = "/v1/kick", tag = "players", request_body = Kick, responses(
    (status = 200, description = "A player was removed or banned", body = Kicked),
))]
async fn kick_players(
    State(state): State<ApiState>,
    JsonBody(kick): JsonBody<Kick>,
) -> Result<Json<Kicked>, ApiError> {
    let responses = cluster::ask_all(&state, kick).await?;
    // Every server of a room knows all of its players, but disconnects only its own.
    let removed = responses.distinct(|answer| &answer.removed);
    let bans = responses.distinct(|answer| &answer.bans);
    let banned = !bans.is_empty();
    let mut failures = responses.failures();
    if removed.is_empty() && !banned {
        let unknown = || ApiError::not_found("no such player is connected: list the players");
        return Err(responses.rejection().unwrap_or_else(unknown));
    }
    if banned {
        // Only the servers of the player's room know whom to ban, but the ban applies to all.
        let spread = cluster::ask_all(&state, AddBans { bans }).await?;
        failures.extend(spread.failures());
        failures.sort_by_key(|failure| failure.server);
        failures.dedup_by_key(|failure| failure.server);
    }
    Ok(Json(Kicked {
        removed,
        banned,
        failures,
    }))
}

impl Endpoint for Kick {
    type Answer = Kicked;

    fn call(&self) -> Call {
        Call::post("/v1/kick", self)
    }
}

/// Lists the active bans.
#[utoipa::path(get, path = "/v1/bans", tag = "players", responses(
    (status = 200, description = "The bans of all servers", body = BanList),
))]
async fn list_bans(State(state): State<ApiState>) -> Result<Json<BanList>, ApiError> {
    let responses = cluster::ask_all(&state, GetStatus {}).await?;
    let mut bans = responses.distinct(|status| &status.bans);
    bans.sort_by(|a, b| a.who.cmp(&b.who));
    bans.dedup_by(|a, b| a.who == b.who);
    let failures = responses.failures();
    Ok(Json(BanList { bans, failures }))
}

/// Lifts a ban.
#[utoipa::path(delete, path = "/v1/bans", tag = "players",
    params(("who" = String, Query, description = "The `who` of the ban, or an IP address")),
    responses((status = 200, description = "The ban is lifted", body = Lifted)),
)]
async fn lift_ban(
    State(state): State<ApiState>,
    Query(request): Query<Unban>,
) -> Result<Json<Lifted>, ApiError> {
    let responses = cluster::ask_all(&state, request).await?.accepted()?;
    let failures = responses.failures();
    Ok(Json(Lifted { failures }))
}

impl Endpoint for Unban {
    type Answer = Lifted;

    fn call(&self) -> Call {
        let who: String = self
            .who
            .bytes()
            .map(|byte| format!("%{byte:02x}"))
            .collect();
        Call::delete(format!("/v1/bans?who={who}"))
    }
}
