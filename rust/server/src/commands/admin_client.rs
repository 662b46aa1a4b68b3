//! Calls the HTTP API of a standalone server or a cluster, over HTTP/3 on the peer port.

use std::{
    cell::Cell,
    thread,
    time::{Duration, Instant},
};

use http::StatusCode;
use serde::de::DeserializeOwned;
use serde_json::Value;
use synced_api::{Call, Client, ClientError, Endpoint, limits};
use synced_protocol::{id::ServerId, peer::PeerAddress};
use synced_server_core::requests::{GetStatus, Request, ServerStatus};
use synced_transport::{cluster::Credentials, limits::PEER_HTTP_IDLE_TIMEOUT};
use tokio::runtime::{self, Runtime};

use crate::exit::{Exit, Failure};

/// The timeout for a status, which a server returns without asking others.
const STATUS_TIME_MAX: Duration = Duration::from_secs(5);
/// The timeout for any other response. A dead server is noticed sooner, by its connection.
const ANSWER_TIME_MAX: Duration = limits::BACKUP_TIMEOUT.saturating_mul(2);
/// The timeout for finding a server that can reach a leader.
const LEADER_TIME_MAX: Duration = Duration::from_secs(10);
const RETRY_INTERVAL: Duration = Duration::from_millis(50);

/// A client that authenticates with the operator's certificate.
pub(crate) struct AdminClient {
    client: Client,
    servers: Vec<PeerAddress>,
    /// The index of the server to ask first: the last one that responded.
    preferred: Cell<usize>,
    runtime: Runtime,
    is_standalone: bool,
}

impl AdminClient {
    /// Creates a client for a cluster. It skips a silent server quickly, since another may answer.
    pub(crate) fn new(
        credentials: Credentials,
        servers: Vec<PeerAddress>,
    ) -> Result<Self, Failure> {
        Self::with(Client::new(credentials, limits::CONNECT_TIMEOUT), servers)
    }

    /// Creates a client for a standalone server. It never repeats an unanswered request, because
    /// the server may have executed it.
    pub(crate) fn standalone(
        credentials: Credentials,
        server: PeerAddress,
    ) -> Result<Self, Failure> {
        let client = Client::new(credentials, PEER_HTTP_IDLE_TIMEOUT);
        let mut admin = Self::with(client, vec![server])?;
        admin.is_standalone = true;
        Ok(admin)
    }

    fn with(client: Client, servers: Vec<PeerAddress>) -> Result<Self, Failure> {
        let runtime = runtime::Builder::new_current_thread().enable_all().build();
        Ok(Self {
            client,
            servers,
            preferred: Cell::new(0),
            runtime: runtime.map_err(Failure::internal)?,
            is_standalone: false,
        })
    }

    /// Calls any server, which answers for the whole cluster.
    ///
    /// # Errors
    /// Fails if no server reaches a leader in time, or if the request is rejected.
    pub(crate) fn ask<E: Endpoint>(&self, request: &E) -> Result<E::Answer, Failure> {
        typed(self.call_any(&request.call())?.1)
    }

    /// Like [`ask`](Self::ask), but returns the status code.
    pub(crate) fn ask_for_status(&self, request: &impl Endpoint) -> Result<StatusCode, Failure> {
        Ok(self.call_any(&request.call())?.0)
    }

    fn call_any(&self, call: &Call) -> Result<(StatusCode, Value), Failure> {
        let deadline = Instant::now() + LEADER_TIME_MAX;
        let mut problem = None;
        let turns = self
            .servers
            .iter()
            .enumerate()
            .cycle()
            .skip(self.preferred.get());
        for (attempt, (index, server)) in turns.enumerate() {
            if attempt >= self.servers.len() && Instant::now() > deadline {
                break;
            }
            match self.call(&server.address, call)? {
                Err(
                    error @ ClientError::Status {
                        status: StatusCode::SERVICE_UNAVAILABLE,
                        ..
                    },
                ) => problem = Some(error.to_string()),
                // What a server has said explains more than another's silence.
                Err(error) if !self.is_standalone && exit_of(&error) == Exit::Unanswered => {
                    problem.get_or_insert(error.to_string());
                }
                response => {
                    self.preferred.set(index);
                    return response.map_err(failure);
                }
            }
            thread::sleep(RETRY_INTERVAL);
        }
        let problem = problem.as_deref().unwrap_or("no server is known");
        Err(Failure::new(
            Exit::Unanswered,
            format_args!("no leader accepted the request: {problem}"),
        ))
    }

