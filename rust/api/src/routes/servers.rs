//! Shows, adds, removes and drains servers.

use axum::{
    Json,
    extract::{Path, State},
};
use http::StatusCode;
use serde::Serialize;
use synced_server_core::requests::{
    AddServers, Drain, Empty, GetStatus, Member, NewServers, RemoveServers, ServerIds, ServerStatus,
};
use synced_server_core::{ClusterHealth, HealthSummary};
use utoipa::ToSchema;
use utoipa_axum::{router::OpenApiRouter, routes};

use crate::{
    body::JsonBody,
    cluster,
    endpoint::{Call, Endpoint},
    error::ApiError,
    state::ApiState,
};

pub(crate) fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::default()
        .routes(routes!(get_server))
        .routes(routes!(list_servers, add_servers))
        .routes(routes!(remove_servers))
        .routes(routes!(drain_server))
}

#[derive(Debug, Serialize, ToSchema)]
struct ServerList {
    /// The id of the server that has collected this list.
    answered_by: u16,
    /// The rooms that lack a copy or a majority.
    health: HealthSummary,
    servers: Vec<Server>,
}

/// A server with its status, or the error from requesting it.
#[derive(Debug, Serialize, ToSchema)]
struct Server {
    /// The server's id, which is 1 for a standalone server.
    server: u16,
    /// The address for other servers. Null for a standalone server.
    peer_address: Option<String>,
    /// The address for players. Null for a standalone server.
    players_address: Option<String>,
    status: Option<ServerStatus>,
    error: Option<String>,
}

/// Moves a server's players and rooms to the other servers, until it is restarted.
#[derive(Debug, Clone, Copy)]
pub struct DrainServer {
    /// The server's id.
    pub server: u16,
}

/// Returns the status of the server that receives the request.
#[utoipa::path(get, path = "/v1/server", tag = "servers", responses(
    (status = 200, description = "The status", body = ServerStatus),
))]
async fn get_server(State(state): State<ApiState>) -> Result<Json<ServerStatus>, ApiError> {
    state.ask_here(GetStatus {}).await.map(Json)
}

impl Endpoint for GetStatus {
    type Answer = ServerStatus;

    fn call(&self) -> Call {
        Call::get("/v1/server")
    }
}

/// Returns the status of every server.
#[utoipa::path(get, path = "/v1/servers", tag = "servers", responses(
    (status = 200, description = "All servers, by id", body = ServerList),
))]
async fn list_servers(State(state): State<ApiState>) -> Result<Json<ServerList>, ApiError> {
    let responses = cluster::ask_all(&state, GetStatus {}).await?;
    let entry = |(member, status): (Member, Result<ServerStatus, ApiError>)| Server {
        server: member.server,
        peer_address: member.peer_address,
        players_address: member.players_address,
        error: status.as_ref().err().map(ApiError::to_string),
        status: status.ok(),
    };
    Ok(Json(ServerList {
        answered_by: state.id().0,
        health: ClusterHealth::new(responses.answers().map(|(_, status)| status)).rooms(),
        servers: responses.0.into_iter().map(entry).collect(),
    }))
}

/// Starts to add running servers to the cluster.
///
/// The change is complete when the directory's leader lists the servers and is no longer
/// `changing`. Repeat the request until then, because a leader change can drop it.
#[utoipa::path(post, path = "/v1/servers", tag = "servers", request_body = NewServers, responses(
    (status = 202, description = "The servers after the change", body = ServerIds),
))]
async fn add_servers(
    State(state): State<ApiState>,
    JsonBody(new): JsonBody<NewServers>,
) -> Result<(StatusCode, Json<ServerIds>), ApiError> {
    let servers = cluster::ask_leader(&state, AddServers(new)).await?;
    Ok((StatusCode::ACCEPTED, Json(servers)))
}

impl Endpoint for AddServers {
    type Answer = ServerIds;

    fn call(&self) -> Call {
        Call::post("/v1/servers", self)
    }
}

/// Starts to remove servers from the cluster.
///
/// They must keep running until the change is complete, as for adding servers.
#[utoipa::path(post, path = "/v1/servers/remove", tag = "servers", request_body = ServerIds,
    responses((status = 202, description = "The servers after the change", body = ServerIds)),
)]
async fn remove_servers(
    State(state): State<ApiState>,
    JsonBody(ids): JsonBody<ServerIds>,
) -> Result<(StatusCode, Json<ServerIds>), ApiError> {
    let servers = cluster::ask_leader(&state, RemoveServers(ids)).await?;
    Ok((StatusCode::ACCEPTED, Json(servers)))
}

impl Endpoint for RemoveServers {
    type Answer = ServerIds;

    fn call(&self) -> Call {
        Call::post("/v1/servers/remove", self)
    }
}

/// Moves a server's players and rooms to the other servers, until it is restarted.
#[utoipa::path(post, path = "/v1/servers/{server}/drain", tag = "servers",
    params(("server" = u16, Path, description = "The server's id")),
    responses((status = 202, description = "The server is being drained", body = Empty)),
)]
async fn drain_server(
    State(state): State<ApiState>,
    Path(server): Path<u16>,
) -> Result<(StatusCode, Json<Empty>), ApiError> {
    let members = cluster::members(&state).await?;
    let member = members.iter().find(|member| member.server == server);
    let member = member.ok_or_else(|| {
        ApiError::not_found(format_args!(
            "server {server} is not in the cluster: see /v1/servers"
        ))
    })?;
    cluster::ask(&state, member, Drain {}).await?;
    Ok((StatusCode::ACCEPTED, Json(Empty {})))
}

impl Endpoint for DrainServer {
    type Answer = Empty;

    fn call(&self) -> Call {
        Call::post(format!("/v1/servers/{}/drain", self.server), &Empty {})
    }
}
