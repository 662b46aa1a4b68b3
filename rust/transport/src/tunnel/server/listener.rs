//! A server's TCP port: accepts connections within the limits, and reads their HTTP request.

use std::{
    io,
    net::{IpAddr, Ipv4Addr, SocketAddr},
    sync::{Arc, Mutex, PoisonError},
};

use rustls::server::NoServerSessionStorage;
use socket2::{Domain, Socket, Type};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::{TcpListener, TcpStream},
    task::JoinSet,
    time,
};
use tokio_rustls::TlsAcceptor;
use tokio_websockets::ServerBuilder;

use super::{
    config::TcpConfig,
    proxies::TrustedProxies,
    registry::Tunnels,
    upgrade::{self, Refusal},
};
use crate::{
    clock,
    connection::{
        port_rate::{Address, PortRate},
        quic_config::tls_error,
        slots::{ConnectionSlot, ConnectionSlots},
    },
    error::TransportError,
    http::handover::{HttpConnection, HttpSender},
    limits::{HANDSHAKE_TIMEOUT, HANDSHAKES_MAX, TCP_ACCEPT_RETRY_INTERVAL},
    socket::bound::bind_or_ipv4,
    stats::TransportStats,
    tls::{crypto::crypto_provider, served_certificate::ServedCertificate},
    tunnel::{
        http,
        pump::WebSocket,
        stream::{self, ALPN, ByteStream, MeteredStream},
    },
};

/// A TCP port that is bound but does not accept connections yet.
#[derive(Debug)]
pub(crate) struct TcpPort {
    listener: std::net::TcpListener,
    local_addr: SocketAddr,
    admission: Admission,
}

/// Decides which connections become tunnels.
#[derive(Debug)]
struct Admission {
    tls: Option<Arc<rustls::ServerConfig>>,
    udp_port: u16,
    http: Option<HttpSender>,
    proxies: TrustedProxies,
    slots: Arc<ConnectionSlots>,
    rate: Mutex<PortRate>,
}

impl TcpPort {
    /// Binds the port of the server at the address `udp`. Returns `None` if the default port is not
    /// needed or not available.
    pub(crate) fn bind(
        config: TcpConfig,
        udp: SocketAddr,
        certificate: ServedCertificate,
        http: Option<HttpSender>,
    ) -> Result<Option<Self>, TransportError> {
        if config.listen.is_none() && udp.ip().is_loopback() {
            return Ok(None);
        }
        let listen = config.listen.unwrap_or(udp);
        let (listener, local_addr) = match bind_or_ipv4(listen, bind) {
            Ok(bound) => bound,
            Err(source) if config.listen.is_some() => {
                return Err(TransportError::BindTcp { listen, source });
            }
            Err(error) => {
                tracing::info!(
                    "cannot listen on TCP {listen}: {error}; players whose network blocks UDP \
                     cannot join until that port is free at the next start"
                );
                return Ok(None);
            }
        };
        let admission = Admission {
            tls: config.has_tls.then(|| tls(certificate)).transpose()?,
            udp_port: udp.port(),
            http,
            proxies: TrustedProxies(config.trusted_proxies),
            slots: ConnectionSlots::new(config.connections_max),
            rate: Mutex::new(PortRate::of_handshakes()),
        };
        Ok(Some(Self {
            listener,
            local_addr,
            admission,
        }))
    }

    pub(crate) const fn local_addr(&self) -> SocketAddr {
        self.local_addr
    }

    /// Adds connections to `tunnels` until the returned task is dropped.
    pub(super) fn listen(
        self,
        tunnels: Arc<Tunnels>,
        stats: Arc<TransportStats>,
    ) -> io::Result<JoinSet<()>> {
        let listener = TcpListener::from_std(self.listener)?;
        let mut task = JoinSet::new();
        task.spawn(accept(listener, Arc::new(self.admission), tunnels, stats));
        Ok(task)
    }
}

async fn accept(
    listener: TcpListener,
    admission: Arc<Admission>,
    tunnels: Arc<Tunnels>,
    stats: Arc<TransportStats>,
) {
    let mut connections = JoinSet::new();
    loop {
        let accepted = tokio::select! {
            biased;
            Some(_) = connections.join_next() => continue,
            accepted = listener.accept() => accepted,
        };
        let Ok((tcp, peer)) = accepted else {
            // The process has probably run out of file descriptors.
            time::sleep(TCP_ACCEPT_RETRY_INTERVAL).await;
            continue;
        };
        let Some(slot) = admission.admit_peer(peer.ip()) else {
            stats.count_refused();
            continue;
        };
        let (admission, tunnels, stats) = (admission.clone(), tunnels.clone(), stats.clone());
        connections.spawn(async move {
            // A proxy may connect to another address than its clients do.
            let local = tcp.local_addr().ok().map(|local| local.ip().to_canonical());
            let local =
                local.filter(|ip| !ip.is_loopback() && !admission.proxies.contains(peer.ip()));
            let handshake = admission.handshake(tcp, peer.ip(), slot);
            let opened = time::timeout(HANDSHAKE_TIMEOUT, handshake).await;
            match opened.unwrap_or_else(|elapsed| Err(elapsed.into())) {
                Ok(None) => {}
                Ok(Some((socket, slot))) => {
                    let client = SocketAddr::new(slot.client(), peer.port());
                    let end = tunnels.serve(socket, client, local).await;
                    tracing::debug!(%client, "the tunnel ended: {end}");
                }
                Err(error) => {
                    stats.count_refused();
                    tracing::debug!(%peer, "refused a tunnel: {error}");
                }
            }
        });
    }
}

