//! A raw QUIC client for the peer port.

use std::{net::SocketAddr, path::Path};

use quinn::{Connection, ConnectionError, Endpoint, RecvStream, SendStream, TransportConfig};
use synced_protocol::id::ServerId;
use synced_transport::cluster::{AUTHORITY_FILE, CertificateFiles, SERVER_FILES};

use super::{
    cluster::{ScriptedServer, TestCluster},
    raw,
};

/// Connects to server 2 with the certificate in the given folder, if there is one. `Ok` only means
/// that the handshake is complete on this side. The server may still refuse the connection.
pub(crate) async fn dial(
    cluster: &TestCluster,
    address: SocketAddr,
    certificate: Option<(&Path, CertificateFiles)>,
    protocol: &str,
) -> Result<(Endpoint, Connection), ConnectionError> {
    let root = raw::certificates(&cluster.dir.path().join(AUTHORITY_FILE)).remove(0);
    let tls = raw::tls(root, certificate, protocol);
    raw::connect(
        address,
        "server-2.cups.synced",
        tls,
        TransportConfig::default(),
    )
    .await
}

/// Server 2, and a raw client with the certificate of server 1.
pub(crate) struct RawPeer {
    pub(crate) server: ScriptedServer,
    pub(crate) connection: Connection,
    pub(crate) ordered: (SendStream, RecvStream),
    pub(crate) bulk: (SendStream, RecvStream),
    pub(crate) cluster: TestCluster,
    pub(crate) endpoint: Endpoint,
}

impl RawPeer {
    pub(crate) async fn connect() -> Self {
        let cluster = TestCluster::new();
        let server = cluster.start(2);
        server.connects_to_peers(&[unreachable_peer(1)]);
        let (endpoint, connection) = as_server_1(&cluster, &server).await;
        let [ordered, bulk] = open_streams(&connection).await;
        assert_eq!(server.up(), ServerId(1));
        Self {
            server,
            connection,
            ordered,
            bulk,
            cluster,
            endpoint,
        }
    }
}

/// Opens both streams correctly, and waits until the server has accepted them.
pub(crate) async fn open_streams(connection: &Connection) -> [(SendStream, RecvStream); 2] {
    let mut streams = Vec::new();
    for stream_type in [1, 2] {
        let (mut send, receive) = connection.open_bi().await.unwrap();
        send.write_all(&[stream_type]).await.unwrap();
        streams.push((send, receive));
    }
    for (stream_type, (_, receive)) in streams.iter_mut().enumerate() {
        let mut byte = [0];
        receive.read_exact(&mut byte).await.unwrap();
        assert_eq!(usize::from(byte[0]), stream_type + 1);
    }
    streams.try_into().unwrap()
}

/// Connects with the certificate of server 1, without opening a stream.
pub(crate) async fn as_server_1(
    cluster: &TestCluster,
    server: &ScriptedServer,
) -> (Endpoint, Connection) {
    let dir = cluster.server_files(1);
    let dialed = dial(
        cluster,
        server.peer_addr,
        Some((&dir, SERVER_FILES)),
        "synced-peer/3",
    );
    dialed.await.unwrap()
}

/// The address of a server that does not run.
pub(crate) fn unreachable_peer(server: u16) -> synced_protocol::peer::PeerAddress {
    synced_protocol::peer::PeerAddress {
        server: ServerId(server),
        address: "127.0.0.1:9".to_owned(),
    }
}
