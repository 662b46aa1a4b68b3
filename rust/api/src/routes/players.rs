//! Lists, kicks and bans players. Each server has its own players, so all are asked.

use axum::{
    Json,
    extract::{Query, State},
};
use http::{HeaderMap, StatusCode};
use serde::{Deserialize, Serialize};
use synced_server_core::requests::{
    ActiveBan, AddBan, DEFAULT_ROOM, Empty, FindBans, GetStatus, Kick, LiftBan, LiftRoomBan,
    ListPlayers, Player, RemovedPlayer,
};
use utoipa::ToSchema;
use utoipa_axum::{router::OpenApiRouter, routes};

use super::stored_data::edit_key;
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
    /// The servers that have missed a kick. Empty for a ban, which they apply when they are back.
    pub failures: Vec<ServerFailure>,
}

#[derive(Debug, Serialize, ToSchema)]
struct BanList {
    bans: Vec<ActiveBan>,
}

/// Lifts the bans with a name or on an address.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Unban {
    /// The `who` of the ban, or an IP address. In a room, a player's former id, identity or name.
    pub who: String,
    /// The code of the room whose host or moderator has banned the player, or `default`.
    pub room: Option<String>,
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
    players.sort_by_key(|listed| (listed.room.clone(), listed.player));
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
    let responses = cluster::ask_all(&state, kick.clone()).await?;
    // Every server of a room knows all of its players, but disconnects only its own.
    let removed = responses.distinct(|answer| &answer.removed);
    // Only the servers of a player's room know its account and its network.
    let ban = responses
        .answers()
        .find_map(|(_, answer)| answer.ban.clone());
    let (banned, failures) = match ban {
        Some(ban) => {
            cluster::ask_leader(&state, AddBan { ban }).await?;
            (true, Vec::new())
        }
        None if removed.is_empty() => {
            let unknown = || ApiError::not_found(kick.no_match());
            let error = responses.rejection().unwrap_or_else(unknown);
            return Err(unless_uncertain(error, &responses.failures()));
        }
        None => (false, responses.failures()),
    };
    Ok(Json(Kicked {
        removed,
        banned,
        failures,
    }))
}

/// A player whom no answer names may still be on a server that has not answered.
fn unless_uncertain(error: ApiError, failures: &[ServerFailure]) -> ApiError {
    match failures.first() {
        Some(silent) if error.status() == StatusCode::NOT_FOUND => {
            ApiError::unavailable(format_args!(
                "{error}, unless on server {}, which does not respond: check `synced status` and \
                 try again, or ban the account or the address",
                silent.server
            ))
        }
        _ => error,
    }
}

impl Endpoint for Kick {
    type Answer = Kicked;

    fn call(&self) -> Call {
        Call::post("/v1/kick", self)
    }
}

/// Lists the active bans.
#[utoipa::path(get, path = "/v1/bans", tag = "players", responses(
    (status = 200, description = "The bans, by name", body = BanList),
))]
async fn list_bans(State(state): State<ApiState>) -> Result<Json<BanList>, ApiError> {
    let mut bans = state.ask_here(GetStatus {}).await?.bans;
    bans.sort();
    Ok(Json(BanList { bans }))
}

/// Lifts a ban.
#[utoipa::path(delete, path = "/v1/bans", tag = "players",
    params(
        ("who" = String, Query, description = "The `who` of the ban, or an IP address. With \
            `room`, the player's former id, identity or name"),
        ("room" = Option<String>, Query,
            description = "For a ban by a host or a moderator: the room's code, or `default`"),
    ),
    responses((status = 200, description = "The ban is lifted", body = Empty)),
)]
async fn lift_ban(
    State(state): State<ApiState>,
    Query(Unban { who, room }): Query<Unban>,
) -> Result<Json<Empty>, ApiError> {
    if let Some(room) = room {
        let (room, key) = (room.into(), edit_key(&HeaderMap::new())?);
        let request = LiftRoomBan { room, key, who };
        return cluster::ask_leader(&state, request).await.map(Json);
    }
    for ban in cluster::ask_leader(&state, FindBans { who }).await? {
        cluster::ask_leader(&state, LiftBan { ban }).await?;
    }
    Ok(Json(Empty {}))
}

impl Endpoint for Unban {
    type Answer = Empty;

    fn call(&self) -> Call {
        let escaped =
            |text: &str| String::from_iter(text.bytes().map(|byte| format!("%{byte:02x}")));
        let who = escaped(&self.who);
        Call::delete(match &self.room {
            Some(room) => format!("/v1/bans?who={who}&room={}", escaped(room)),
            None => format!("/v1/bans?who={who}"),
        })
    }
}
