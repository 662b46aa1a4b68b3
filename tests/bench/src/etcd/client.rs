//! A minimal gRPC client for etcd that can only put values.

use std::net::SocketAddr;

use bytes::Bytes;
use h2::client::{self, SendRequest};
use http::Request;
use tokio::net::TcpStream;

use super::put;
use synced_harness::{Failure, Outcome};

/// A connection that multiplexes calls. Must be used within a tokio runtime.
#[derive(Clone)]
pub(crate) struct EtcdClient {
    requests: SendRequest<Bytes>,
    uri: String,
}

impl EtcdClient {
    /// Connects to an etcd member's client address.
    ///
    /// # Errors
    /// Fails if the TCP connection or the HTTP/2 handshake fails.
    pub(crate) async fn connect(address: SocketAddr) -> Outcome<Self> {
        let stream = TcpStream::connect(address)
            .await
            .map_err(Failure::of(format!("cannot connect to etcd at {address}")))?;
        stream
            .set_nodelay(true)
            .map_err(Failure::of("cannot set TCP_NODELAY"))?;
        let (requests, connection) = client::handshake(stream).await.map_err(of_http)?;
        // The task ends when the last handle is dropped. Its errors surface in the calls.
        tokio::spawn(async move { drop(connection.await) });
        Ok(Self {
            requests,
            uri: format!("http://{address}{}", put::PATH),
        })
    }

    /// Puts a value at a key, and waits until a quorum has stored it.
    ///
    /// # Errors
    /// Fails if the call fails or etcd returns an error.
    pub(crate) async fn put(&self, key: &[u8], value: &[u8]) -> Outcome {
        let request = Request::post(&self.uri)
            .header("content-type", "application/grpc")
            .header("te", "trailers")
            .body(())
            .map_err(|error| Failure::new(format!("cannot build the request: {error}")))?;
        let mut requests = self.requests.clone().ready().await.map_err(of_http)?;
        let (response, mut body) = requests.send_request(request, false).map_err(of_http)?;
        body.send_data(put::body(key, value), true)
            .map_err(of_http)?;
        let mut response = response.await.map_err(of_http)?;
        if let Some(status) = response.headers().get("grpc-status") {
            return check_status(status.as_bytes());
        }
        let body = response.body_mut();
        while let Some(data) = body.data().await {
            let length = data.map_err(of_http)?.len();
            body.flow_control()
                .release_capacity(length)
                .map_err(of_http)?;
        }
        let trailers = body.trailers().await.map_err(of_http)?;
        let status = trailers.as_ref().and_then(|all| all.get("grpc-status"));
        check_status(status.map_or(b"none", |status| status.as_bytes()))
    }
}

fn check_status(status: &[u8]) -> Outcome {
    if status == b"0" {
        return Ok(());
    }
    let status = String::from_utf8_lossy(status);
    Err(Failure::new(format!("etcd returned status {status}")))
}

fn of_http(error: h2::Error) -> Failure {
    Failure::new(format!("the call to etcd failed: {error}"))
}
