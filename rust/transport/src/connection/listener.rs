//! A server port that is bound but does not accept connections yet.

use std::{io, net::SocketAddr, sync::Arc};

use quinn::{AsyncUdpSocket, Endpoint, EndpointConfig, ServerConfig};

use crate::{
    error::TransportError,
    socket::{
        bound::{BoundSocket, bind_or_ipv4},
        simulated::PacketNetwork,
    },
};

/// A bound socket with its QUIC configuration. Binding needs no runtime.
#[derive(Debug)]
pub(crate) struct Listener {
    socket: BoundSocket,
    local_addr: SocketAddr,
    endpoint_config: EndpointConfig,
    server_config: ServerConfig,
}

impl Listener {
    pub(crate) fn bind(
        listen: SocketAddr,
        network: Option<&Arc<dyn PacketNetwork>>,
        endpoint_config: EndpointConfig,
        server_config: ServerConfig,
    ) -> Result<Self, TransportError> {
        let bind_error = |source| TransportError::Bind { listen, source };
        let socket = bind_or_ipv4(listen, |address| BoundSocket::at(address, network));
        let socket = socket.map_err(bind_error)?;
        Ok(Self {
            local_addr: socket.local_addr().map_err(bind_error)?,
            socket,
            endpoint_config,
            server_config,
        })
    }

    pub(crate) fn local_addr(&self) -> SocketAddr {
        self.local_addr
    }

    /// Must be called within a runtime.
    pub(crate) fn into_endpoint(self) -> Result<Endpoint, TransportError> {
        self.into_endpoint_over(Ok)
    }

    /// Like [`into_endpoint`](Self::into_endpoint), with a `layer` between a system's socket and
    /// QUIC.
    pub(crate) fn into_endpoint_over(
        self,
        layer: impl FnOnce(Arc<dyn AsyncUdpSocket>) -> io::Result<Arc<dyn AsyncUdpSocket>>,
    ) -> Result<Endpoint, TransportError> {
        let endpoint = self
            .socket
            .server_endpoint(self.endpoint_config, self.server_config, layer);
        endpoint.map_err(|error| TransportError::system("a socket poller", error))
    }
}
