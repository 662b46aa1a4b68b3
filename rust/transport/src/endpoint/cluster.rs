//! The two QUIC endpoints of a cluster server: one for players, and one for peers and operators.

use std::{net::SocketAddr, sync::Arc};

use synced_protocol::{id::ServerId, peer::PeerLogic};

use super::server::{ServerEndpoint, ServerEndpointConfig};
use crate::{
    cluster::Subject,
    connection::listener::Listener,
    disk::Disk,
    driver::{
        event_loop::Driver,
        signals::{StopSignal, Waker},
        thread::{self, DriverHandle},
    },
    error::TransportError,
    peers::{
        config::PeerEndpointConfig,
        connections::PeerConnections,
        quic_config,
        requests::{RequestSender, Requests},
    },
    players::server::ServerConnections,
    stats::TransportStats,
};

/// A cluster server that has bound both of its ports but has not been started.
#[derive(Debug)]
pub struct ClusterEndpoint {
    players: ServerEndpoint,
    listener: Listener,
    me: ServerId,
    config: PeerEndpointConfig,
    requests: (RequestSender, Requests),
    stats: Arc<TransportStats>,
}

impl ClusterEndpoint {
    /// Binds both addresses on the network that `players` selects. The system queues packets until
    /// the server starts.
    ///
    /// # Errors
    /// Returns [`TransportError::Bind`] if an address cannot be bound, or
    /// [`TransportError::NotAServer`] if the credentials belong to an operator.
    pub fn bind(
        players: ServerEndpointConfig,
        peers: PeerEndpointConfig,
    ) -> Result<Self, TransportError> {
        let Subject::Server(me) = peers.credentials.subject() else {
            return Err(TransportError::NotAServer);
        };
        let credentials = &peers.credentials;

        let server = quic_config::server_config(
            credentials,
            &peers.versions,
            peers.http.is_some(),
            peers.segmentation_offload,
        )?;
        let network = players.network.clone();
        Ok(Self {
            players: ServerEndpoint::bind(players)?,
            listener: Listener::bind(
                peers.listen,
                network.as_ref(),
                credentials.identity(),
                "peers",
                server,
            )?,
            me,
            config: peers,
            requests: Requests::new(),
            stats: Arc::default(),
        })
    }

    /// The endpoint at which the game's clients connect.
    #[must_use]
    pub fn players(&self) -> &ServerEndpoint {
        &self.players
    }

    /// Returns the bound address for peers and operators, including the port that the system chose.
    #[must_use]
    pub fn peer_addr(&self) -> SocketAddr {
        self.listener.local_addr()
    }

    /// Returns the counters of the peer endpoint. [`players`](Self::players) has separate counters.
    #[must_use]
    pub fn peer_stats(&self) -> Arc<TransportStats> {
        self.stats.clone()
    }

    /// Returns a sender for the operator's requests.
    #[must_use]
    pub fn requests(&self) -> RequestSender {
        self.requests.0.clone()
    }

    /// Drives `logic` with `disk` until the logic finishes or `stop` is signalled, then returns the
    /// logic. Must be called within a tokio runtime, ideally a dedicated `current_thread` runtime.
    ///
    /// At shutdown, every connection delivers its queued data, and then the disk is closed.
    ///
    /// # Errors
    /// Returns [`TransportError::System`] if a timer or socket poller cannot be created.
    pub async fn run<L: PeerLogic + Send, D: Disk + Send>(
        self,
        logic: L,
        disk: D,
        waker: Waker,
        stop: StopSignal,
    ) -> Result<L, TransportError> {
        Ok(*self.into_driver(logic, disk)?.run(waker, stop).await)
    }

    /// Like [`run`](Self::run), but on a new thread with its own runtime.
    ///
    /// # Errors
    /// Returns [`TransportError::System`] if a thread, runtime, timer or socket poller cannot be
    /// created.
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
        thread::spawn("synced-server", self.players.stats(), None, |stop| {
            Ok(self.into_driver(logic, disk)?.run(waker, stop))
        })
    }

    fn into_driver<L: PeerLogic + Send, D: Disk + Send>(
        self,
        logic: L,
        disk: D,
    ) -> Result<Driver<L, ServerConnections, PeerConnections<D>>, TransportError> {
        let peers = PeerConnections::start(
            self.me,
            self.config,
            self.listener,
            self.stats,
            self.requests.1,
            disk,
        )?;
        self.players.into_driver(logic, peers)
    }
}