    /// Calls one server, once.
    ///
    /// # Errors
    /// Fails if the server does not respond, or responds with an error.
    pub(crate) fn ask_at<E: Endpoint>(
        &self,
        address: &str,
        request: &E,
    ) -> Result<E::Answer, Failure> {
        typed(self.call(address, &request.call())?.map_err(failure)?.1)
    }

    /// Lets one server execute a request for itself. Returns `None` if the server does not respond.
    pub(crate) fn exchange_at(&self, address: &str, request: &Request) -> Option<Value> {
        loop {
            match self.call(address, &request.call()).ok()? {
                Err(ClientError::Status {
                    status: StatusCode::TOO_MANY_REQUESTS,
                    ..
                }) => thread::sleep(RETRY_INTERVAL),
                response => return Some(response.ok()?.1),
            }
        }
    }

    pub(crate) fn servers(&self) -> &[PeerAddress] {
        &self.servers
    }

    /// Requests the status of several servers concurrently. Each is asked directly, so this works
    /// while they cannot reach each other. The responses are in the order of `addresses`.
    pub(crate) fn statuses_at(&self, addresses: &[String]) -> Vec<Result<ServerStatus, String>> {
        let ask = |address: &String| {
            let (client, address) = (self.client.clone(), address.clone());
            self.runtime.spawn(async move {
                let request = GetStatus {}
                    .call()
                    .request()
                    .map_err(|error| error.to_string())?;
                let response = client.call(&address, request, STATUS_TIME_MAX).await;
                serde_json::from_value(response.map_err(|error| error.to_string())?.1)
                    .map_err(|error| format!("cannot parse the response: {error}"))
            })
        };
        let tasks: Vec<_> = addresses.iter().map(ask).collect();
        let joined = tasks.into_iter().map(|task| self.block_on(task));
        joined
            .map(|status| status.unwrap_or_else(|error| Err(error.to_string())))
            .collect()
    }

    /// Returns the status of each server that responds.
    pub(crate) fn statuses(&self) -> Vec<(ServerId, ServerStatus)> {
        let statuses = self.servers.iter().zip(self.statuses_at(&self.addresses()));
        statuses
            .filter_map(|(peer, status)| Some((peer.server, status.ok()?)))
            .collect()
    }

    /// Returns the leader of the default room.
    pub(crate) fn leader(&self) -> Option<ServerId> {
        let statuses = self.statuses().into_iter();
        let leaders = statuses.filter_map(|(id, status)| Some((status.server.leader_term()?, id)));
        leaders.max_by_key(|(term, _)| *term).map(|(_, id)| id)
    }

    /// Returns the addresses of the known servers.
    pub(crate) fn addresses(&self) -> Vec<String> {
        self.servers
            .iter()
            .map(|server| server.address.clone())
            .collect()
    }

    pub(crate) const fn client(&self) -> &Client {
        &self.client
    }

    /// Runs a future that uses the [`client`](Self::client). Its connections are kept alive only
    /// meanwhile.
    pub(crate) fn block_on<T>(&self, future: impl Future<Output = T>) -> T {
        self.runtime.block_on(future)
    }

    fn call(
        &self,
        address: &str,
        call: &Call,
    ) -> Result<Result<(StatusCode, Value), ClientError>, Failure> {
        let request = call.request().map_err(Failure::internal)?;
        Ok(self.block_on(self.client.call(address, request, ANSWER_TIME_MAX)))
    }
}

impl Drop for AdminClient {
    fn drop(&mut self) {
        self.block_on(self.client.close());
    }
}

fn typed<T: DeserializeOwned>(answer: Value) -> Result<T, Failure> {
    serde_json::from_value(answer).map_err(Failure::internal)
}

fn exit_of(error: &ClientError) -> Exit {
    match error {
        ClientError::Status {
            status: StatusCode::PAYLOAD_TOO_LARGE,
            ..
        } => Exit::Configuration,
        ClientError::Status { status, .. } if status.is_client_error() => Exit::Declined,
        _ => Exit::Unanswered,
    }
}

pub(super) fn failure(error: ClientError) -> Failure {
    Failure::new(exit_of(&error), error)
}
