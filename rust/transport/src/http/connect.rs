//! Connects to a server's peer port for HTTP/3.

use std::{net::SocketAddr, time::Duration};

use quinn::{Connection, Side};
use tokio::time;

use crate::{
    address::host_port::HostPort,
    cluster::{Credentials, cluster_verifier},
    connection::{
        http_endpoint::{H3, client_endpoint},
        policy::PEER_HTTP_POLICY,
        quic_config::{client_config, client_endpoint_config},
    },
    limits,
    peers::refusals,
    sanitize::sanitize,
    socket::bound::BoundSocket,
};

/// Connects to the peer port at `address`, a `host:port`, as the operator or as another server.
/// `timeout` applies to each IP address of the host. Must be called within a tokio runtime.
///
/// # Errors
/// Returns a message if the address is invalid, or if no server of the cluster responds there.
pub async fn connect(
    address: &str,
    credentials: &Credentials,
    timeout: Duration,
) -> Result<Connection, String> {
    let server = address.parse::<HostPort>().map_err(sanitize)?;
    let mut failure = String::new();
    let addresses = server.resolve().await?;
    for address in addresses.into_iter().take(limits::ADDRESSES_MAX) {
        match time::timeout(timeout, handshake(address, credentials)).await {
            Ok(Ok(connection)) => return Ok(connection),
            Ok(Err(error)) => failure = error,
            Err(_) => failure = "timed out".to_owned(),
        }
    }
    Err(failure)
}

/// Returns why a connection has ended, or `None` while it is open. This says more than the error of
/// a stream.
#[must_use]
pub fn describe_close(connection: &Connection) -> Option<String> {
    connection.close_reason().as_ref().map(refusals::describe)
}

async fn handshake(address: SocketAddr, credentials: &Credentials) -> Result<Connection, String> {
    let verifier = cluster_verifier(credentials, None);
    let (identity, protocols) = (Some(credentials.identity()), vec![H3.to_vec()]);
    let segmentation_offload = true;
    let config = client_config(
        &PEER_HTTP_POLICY,
        verifier.clone(),
        identity,
        protocols,
        segmentation_offload,
    );
    let mut endpoint_config = client_endpoint_config();
    let endpoint = BoundSocket::to_reach(address.ip(), None)
        .and_then(|socket| socket.register(Side::Client, &mut endpoint_config))
        .and_then(|socket| client_endpoint(socket, endpoint_config))
        .map_err(sanitize)?;
    let name = credentials.cluster().as_str();
    let connecting = endpoint.connect_with(config.map_err(sanitize)?, address, name);
    connecting.map_err(sanitize)?.await.map_err(|error| {
        let rejection = verifier.rejection();
        rejection.map_or_else(|| refusals::describe(&error), str::to_owned)
    })
}
