//! The QUIC endpoints of a server of a cluster: one for players, one for other servers and operators.

use std::{net::SocketAddr, sync::Arc};

use synced_protocol::{id::ServerId, peer::PeerLogic};

use super::server::{ServerEndpoint, ServerEndpointConfig};
use crate::{
    cluster::Subject,
    connection::{listener::Listener, quic_config::endpoint_config},
    disk::Disk,
    driver::{
        event_loop::Driver,
        signals::{StopSignal, Waker},
        thread::{self, DriverHandle},
    },
    error::TransportError,
    peers::{config::PeerEndpointConfig, connections::PeerConnections, quic_config},
    stats::TransportStats,
};

/// A server of a cluster that is bound to both of its addresses and does not run yet.
#[derive(Debug)]
pub struct ClusterEndpoint {
    players: ServerEndpoint,
    listener: Listener,
    me: ServerId,
    config: PeerEndpointConfig,
    stats: Arc<TransportStats>,
}

impl ClusterEndpoint {
    /// Binds both addresses, on the network of `players`. Packets are queued by the system until the server runs.
    ///
    /// # Errors
    /// If an address cannot be bound, or the credentials are not those of a server.
    pub fn bind(
        players: ServerEndpointConfig,
        peers: PeerEndpointConfig,
    ) -> Result<Self, TransportError> {
        let Subject::Server(me) = peers.credentials.subject() else {
            return Err(TransportError::NotAServer);
        };
        let credentials = &peers.credentials;
        let configs = (
            endpoint_config(credentials.identity(), "peers"),
            quic_config::server_config(credentials, &peers.versions, peers.segmentation_offload)?,
        );
        let network = players.network.clone();
        Ok(Self {
            players: ServerEndpoint::bind(players)?,
            listener: Listener::bind(peers.listen, network.as_ref(), configs)?,
            me,
            config: peers,
            stats: Arc::default(),
        })
    }

    /// The endpoint for players.
    #[must_use]
    pub fn players(&self) -> &ServerEndpoint {
        &self.players
    }

    /// The bound address for other servers, with the port that the system chose.
    #[must_use]
    pub fn peer_addr(&self) -> SocketAddr {
        self.listener.local_addr()
    }

    /// The counters of the endpoint for other servers. [`players`](Self::players) has its own.
    #[must_use]
    pub fn peer_stats(&self) -> Arc<TransportStats> {
        self.stats.clone()
    }

    /// Drives `logic` with `disk` until it is finished or `stop` is signalled, then returns it. Must be called within a tokio
    /// runtime, ideally a `current_thread` one that does nothing else.
    ///
    /// In the end every connection delivers its queued data, then the disk is closed.
    ///
    /// # Errors
    /// If the system refuses a resource that the endpoint needs.
    pub async fn run<L: PeerLogic + Send, D: Disk + Send>(
        self,
        logic: L,
        disk: D,
        waker: Waker,
        stop: StopSignal,
    ) -> Result<L, TransportError> {
        Ok(self.into_driver(logic, disk)?.run(waker, stop).await)
    }

    /// Like [`run`](Self::run), in a thread and runtime of its own.
    ///
    /// # Errors
    /// If the system refuses a thread or a runtime.
    pub fn spawn<L, D>(
        self,
        logic: L,
        disk: D,
        waker: Waker,
    ) -> Result<DriverHandle<L>, TransportError>
    where
        L: PeerLogic + Send + 'static,
        D: Disk + Send + 'static,
    {
        thread::spawn("synced-server", waker, || self.into_driver(logic, disk))
    }

    fn into_driver<L: PeerLogic + Send, D: Disk + Send>(
        self,
        logic: L,
        disk: D,
    ) -> Result<Driver<L, PeerConnections<D>>, TransportError> {
        let endpoint = self.listener.into_endpoint()?;
        let peers = PeerConnections::start(self.me, self.config, endpoint, self.stats, disk);
        self.players.into_driver(logic, peers)
    }
}
