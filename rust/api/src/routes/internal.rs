//! The routes that exist only on the peer port, and are not described.

use axum::{
    Extension, Json,
    extract::State,
    routing::{get, post},
};
use http::StatusCode;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use synced_server_core::requests::Request;
use synced_transport::cluster::Subject;
use utoipa_axum::router::OpenApiRouter;

use crate::{
    body::JsonBody,
    caller::Caller,
    endpoint::{Call, Endpoint},
    error::ApiError,
    state::{ApiState, COPIES_PATH, FORWARD_PATH},
};

const TOKENS_PATH: &str = "/internal/tokens";

pub(crate) fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::default()
        .route(FORWARD_PATH, post(execute))
        .route(COPIES_PATH, post(read_copies))
        .route(TOKENS_PATH, get(tokens))
}

/// Asks a server for the tokens of its API. This needs the operator's certificate.
#[derive(Debug, Clone, Copy)]
pub struct GetTokens;

/// The secrets that the API accepts. The type has no `Debug`, which keeps them out of logs.
#[derive(Serialize, Deserialize)]
pub struct ApiTokens {
    /// The token that allows every request.
    pub operator: String,
    /// The token that allows every `GET`.
    pub read_only: String,
}

/// Executes an admin request for another server, or for a command that asks each server itself.
async fn execute(
    State(state): State<ApiState>,
    Extension(caller): Extension<Caller>,
    JsonBody(request): JsonBody<Value>,
) -> Result<Json<Value>, ApiError> {
    if caller.certificate().is_none() {
        return Err(forbidden("a server's or the operator's"));
    }
    state.exchange(request.to_string().into()).await.map(Json)
}

async fn read_copies(
    State(state): State<ApiState>,
    Extension(caller): Extension<Caller>,
    JsonBody(request): JsonBody<Request>,
) -> Result<Json<Value>, ApiError> {
    if caller.certificate() != Some(Subject::Operator) {
        return Err(forbidden("the operator's"));
    }
    if !reads_copies(&request) {
        return Err(ApiError::not_found("this path only reads copies of rooms"));
    }
    state.exchange(request.encode()).await.map(Json)
}

const fn reads_copies(request: &Request) -> bool {
    matches!(request, Request::Copies(_) | Request::CopyParts(_))
}

/// Returns the tokens for `synced token api`.
async fn tokens(
    State(state): State<ApiState>,
    Extension(caller): Extension<Caller>,
) -> Result<Json<ApiTokens>, ApiError> {
    if caller.certificate() != Some(Subject::Operator) {
        return Err(forbidden("the operator's"));
    }
    let tokens = state.tokens().ok_or_else(|| {
        ApiError::not_found(
            "the HTTP API is off: set api.listen or api.public, or pass --dashboard",
        )
    })?;
    Ok(Json(ApiTokens {
        operator: tokens.operator.as_str().to_owned(),
        read_only: tokens.read_only.as_str().to_owned(),
    }))
}

impl Endpoint for GetTokens {
    type Answer = ApiTokens;

    fn call(&self) -> Call {
        Call::get(TOKENS_PATH)
    }
}

/// Only the server that receives this call executes it. The answer is the whole response.
impl Endpoint for Request {
    type Answer = Value;

    fn call(&self) -> Call {
        Call::post(
            if reads_copies(self) {
                COPIES_PATH
            } else {
                FORWARD_PATH
            },
            self,
        )
    }
}

fn forbidden(whose: &str) -> ApiError {
    ApiError::new(
        StatusCode::FORBIDDEN,
        format_args!("this path needs {whose} certificate"),
    )
}
