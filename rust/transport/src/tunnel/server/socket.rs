//! A server's UDP socket and its tunnels, as one socket.

use std::{
    io::{self, IoSliceMut},
    net::SocketAddr,
    sync::Arc,
    task::{Context, Poll},
};

use quinn::udp::{RecvMeta, Transmit};

use super::{
    listener::TcpPort,
    registry::{Tunnels, is_alias},
};
use crate::{socket::udp::Socket, stats::TransportStats, work::PortThread};

/// With one endpoint for both transports, all players share the same limits, and a connection can
/// move between UDP and a tunnel.
#[derive(Debug)]
pub(crate) struct DualSocket {
    udp: Arc<dyn Socket>,
    tunnels: Arc<Tunnels>,
    /// Closes the TCP port and all tunnels when it is dropped.
    _listener: PortThread,
}

impl DualSocket {
    /// Starts to accept tunnels.
    pub(crate) fn new(
        udp: Arc<dyn Socket>,
        port: TcpPort,
        tunnels: Arc<Tunnels>,
        stats: Arc<TransportStats>,
    ) -> io::Result<Arc<Self>> {
        let listener = port.listen(tunnels.clone(), stats)?;
        Ok(Arc::new(Self {
            udp,
            tunnels,
            _listener: listener,
        }))
    }
}

impl Socket for DualSocket {
    fn send(&self, transmits: &[Transmit<'_>]) -> usize {
        match transmits
            .iter()
            .take_while(|transmit| !is_alias(transmit.destination))
            .count()
        {
            0 => {
                self.tunnels.send(&transmits[0]);
                1
            }
            count => self.udp.send(&transmits[..count]),
        }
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
}
