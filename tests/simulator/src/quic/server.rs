//! A server with the real transport. The checker holds its disk and observes its state.

use std::{net::SocketAddr, sync::Arc, vec::Drain};

use synced_consensus::RaftConfig;
use synced_protocol::{
    id::ServerId,
    link::{Event, Logic, Output},
    peer::{PeerAddress, PeerEvent, PeerLogic, PeerOutput},
    store::{MemberAddress, StoreWrite},
    time::Micros,
    versions::Format,
};
use synced_server_core::Server;

use synced_transport::{
    ClusterEndpoint, Disk, DiskReports, PacketNetwork, PeerEndpointConfig, ServerEndpointConfig,
    StopSignal, TransportError, Waker, WriteOutcome, clock,
    cluster::{CertificateAuthority, Credentials},
};

use super::checker::{ServerView, SharedChecker, replica};
use crate::system::{GROUP, Program, ServerBoot, System};

/// The Raft tick. Tokio's timers have a resolution of one millisecond.
pub const TICK: Micros = Micros::from_millis(5);
/// The wall-clock time at the start of a run, since the Unix epoch.
const EPOCH: Micros = Micros::from_secs(1_800_000_000);
const PLAYERS_PORT: u16 = 1;
const PEERS_PORT: u16 = 2;

/// A server that can be started.
#[derive(Debug, Clone)]
pub struct QuicServer {
    /// The server's id.
    pub host: u16,
    /// The network of its host.
    pub network: Arc<dyn PacketNetwork>,
    /// The server's certificate and key.
    pub credentials: Credentials,
}

/// The IP address of a host.
#[must_use]
pub fn ip(host: u16) -> std::net::IpAddr {
    let [high, low] = host.to_be_bytes();
    [10, 0, high, low].into()
}

/// Returns the address at which a server accepts players.
#[must_use]
pub fn player_address(host: u16) -> SocketAddr {
    (ip(host), PLAYERS_PORT).into()
}

/// The addresses of a server in the cluster's members.
#[must_use]
pub fn address(server: ServerId) -> MemberAddress {
    MemberAddress {
        peer: PeerAddress {
            server,
            address: SocketAddr::from((ip(server.0), PEERS_PORT)).to_string(),
        },
        players: player_address(server.0).to_string(),
    }
}

impl QuicServer {
    /// Creates a server of this cluster.
    ///
    /// # Errors
    /// Returns an error if the certificate cannot be created.
    pub fn new(
        authority: &CertificateAuthority,
        host: u16,
        network: Arc<dyn PacketNetwork>,
    ) -> Result<Self, TransportError> {
        let issued = authority.server(ServerId(host), &[])?;
        Ok(Self {
            host,
            network,
            credentials: Credentials::issued(&issued)?,
        })
    }

    /// Runs the server until the task is aborted.
    ///
    /// # Errors
    /// Returns an error if the server cannot start.
    pub async fn run(self, checker: SharedChecker) -> Result<(), String> {
        let server = self.start(&checker)?;
        let checked = CheckedServer {
            server,
            host: self.host,
            checker: checker.clone(),
        };
        let disk = CheckedDisk {
            host: self.host,
            checker,
        };
        let endpoint = self.bind().map_err(|error| error.to_string())?;
        let running = endpoint.run(checked, disk, Waker::new(), StopSignal::new());
        running.await.map(drop).map_err(|error| error.to_string())
    }

    fn start(&self, checker: &SharedChecker) -> Result<Server, String> {
        let replica = replica(self.host);
        let groups = checker.lock().open_disk(self.host);
        let boot = ServerBoot {
            format: Format::NEWEST,
            program: Program::Current,
            consensus: RaftConfig {
                tick: TICK,
                ..RaftConfig::new(replica)
            },

            groups,
            wall_offset: EPOCH,
            now: clock::now(),
        };
        System::default().server(boot)
    }

    fn bind(self) -> Result<ClusterEndpoint, TransportError> {
        let identity = self.credentials.identity().clone();
        let players = ServerEndpointConfig {
            network: Some(self.network),
            ..ServerEndpointConfig::new(player_address(self.host), identity)
        };
        let peer_address = (ip(self.host), PEERS_PORT).into();
        ClusterEndpoint::bind(
            players,
            PeerEndpointConfig::new(peer_address, self.credentials),
        )
    }
}

/// A server that is checked after each input.
#[derive(Debug)]
struct CheckedServer {
    server: Server,
    host: u16,
    checker: SharedChecker,
}

impl CheckedServer {
    fn check(&mut self, now: Micros) {
        let consensus = self.server.consensus();
        let (serves, status) = (consensus.holds_lease(GROUP, now), consensus.status(GROUP));
        let world = self.server.world();
        let view = ServerView {
            host: self.host,
            applied: world.log_index(),
            serves,
            status,
        };
        self.checker
            .lock()
            .check_server(&view, || world.replica_digest());
    }
}

impl Logic for CheckedServer {
    fn handle(&mut self, now: Micros, event: Event) {
        self.server.handle(now, event);
        self.check(now);
    }

    fn poll_output(&mut self) -> Option<Output> {
        self.server.poll_output()
    }

    fn poll_deadline(&self) -> Option<Micros> {
        self.server.poll_deadline()
    }

    fn is_finished(&self) -> bool {
        self.server.is_finished()
    }
}

impl PeerLogic for CheckedServer {
    fn handle_peer(&mut self, now: Micros, event: PeerEvent) {
        self.server.handle_peer(now, event);
        self.check(now);
    }

    fn poll_peer_output(&mut self) -> Option<PeerOutput> {
        self.server.poll_peer_output()
    }
}

/// The simulated disk of a server. The checker keeps its contents across restarts.
struct CheckedDisk {
    host: u16,
    checker: SharedChecker,
}

impl Disk for CheckedDisk {
    fn begin(&mut self, _: DiskReports) {}

    fn write(&mut self, mut writes: Drain<'_, StoreWrite>) -> Result<WriteOutcome, String> {
        let mut state = self.checker.lock();
        writes.try_for_each(|write| state.write(self.host, write))?;
        Ok(WriteOutcome::Already)
    }

    fn end(&mut self) {}
}
