//! A server port that is bound but does not accept connections yet.

use std::{fmt::Display, io, net::SocketAddr, sync::Arc};

use quinn::{EndpointConfig, Side};

use super::{
    accept::{Acceptor, Senders},
    http_endpoint::{HttpEndpoint, HttpHandler},
    http_meter::HttpMeter,
    manager::ConnectionManager,
    members::MemberAddresses,
    policy::ConnectionPolicy,
    quic_config::{PortConfig, carrier_transport, endpoint_config},
};
use crate::{
    carrier::socket::{CarrierSocket, HostSocket},
    error::TransportError,
    socket::{
        bound::{BoundSocket, bind_or_ipv4},
        simulated::PacketNetwork,
    },
    stats::TransportStats,
    tls::identity::ServerIdentity,
    tunnel::server::{listener::TcpPort, registry::Tunnels, socket::DualSocket},
};

/// A bound socket with its QUIC configuration. Binding needs no runtime.
#[derive(Debug)]
pub(crate) struct Listener {
    socket: BoundSocket,
    local_addr: SocketAddr,
    endpoint: EndpointConfig,
    http_endpoint: (EndpointConfig, u64),
    config: PortConfig,
    members: Arc<MemberAddresses>,
}

impl Listener {
    /// `purpose` distinguishes the ports of one server.
    pub(crate) fn bind(
        listen: SocketAddr,
        network: Option<&Arc<dyn PacketNetwork>>,
        identity: &ServerIdentity,
        purpose: &str,
        config: PortConfig,
    ) -> Result<Self, TransportError> {
        let bind_error = |source| TransportError::Bind { listen, source };
        let socket = bind_or_ipv4(listen, |address| BoundSocket::at(address, network));
        let socket = socket.map_err(bind_error)?;
        Ok(Self {
            local_addr: socket.local_addr().map_err(bind_error)?,
            socket,
            endpoint: endpoint_config(identity, purpose).0,
            http_endpoint: endpoint_config(identity, &format!("{purpose} http")),
            config,
            members: Arc::default(),
        })
    }

    pub(crate) fn local_addr(&self) -> SocketAddr {
        self.local_addr
    }

    /// The addresses that this port exempts from its limits on handshakes.
    pub(crate) fn members(&self) -> Arc<MemberAddresses> {
        self.members.clone()
    }

    /// Starts to accept connections, also through tunnels to `tcp` and over `carrier`. Must be
    /// called within a runtime.
    pub(crate) fn start<I: Copy + Ord + Display>(
        mut self,
        policy: &'static ConnectionPolicy,
        connections_max: usize,
        tcp: Option<(TcpPort, Arc<Tunnels>)>,
        carrier: Option<Arc<CarrierSocket>>,
        handler: Arc<dyn HttpHandler>,
        stats: Arc<TransportStats>,
    ) -> Result<ConnectionManager<I>, TransportError> {
        let failed = |error: io::Error| TransportError::system("a socket poller", error);
        let mut socket = self
            .socket
            .register(Side::Server, &mut self.endpoint)
            .map_err(failed)?;
        let senders = Senders {
            tunnels: tcp.as_ref().map(|(_, tunnels)| tunnels.clone()),
            members: self.members,
        };
        if let Some((port, tunnels)) = tcp {
            socket = DualSocket::new(socket, port, tunnels, stats.clone()).map_err(failed)?;
        }
        if let Some(carrier) = &carrier {
            socket = HostSocket::new(socket, carrier.clone());
        }
        let http = self.config.http.map(|(config, policy)| {
            let acceptor = Acceptor::new(policy, connections_max, senders.clone(), stats.clone());
            HttpEndpoint::start(
                socket.clone(),
                self.http_endpoint,
                config,
                acceptor,
                handler,
                HttpMeter::new(senders.clone()),
            )
        });
        let acceptor = Acceptor::new(policy, connections_max, senders, stats.clone());
        let mut manager = ConnectionManager::new(policy, socket, self.endpoint, stats);
        if carrier.is_some() {
            let mut config = self.config.own.clone();
            config.transport_config(carrier_transport(Side::Server));
            manager.listen_on_carrier(config);
        }
        manager.listen(self.config.own, acceptor, http.transpose().map_err(failed)?);
        Ok(manager)
    }
}
