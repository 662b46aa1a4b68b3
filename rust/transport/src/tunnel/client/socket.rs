//! A client's socket that can fall back to a tunnel.

use std::{
    io::{self, IoSliceMut},
    net::SocketAddr,
    pin::Pin,
    sync::{Arc, OnceLock, atomic::AtomicBool},
    task::{Context, Poll},
};

use quinn::{
    AsyncUdpSocket, Connection, UdpPoller,
    udp::{RecvMeta, Transmit},
};
use tokio::task::JoinSet;

use super::{
    dialer::{Dialer, OpenTunnel},
    paths::Paths,
};
use crate::connection::quic;

/// The socket of one connection. Its tasks end when it is dropped.
#[derive(Debug)]
pub(crate) struct FallbackSocket {
    paths: Arc<Paths>,
    supervisor: OnceLock<JoinSet<()>>,
}

impl FallbackSocket {
    /// Starts on `tunnel` if there is one, and otherwise on `udp`.
    pub(crate) fn new(
        udp: Arc<dyn AsyncUdpSocket>,
        dialer: Dialer,
        tunnel: Option<OpenTunnel>,
    ) -> Arc<Self> {
        let paths = Arc::new(Paths::new(udp, dialer));
        paths.switch_to(tunnel);
        let supervisor = OnceLock::new();
        Arc::new(Self { paths, supervisor })
    }

    /// Lets the socket of `connection` change its path. Returns a flag that is set while the path
    /// is a tunnel.
    pub(crate) fn allow_migration(&self, connection: Connection) -> Arc<AtomicBool> {
        self.supervisor.get_or_init(|| {
            let (paths, mut task) = (self.paths.clone(), JoinSet::new());
            task.spawn(async move {
                // Until its own handshake is complete, a server drops packets from a new address
                // (RFC 9000 section 9). Leaving a silent path loses nothing.
                tokio::select! {
                    () = quic::handshake_confirmed(connection) => {}
                    () = paths.until_silent() => {}
                }
                paths.supervise().await;
            });
            task
        });
        self.paths.is_tunneled().clone()
    }
}

impl AsyncUdpSocket for FallbackSocket {
    fn create_io_poller(self: Arc<Self>) -> Pin<Box<dyn UdpPoller>> {
        self.paths.udp().clone().create_io_poller()
    }

    fn try_send(&self, transmit: &Transmit<'_>) -> io::Result<()> {
        self.paths.send(transmit)
    }

    fn poll_recv(
        &self,
        cx: &mut Context<'_>,
        buffers: &mut [IoSliceMut<'_>],
        metas: &mut [RecvMeta],
    ) -> Poll<io::Result<usize>> {
        self.paths.poll_receive(cx, buffers, metas)
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        self.paths.udp().local_addr()
    }

    fn max_transmit_segments(&self) -> usize {
        self.paths.udp().max_transmit_segments()
    }

    fn max_receive_segments(&self) -> usize {
        self.paths.udp().max_receive_segments()
    }

    fn may_fragment(&self) -> bool {
        self.paths.udp().may_fragment()
    }
}
