//! A UDP socket for any system.

use std::{
    io::{self, IoSliceMut},
    net::SocketAddr,
    sync::Arc,
    task::{Context, Poll, ready},
};

use quinn::udp::{RecvMeta, Transmit, UdpSocketState};
use socket2::SockRef;
use tokio::{io::Interest, net::UdpSocket};

use super::udp::Socket;

#[derive(Debug)]
struct PortableSocket {
    socket: UdpSocket,
    state: Option<UdpSocketState>,
}

/// Sets the options for explicit congestion notification (ECN) and for the destination address of
/// each packet. Returns `None` on a system without them, such as Wine, or Proton on a Steam Deck.
/// QUIC works there too.
pub(super) fn configure(socket: &std::net::UdpSocket) -> Option<UdpSocketState> {
    UdpSocketState::new(socket.into())
        .inspect_err(|error| tracing::debug!("falling back to a plain UDP socket: {error}"))
        .ok()
}

/// Registers a socket with the runtime. `state` is the result of [`configure`].
pub(crate) fn wrap(
    socket: std::net::UdpSocket,
    state: Option<UdpSocketState>,
) -> io::Result<Arc<dyn Socket>> {
    let socket = UdpSocket::from_std(socket)?;
    Ok(Arc::new(PortableSocket { socket, state }))
}

impl Socket for PortableSocket {
    fn send(&self, transmits: &[Transmit<'_>]) -> usize {
        // Tokio would refuse to send until it has polled a new socket once.
        let send = |transmit: &Transmit<'_>| match &self.state {
            Some(state) => state.send((&self.socket).into(), transmit),
            None => SockRef::from(&self.socket)
                .send_to(transmit.contents, &transmit.destination.into())
                .map(drop),
        };
        let is_full = |error: io::Error| error.kind() == io::ErrorKind::WouldBlock;
        transmits
            .iter()
            .take_while(|transmit| !send(transmit).is_err_and(is_full))
            .count()
    }

    fn poll_recv(
        &self,
        cx: &mut Context<'_>,
        buffers: &mut [IoSliceMut<'_>],
        metas: &mut [RecvMeta],
    ) -> Poll<io::Result<usize>> {
        loop {
            ready!(self.socket.poll_recv_ready(cx))?;
            let received = match &self.state {
                Some(state) => self.socket.try_io(Interest::READABLE, || {
                    state.recv((&self.socket).into(), buffers, metas)
                }),
                None => self
                    .socket
                    .try_recv_from(&mut buffers[0])
                    .map(|(len, addr)| {
                        metas[0] = RecvMeta {
                            addr,
                            len,
                            stride: len,
                            ecn: None,
                            dst_ip: None,
                        };
                        1
                    }),
            };
            // An error concerns one packet, and anyone can cause one.
            if received.is_ok() {
                return Poll::Ready(received);
            }
        }
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        self.socket.local_addr()
    }

    fn max_transmit_segments(&self) -> usize {
        self.state
            .as_ref()
            .map_or(1, UdpSocketState::max_gso_segments)
    }

    fn max_receive_segments(&self) -> usize {
        self.state.as_ref().map_or(1, UdpSocketState::gro_segments)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::socket::{
        testing::{loopback_socket, receive_packets},
        udp::transmit,
    };

    #[tokio::test]
    async fn sockets_with_and_without_options_exchange_packets() {
        let (plain, other) = (wrap(loopback_socket(), None).unwrap(), loopback_socket());
        let state = configure(&other);
        let other = wrap(other, state).unwrap();
        for (from, to) in [(&plain, &other), (&other, &plain)] {
            let packet = |contents| transmit(to.local_addr().unwrap(), contents);
            assert_eq!(from.send(&[packet(&[1; 10]), packet(&[2; 20])]), 2);
            let received = receive_packets(&**to, 30).await;
            assert!(received.iter().map(|meta| meta.len).eq([10, 20]));
            assert_eq!(received[0].addr, from.local_addr().unwrap());
        }
    }
}
