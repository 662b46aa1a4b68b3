//! Sends admin requests to the leader, or to all servers.

use std::time::Duration;

use bytes::Bytes;
use futures_util::future::join_all;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use synced_server_core::requests::{ListMembers, Member, Operation};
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

/// A server that did not execute a request.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = Failure)]
pub struct ServerFailure {
    /// The server's id.
    pub server: u16,
    /// Why the server has not responded.
    pub error: String,
}

/// The responses of several servers, in the order of their ids.
#[derive(Debug)]
pub(crate) struct Responses<T>(pub(crate) Vec<(Member, Result<T, ApiError>)>);

impl<T> Responses<T> {
    /// Returns the successful responses, with the ids of their servers.
    pub(crate) fn answers(&self) -> impl Iterator<Item = (u16, &T)> {
        let all = self.0.iter();
        all.filter_map(|(member, response)| Some((member.server, response.as_ref().ok()?)))
    }

    /// Returns the distinct items of a list that each answer has, sorted by their JSON.
    pub(crate) fn distinct<I>(&self, list: impl Fn(&T) -> &[I]) -> Vec<I>
    where
        I: Clone + PartialEq + Serialize,
    {
        let lists = self.answers().map(|(_, answer)| list(answer));
        let mut items: Vec<_> = lists.flatten().cloned().collect();
        items.sort_by_cached_key(|item| serde_json::to_value(item).unwrap_or_default().to_string());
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
    pub(crate) fn failures(&self) -> Vec<ServerFailure> {
        let silent = self
            .errors()
            .filter(|(_, error)| error.status().is_server_error());
        let failure = |(server, error): (u16, &ApiError)| ServerFailure {
            server,
            error: error.to_string(),
        };
        silent.map(failure).collect()
    }

    /// Fails if the request was rejected, and no server has executed it.
    pub(crate) fn accepted(self) -> Result<Self, ApiError> {
        match self.rejection().filter(|_| self.answers().count() == 0) {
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
    state.ask_here(ListMembers {}).await
}

/// Executes a request on one server, which may be this one.
pub(crate) async fn ask<R: Operation>(
    state: &ApiState,
    member: &Member,
    request: R,
) -> Result<R::Answer, ApiError> {
    typed(execute(state, member, request.into().encode()).await?)
}

/// Executes a request on these servers concurrently.
pub(crate) async fn ask_each<R: Operation>(
    state: &ApiState,
    members: Vec<Member>,
    request: R,
) -> Responses<R::Answer> {
    let responses = execute_each(state, &members, request.into().encode()).await;
    let responses = responses.into_iter().map(|answer| typed(answer?));
    Responses(members.into_iter().zip(responses).collect())
}

/// Executes a request on all servers concurrently.
pub(crate) async fn ask_all<R: Operation>(
    state: &ApiState,
    request: R,
) -> Result<Responses<R::Answer>, ApiError> {
    Ok(ask_each(state, members(state).await?, request).await)
}

/// Executes a request on the server that is responsible for it, and repeats it while it is pending.
pub(crate) async fn ask_leader<R: Operation>(
    state: &ApiState,
    request: R,
) -> Result<R::Answer, ApiError> {
    ask_leader_within(state, request, limits::LEADER_TIMEOUT).await
}

/// Like [`ask_leader`], for a request that may be pending for `timeout`.
pub(crate) async fn ask_leader_within<R: Operation>(
    state: &ApiState,
    request: R,
    timeout: Duration,
) -> Result<R::Answer, ApiError> {
    typed(execute_at_leader(state, request.into().encode(), timeout).await?)
}

async fn execute(state: &ApiState, member: &Member, request: Bytes) -> Result<Value, ApiError> {
    match member
        .peer_address
        .as_ref()
        .filter(|_| member.server != state.id().0)
    {
        None => state.execute_here(request).await,
        Some(address) if member.up => state.execute_at(address, request).await,
        Some(address) => {
            let response = state.execute_at(address, request);
            let response = time::timeout(limits::DOWN_PEER_TIMEOUT, response);
            let silent =
                |_| ApiError::unavailable(format_args!("no answer from {address}: timed out"));
            response.await.map_err(silent)?
        }
    }
}

async fn execute_each(
    state: &ApiState,
    members: &[Member],
    request: Bytes,
) -> Vec<Result<Value, ApiError>> {
    let execute = |member| execute(state, member, request.clone());
    join_all(members.iter().map(execute)).await
}

async fn execute_at_leader(
    state: &ApiState,
    request: Bytes,
    timeout: Duration,
) -> Result<Value, ApiError> {
    let deadline = Instant::now() + timeout;
    let mut interval = RETRY_INTERVAL_MIN;
    loop {
        let mut response = state.execute_here(request.clone()).await;
        // A server without the room names a replica, which names the leader.
        for _ in 0..limits::HOPS_MAX {
            let other = response.as_ref().err().and_then(ApiError::other_server);
            let Some(address) = other.map(str::to_owned) else {
                break;
            };
            response = state.execute_at(&address, request.clone()).await;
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