impl Admission {
    /// Applies the limits before any cryptography is done. A trusted proxy has no quota, because
    /// each of its clients has one.
    fn admit_peer(&self, peer: IpAddr) -> Option<ConnectionSlot> {
        if self.proxies.contains(peer) {
            return self.slots.take(Ipv4Addr::LOCALHOST.into());
        }
        self.admit(self.proxies.client(peer, ""))
    }

    fn admit(&self, client: IpAddr) -> Option<ConnectionSlot> {
        let mut rate = self.rate.lock().unwrap_or_else(PoisonError::into_inner);
        let is_admitted = rate.admits(clock::now(), client, Address::Validated);
        is_admitted.then(|| self.slots.take(client))?
    }

    /// Returns the tunnel, and a slot in the name of its client, or `None` if the connection was
    /// handed over for HTTP.
    async fn handshake(
        &self,
        tcp: TcpStream,
        peer: IpAddr,
        slot: ConnectionSlot,
    ) -> io::Result<Option<(WebSocket, ConnectionSlot)>> {
        stream::minimize_delay(&tcp);
        let mut stream: Box<dyn ByteStream> = match &self.tls {
            Some(tls) => Box::new(TlsAcceptor::from(tls.clone()).accept(tcp).await?),
            None => Box::new(tcp),
        };
        let (bytes, length) = http::read_through_head(&mut stream).await?;
        let head = &bytes[..length];
        let is_tunnel = |upgrade: String| upgrade.eq_ignore_ascii_case("websocket");
        if let Some(sender) = &self.http
            && !http::header(head, "upgrade").is_some_and(is_tunnel)
        {
            let forwarded_for = http::header(head, "x-forwarded-for").unwrap_or_default();
            let (reader, writer) = tokio::io::split(stream);
            let _ = sender.try_send(HttpConnection::Tcp {
                stream: Box::new(tokio::io::join(
                    io::Cursor::new(bytes).chain(reader),
                    writer,
                )),
                client: self.proxies.client(peer, &forwarded_for),
                udp_port: self.udp_port,
            });
            return Ok(None);
        }
        let answer = upgrade::check(head, self.udp_port).await;
        let answer = answer.and_then(|upgrade| {
            if !self.proxies.contains(peer) {
                return Ok((upgrade.response, slot));
            }
            drop(slot);
            let slot = self.admit(self.proxies.client(peer, &upgrade.forwarded_for));
            Ok((upgrade.response, slot.ok_or(Refusal::Full)?))
        });
        match answer {
            Ok((response, slot)) => {
                stream.write_all(&response).await?;
                stream.flush().await?;
                Ok(Some((
                    ServerBuilder::new().serve(MeteredStream::new(stream)),
                    slot,
                )))
            }
            Err(refusal) => {
                stream.write_all(refusal.response().as_bytes()).await?;
                stream.shutdown().await?;
                Err(io::Error::other(refusal))
            }
        }
    }
}

fn bind(address: SocketAddr) -> io::Result<(std::net::TcpListener, SocketAddr)> {
    let socket = Socket::new(Domain::for_address(address), Type::STREAM, None)?;
    if address.is_ipv6() {
        let _ = socket.set_only_v6(false);
    }
    // A restarted server must not wait for its old connections. On Windows, that needs no option,
    // and this one would let it share the port with another program.
    socket.set_reuse_address(cfg!(unix))?;
    socket.set_nonblocking(true)?;
    socket.bind(&address.into())?;
    socket.listen(i32::try_from(HANDSHAKES_MAX).unwrap_or(i32::MAX))?;
    let listener = std::net::TcpListener::from(socket);
    let local_addr = listener.local_addr()?;
    Ok((listener, local_addr))
}

fn tls(certificate: ServedCertificate) -> Result<Arc<rustls::ServerConfig>, TransportError> {
    let mut config = rustls::ServerConfig::builder_with_provider(crypto_provider())
        .with_protocol_versions(&[&rustls::version::TLS13])
        .map_err(tls_error)?
        .with_no_client_auth()
        .with_cert_resolver(Arc::new(certificate));
    config.alpn_protocols = vec![ALPN.to_vec()];
    config.send_tls13_tickets = 0;
    config.session_storage = Arc::new(NoServerSessionStorage {});
    Ok(Arc::new(config))
}
