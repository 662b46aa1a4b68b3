//! The routes that exist only on the peer port, and are not described.

use axum::{
    Extension, Json,
    extract::State,
    routing::{get, post},
};
use http::StatusCode;
use serde_json::{Value, json};
use synced_transport::cluster::Subject;
use utoipa_axum::router::OpenApiRouter;

use crate::{
    body::JsonBody,
    caller::Caller,
    error::ApiError,
    state::{ApiState, FORWARD_PATH},
};

pub(crate) fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::default()
        .route(FORWARD_PATH, post(execute))
        .route("/internal/tokens", get(tokens))
}

/// Executes an admin request for another server.
async fn execute(
    State(state): State<ApiState>,
    Extension(caller): Extension<Caller>,
    JsonBody(request): JsonBody<Value>,
) -> Result<Json<Value>, ApiError> {
    if !matches!(caller.certificate(), Some(Subject::Server(_))) {
        return Err(forbidden("a server's"));
    }
    state.exchange(&request).await.map(Json)
}

/// Returns the tokens for `synced api-token`.
async fn tokens(
    State(state): State<ApiState>,
    Extension(caller): Extension<Caller>,
) -> Result<Json<Value>, ApiError> {
    if caller.certificate() != Some(Subject::Operator) {
        return Err(forbidden("the operator's"));
    }
    let tokens = state.tokens().ok_or_else(|| {
        ApiError::not_found(
            "the HTTP API is off: set api.listen or api.public, or pass --dashboard",
        )
    })?;
    let (operator, read_only) = (tokens.operator.as_str(), tokens.read_only.as_str());
    Ok(Json(json!({"operator": operator, "read_only": read_only})))
}

fn forbidden(whose: &str) -> ApiError {
    ApiError::new(
        StatusCode::FORBIDDEN,
        format_args!("this path needs {whose} certificate"),
    )
}
