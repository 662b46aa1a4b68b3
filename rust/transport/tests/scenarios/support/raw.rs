//! A raw QUIC client that does not implement the application protocol.

use std::{
    net::{SocketAddr, TcpStream},
    path::Path,
    sync::Arc,
    time::Duration,
};

use bytes::Bytes;
use quinn::{
    Connection, ConnectionError, Endpoint, RecvStream, SendStream, TransportConfig, VarInt,
    crypto::rustls::QuicClientConfig,
};
use rustls::{
    ClientConnection, RootCertStore, StreamOwned,
    pki_types::{CertificateDer, PrivateKeyDer, pem::PemObject},
};
use synced_protocol::link::CloseCode;
use synced_transport::{
    CERTIFICATE_FILE, ServerIdentity, cluster::CertificateFiles, crypto_provider,
};
use tempfile::TempDir;
use tokio::task::JoinHandle;

use super::{ScriptedEndpoint, TEST_TIMEOUT, loopback};

/// A server, and a raw client that is connected to it.
pub(crate) struct RawClient {
    pub(crate) server: ScriptedEndpoint,
    pub(crate) address: SocketAddr,
    pub(crate) connection: Connection,
    pub(crate) send: SendStream,
    pub(crate) receive: RecvStream,
    _endpoint: Endpoint,
}

impl RawClient {
    pub(crate) async fn connect() -> Self {
        let dir = TempDir::new().unwrap();
        let (server, address) = server_in(dir.path());
        let dialed = dial(dir.path(), address, "synced", TransportConfig::default()).await;
        let (endpoint, connection) = dialed.unwrap();
        let (send, receive) = connection.open_bi().await.unwrap();
        server.connected();
        Self {
            server,
            address,
            connection,
            send,
            receive,
            _endpoint: endpoint,
        }
    }

    /// Sends bytes on the stream without a length prefix.
    pub(crate) async fn write(&mut self, bytes: &[u8]) {
        self.send.write_all(bytes).await.unwrap();
    }
}

/// Sends datagrams periodically, without reading anything, until the connection ends.
pub(crate) fn keep_alive(connection: &Connection, interval: Duration) -> JoinHandle<()> {
    let connection = connection.clone();
    tokio::spawn(async move {
        while connection
            .send_datagram(Bytes::from_static(b"alive"))
            .is_ok()
        {
            tokio::time::sleep(interval).await;
        }
    })
}

/// Waits until the server closes the connection, and returns the close code.
pub(crate) async fn close_code(connection: &Connection) -> CloseCode {
    match connection.closed().await {
        ConnectionError::ApplicationClosed(close) => {
            CloseCode::from_code(u32::try_from(close.error_code.into_inner()).unwrap())
        }
        other => panic!("not closed by the application: {other}"),
    }
}

/// Sends UDP packets of every length that are not QUIC.
pub(crate) fn send_garbage(to: SocketAddr) {
    let socket = std::net::UdpSocket::bind(loopback()).unwrap();
    for length in 0..1400_u16 {
        let packet: Vec<u8> = (0..length)
            .map(|n| (n.wrapping_mul(length) >> 3) as u8)
            .collect();
        socket.send_to(&packet, to).unwrap();
    }
}

pub(crate) fn server_in(dir: &Path) -> (ScriptedEndpoint, SocketAddr) {
    let identity = ServerIdentity::load_or_create(dir).unwrap();
    ScriptedEndpoint::echo_server(synced_transport::ServerEndpointConfig::new(
        loopback(),
        identity,
    ))
}

/// Connects to the player port of the server whose identity is in `identity_dir`.
pub(crate) async fn dial(
    identity_dir: &Path,
    address: SocketAddr,
    protocol: &str,
    transport: TransportConfig,
) -> Result<(Endpoint, Connection), ConnectionError> {
    let root = certificates(&identity_dir.join(CERTIFICATE_FILE)).remove(0);
    connect(address, "localhost", tls(root, None, protocol), transport).await
}

pub(super) async fn connect(
    address: SocketAddr,
    name: &str,
    tls: QuicClientConfig,
    mut transport: TransportConfig,
) -> Result<(Endpoint, Connection), ConnectionError> {
    transport.max_concurrent_bidi_streams(VarInt::from_u32(0));
    let mut config = quinn::ClientConfig::new(Arc::new(tls));
    config.transport_config(Arc::new(transport));
    let endpoint = Endpoint::client(loopback()).unwrap();
    let connection = endpoint
        .connect_with(config, address, name)
        .unwrap()
        .await?;
    Ok((endpoint, connection))
}

/// Trusts `root`, and presents the certificate in the given folder, if there is one.
pub(super) fn tls(
    root: CertificateDer<'static>,
    certificate: Option<(&Path, CertificateFiles)>,
    protocol: &str,
) -> QuicClientConfig {
    QuicClientConfig::try_from(tls_config(root, certificate, protocol)).unwrap()
}

/// Connects to the TCP port of the server whose identity is in `identity_dir`.
pub(crate) fn dial_tcp(
    identity_dir: &Path,
    address: SocketAddr,
) -> StreamOwned<ClientConnection, TcpStream> {
    let root = certificates(&identity_dir.join(CERTIFICATE_FILE)).remove(0);
    let config = Arc::new(tls_config(root, None, "http/1.1"));
    let tls = ClientConnection::new(config, "localhost".try_into().unwrap()).unwrap();
    let tcp = TcpStream::connect(address).unwrap();
    tcp.set_read_timeout(Some(TEST_TIMEOUT)).unwrap();
    StreamOwned::new(tls, tcp)
}

fn tls_config(
    root: CertificateDer<'static>,
    certificate: Option<(&Path, CertificateFiles)>,
    protocol: &str,
) -> rustls::ClientConfig {
    let mut roots = RootCertStore::empty();
    roots.add(root).unwrap();
    let builder = rustls::ClientConfig::builder_with_provider(crypto_provider())
        .with_protocol_versions(&[&rustls::version::TLS13])
        .unwrap()
        .with_root_certificates(roots);
    let mut tls = match certificate {
        None => builder.with_no_client_auth(),
        Some((dir, files)) => {
            let chain = certificates(&dir.join(files.certificate));
            let key = PrivateKeyDer::from_pem_file(dir.join(files.key)).unwrap();
            builder.with_client_auth_cert(chain, key).unwrap()
        }
    };
    tls.alpn_protocols = vec![protocol.into()];
    tls
}

pub(super) fn certificates(path: &Path) -> Vec<CertificateDer<'static>> {
    let certificates = CertificateDer::pem_file_iter(path).unwrap();
    certificates.map(Result::unwrap).collect()
}
