//! Lists, kicks and bans players. Each server has its own players, so all are asked.

use axum::{
    Json,
    extract::{Query, State},
};
use http::{HeaderMap, StatusCode};
use serde::{Deserialize, Serialize};
use synced_server_core::requests::{
    ActiveBan, AddBan, DEFAULT_ROOM, Empty, FindBan, GetStatus, Kick, LiftBan, LiftRoomBan,
    ListPlayers, ListRoomBans, Player, RemovedPlayer,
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
    /// Whether a ban was added. It is not if a longer one exists.
    pub banned: bool,
    /// The ban that is now in force, if one was requested.
    pub ban: Option<ActiveBan>,
    /// The servers that have missed a kick. Empty for a ban, which they apply when they are back.
    pub failures: Vec<ServerFailure>,
}

/// The active bans.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct BanList {
    /// The bans from all rooms, by name.
    pub bans: Vec<ActiveBan>,
    /// The bans by hosts and moderators: those of the requested room, or else of the loaded rooms.
    pub room_bans: Vec<ActiveBan>,
}

/// Lists the bans.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ListBans {
    /// The code of a room, which need not be loaded, or `default`.
    pub room: Option<String>,
}

/// Lifts one ban.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Unban {
    /// The `id` or the `who` of the ban, or an IP address. In a room, also a player's identity.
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
    let (outcome, failures) = match ban {
        Some(ban) => (
            Some(cluster::ask_leader(&state, AddBan { ban }).await?),
            Vec::new(),
        ),
        None if removed.is_empty() => {
            let unknown = || ApiError::not_found(kick.no_match());
            let error = responses.rejection().unwrap_or_else(unknown);
            return Err(unless_uncertain(error, &responses.failures()));
        }
        None => (None, responses.failures()),
    };
    Ok(Json(Kicked {
        removed,
        banned: outcome.as_ref().is_some_and(|outcome| outcome.banned),
        ban: outcome.map(|outcome| outcome.ban),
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
#[utoipa::path(get, path = "/v1/bans", tag = "players",
    params(("room" = Option<String>, Query,
        description = "The code of a room, which need not be loaded, or `default`")),
    responses((status = 200, description = "The bans, by name", body = BanList)),
)]
async fn list_bans(
    State(state): State<ApiState>,
    Query(ListBans { room }): Query<ListBans>,
) -> Result<Json<BanList>, ApiError> {
    let mut bans = state.ask_here(GetStatus {}).await?.bans;
    let mut room_bans = match room {
        Some(room) => cluster::ask_leader(&state, ListRoomBans { room: room.into() }).await?,
        None => {
            (cluster::ask_all(&state, GetStatus {}).await?).distinct(|status| &status.room_bans)
        }
    };
    bans.sort();
    room_bans.sort();
    Ok(Json(BanList { bans, room_bans }))
}

impl Endpoint for ListBans {
    type Answer = BanList;

    fn call(&self) -> Call {
        match &self.room {
            Some(room) => Call::get(format!("/v1/bans?room={room}")),
            None => Call::get("/v1/bans"),
        }
    }
}

/// Lifts a ban.
#[utoipa::path(delete, path = "/v1/bans", tag = "players",
    params(
        ("who" = String, Query, description = "The `id` of the ban, or its `who` or an IP \
            address if that matches only one. With `room`, also the player's identity"),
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
    let ban = cluster::ask_leader(&state, FindBan { who }).await?;
    cluster::ask_leader(&state, LiftBan { ban }).await.map(Json)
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
