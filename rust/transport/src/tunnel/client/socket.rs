//! A client's socket that can fall back to a tunnel.

use std::{
    io::{self, IoSliceMut},
    net::SocketAddr,
    sync::{Arc, OnceLock},
    task::{Context, Poll},
};

use quinn::udp::{RecvMeta, Transmit};
use tokio::{sync::oneshot, task::JoinSet};

use super::{
    dialer::{Dialer, OpenTunnel},
    paths::Paths,
};
use crate::socket::udp::{IcmpErrors, Socket};

/// The socket of one connection. Its tasks end when it is dropped.
#[derive(Debug)]
pub(crate) struct FallbackSocket {
    paths: Arc<Paths>,
    supervisor: OnceLock<JoinSet<()>>,
}

impl FallbackSocket {
    /// Starts on `tunnel` if there is one, and otherwise on `udp`.
    pub(crate) fn new(
        udp: Arc<dyn Socket>,
        dialer: Dialer,
        tunnel: Option<OpenTunnel>,
    ) -> Arc<Self> {
        let paths = Arc::new(Paths::new(udp, dialer));
        paths.switch_to(tunnel);
        let supervisor = OnceLock::new();
        Arc::new(Self { paths, supervisor })
    }

    pub(crate) fn is_tunneled(&self) -> bool {
        self.paths.is_tunneled()
    }

    /// Lets the socket change its path. Drop the result when the handshake is confirmed.
    pub(crate) fn allow_migration(&self) -> oneshot::Sender<()> {
        let (unconfirmed, confirmed) = oneshot::channel();
        self.supervisor.get_or_init(|| {
            let (paths, mut task) = (self.paths.clone(), JoinSet::new());
            task.spawn(async move {
                // Until its own handshake is complete, a server drops packets from a new address
                // (RFC 9000 section 9). Leaving a silent path loses nothing.
                tokio::select! {
                    _ = confirmed => {}
                    () = paths.until_silent() => {}
                }
                paths.supervise().await;
            });
            task
        });
        unconfirmed
    }
}

impl Socket for FallbackSocket {
    fn send(&self, transmits: &[Transmit<'_>]) -> usize {
        self.paths.send(transmits)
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

    fn icmp_errors(&self) -> Option<IcmpErrors> {
        self.paths.udp().icmp_errors()
    }

    fn max_transmit_segments(&self) -> usize {
        self.paths.udp().max_transmit_segments()
    }

    fn max_receive_segments(&self) -> usize {
        self.paths.udp().max_receive_segments()
    }
}
