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
    time,
};
use tokio_rustls::TlsAcceptor;
use tokio_websockets::ServerBuilder;

use super::{
    config::TcpConfig,
    occupants::{Occupant, Occupants},
    proxies::TrustedProxies,
    raw::RawMeter,
    registry::Tunnels,
    upgrade::{self, Refusal},
};
use crate::{
    connection::quic_config::tls_error,
    error::TransportError,
    http::handover::{HttpConnection, HttpSender},
    limits::{HANDSHAKE_TIMEOUT, HANDSHAKES_MAX, SITE_PORT_WORK, TCP_ACCEPT_RETRY_INTERVAL},
    socket::bound::bind_or_ipv4,
    stats::TransportStats,
    tls::{crypto::crypto_provider, served_certificate::ServedCertificate},
    tunnel::{
        http,
        stream::{self, ALPN, ByteStream, MeteredStream},
    },
    work::{PortThread, WorkMeter},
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
    occupants: Mutex<Occupants>,
    work: Arc<WorkMeter>,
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
            occupants: Mutex::new(Occupants::new(config.connections_max)),
            work: WorkMeter::new(SITE_PORT_WORK),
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

    /// Adds connections to `tunnels` until the returned thread is dropped.
    pub(super) fn listen(
        self,
        tunnels: Arc<Tunnels>,
        stats: Arc<TransportStats>,
    ) -> io::Result<PortThread> {
        let thread = PortThread::start("synced-tcp")?;
        {
            let _within = thread.enter();
            let listener = TcpListener::from_std(self.listener)?;
            tokio::spawn(accept(listener, Arc::new(self.admission), tunnels, stats));
        }
        Ok(thread)
    }
}

async fn accept(
    listener: TcpListener,
    admission: Arc<Admission>,
    tunnels: Arc<Tunnels>,
    stats: Arc<TransportStats>,
) {
    loop {
        let Ok((tcp, peer)) = listener.accept().await else {
            // The process has probably run out of file descriptors.
            time::sleep(TCP_ACCEPT_RETRY_INTERVAL).await;
            continue;
        };
        let Some(occupant) = admission.admit_peer(peer.ip()) else {
            stats.count_refused();
            continue;
        };
        let (admission, tunnels, stats) = (admission.clone(), tunnels.clone(), stats.clone());
        tokio::spawn(async move {
            if let Err(error) = admission.serve(tcp, peer, occupant, &tunnels).await {
                stats.count_refused();
                tracing::debug!(%peer, "refused a tunnel: {error}");
            }
        });
    }
}

impl Admission {
    /// Applies the limits before any cryptography is done. A trusted proxy has no quota, because
    /// each of its clients has one.
    fn admit_peer(&self, peer: IpAddr) -> Option<Arc<Occupant>> {
        if self.proxies.contains(peer) {
            return self.admit(Ipv4Addr::LOCALHOST.into());
        }
        self.admit(self.proxies.client(peer, ""))
    }

    fn admit(&self, client: IpAddr) -> Option<Arc<Occupant>> {
        let occupants = self.occupants.lock();
        occupants
            .unwrap_or_else(PoisonError::into_inner)
            .admit(client)
    }

    /// Runs a connection at its client's cost, until it ends or is handed over for HTTP.
    async fn serve(
        &self,
        tcp: TcpStream,
        peer: SocketAddr,
        occupant: Arc<Occupant>,
        tunnels: &Tunnels,
    ) -> io::Result<()> {
        // A proxy may connect to another address than its clients do.
        let local = tcp.local_addr().ok().map(|local| local.ip().to_canonical());
        let local = local.filter(|ip| !ip.is_loopback() && !self.proxies.contains(peer.ip()));
        let (account, meter) = (
            self.work.account(occupant.client()),
            Arc::<RawMeter>::default(),
        );
        let deadline = time::Instant::now() + HANDSHAKE_TIMEOUT;
        let request = Box::pin(self.read_request(tcp, peer.ip(), &meter));
        let request = occupant.unless_displaced(account.run(request));
        let Some((mut stream, head)) = time::timeout_at(deadline, request).await??? else {
            return Ok(());
        };
        let answer = account.run(self.answer(&mut stream, &head, peer.ip(), occupant));
        let occupant = time::timeout_at(deadline, answer).await??;

        let client = SocketAddr::new(occupant.client(), peer.port());
        let account = self.work.account(client.ip());
        meter.charge_to(account.clone());
        let socket = ServerBuilder::new().serve(MeteredStream::new(stream).above(meter));
        let tunnel = Box::pin(tunnels.serve(socket, client, local, || occupant.mark_used()));
        let end = occupant.unless_displaced(account.run(tunnel)).await?;
        tracing::debug!(%client, "the tunnel ended: {end}");
        Ok(())
    }

    /// Returns the decrypted stream and the head of its request, or `None` if the connection was
    /// handed over for HTTP.
    async fn read_request(
        &self,
        tcp: TcpStream,
        peer: IpAddr,
        meter: &Arc<RawMeter>,
    ) -> io::Result<Option<(Box<dyn ByteStream>, Vec<u8>)>> {
        stream::minimize_delay(&tcp);
        let tcp = meter.wrap(tcp);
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
        Ok(Some((stream, head.to_vec())))
    }

    /// Answers the request for a tunnel, and returns a place in the name of its client.
    async fn answer(
        &self,
        stream: &mut Box<dyn ByteStream>,
        head: &[u8],
        peer: IpAddr,
        occupant: Arc<Occupant>,
    ) -> io::Result<Arc<Occupant>> {
        let answer = upgrade::check(head, self.udp_port).await;
        let answer = answer.and_then(|upgrade| {
            if !self.proxies.contains(peer) {
                return Ok((upgrade.response, occupant));
            }
            drop(occupant);
            let occupant = self.admit(self.proxies.client(peer, &upgrade.forwarded_for));
            Ok((upgrade.response, occupant.ok_or(Refusal::Full)?))
        });
        match answer {
            Ok((response, occupant)) => {
                stream.write_all(&response).await?;
                stream.flush().await?;
                Ok(occupant)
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
