//! Shares a port with HTTP/3, which needs quinn's async layer.
//!
//! The first packets of every client reach the connection manager. If its TLS hello asks for
//! HTTP/3, the manager forgets the client without an answer, and replays those packets to a second
//! endpoint. That endpoint's connection IDs have their own key, which identifies all later packets.

use std::{
    fmt,
    io::{self, IoSliceMut},
    iter,
    net::{IpAddr, SocketAddr},
    pin::Pin,
    sync::Arc,
    task::{Context, Poll},
};

use bytes::Bytes;
use quinn::{
    AsyncUdpSocket, Connection, ConnectionError, ConnectionId, ConnectionIdGenerator, Endpoint,
    EndpointConfig, ServerConfig, TokioRuntime, UdpPoller, VarInt,
    udp::{RecvMeta, Transmit},
};
use quinn_proto::HashedConnectionIdGenerator;
use rustls::{
    server::{ClientHello, ResolvesServerCert},
    sign::CertifiedKey,
};
use synced_protocol::link::CloseCode;
use tokio::{
    sync::mpsc,
    task::{AbortHandle, JoinSet},
    time,
};

use super::{
    accept::{Acceptor, Admission},
    event::{ConnectionEnd, Failure},
    http_meter::{CLIENT, HttpMeter},
};
use crate::{
    limits,
    socket::{queue::PacketQueue, udp::Socket},
    work::PortThread,
};

/// The ALPN protocol of HTTP/3.
pub(crate) const H3: &[u8] = b"h3";
/// The TLS alert `access_denied` as a QUIC error code. rustls raises it for want of a certificate.
const ACCESS_DENIED: u64 = 0x100 + 49;
/// The length of a server's connection IDs.
const ID_BYTES: u8 = 8;
/// Larger packets are not kept. Clients send at most what fits into an Ethernet frame.
const PACKET_BYTES_MAX: usize = 1_500;

/// Has no certificate for HTTP/3, which ends such a handshake before any key exchange.
#[derive(Debug)]
pub(super) struct ExceptHttp(pub(super) Arc<dyn ResolvesServerCert>);

impl ResolvesServerCert for ExceptHttp {
    fn resolve(&self, hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        if hello.alpn().into_iter().flatten().any(|name| name == H3) {
            return None;
        }
        self.0.resolve(hello)
    }
}

/// Whether [`ExceptHttp`] has ended a handshake.
pub(super) fn is_for_http(error: &ConnectionError) -> bool {
    matches!(error, ConnectionError::TransportError(own) if u64::from(own.code) == ACCESS_DENIED)
}

/// The packets of a TLS hello. With post-quantum keys, a browser's takes several.
#[derive(Debug, Default)]
pub(super) struct Hello(Vec<(RecvMeta, Vec<u8>)>);

impl Hello {
    pub(super) fn new(meta: &RecvMeta, packet: &[u8]) -> Self {
        let mut hello = Self::default();
        hello.push(meta, packet);
        hello
    }

    pub(super) fn push(&mut self, meta: &RecvMeta, packet: &[u8]) {
        if self.0.len() < limits::HELLO_PACKETS_MAX && packet.len() <= PACKET_BYTES_MAX {
            self.0.push((*meta, packet.to_vec()));
        }
    }
}

/// Receives the outcome of each handshake for HTTP/3.
pub(crate) trait HttpHandler: fmt::Debug + Send + Sync {
    fn on_connected(&self, connection: Connection, client: IpAddr);

    fn on_failed(&self, failure: &Failure);
}

/// The endpoint for HTTP/3 on a connection manager's socket.
#[derive(Debug)]
pub(super) struct HttpEndpoint {
    endpoint: Endpoint,
    id_key: u64,
    packets: mpsc::Sender<(RecvMeta, Bytes)>,
    _accepting: JoinSet<()>,
    _thread: PortThread,
}

impl HttpEndpoint {
    /// `id_key` is the key of the connection IDs in `config`. The endpoint gets its own thread,
    /// because a stranger can begin a handshake on every port.
    pub(super) fn start(
        socket: Arc<dyn Socket>,
        (config, id_key): (EndpointConfig, u64),
        server: ServerConfig,
        acceptor: Acceptor<AbortHandle>,
        handler: Arc<dyn HttpHandler>,
        meter: Arc<HttpMeter>,
    ) -> io::Result<Self> {
        let thread = PortThread::start("synced-http3")?;
        let within = thread.enter();
        let (packets, queue) = PacketQueue::new(limits::HTTP_PACKETS_MAX);
        let socket = Arc::new(QuinnSocket {
            socket,
            queue: Some((queue, meter.clone())),
        });
        let endpoint = Endpoint::new_with_abstract_socket(config, Some(server), socket, meter)?;
        let mut accepting = JoinSet::new();
        accepting.spawn(accept(endpoint.clone(), acceptor, handler));
        drop(within);
        Ok(Self {
            endpoint,
            id_key,
            packets,
            _accepting: accepting,
            _thread: thread,
        })
    }

