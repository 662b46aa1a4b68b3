//! The QUIC endpoints of a server of a cluster: one for players, one for other servers and operators.

use std::{collections::BTreeMap, net::SocketAddr, ops::RangeInclusive, sync::Arc};

use quinn::Endpoint;
use synced_protocol::{id::ServerId, peer::PeerLogic};
use tokio::{sync::mpsc, task::JoinSet};

use super::server::{ServerEndpoint, ServerEndpointConfig};
use crate::{
    cluster::{Credentials, Subject},
    connection::accept::Acceptor,
    disk::{Disk, DiskWriter},
    driver::{
        event_loop::Driver,
        signals::{StopSignal, Waker},
        thread::{self, DriverHandle},
    },
    error::TransportError,
    limits,
    peers::{
        acceptor::PeerAcceptor, connect::ConnectContext, connection::PeerEventSenders,
        connections::PeerConnections, operator_requests::PendingRequests, peer_set::PeerSet,
        quic_config, refusals::RefusalLog,
    },
    socket::bound::BoundSocket,
    stats::TransportStats,
};

/// How a server accepts connections from other servers and from operators.
#[derive(Debug, Clone)]
pub struct PeerEndpointConfig {
    /// The UDP address to bind, another one than for players. This server also connects from it, so the others must be reachable
    /// from it.
    pub listen: SocketAddr,
    /// The certificate, which says which server of which cluster this is.
    pub credentials: Credentials,
    /// The supported versions of the protocol between servers.
    pub versions: RangeInclusive<u16>,
    /// Whether the system may be given several packets at once (GSO). Without it, a capture on loopback shows each packet by
    /// itself.
    pub segmentation_offload: bool,
}

impl PeerEndpointConfig {
    /// A server at `listen` that supports [`PEER_VERSIONS`](limits::PEER_VERSIONS).
    #[must_use]
    pub fn new(listen: SocketAddr, credentials: Credentials) -> Self {
        Self {
            listen,
            credentials,
            versions: limits::PEER_VERSIONS,
            segmentation_offload: true,
        }
    }
}

/// A server of a cluster that is bound to both of its addresses and does not run yet.
#[derive(Debug)]
pub struct ClusterEndpoint {
    players: ServerEndpoint,
    socket: BoundSocket,
    local_addr: SocketAddr,
    me: ServerId,
    server_config: quinn::ServerConfig,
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
        let bind_error = |source| TransportError::Bind {
            listen: peers.listen,
            source,
        };
        let network = players.network.clone();
        let players = ServerEndpoint::bind(players)?;
        let socket = BoundSocket::at(peers.listen, network.as_ref()).map_err(bind_error)?;
        Ok(Self {
            players,
            local_addr: socket.local_addr().map_err(bind_error)?,
            socket,
            me,
            server_config: quic_config::server_config(
                &peers.credentials,
                &peers.versions,
                peers.segmentation_offload,
            )?,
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
        self.local_addr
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
        let runtime = thread::runtime()?;
        let driver = {
            let _within = runtime.enter();
            self.into_driver(logic, disk)?
        };
        thread::spawn("synced-server", runtime, driver, waker)
    }

    fn into_driver<L: PeerLogic + Send, D: Disk + Send>(
        self,
        logic: L,
        disk: D,
    ) -> Result<Driver<L, PeerConnections<D>>, TransportError> {
        let identity = self.config.credentials.identity();
        let config = crate::connection::quic_config::endpoint_config(identity, "peers");
        let endpoint = self.socket.server_endpoint(config, self.server_config);
        let endpoint =
            endpoint.map_err(|error| TransportError::system("a socket poller", error))?;
        let peers = start_peer_connections(self.me, self.config, endpoint, self.stats, disk);
        self.players.into_driver(logic, peers)
    }
}

/// Starts to accept connections. Must be called within a runtime.
fn start_peer_connections<D: Disk>(
    me: ServerId,
    config: PeerEndpointConfig,
    endpoint: Endpoint,
    stats: Arc<TransportStats>,
    disk: D,
) -> PeerConnections<D> {
    let (event_sender, events) = mpsc::channel(limits::CONNECTION_EVENTS_MAX);
    let (datagram_sender, datagrams) = mpsc::channel(limits::DATAGRAMS_MAX);
    let (bulk_sender, bulk) = mpsc::channel(limits::PEER_BULK_FRAMES_MAX);
    let senders = PeerEventSenders {
        events: event_sender,
        datagrams: datagram_sender,
        bulk: bulk_sender,
    };
    let acceptor = Acceptor::new(
        endpoint.clone(),
        limits::PEER_CONNECTIONS_MAX,
        limits::PEER_HANDSHAKES_UNVALIDATED_MAX,
        stats.clone(),
    );
    let cluster = config.credentials.cluster().clone();
    let peers = PeerSet::new(
        me,
        ConnectContext {
            endpoint,
            credentials: Arc::new(config.credentials),
            versions: config.versions,
            segmentation_offload: config.segmentation_offload,
            events: senders.events.clone(),
        },
    );
    let peer_acceptor = Arc::new(PeerAcceptor {
        me,
        cluster,
        known: peers.known(),
        events: senders.events.clone(),
        refusal_log: RefusalLog::new(stats.clone()),
    });
    let mut tasks = JoinSet::new();
    let accept = move |incoming, slot| peer_acceptor.clone().accept(incoming, slot);
    tasks.spawn(acceptor.clone().run(accept));
    PeerConnections {
        peers,
        acceptor,
        handles: BTreeMap::new(),
        last_serial: 0,
        disk: DiskWriter::new(disk),
        requests: PendingRequests::default(),
        senders,
        events,
        datagrams,
        bulk,
        tasks,
        stats,
    }
}
