//! Announces maintenance to the players, and finalizes an upgrade.

use axum::{Json, extract::State};
use synced_server_core::requests::{
    Announcement, CancelMaintenance, Finalize, GetMaintenance, MaintenanceStatus, Versions,
};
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
        .routes(routes!(
            get_maintenance,
            announce_maintenance,
            cancel_maintenance
        ))
        .routes(routes!(finalize_upgrade))
}

/// Returns the announced maintenance.
#[utoipa::path(get, path = "/v1/maintenance", tag = "servers",
    responses((status = 200, description = "What players are told now", body = MaintenanceStatus)),
)]
async fn get_maintenance(
    State(state): State<ApiState>,
) -> Result<Json<MaintenanceStatus>, ApiError> {
    cluster::ask_leader(&state, GetMaintenance {})
        .await
        .map(Json)
}

impl Endpoint for GetMaintenance {
    type Answer = MaintenanceStatus;

    fn call(&self) -> Call {
        Call::get("/v1/maintenance")
    }
}

/// Announces maintenance to all present and later players. It stops no server.
#[utoipa::path(post, path = "/v1/maintenance", tag = "servers", request_body = Announcement,
    responses((status = 200, description = "What players are told now", body = MaintenanceStatus)),
)]
async fn announce_maintenance(
    State(state): State<ApiState>,
    JsonBody(announcement): JsonBody<Announcement>,
) -> Result<Json<MaintenanceStatus>, ApiError> {
    cluster::ask_leader(&state, announcement).await.map(Json)
}

impl Endpoint for Announcement {
    type Answer = MaintenanceStatus;

    fn call(&self) -> Call {
        Call::post("/v1/maintenance", self)
    }
}

/// Withdraws the announcement of maintenance.
#[utoipa::path(delete, path = "/v1/maintenance", tag = "servers",
    responses((status = 200, description = "What players are told now", body = MaintenanceStatus)),
)]
async fn cancel_maintenance(
    State(state): State<ApiState>,
) -> Result<Json<MaintenanceStatus>, ApiError> {
    cluster::ask_leader(&state, CancelMaintenance {})
        .await
        .map(Json)
}

impl Endpoint for CancelMaintenance {
    type Answer = MaintenanceStatus;

    fn call(&self) -> Call {
        Call::delete("/v1/maintenance")
    }
}

/// Changes all servers to their newest format. Older releases cannot run the service afterwards.
#[utoipa::path(post, path = "/v1/maintenance/finalize", tag = "servers",
    responses((status = 200, description = "The versions of the service", body = Versions)),
)]
async fn finalize_upgrade(State(state): State<ApiState>) -> Result<Json<Versions>, ApiError> {
    cluster::ask_leader(&state, Finalize {}).await.map(Json)
}

impl Endpoint for Finalize {
    type Answer = Versions;

    fn call(&self) -> Call {
        Call::post("/v1/maintenance/finalize", self)
    }
}
