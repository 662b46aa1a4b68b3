//! The client's side of the routes. Each route's file implements [`Endpoint`] beside its handler.

use bytes::Bytes;
use http::{Method, Request};
use serde::{Serialize, de::DeserializeOwned};
use synced_server_core::requests::RoomRef;

/// A request that has a route. Any server executes it for its whole cluster.
pub trait Endpoint {
    /// The body of a successful response.
    type Answer: DeserializeOwned;

    /// Returns the HTTP request.
    fn call(&self) -> Call;
}

/// An HTTP request that can be sent repeatedly.
#[derive(Debug)]
pub struct Call {
    method: Method,
    path: String,
    body: Bytes,
    idempotency_key: Option<String>,
}

impl Call {
    /// Returns the request for a [`Client`](crate::Client).
    ///
    /// # Errors
    /// Fails if a room's code or a key has characters that HTTP does not allow.
    pub fn request(&self) -> http::Result<Request<Bytes>> {
        let mut request = Request::builder().method(&self.method).uri(&self.path);
        if let Some(key) = &self.idempotency_key {
            request = request.header("idempotency-key", key);
        }
        request.body(self.body.clone())
    }

    pub(crate) fn get(path: impl Into<String>) -> Self {
        Self::new(Method::GET, path.into(), Bytes::new())
    }

    pub(crate) fn post(path: impl Into<String>, body: &impl Serialize) -> Self {
        // Serializing fails only for keys that are not texts, and no body has any.
        let body = serde_json::to_vec(body).unwrap_or_default();
        Self::new(Method::POST, path.into(), body.into())
    }

    pub(crate) fn delete(path: impl Into<String>) -> Self {
        Self::new(Method::DELETE, path.into(), Bytes::new())
    }

    pub(crate) fn with_idempotency_key(self, key: String) -> Self {
        Self {
            idempotency_key: Some(key),
            ..self
        }
    }

    const fn new(method: Method, path: String, body: Bytes) -> Self {
        Self {
            method,
            path,
            body,
            idempotency_key: None,
        }
    }
}

/// Returns the path of an action in a room.
#[must_use]
pub fn room_path(room: &RoomRef, action: &str) -> String {
    format!("/v1/rooms/{room}/{action}")
}
