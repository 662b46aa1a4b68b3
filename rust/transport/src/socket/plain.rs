//! A fallback UDP socket for systems that lack the socket options that quinn requires.
//!
//! quinn requires explicit congestion notification (ECN) and the destination address of each
//! packet. Wine does not support these options, and neither does Proton on a Steam Deck or Steam
//! Frame. QUIC works without them, but then detects congestion only through loss.

use std::{
    fmt,
    io::{self, IoSliceMut},
    net::SocketAddr,
    pin::Pin,
    sync::Arc,
    task::{Context, Poll, ready},
};

use quinn::{
    AsyncUdpSocket, UdpPoller,
    udp::{RecvMeta, Transmit},
};
use tokio::{io::ReadBuf, net::UdpSocket};

/// `WSAEMSGSIZE`: Windows received a packet that is larger than the buffer. Valid packets always
/// fit.
const PACKET_TOO_LARGE: i32 = 10040;

/// Registers a socket with the runtime. Falls back to a plain socket if the system lacks quinn's
/// socket options.
#[cfg(any(test, not(target_os = "linux")))]
pub(crate) fn wrap(
    socket: std::net::UdpSocket,
    runtime: &impl quinn::Runtime,
) -> io::Result<Arc<dyn AsyncUdpSocket>> {
    let same = socket.try_clone()?;
    (runtime.wrap_udp_socket(socket)).or_else(|error| fall_back(same, &error))
}

/// Registers a socket whose options could not be set, because of `error`.
pub(super) fn fall_back(
    socket: std::net::UdpSocket,
    error: &io::Error,
) -> io::Result<Arc<dyn AsyncUdpSocket>> {
    tracing::debug!("falling back to a plain UDP socket: {error}");
    Ok(Arc::new(PlainSocket(UdpSocket::from_std(socket)?)))
}

#[derive(Debug)]
struct PlainSocket(UdpSocket);

impl AsyncUdpSocket for PlainSocket {
    fn create_io_poller(self: Arc<Self>) -> Pin<Box<dyn UdpPoller>> {
        Box::pin(WritablePoller {
            socket: self,
            waiting: None,
        })
    }

    fn try_send(&self, transmit: &Transmit<'_>) -> io::Result<()> {
        match self.0.try_send_to(transmit.contents, transmit.destination) {
            Err(error) if error.kind() != io::ErrorKind::WouldBlock => {
                // Treat the packet as lost. QUIC retransmits its data or eventually times out.
                tracing::debug!("could not send to {}: {error}", transmit.destination);
                Ok(())
            }
            sent => sent.map(drop),
        }
    }

    fn poll_recv(
        &self,
        cx: &mut Context<'_>,
        buffers: &mut [IoSliceMut<'_>],
        metas: &mut [RecvMeta],
    ) -> Poll<io::Result<usize>> {
        loop {
            let mut buffer = ReadBuf::new(&mut buffers[0]);
            match ready!(self.0.poll_recv_from(cx, &mut buffer)) {
                Err(error) if error.raw_os_error() == Some(PACKET_TOO_LARGE) => {}
                Err(error) => return Poll::Ready(Err(error)),
                Ok(addr) => {
                    let len = buffer.filled().len();
                    metas[0] = RecvMeta {
                        addr,
                        len,
                        stride: len,
                        ecn: None,
                        dst_ip: None,
                    };
                    return Poll::Ready(Ok(1));
                }
            }
        }
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        self.0.local_addr()
    }
}

/// Each connection has its own poller, because the socket would wake only the last task that polled
/// it.
struct WritablePoller {
    socket: Arc<PlainSocket>,
    waiting: Option<Pin<Box<dyn Future<Output = io::Result<()>> + Send + Sync>>>,
}

impl fmt::Debug for WritablePoller {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.socket.fmt(f)
    }
}

impl UdpPoller for WritablePoller {
    fn poll_writable(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let socket = self.socket.clone();
        let waiting = self
            .waiting
            .get_or_insert_with(|| Box::pin(async move { socket.0.writable().await }));
        let result = ready!(waiting.as_mut().poll(cx));
        self.waiting = None;
        Poll::Ready(result)
    }
}

#[cfg(test)]
mod tests {
    use std::{net::Ipv4Addr, time::Instant};

    use quinn::{AsyncTimer, Endpoint, Runtime, TokioRuntime};

    use super::*;
    use crate::{
        ServedCertificate, ServerIdentity,
        connection::quic_config::{client_endpoint_config, endpoint_config},
        players::quic_config,
        socket::bound::bind,
        tls::trust::TrustPolicy,
    };

    /// A runtime whose sockets lack the options that quinn requires.
    #[derive(Debug)]
    struct Wine;

    impl Runtime for Wine {
        fn new_timer(&self, at: Instant) -> Pin<Box<dyn AsyncTimer>> {
            TokioRuntime.new_timer(at)
        }

        fn spawn(&self, future: Pin<Box<dyn Future<Output = ()> + Send>>) {
            TokioRuntime.spawn(future);
        }

        fn wrap_udp_socket(&self, _: std::net::UdpSocket) -> io::Result<Arc<dyn AsyncUdpSocket>> {
            Err(io::ErrorKind::Unsupported.into())
        }
    }

    #[tokio::test]
    async fn plain_sockets_connect_and_transfer_large_payloads() {
        let sent: Vec<u8> = (0..300_000_u32).map(|n| n.to_le_bytes()[1]).collect();
        let identity = ServerIdentity::self_signed().unwrap();
        let server_socket = wrap(bind((Ipv4Addr::LOCALHOST, 0).into()).unwrap(), &Wine).unwrap();
        let client_socket = wrap(bind((Ipv4Addr::LOCALHOST, 0).into()).unwrap(), &Wine).unwrap();
        let address = server_socket.local_addr().unwrap();
        let server = Endpoint::new_with_abstract_socket(
            endpoint_config(&identity, "players"),
            Some(
                quic_config::server_config(ServedCertificate::new(&identity), true, false).unwrap(),
            ),
            server_socket,
            Arc::new(Wine),
        );
        let server = server.unwrap();
        let client = Endpoint::new_with_abstract_socket(
            client_endpoint_config(),
            None,
            client_socket,
            Arc::new(Wine),
        );
        let verifier = TrustPolicy::LoopbackOrSystem.verifier(address.ip());
        let config = quic_config::client_config(verifier.unwrap(), true).unwrap();

        let connecting = client.unwrap().connect_with(config, address, "localhost");
        let (accepted, connected) = tokio::join!(
            async { server.accept().await.unwrap().await.unwrap() },
            async { connecting.unwrap().await.unwrap() },
        );
        let writing = async {
            let (mut stream, _receive) = connected.open_bi().await.unwrap();
            stream.write_all(&sent).await.unwrap();
            stream.finish().unwrap();
            stream.stopped().await.unwrap();
        };
        let reading = async {
            let (_send, mut stream) = accepted.accept_bi().await.unwrap();
            stream.read_to_end(sent.len()).await.unwrap()
        };
        assert!(tokio::join!(writing, reading).1 == sent);
    }
}
