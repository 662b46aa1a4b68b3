//! Cluster servers with a scripted logic.

use std::{fs, net::SocketAddr, sync::Arc, thread, time::SystemTime};

use bytes::Bytes;
use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa,
    Issuer, KeyPair,
};
use synced_protocol::{
    id::ServerId,
    peer::{PeerAddress, PeerEvent, PeerOutput},
};
use synced_transport::{
    ClusterEndpoint, Disk, PeerEndpointConfig, ServerEndpointConfig,
    cluster::{
        AUTHORITY_FILE, AUTHORITY_KEY_FILE, CertificateAuthority, Credentials, OPERATOR_FILES,
        SERVER_FILES,
    },
};
use tempfile::TempDir;

use super::{
    Reply, Script, ScriptedEndpoint, ServerEvent, TEST_TIMEOUT, disk::MemoryDisk, loopback,
};

/// The certificate authority of a cluster, and the files that it issues.
pub(crate) struct TestCluster {
    pub(crate) authority: CertificateAuthority,
    pub(crate) dir: TempDir,
}

impl TestCluster {
    pub(crate) fn new() -> Self {
        Self::called("cups")
    }

    pub(crate) fn called(name: &str) -> Self {
        let dir = TempDir::new().unwrap();
        Self {
            authority: CertificateAuthority::create(dir.path(), &name.parse().unwrap()).unwrap(),
            dir,
        }
    }

    pub(crate) fn credentials(&self, server: u16) -> Credentials {
        Credentials::issued(&self.authority.server(ServerId(server), &[]).unwrap()).unwrap()
    }

    pub(crate) fn operator(&self) -> Credentials {
        Credentials::issued(&self.authority.operator().unwrap()).unwrap()
    }

    /// The folder with the certificate and key of a server.
    pub(crate) fn server_files(&self, server: u16) -> std::path::PathBuf {
        let dir = self.dir.path().join(format!("server-{server}"));
        if !dir.exists() {
            let issued = self.authority.server(ServerId(server), &[]).unwrap();
            issued.write(&dir, SERVER_FILES).unwrap();
        }
        dir
    }

    /// Like [`server_files`](Self::server_files), with a certificate that expires at `until`.
    pub(crate) fn server_files_until(&self, server: u16, until: SystemTime) -> std::path::PathBuf {
        let cluster = self.authority.cluster();
        let mut of_authority = named(&format!("authority.{cluster}.synced"));
        of_authority.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        let key = fs::read_to_string(self.dir.path().join(AUTHORITY_KEY_FILE)).unwrap();
        let issuer = Issuer::new(of_authority, KeyPair::from_pem(&key).unwrap());
        let mut of_server = named(&format!("server-{server}.{cluster}.synced"));
        of_server.not_after = until.into();
        of_server.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth];
        let own_key = KeyPair::generate().unwrap();
        let certificate = of_server.signed_by(&own_key, &issuer).unwrap();
        let authority = fs::read_to_string(self.dir.path().join(AUTHORITY_FILE)).unwrap();
        let since_epoch = until.duration_since(SystemTime::UNIX_EPOCH).unwrap();
        let dir = self
            .dir
            .path()
            .join(format!("until-{}", since_epoch.as_secs()));
        fs::create_dir(&dir).unwrap();
        let chain = certificate.pem() + &authority;
        fs::write(dir.join(SERVER_FILES.certificate), chain).unwrap();
        fs::write(dir.join(SERVER_FILES.key), own_key.serialize_pem()).unwrap();
        dir
    }

    pub(crate) fn operator_files(&self) -> std::path::PathBuf {
        let dir = self.dir.path().join("operator");
        let issued = self.authority.operator().unwrap();
        issued.write(&dir, OPERATOR_FILES).unwrap();
        dir
    }

    pub(crate) fn peer_config(&self, server: u16) -> PeerEndpointConfig {
        PeerEndpointConfig::new(loopback(), self.credentials(server))
    }

    pub(crate) fn start(&self, server: u16) -> ScriptedServer {
        ScriptedServer::start(self.peer_config(server), MemoryDisk::default())
    }

    /// Two servers that are connected.
    pub(crate) fn pair(&self) -> (ScriptedServer, ScriptedServer) {
        let (one, two) = (self.start(1), self.start(2));
        connect_pair(&one, &two);
        (one, two)
    }
}

fn named(name: &str) -> CertificateParams {
    let mut params = CertificateParams::new([name.to_owned()]).unwrap();
    params.distinguished_name = DistinguishedName::new();
    params.distinguished_name.push(DnType::CommonName, name);
    params
}

/// Connects two servers.
pub(crate) fn connect_pair(one: &ScriptedServer, two: &ScriptedServer) {
    two.connects_to_peers(&[one.address()]);
    one.connects_to_peers(&[two.address()]);
    one.up();
    two.up();
}

