//! What all routes share.

use std::sync::Arc;

use bytes::Bytes;
use http::{Request, StatusCode};
use serde::de::DeserializeOwned;
use serde_json::Value;
use synced_protocol::id::ServerId;
use synced_server_core::requests::{Operation, decode_response};
use synced_transport::{
    RequestSender,
    cluster::{Credentials, Subject},
};
use tokio::time;

use crate::{
    client::Client, error::ApiError, feed::Feed, limits, monitoring::Monitor, token::Tokens,
};

/// The path at which a server executes the admin requests that other servers forward.
pub(crate) const FORWARD_PATH: &str = "/internal/request";
/// Takes only the requests that read copies of rooms.
pub(crate) const COPIES_PATH: &str = "/internal/copies";

/// The ways to this server's thread and to the other servers.
#[derive(Debug, Clone)]
pub(crate) struct ApiState {
    id: ServerId,
    requests: RequestSender,
    client: Client,
    monitor: Monitor,
    feed: Feed,
    tokens: Option<Arc<Tokens>>,
}

impl ApiState {
    pub(crate) fn new(
        requests: RequestSender,
        credentials: Credentials,
        tokens: Option<Tokens>,
        monitor: Monitor,
        feed: Feed,
    ) -> Self {
        let id = match credentials.subject() {
            Subject::Server(id) => id,
            Subject::Operator => ServerId::default(),
        };
        Self {
            id,
            requests,
            client: Client::new(credentials, limits::CONNECT_TIMEOUT),
            monitor,
            feed,
            tokens: tokens.map(Arc::new),
        }
    }

    /// Returns this server's id, which is 1 for a standalone server.
    pub(crate) const fn id(&self) -> ServerId {
        self.id
    }

    pub(crate) const fn client(&self) -> &Client {
        &self.client
    }

    pub(crate) const fn feed(&self) -> &Feed {
        &self.feed
    }

    pub(crate) const fn monitor(&self) -> &Monitor {
        &self.monitor
    }

    pub(crate) fn tokens(&self) -> Option<&Tokens> {
        self.tokens.as_deref()
    }

    /// Executes an admin request on this server.
    pub(crate) async fn ask_here<R: Operation>(&self, request: R) -> Result<R::Answer, ApiError> {
        typed(self.execute_here(request.into().encode()).await?)
    }

    /// Like [`ask_here`](Self::ask_here), for an encoded request. The code that waits and retries
    /// uses this, so that it is compiled once for all types of requests.
    pub(crate) async fn execute_here(&self, request: Bytes) -> Result<Value, ApiError> {
        answer_of(self.exchange(request).await?)
    }

    /// Executes an encoded admin request on the server with this peer address.
    pub(crate) async fn execute_at(
        &self,
        address: &str,
        request: Bytes,
    ) -> Result<Value, ApiError> {
        let request = Request::post(FORWARD_PATH).body(request);
        let request = request.map_err(ApiError::internal)?;
        let response = self
            .client
            .call(address, request, limits::PEER_RESPONSE_TIMEOUT);
        answer_of(response.await.map_err(ApiError::unavailable)?.1)
    }

    /// Returns this server's response to an admin request as it is, even if it holds an error.
    pub(crate) async fn exchange(&self, request: Bytes) -> Result<Value, ApiError> {
        let response = self.requests.ask(request);
        match time::timeout(limits::OWN_RESPONSE_TIMEOUT, response).await {
            Ok(Some(bytes)) => serde_json::from_slice(&bytes).map_err(ApiError::internal),
            Ok(None) => Err(ApiError::unavailable("the server is stopping")),
            Err(_) => Err(ApiError::new(
                StatusCode::GATEWAY_TIMEOUT,
                "the server's thread does not respond: check the server's load and its log",
            )),
        }
    }
}

/// Converts the answer to an admin request to its type.
pub(crate) fn typed<T: DeserializeOwned>(answer: Value) -> Result<T, ApiError> {
    serde_json::from_value(answer).map_err(ApiError::internal)
}

fn answer_of(response: Value) -> Result<Value, ApiError> {
    Ok(decode_response(response).map_err(ApiError::internal)??)
}
