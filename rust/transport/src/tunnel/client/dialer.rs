//! Opens a tunnel to a server.

use std::{io, net::SocketAddr, sync::Arc};

use futures_util::future::select_all;
use ring::rand::{self, SystemRandom};
use rustls::{client::Resumption, pki_types::ServerName};
use tokio::{io::AsyncWriteExt, net::TcpStream, time};
use tokio_rustls::TlsConnector;
use tokio_websockets::ClientBuilder;

use crate::{
    address::{host_port::HostPort, tcp_route::TcpRoute},
    limits::{HANDSHAKE_TIMEOUT, TUNNEL_RETRY_INTERVAL},
    tls::{
        crypto::crypto_provider,
        trust::{AcceptedCertificates, TrustVerifier},
    },
    tunnel::{
        http,
        pump::WebSocket,
        stream::{self, ALPN, MeteredStream},
    },
};

/// The way to one address of a server over TCP.
#[derive(Debug, Clone)]
pub(crate) struct Dialer {
    server: SocketAddr,
    name: HostPort,
    /// Never empty.
    ports: Vec<u16>,
    path: String,
}

/// A tunnel that carries no packets yet.
pub(crate) struct OpenTunnel(pub(super) WebSocket);

impl Dialer {
    /// Returns `None` if `route` has no way to `server`, which is an address of `name`.
    pub(crate) fn new(route: &TcpRoute, name: &HostPort, server: SocketAddr) -> Option<Self> {
        let ports = route.ports(server);
        (!ports.is_empty()).then(|| Self {
            server,
            name: name.clone(),
            ports,
            path: route.path(server.port()),
        })
    }

    /// The server's UDP address.
    pub(super) const fn server(&self) -> SocketAddr {
        self.server
    }

    /// Tries all ports at once, until one of them opens a tunnel.
    pub(crate) async fn open(&self) -> OpenTunnel {
        let attempts = self.ports.iter().map(|port| Box::pin(self.retry(*port)));
        OpenTunnel(select_all(attempts).await.0)
    }

    async fn retry(&self, port: u16) -> WebSocket {
        loop {
            let opened = time::timeout(HANDSHAKE_TIMEOUT, self.handshake(port)).await;
            match opened.unwrap_or_else(|elapsed| Err(elapsed.into())) {
                Ok(socket) => return socket,
                Err(error) => tracing::debug!(server = %self.server, port, "no tunnel: {error}"),
            }
            time::sleep(TUNNEL_RETRY_INTERVAL).await;
        }
    }

    /// The library's own handshake is not used, because it reads a response of any length, and
    /// panics on an overlong `Sec-WebSocket-Accept`.
    async fn handshake(&self, port: u16) -> io::Result<WebSocket> {
        let mut address = self.server;
        address.set_port(port);
        let tcp = TcpStream::connect(address).await?;
        stream::minimize_delay(&tcp);
        let name = ServerName::try_from(self.name.host().to_owned()).map_err(io::Error::other)?;
        let mut tls = connector()?.connect(name, tcp).await?;
        let request = format!(
            "GET {} HTTP/1.1\r\nHost: {}\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n\
             Sec-WebSocket-Key: {}\r\nSec-WebSocket-Version: 13\r\n\r\n",
            self.path,
            self.name.with_port(port),
            key()?,
        );
        tls.write_all(request.as_bytes()).await?;
        tls.flush().await?;
        let head = http::read_head(&mut tls).await?;
        if !head.starts_with(b"HTTP/1.1 101") {
            let status = head[..head.len().min(12)].escape_ascii();
            return Err(io::Error::other(format!("the answer was {status}")));
        }
        Ok(ClientBuilder::new().take_over(MeteredStream::new(Box::new(tls))))
    }
}

/// Accepts any certificate, because QUIC authenticates the server inside the tunnel. This side of
/// the tunnel may end at a proxy, whose certificate the player cannot know.
fn connector() -> io::Result<TlsConnector> {
    let mut config = rustls::ClientConfig::builder_with_provider(crypto_provider())
        .with_protocol_versions(&[&rustls::version::TLS13])
        .map_err(io::Error::other)?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(TrustVerifier::new(AcceptedCertificates::Any)))
        .with_no_client_auth();
    config.alpn_protocols = vec![ALPN.to_vec()];
    config.resumption = Resumption::disabled();
    Ok(Arc::new(config).into())
}

/// Returns a random text that is the Base64 encoding of 16 bytes.
fn key() -> io::Result<String> {
    let random = rand::generate::<[u8; 21]>(&SystemRandom::new());
    let random = random.map_err(|_| io::Error::other("no random bytes"))?;
    let letters = random.expose().map(|byte| char::from(b'A' + byte % 26));
    Ok(String::from_iter(letters) + "A==")
}
