//! The errors of the API.

use std::fmt;

use axum::{
    Json,
    response::{IntoResponse, Response},
};
use http::{HeaderValue, StatusCode, header};
use serde::{Deserialize, Serialize};
use synced_server_core::requests::{ErrorKind, RequestError};
use utoipa::ToSchema;

/// A request has failed.
#[derive(Debug, Clone)]
pub(crate) struct ApiError {
    status: StatusCode,
    message: String,
    elsewhere: Option<Elsewhere>,
}

/// The peer address of a server that can answer the request. It is attached to the response.
#[derive(Debug, Clone)]
pub(crate) struct Elsewhere(pub(crate) String);

/// The body of every error.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct ErrorBody {
    /// The problem and its remedy.
    pub error: String,
}

impl ApiError {
    pub(crate) fn new(status: StatusCode, message: impl fmt::Display) -> Self {
        Self {
            status,
            message: message.to_string(),
            elsewhere: None,
        }
    }

    pub(crate) fn bad_request(message: impl fmt::Display) -> Self {
        Self::new(StatusCode::BAD_REQUEST, message)
    }

    pub(crate) fn not_found(message: impl fmt::Display) -> Self {
        Self::new(StatusCode::NOT_FOUND, message)
    }

    /// The same request may succeed later.
    pub(crate) fn unavailable(message: impl fmt::Display) -> Self {
        Self::new(StatusCode::SERVICE_UNAVAILABLE, message)
    }

    pub(crate) fn internal(message: impl fmt::Display) -> Self {
        Self::new(StatusCode::INTERNAL_SERVER_ERROR, message)
    }

    /// The server at the peer address `address` can answer the request. If a `GET` fails with this
    /// error, it is passed on to that server.
    pub(crate) fn elsewhere(address: impl Into<String>, message: impl fmt::Display) -> Self {
        Self {
            elsewhere: Some(Elsewhere(address.into())),
            ..Self::unavailable(message)
        }
    }

    pub(crate) fn is_temporary(&self) -> bool {
        self.status == StatusCode::SERVICE_UNAVAILABLE
    }

    pub(crate) const fn status(&self) -> StatusCode {
        self.status
    }

    /// Returns the peer address of the server to ask instead.
    pub(crate) fn other_server(&self) -> Option<&str> {
        self.elsewhere.as_ref().map(|address| address.0.as_str())
    }
}

impl From<RequestError> for ApiError {
    fn from(failed: RequestError) -> Self {
        let message = failed.error;
        match (failed.leader_address, failed.kind) {
            (Some(address), _) => Self::elsewhere(address, message),
            _ if failed.leader.is_some() => Self::unavailable(message),
            (_, Some(ErrorKind::NotFound)) => Self::not_found(message),
            (_, Some(ErrorKind::Exists)) => Self::new(StatusCode::CONFLICT, message),
            (_, Some(ErrorKind::NoQuorum | ErrorKind::Unknown) | None) => {
                Self::new(StatusCode::UNPROCESSABLE_ENTITY, message)
            }
        }
    }
}

impl fmt::Display for ApiError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl IntoResponse for ApiError {
    fn into_response(self) -> Response {
        let error = self.message;
        let mut response = (self.status, Json(ErrorBody { error })).into_response();
        let header = match self.status {
            StatusCode::UNAUTHORIZED => Some((header::WWW_AUTHENTICATE, "Bearer")),
            StatusCode::SERVICE_UNAVAILABLE | StatusCode::TOO_MANY_REQUESTS => {
                Some((header::RETRY_AFTER, "1"))
            }
            _ => None,
        };
        if let Some((name, value)) = header {
            response
                .headers_mut()
                .insert(name, HeaderValue::from_static(value));
        }
        if let Some(elsewhere) = self.elsewhere {
            response.extensions_mut().insert(elsewhere);
        }
        response
    }
}
