//! A server's UDP socket and its tunnels, as one socket.

use std::{
    io::{self, IoSliceMut},
    net::SocketAddr,
    pin::Pin,
    sync::Arc,
    task::{Context, Poll},
};

use quinn::{
    AsyncUdpSocket, UdpPoller,
    udp::{RecvMeta, Transmit},
};
use tokio::task::JoinSet;

use super::{listener::TcpPort, registry::Tunnels};
use crate::stats::TransportStats;

/// With one endpoint for both transports, all players share the same limits, and a connection can
/// move between UDP and a tunnel.
#[derive(Debug)]
pub(crate) struct DualSocket {
    udp: Arc<dyn AsyncUdpSocket>,
    tunnels: Arc<Tunnels>,
    /// Closes the TCP port and all tunnels when it is dropped.
    _listener: JoinSet<()>,
}

impl DualSocket {
    /// Starts to accept tunnels. Must be called within a runtime.
    pub(crate) fn new(
        udp: Arc<dyn AsyncUdpSocket>,
        port: TcpPort,
        stats: Arc<TransportStats>,
    ) -> io::Result<Arc<Self>> {
        let tunnels = Tunnels::new(stats.clone());
        let listener = port.listen(tunnels.clone(), stats)?;
        Ok(Arc::new(Self {
            udp,
            tunnels,
            _listener: listener,
        }))
    }

    pub(crate) fn tunnels(&self) -> Arc<Tunnels> {
        self.tunnels.clone()
    }
}

impl AsyncUdpSocket for DualSocket {
    fn create_io_poller(self: Arc<Self>) -> Pin<Box<dyn UdpPoller>> {
        self.udp.clone().create_io_poller()
    }

    fn try_send(&self, transmit: &Transmit<'_>) -> io::Result<()> {
        if self.tunnels.send(transmit) {
            return Ok(());
        }
        self.udp.try_send(transmit)
    }

    fn poll_recv(
        &self,
        cx: &mut Context<'_>,
        buffers: &mut [IoSliceMut<'_>],
        metas: &mut [RecvMeta],
    ) -> Poll<io::Result<usize>> {
        let inbox = self.tunnels.inbox();
        inbox.poll_with(&*self.udp, cx, buffers, metas)
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        self.udp.local_addr()
    }

    fn max_transmit_segments(&self) -> usize {
        self.udp.max_transmit_segments()
    }

    fn max_receive_segments(&self) -> usize {
        self.udp.max_receive_segments()
    }

    fn may_fragment(&self) -> bool {
        self.udp.may_fragment()
    }
}