/// A running server that the test controls.
pub(crate) struct ScriptedServer {
    pub(crate) id: ServerId,
    pub(crate) endpoint: ScriptedEndpoint<ServerEvent>,
    pub(crate) peer_addr: SocketAddr,
    pub(crate) players_addr: SocketAddr,
    pub(crate) stats: Arc<synced_transport::TransportStats>,
}

impl ScriptedServer {
    pub(crate) fn start(config: PeerEndpointConfig, disk: impl Disk + Send + 'static) -> Self {
        Self::with_replies(config, disk, |_| None)
    }

    pub(crate) fn with_replies(
        config: PeerEndpointConfig,
        disk: impl Disk + Send + 'static,
        reply: Reply<PeerEvent, PeerOutput>,
    ) -> Self {
        let synced_transport::cluster::Subject::Server(id) = config.credentials.subject() else {
            panic!("not a server");
        };
        let players = ServerEndpointConfig::new(loopback(), config.credentials.identity().clone());
        let endpoint = ClusterEndpoint::bind(players, config).unwrap();
        let script = Script {
            peer_reply: Some(reply),
            ..Script::default()
        };
        Self {
            id,
            peer_addr: endpoint.peer_addr(),
            players_addr: endpoint.players().local_addr(),
            stats: endpoint.peer_stats(),
            endpoint: ScriptedEndpoint::new(script, |logic, waker| {
                endpoint.spawn(logic, disk, waker)
            }),
        }
    }

    pub(crate) fn address(&self) -> PeerAddress {
        self.address_at(self.peer_addr)
    }

    pub(crate) fn address_at(&self, address: SocketAddr) -> PeerAddress {
        PeerAddress {
            server: self.id,
            address: address.to_string(),
        }
    }

    pub(crate) fn outputs(&self, output: PeerOutput) {
        self.outputs_all([output]);
    }

    pub(crate) fn outputs_all(&self, outputs: impl IntoIterator<Item = PeerOutput>) {
        let ScriptedEndpoint { script, waker, .. } = &self.endpoint;
        script.lock().unwrap().peer_outputs.extend(outputs);
        waker.wake();
    }

    pub(crate) fn connects_to_peers(&self, peers: &[PeerAddress]) {
        let peers = peers.to_vec();
        self.outputs(PeerOutput::Connect { peers });
    }

    pub(crate) fn sends<B: Into<Bytes>>(&self, server: ServerId, bytes: B) {
        let bytes = bytes.into();
        self.outputs(PeerOutput::Frame { server, bytes });
    }

    pub(crate) fn sends_bulk<B: Into<Bytes>>(&self, server: ServerId, bytes: B) {
        let bytes = bytes.into();
        self.outputs(PeerOutput::Bulk { server, bytes });
    }

    pub(crate) fn sends_datagram(&self, server: ServerId, bytes: impl Into<Bytes>) {
        let bytes = bytes.into();
        self.outputs(PeerOutput::Datagram { server, bytes });
    }

    pub(crate) fn next_peer_event(&self) -> PeerEvent {
        match self.endpoint.next() {
            ServerEvent::Peer(event) => event,
            ServerEvent::Player(event) => panic!("expected a peer event, saw {event:?}"),
        }
    }

    pub(crate) fn events_so_far(&self) -> Vec<ServerEvent> {
        self.endpoint.events_so_far()
    }

    pub(crate) fn up(&self) -> ServerId {
        match self.next_peer_event() {
            PeerEvent::Up { server } => server,
            other => panic!("expected a connection, saw {other:?}"),
        }
    }

    pub(crate) fn down(&self) -> ServerId {
        match self.next_peer_event() {
            PeerEvent::Down { server } => server,
            PeerEvent::PortClosed { .. } => self.down(),
            other => panic!("expected the end of a connection, saw {other:?}"),
        }
    }

    pub(crate) fn frame(&self) -> Bytes {
        match self.next_peer_event() {
            PeerEvent::Frame { bytes, .. } => bytes,
            other => panic!("expected a frame, saw {other:?}"),
        }
    }

    pub(crate) fn bulk(&self) -> Bytes {
        match self.next_peer_event() {
            PeerEvent::Bulk { bytes, .. } => bytes,
            other => panic!("expected a bulk frame, saw {other:?}"),
        }
    }

    pub(crate) fn datagram(&self) -> Bytes {
        match self.next_peer_event() {
            PeerEvent::Datagram { bytes, .. } => bytes,
            other => panic!("expected a datagram, saw {other:?}"),
        }
    }

    /// Waits until the server has refused this number of connections.
    pub(crate) fn has_refused(&self, count: u64) {
        let begin = std::time::Instant::now();
        while self.stats.counters().refused < count {
            assert!(
                begin.elapsed() < TEST_TIMEOUT,
                "timed out waiting for a refusal"
            );
            thread::yield_now();
        }
    }

    pub(crate) fn join(self) -> Vec<ServerEvent> {
        self.endpoint.join()
    }
}