    /// Takes a packet that has one of this endpoint's connection IDs (RFC 8999 section 5).
    pub(super) fn takes(&self, meta: &RecvMeta, packet: &[u8]) -> bool {
        let ([0..0x80, rest @ ..] | [0x80..=0xff, _, _, _, _, ID_BYTES, rest @ ..]) = packet else {
            return false;
        };
        let ids = HashedConnectionIdGenerator::from_key(self.id_key);
        let is_own = rest
            .get(..ID_BYTES.into())
            .is_some_and(|id| ids.validate(&ConnectionId::new(id)).is_ok());
        if is_own && packet.len() <= PACKET_BYTES_MAX {
            self.forward(meta, Bytes::copy_from_slice(packet));
        }
        is_own
    }

    pub(super) fn take_over(&self, hello: &mut Hello) {
        for (meta, packet) in hello.0.drain(..) {
            self.forward(&meta, packet.into());
        }
    }

    fn forward(&self, meta: &RecvMeta, packet: Bytes) {
        let len = packet.len();
        // A full queue loses the packet, as a full socket would.
        let _ = self.packets.try_send((
            RecvMeta {
                len,
                stride: len,
                ..*meta
            },
            packet,
        ));
    }

    pub(super) fn close(&self, code: CloseCode) {
        self.endpoint
            .close(VarInt::from_u32(code.code()), code.to_string().as_bytes());
    }

    pub(super) fn has_connections(&self) -> bool {
        self.endpoint.open_connections() > 0
    }
}

/// A client who knows a connection ID can skip the manager, so the limits apply here again.
async fn accept(
    endpoint: Endpoint,
    mut acceptor: Acceptor<AbortHandle>,
    handler: Arc<dyn HttpHandler>,
) {
    let mut handshakes = JoinSet::new();
    while let Some(incoming) = endpoint.accept().await {
        while handshakes.try_join_next().is_some() {}
        acceptor.retain(|task| !task.is_finished());
        let remote = incoming.remote_address();
        match acceptor.admit(remote, incoming.remote_address_validated(), iter::empty()) {
            Admission::Accept(slot, displaced) => {
                displaced.inspect(AbortHandle::abort);
                let (client, handler, timeout) =
                    (slot.client(), handler.clone(), acceptor.handshake_timeout());
                let task = handshakes.spawn(CLIENT.scope(client, async move {
                    match time::timeout(timeout, incoming)
                        .await
                        .unwrap_or(Err(ConnectionError::TimedOut))
                    {
                        Ok(connection) => handler.on_connected(connection, slot.client()),
                        Err(error) => handler.on_failed(&Failure {
                            remote,
                            end: ConnectionEnd::Lost(error),
                        }),
                    }
                }));
                acceptor.begin(task, client).inspect(AbortHandle::abort);
            }
            // Dropping the error refuses the connection.
            Admission::Retry => drop(incoming.retry()),
            Admission::Refuse => incoming.refuse(),
        }
    }
}

/// Creates the endpoint of a client of HTTP/3. Must be called within a runtime.
pub(crate) fn client_endpoint(
    socket: Arc<dyn Socket>,
    config: EndpointConfig,
) -> io::Result<Endpoint> {
    let socket = Arc::new(QuinnSocket {
        socket,
        queue: None,
    });
    Endpoint::new_with_abstract_socket(config, None, socket, Arc::new(TokioRuntime))
}

/// A socket for quinn's async layer. It receives from its queue if it has one.
#[derive(Debug)]
struct QuinnSocket {
    socket: Arc<dyn Socket>,
    queue: Option<(PacketQueue, Arc<HttpMeter>)>,
}

/// A full send buffer loses packets, which QUIC sends again.
#[derive(Debug)]
struct AlwaysWritable;

impl UdpPoller for AlwaysWritable {
    fn poll_writable(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }
}

impl AsyncUdpSocket for QuinnSocket {
    fn create_io_poller(self: Arc<Self>) -> Pin<Box<dyn UdpPoller>> {
        Box::pin(AlwaysWritable)
    }

    fn try_send(&self, transmit: &Transmit<'_>) -> io::Result<()> {
        self.socket.send(std::slice::from_ref(transmit));
        Ok(())
    }

    fn poll_recv(
        &self,
        cx: &mut Context<'_>,
        buffers: &mut [IoSliceMut<'_>],
        metas: &mut [RecvMeta],
    ) -> Poll<io::Result<usize>> {
        let Some((queue, meter)) = &self.queue else {
            return self.socket.poll_recv(cx, buffers, metas);
        };
        let count = queue.take(cx, buffers, metas);
        if count == 0 {
            return Poll::Pending;
        }
        for meta in &mut metas[..count] {
            if meter.is_in_debt(meta.addr) {
                meta.len = 0;
            }
        }
        Poll::Ready(Ok(count))
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        self.socket.local_addr()
    }

    fn max_transmit_segments(&self) -> usize {
        self.socket.max_transmit_segments()
    }

    fn max_receive_segments(&self) -> usize {
        self.socket.max_receive_segments()
    }
}
