//! The operator's client: sends requests to the servers of a cluster.

use std::{fmt, net::IpAddr, time::Duration};

use quinn::{Connection, Endpoint};
use synced_protocol::link::CloseCode;
use tokio::time;

use crate::{
    address::{error::AddressError, host_port::HostPort},
    cluster::{Credentials, Subject, cluster_verifier},
    connection::{quic::close, quic_config::client_endpoint_config},
    limits,
    peers::{quic_config, refusals},
    socket::bound::BoundSocket,
};

/// Sends a JSON request to a server and returns its JSON response. `address` is the `host:port` of
/// the server's peer port.
///
/// Must be called within a tokio runtime with timers and I/O enabled.
///
/// # Errors
/// Returns [`OperatorError::Address`] if the address is invalid, [`OperatorError::NotAnOperator`]
/// if the credentials belong to a server, or [`OperatorError::NoAnswer`] if the request fails or
/// times out. The response itself is not inspected.
pub async fn ask(
    address: &str,
    credentials: &Credentials,
    request: &[u8],
    timeout: Duration,
) -> Result<Vec<u8>, OperatorError> {
    ask_with_idle_timeout(
        address,
        credentials,
        request,
        timeout,
        limits::PEER_IDLE_TIMEOUT,
    )
    .await
}

/// Like [`ask`], but waits up to `idle_timeout` for a silent server. After the handshake, the
/// server's idle timeout applies if it is shorter.
///
/// # Errors
/// Returns the same errors as [`ask`].
pub async fn ask_with_idle_timeout(
    address: &str,
    credentials: &Credentials,
    request: &[u8],
    timeout: Duration,
    idle_timeout: Duration,
) -> Result<Vec<u8>, OperatorError> {
    let server = server_at(address, credentials)?;
    let exchange = async {
        let connection = OperatorConnection::open(&server, credentials, idle_timeout).await?;
        let response = connection.exchange(request).await;
        connection.close().await;
        response
    };
    let response = time::timeout(timeout, exchange).await;
    response
        .unwrap_or_else(|_| Err(format!("timed out after {timeout:?}")))
        .map_err(|why| OperatorError::NoAnswer { server, why })
}

/// A connection for any number of requests.
#[derive(Debug)]
pub struct OperatorConnection {
    server: HostPort,
    endpoint: Endpoint,
    connection: Connection,
}

impl OperatorConnection {
    /// Connects like [`ask`], without a timeout.
    ///
    /// # Errors
    /// Returns the same errors as [`ask`].
    pub async fn connect(address: &str, credentials: &Credentials) -> Result<Self, OperatorError> {
        let server = server_at(address, credentials)?;
        let connection = Self::open(&server, credentials, limits::PEER_IDLE_TIMEOUT).await;
        connection.map_err(|why| OperatorError::NoAnswer { server, why })
    }

    /// Sends a request and returns the response like [`ask`], without a timeout.
    ///
    /// # Errors
    /// Returns [`OperatorError::NoAnswer`] if the connection or the request fails.
    pub async fn ask(&self, request: &[u8]) -> Result<Vec<u8>, OperatorError> {
        let response = self.exchange(request).await;
        response.map_err(|why| OperatorError::NoAnswer {
            server: self.server.clone(),
            why,
        })
    }

    /// Closes the connection, and waits until the server has been notified.
    pub async fn close(self) {
        close(&self.connection, CloseCode::Done);
        let _ = time::timeout(limits::DRAIN_TIMEOUT, self.endpoint.wait_idle()).await;
    }

    async fn open(
        server: &HostPort,
        credentials: &Credentials,
        idle_timeout: Duration,
    ) -> Result<Self, String> {
        let mut failure = String::new();
        for address in server
            .resolve()
            .await?
            .into_iter()
            .take(limits::ADDRESSES_MAX)
        {
            let verifier = cluster_verifier(credentials, None);
            let protocols = vec![quic_config::OPERATOR_PROTOCOL.to_vec()];
            let config = quic_config::client_config(
                credentials,
                verifier.clone(),
                protocols,
                idle_timeout,
                true,
            )
            .map_err(describe)?;
            let endpoint = endpoint_for(address.ip()).map_err(describe)?;
            let name = credentials.cluster().as_str();
            let connecting = endpoint
                .connect_with(config, address, name)
                .map_err(describe)?;
            match connecting.await {
                Ok(connection) => {
                    return Ok(Self {
                        server: server.clone(),
                        endpoint,
                        connection,
                    });
                }
                Err(error) => {
                    failure = match verifier.rejection() {
                        Some(rejection) => rejection.to_owned(),
                        None => refusals::describe(&error),
                    };
                }
            }
        }
        Err(failure)
    }

    async fn exchange(&self, request: &[u8]) -> Result<Vec<u8>, String> {
        let response = async {
            let (mut send, mut receive) = self.connection.open_bi().await.map_err(describe)?;
            send.write_all(request).await.map_err(describe)?;
            send.finish().map_err(describe)?;
            let response = receive.read_to_end(limits::OPERATOR_RESPONSE_BYTES_MAX);
            response.await.map_err(describe)
        };
        let response: Result<_, String> = response.await;
        response.map_err(|error| refusals::describe_stream_error(&self.connection, &error))
    }
}

fn server_at(address: &str, credentials: &Credentials) -> Result<HostPort, OperatorError> {
    if credentials.subject() != Subject::Operator {
        return Err(OperatorError::NotAnOperator);
    }
    address.parse().map_err(OperatorError::Address)
}

fn endpoint_for(remote: IpAddr) -> std::io::Result<Endpoint> {
    let socket = BoundSocket::to_reach(remote, None)?;
    socket.client_endpoint(client_endpoint_config())
}

fn describe(error: impl fmt::Display) -> String {
    error.to_string()
}

/// An error from sending an operator request.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum OperatorError {
    /// The address cannot be parsed.
    #[error(transparent)]
    Address(AddressError),
    /// The credentials belong to a server.
    #[error("expected the operator's credentials, but found the credentials of a server")]
    NotAnOperator,
    /// The server was unreachable, refused the connection, or did not respond in time.
    #[error("no answer from {server}: {why}")]
    NoAnswer {
        /// The server's address.
        server: HostPort,
        /// A description of the failure.
        why: String,
    },
}
