//! Lists, kicks and bans players. Each server has its own players and bans, so all are asked.

use std::net::IpAddr;

use axum::{
    Json,
    extract::{Query, State},
};
use serde::{Deserialize, Serialize};
use serde_json::json;
use utoipa::ToSchema;
use utoipa_axum::{router::OpenApiRouter, routes};

use super::status::Ban;
use crate::{
    body::JsonBody,
    cluster::{self, Failure},
    error::ApiError,
    state::{ApiState, typed},
};

pub(crate) fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::default()
        .routes(routes!(list_players))
        .routes(routes!(kick_players))
        .routes(routes!(list_bans, lift_ban))
}

/// Selects players.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub(super) enum Who {
    /// A player's id in its room.
    Player(u32),
    /// A display name, which must be unique in the room.
    Name(String),
    /// The subject of a player token.
    Account(String),
    /// All players in the network of this IP address.
    #[schema(value_type = String)]
    Address(IpAddr),
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
struct Player {
    /// The player's id in its room.
    player: u32,
    /// The name that the player has chosen. Escape it for display.
    name: String,
    address: String,
    roles: Vec<String>,
    /// The room's code, or `default`.
    room: String,
    /// The server that the player is connected to.
    server: u16,
    /// The smoothed round-trip time. The measurements are null in a connection's first second.
    round_trip_us: Option<u64>,
    /// The share of the packets to the player that were lost in the last second.
    loss_percent: Option<f64>,
    /// The UDP payload sent to the player in the last second.
    sent_bytes_per_second: Option<u32>,
    /// The UDP payload received from the player in the last second.
    received_bytes_per_second: Option<u32>,
}

#[derive(Debug, Serialize, ToSchema)]
struct PlayerList {
    players: Vec<Player>,
    /// The servers whose players are missing.
    failures: Vec<Failure>,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct RoomQuery {
    room: Option<String>,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct Kick {
    who: Who,
    /// Defaults to the default room for an id or a name, and to all rooms otherwise.
    room: Option<String>,
    /// How long the player is banned from all rooms, in seconds.
    #[serde(default)]
    ban_s: u32,
    /// The text that the player is shown.
    #[serde(default)]
    reason: String,
}

#[derive(Debug, Serialize, ToSchema)]
struct Kicked {
    removed: Vec<RemovedPlayer>,
    banned: bool,
    /// The servers that have not applied the request.
    failures: Vec<Failure>,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
struct RemovedPlayer {
    player: u32,
    name: String,
}

#[derive(Debug, Serialize, ToSchema)]
struct BanList {
    bans: Vec<Ban>,
    /// The servers whose bans are missing.
    failures: Vec<Failure>,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct BanQuery {
    who: String,
}

#[derive(Debug, Serialize, ToSchema)]
struct Lifted {
    /// The servers that may still have the ban.
    failures: Vec<Failure>,
}

/// Lists the connected players.
#[utoipa::path(get, path = "/v1/players", tag = "players",
    params(("room" = Option<String>, Query, description = "A room's code, or `default`. Defaults to all rooms")),
    responses((status = 200, description = "The players, by room and id", body = PlayerList)),
)]
async fn list_players(
    State(state): State<ApiState>,
    Query(RoomQuery { room }): Query<RoomQuery>,
) -> Result<Json<PlayerList>, ApiError> {
    let responses = cluster::ask_all(&state, &json!({"do": "players", "room": room}))
        .await?
        .accepted()?;
    let mut players: Vec<Player> = Vec::new();
    for (server, list) in responses.values() {
        for mut player in list.as_array().into_iter().flatten().cloned() {
            player["server"] = server.into();
            if player["room"].is_null() {
                player["room"] = "default".into();
            }
            players.push(typed(player)?);
        }
    }
    players.sort_by_key(|it| (it.room != "default", it.room.clone(), it.player));
    let failures = responses.failures();
    Ok(Json(PlayerList { players, failures }))
}

/// Disconnects players, and optionally bans them.
#[utoipa::path(post, path = "/v1/kick", tag = "players", request_body = Kick, responses(
    (status = 200, description = "A player was removed or banned", body = Kicked),
))]
async fn kick_players(
    State(state): State<ApiState>,
    JsonBody(kick): JsonBody<Kick>,
) -> Result<Json<Kicked>, ApiError> {
    let mut request = json!(kick);
    request["do"] = "kick".into();
    let responses = cluster::ask_all(&state, &request).await?;
    // Every server of a room knows all of its players, but disconnects only its own.
    let (removed, bans) = (responses.distinct("removed"), responses.distinct("bans"));
    let mut failures = responses.failures();
    if removed.is_empty() && bans.is_empty() {
        let unknown = || ApiError::not_found("no such player is connected: list the players");
        return Err(responses.rejection().unwrap_or_else(unknown));
    }
    if !bans.is_empty() {
        // Only the servers of the player's room know whom to ban, but the ban applies to all.
        let spread = cluster::ask_all(&state, &json!({"do": "ban", "bans": bans})).await?;
        failures.extend(spread.failures());
        failures.sort_by_key(Failure::server);
        failures.dedup_by_key(|failure| failure.server());
    }
    Ok(Json(Kicked {
        removed: typed(removed.into())?,
        banned: !bans.is_empty(),
        failures,
    }))
}

/// Lists the active bans.
#[utoipa::path(get, path = "/v1/bans", tag = "players", responses(
    (status = 200, description = "The bans of all servers", body = BanList),
))]
async fn list_bans(State(state): State<ApiState>) -> Result<Json<BanList>, ApiError> {
    let responses = cluster::ask_all(&state, &json!({"do": "status"})).await?;
    let mut bans: Vec<Ban> = typed(responses.distinct("bans").into())?;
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
    Query(BanQuery { who }): Query<BanQuery>,
) -> Result<Json<Lifted>, ApiError> {
    let responses = cluster::ask_all(&state, &json!({"do": "unban", "who": who}))
        .await?
        .accepted()?;
    let failures = responses.failures();
    Ok(Json(Lifted { failures }))
}
