//! A client for HTTP/3 on the peer port, for the operator's commands and for other servers.

use std::{
    collections::HashMap,
    fmt,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use axum::body::Body;
use bytes::{Buf as _, Bytes};
use futures_util::stream;
use h3::{client::SendRequest, error::Code};
use http::{Request, Response, StatusCode, Uri};
use serde_json::Value;
use synced_transport::{
    cluster::Credentials,
    http::{connect, describe_close},
};
use tokio::time;

use crate::{error::ErrorBody, limits};

/// Sends requests to the servers of one cluster, and authenticates with a certificate. Clones share
/// their connections. The methods must be called within a tokio runtime.
#[derive(Debug, Clone)]
pub struct Client {
    credentials: Arc<Credentials>,
    connect_timeout: Duration,
    connections: Arc<Mutex<HashMap<String, Connection>>>,
}

/// A request has failed.
#[derive(Debug, thiserror::Error)]
pub enum ClientError {
    /// The server may or may not have executed the request.
    #[error("no answer from {address}: {why}")]
    NoAnswer {
        /// The server's peer address.
        address: String,
        /// A description of the failure.
        why: String,
    },
    /// The server has responded with an error. It can quote a player, and is shown in terminals.
    #[error("{}", message.replace(char::is_control, "\u{fffd}"))]
    Status {
        /// The response's status.
        status: StatusCode,
        /// The problem and its remedy.
        message: String,
    },
}

/// A connection, which closes when its last clone and its last response are dropped.
#[derive(Clone)]
struct Connection {
    quic: quinn::Connection,
    sender: SendRequest<h3_quinn::OpenStreams, Bytes>,
}

impl Client {
    /// Creates a client without connections.
    #[must_use]
    pub fn new(credentials: Credentials, connect_timeout: Duration) -> Self {
        Self {
            credentials: Arc::new(credentials),
            connect_timeout,
            connections: Arc::default(),
        }
    }

    /// Sends a request to the server with this peer address, and returns the status and JSON of its
    /// response.
    /// The request's URI is a path.
    ///
    /// # Errors
    /// Fails if the response is an error, or is not complete within `timeout`.
    pub async fn call(
        &self,
        address: &str,
        request: Request<Bytes>,
        timeout: Duration,
    ) -> Result<(StatusCode, Value), ClientError> {
        let exchange = async {
            let (head, body) = self.send_shared(address, request).await?.into_parts();
            let bytes = axum::body::to_bytes(body, limits::BACKUP_BYTES_MAX).await;
            let json = serde_json::from_slice(&bytes.map_err(|error| error.to_string())?);
            let json: Value = json.map_err(|error| format!("the response is not JSON: {error}"))?;
            Ok((head.status, json))
        };
        let response: Result<_, String> = time::timeout(timeout, exchange)
            .await
            .unwrap_or_else(|_| Err(format!("timed out after {timeout:?}")));
        match response {
            Ok((status, json)) if status.is_success() => Ok((status, json)),
            Ok((status, json)) => Err(ClientError::Status {
                status,
                message: serde_json::from_value(json)
                    .map_or_else(|_| status.as_str().to_owned(), |ErrorBody { error }| error),
            }),
            Err(why) => {
                self.connections().remove(address);
                Err(no_answer(address, why))
            }
        }
    }

    /// Sends a request, and returns the response, of any status, as soon as its headers arrive. The
    /// body fails if it is cut off. It has its own connection, so a slow reader delays nothing
    /// else.
    ///
    /// # Errors
    /// Returns [`ClientError::NoAnswer`] if the connection fails.
    pub async fn stream(
        &self,
        address: &str,
        request: Request<Bytes>,
    ) -> Result<Response<Body>, ClientError> {
        let response = async { self.connect(address).await?.send(request).await };
        response.await.map_err(|why| no_answer(address, why))
    }

    /// Closes the connections of [`call`](Self::call), so that the servers need no timeout for
    /// them.
    pub async fn close(&self) {
        let connections = std::mem::take(&mut *self.connections());
        for connection in connections.values() {
            let code = quinn::VarInt::from_u64(Code::H3_NO_ERROR.value());
            connection.quic.close(code.unwrap_or_default(), b"");
        }
        // Lets the connections' tasks send the packets.
        time::sleep(Duration::from_millis(1)).await;
    }

    async fn send_shared(
        &self,
        address: &str,
        request: Request<Bytes>,
    ) -> Result<Response<Body>, String> {
        let known = self.connections().get(address).cloned();
        if let Some(known) = known.filter(|known| known.quic.close_reason().is_none()) {
            let quic = known.quic.clone();
            let response = known.send(request.clone()).await;
            // A restarted server resets the connection without seeing the request.
            if response.is_ok() || quic.close_reason() != Some(quinn::ConnectionError::Reset) {
                return response;
            }
        }
        let connection = self.connect(address).await?;
        self.connections()
            .insert(address.to_owned(), connection.clone());
        let (client, address, id) = (
            self.clone(),
            address.to_owned(),
            connection.quic.stable_id(),
        );
        tokio::spawn(async move {
            time::sleep(limits::REUSE_TIME_MAX).await;
            let mut connections = client.connections();
            connections
                .retain(|at, connection| *at != address || connection.quic.stable_id() != id);
        });
        connection.send(request).await
    }

    async fn connect(&self, address: &str) -> Result<Connection, String> {
        let quic = connect(address, &self.credentials, self.connect_timeout).await?;
        let mut builder = h3::client::builder();
        let built = builder
            .send_grease(false)
            .build(h3_quinn::Connection::new(quic.clone()));
        let (mut driver, sender) = built.await.map_err(|error| describe(&quic, &error))?;
        tokio::spawn(async move { drop(driver.wait_idle().await) });
        Ok(Connection { quic, sender })
    }

    fn connections(&self) -> MutexGuard<'_, HashMap<String, Connection>> {
        self.connections
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
    }
}

impl Connection {
    async fn send(mut self, request: Request<Bytes>) -> Result<Response<Body>, String> {
        let (mut head, body) = request.into_parts();
        let path = head.uri.path_and_query().map_or("/", |path| path.as_str());
        let uri = Uri::builder()
            .scheme("https")
            .authority("synced")
            .path_and_query(path);
        head.uri = uri.build().map_err(|error| error.to_string())?;
        let stream = self
            .sender
            .send_request(Request::from_parts(head, ()))
            .await;
        let mut stream = stream.map_err(|error| describe(&self.quic, &error))?;
        // A server that rejects a request stops reading it, and still responds.
        if body.is_empty() || stream.send_data(body).await.is_ok() {
            let _ = stream.finish().await;
        }
        let response = stream.recv_response().await;
        let response = response.map_err(|error| describe(&self.quic, &error))?;
        let chunks = stream::try_unfold((stream, self), |(mut stream, connection)| async move {
            let chunk = match stream.recv_data().await {
                Ok(Some(mut chunk)) => chunk.copy_to_bytes(chunk.remaining()),
                Ok(None) => return Ok(None),
                Err(error) => return Err(describe(&connection.quic, &error)),
            };
            Ok(Some((chunk, (stream, connection))))
        });
        Ok(response.map(|()| Body::from_stream(chunks)))
    }
}

impl fmt::Debug for Connection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Connection({})", self.quic.remote_address())
    }
}

fn describe(quic: &quinn::Connection, error: &dyn fmt::Display) -> String {
    describe_close(quic).unwrap_or_else(|| error.to_string())
}

fn no_answer(address: &str, why: String) -> ClientError {
    let address = address.to_owned();
    ClientError::NoAnswer { address, why }
}
