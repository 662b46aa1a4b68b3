//! The interface between QUIC and a simulated network.
//!
//! A simulation provides a [`PacketNetwork`], calls [`clock::simulate`](crate::clock::simulate),
//! and runs all endpoints in one runtime with a paused clock. Time then advances only when all
//! tasks are idle, so a simulated minute takes seconds.

use std::{
    fmt,
    io::{self, IoSliceMut},
    net::SocketAddr,
    sync::Arc,
    task::{Context, Poll},
};

use quinn::udp::{RecvMeta, Transmit};

use super::udp::{Socket, packets};

/// One host's view of a simulated network.
pub trait PacketNetwork: fmt::Debug + Send + Sync {
    /// Binds a socket. Port 0 selects a free port, and the unspecified address selects the host's
    /// address.
    ///
    /// # Errors
    /// Returns an error if the address is in use or does not belong to the host.
    fn bind(&self, address: SocketAddr) -> io::Result<Arc<dyn PacketSocket>>;

    /// Returns a new seed for an endpoint's random number generator.
    fn seed(&self) -> [u8; 32];
}

/// A simulated UDP socket.
pub trait PacketSocket: fmt::Debug + Send + Sync {
    /// The address that the socket is bound to.
    fn local_addr(&self) -> SocketAddr;

    /// Sends one packet, which may be lost.
    fn send(&self, to: SocketAddr, packet: &[u8]);

    /// Polls for the next received packet and its source address.
    fn poll_receive(&self, cx: &mut Context<'_>) -> Poll<(SocketAddr, Vec<u8>)>;
}

/// A [`PacketSocket`] as a [`Socket`].
#[derive(Debug)]
pub(crate) struct QuicPacketSocket(Arc<dyn PacketSocket>);

impl QuicPacketSocket {
    pub(crate) fn new(socket: Arc<dyn PacketSocket>) -> Self {
        Self(socket)
    }
}

impl Socket for QuicPacketSocket {
    fn send(&self, transmits: &[Transmit<'_>]) -> usize {
        for transmit in transmits {
            packets(transmit).for_each(|packet| self.0.send(transmit.destination, packet));
        }
        transmits.len()
    }

    fn poll_recv(
        &self,
        cx: &mut Context<'_>,
        buffers: &mut [IoSliceMut<'_>],
        metas: &mut [RecvMeta],
    ) -> Poll<io::Result<usize>> {
        let mut received = 0;
        for (buffer, meta) in buffers.iter_mut().zip(metas) {
            let Poll::Ready((from, packet)) = self.0.poll_receive(cx) else {
                break;
            };
            let len = packet.len().min(buffer.len());
            buffer[..len].copy_from_slice(&packet[..len]);
            *meta = RecvMeta {
                addr: from,
                len,
                stride: len,
                ecn: None,
                dst_ip: None,
            };
            received += 1;
        }
        if received == 0 {
            return Poll::Pending;
        }
        Poll::Ready(Ok(received))
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        Ok(self.0.local_addr())
    }
}
