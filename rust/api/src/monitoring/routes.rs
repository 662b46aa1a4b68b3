//! `/metrics`, `/health` and `/ready`.

use std::time::Instant;

use axum::{
    Extension, Json,
    extract::State,
    response::{IntoResponse, Response},
};
use http::{StatusCode, header};
use synced_server_core::HealthSummary;
use utoipa_axum::{router::OpenApiRouter, routes};

use super::vitals;
use crate::{caller::Access, error::ApiError, state::ApiState};

const OPEN_METRICS: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";

pub(crate) fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::default().routes(routes!(metrics))
}

/// The routes that need no token.
pub(crate) fn probes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::default()
        .routes(routes!(health))
        .routes(routes!(ready))
}

/// Returns this server's metrics for Prometheus.
#[utoipa::path(get, path = "/metrics", tag = "monitoring", responses(
    (
        status = 200,
        description = "The metrics",
        body = String,
        content_type = "application/openmetrics-text",
    ),
))]
async fn metrics(State(state): State<ApiState>) -> Result<impl IntoResponse, ApiError> {
    let text = state.monitor().encode().map_err(ApiError::internal)?;
    Ok(([(header::CONTENT_TYPE, OPEN_METRICS)], text))
}

/// Tells whether this server needs a restart.
#[utoipa::path(get, path = "/health", tag = "monitoring", responses(
    (status = 200, description = "The server works"),
    (status = 503, description = "The server is stuck, or cannot write its log"),
))]
async fn health(State(state): State<ApiState>) -> StatusCode {
    status(state.monitor().vitals().state(Instant::now()).is_healthy())
}

/// Tells whether this server takes part in its cluster and accepts players.
///
/// Only a request with a token gets a body, which names the rooms that lack a copy or a majority.
#[utoipa::path(get, path = "/ready", tag = "monitoring", responses(
    (status = 200, description = "The server is ready", body = HealthSummary),
    (
        status = 503,
        description = "The server is catching up, cut off, drained, stopping or unhealthy",
        body = HealthSummary,
    ),
))]
async fn ready(State(state): State<ApiState>, Extension(access): Extension<Access>) -> Response {
    let code = status(state.monitor().vitals().state(Instant::now()) == vitals::State::Ready);
    // A room's code admits players.
    if access == Access::Anonymous {
        return code.into_response();
    }
    (code, Json(state.monitor().room_health())).into_response()
}

const fn status(is_good: bool) -> StatusCode {
    if is_good {
        StatusCode::OK
    } else {
        StatusCode::SERVICE_UNAVAILABLE
    }
}
