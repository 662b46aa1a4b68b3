//! Sends admin requests to the leader, or to all servers.

use std::time::Duration;

use futures_util::future::join_all;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tokio::time::{self, Instant};
use utoipa::ToSchema;

use crate::{
    error::ApiError,
    limits,
    state::{ApiState, typed},
};

/// The delay before a request is repeated starts at the minimum and doubles. Redirects and pending
/// requests are common, and resolve within milliseconds.
const RETRY_INTERVAL_MIN: Duration = Duration::from_millis(2);
const RETRY_INTERVAL_MAX: Duration = Duration::from_millis(100);

/// A server of the cluster, as this server knows it.
#[derive(Debug, Clone, Deserialize)]
pub(crate) struct Member {
    pub(crate) server: u16,
    /// `None` for a standalone server, and for a server that has not joined yet.
    pub(crate) peer_address: Option<String>,
    pub(crate) players_address: Option<String>,
    pub(crate) up: bool,
}

/// A server that did not execute a request.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Failure {
    server: u16,
    error: String,
}

impl Failure {
    pub(crate) const fn server(&self) -> u16 {
        self.server
    }
}

/// The responses of several servers, in the order of their ids.
#[derive(Debug)]
pub(crate) struct Responses(pub(crate) Vec<(Member, Result<Value, ApiError>)>);

impl Responses {
    /// Returns the successful responses, with the ids of their servers.
    pub(crate) fn values(&self) -> impl Iterator<Item = (u16, &Value)> {
        let all = self.0.iter();
        all.filter_map(|(member, response)| Some((member.server, response.as_ref().ok()?)))
    }

    /// Returns the distinct items of the lists called `key`.
    pub(crate) fn distinct(&self, key: &str) -> Vec<Value> {
        let lists = self.values().filter_map(|(_, value)| value[key].as_array());
        let mut items: Vec<_> = lists.flatten().cloned().collect();
        items.sort_by_cached_key(Value::to_string);
        items.dedup();
        items
    }

    /// Returns the error of a server that has rejected the request.
    pub(crate) fn rejection(&self) -> Option<ApiError> {
        let mut errors = self.errors().map(|(_, error)| error);
        errors
            .find(|error| error.status().is_client_error())
            .cloned()
    }

    /// Returns the servers that did not respond.
    pub(crate) fn failures(&self) -> Vec<Failure> {
        let silent = self
            .errors()
            .filter(|(_, error)| error.status().is_server_error());
        let failure = |(server, error): (u16, &ApiError)| Failure {
            server,
            error: error.to_string(),
        };
        silent.map(failure).collect()
    }

    /// Fails if the request was rejected, and no server has executed it.
    pub(crate) fn accepted(self) -> Result<Self, ApiError> {
        match self.rejection().filter(|_| self.values().count() == 0) {
            Some(error) => Err(error),
            None => Ok(self),
        }
    }

    fn errors(&self) -> impl Iterator<Item = (u16, &ApiError)> {
        let all = self.0.iter();
        all.filter_map(|(member, response)| Some((member.server, response.as_ref().err()?)))
    }
}

/// Returns all servers, including this one, in the order of their ids.
pub(crate) async fn members(state: &ApiState) -> Result<Vec<Member>, ApiError> {
    typed(state.ask_here(&json!({"do": "members"})).await?)
}

/// Executes a request on one server, which may be this one.
pub(crate) async fn ask(
    state: &ApiState,
    member: &Member,
    request: &Value,
) -> Result<Value, ApiError> {
    match member
        .peer_address
        .as_ref()
        .filter(|_| member.server != state.id().0)
    {
        None => state.ask_here(request).await,
        Some(address) if member.up => state.ask_at(address, request).await,
        Some(address) => {
            let response = time::timeout(limits::DOWN_PEER_TIMEOUT, state.ask_at(address, request));
            let silent =
                |_| ApiError::unavailable(format_args!("no answer from {address}: timed out"));
            response.await.map_err(silent)?
        }
    }
}

/// Executes a request on these servers concurrently.
pub(crate) async fn ask_each(state: &ApiState, members: Vec<Member>, request: &Value) -> Responses {
    let responses = join_all(members.iter().map(|member| ask(state, member, request))).await;
    Responses(members.into_iter().zip(responses).collect())
}

/// Executes a request on all servers concurrently.
pub(crate) async fn ask_all(state: &ApiState, request: &Value) -> Result<Responses, ApiError> {
    Ok(ask_each(state, members(state).await?, request).await)
}

/// Executes a request on the server that is responsible for it, and repeats it while it is pending.
pub(crate) async fn ask_leader(state: &ApiState, request: &Value) -> Result<Value, ApiError> {
    ask_leader_within(state, request, limits::LEADER_TIMEOUT).await
}

/// Like [`ask_leader`], for a request that may be pending for `timeout`.
pub(crate) async fn ask_leader_within(
    state: &ApiState,
    request: &Value,
    timeout: Duration,
) -> Result<Value, ApiError> {
    let deadline = Instant::now() + timeout;
    let mut interval = RETRY_INTERVAL_MIN;
    loop {
        let mut response = state.ask_here(request).await;
        // A server without the room names a replica, which names the leader.
        for _ in 0..limits::HOPS_MAX {
            let other = response.as_ref().err().and_then(ApiError::other_server);
            let Some(address) = other.map(str::to_owned) else {
                break;
            };
            response = state.ask_at(&address, request).await;
        }
        match response {
            Err(error) if error.is_temporary() && Instant::now() > deadline => {
                return Err(ApiError::unavailable(error));
            }
            Err(error) if error.is_temporary() => time::sleep(interval).await,
            response => return response,
        }
        interval = RETRY_INTERVAL_MAX.min(2 * interval);
    }
}
