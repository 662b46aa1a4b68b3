//! A UDP socket for any system.
//!
//! It sends without segmentation offload and without explicit congestion notification (ECN). Some
//! drivers of Android and Windows drop such packets, and a game sends too few to gain anything.

use std::{
    io::{self, IoSliceMut},
    net::SocketAddr,
    sync::{Arc, Once},
    task::{Context, Poll, ready},
};

use quinn::udp::{RecvMeta, Transmit, UdpSocketState};
use socket2::SockRef;
use tokio::{io::Interest, net::UdpSocket};

use super::udp::Socket;

/// After this many errors in a row, receiving waits for the socket's next event.
const RECEIVE_ERRORS_MAX: u32 = 64;

#[derive(Debug)]
struct PortableSocket {
    socket: UdpSocket,
    first_send_error: Once,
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
    Ok(Arc::new(PortableSocket {
        socket,
        first_send_error: Once::new(),
        state,
    }))
}

impl Socket for PortableSocket {
    fn send(&self, transmits: &[Transmit<'_>]) -> usize {
        // Tokio would refuse to send until it has polled a new socket once.
        let send = |transmit: &Transmit<'_>| match &self.state {
            Some(state) => state.try_send(
                (&self.socket).into(),
                &Transmit {
                    ecn: None,
                    ..*transmit
                },
            ),
            None => SockRef::from(&self.socket)
                .send_to(transmit.contents, &transmit.destination.into())
                .map(drop),
        };
        let is_full = |error: io::Error| {
            let is_full = error.kind() == io::ErrorKind::WouldBlock;
            if !is_full {
                // QUIC counts the packet as lost, but cannot tell why.
                (self.first_send_error)
                    .call_once(|| tracing::info!("a UDP packet could not be sent: {error}"));
            }
            is_full
        };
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
        let mut errors = 0;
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
            errors += 1;
            if errors >= RECEIVE_ERRORS_MAX {
                let would_block = || Err::<(), _>(io::ErrorKind::WouldBlock.into());
                _ = self.socket.try_io(Interest::READABLE, would_block);
            }
        }
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        self.socket.local_addr()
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

    #[cfg(unix)]
    #[tokio::test]
    async fn a_lasting_receive_error_leaves_the_thread_to_other_tasks() {
        use std::{io::Write, os::fd::OwnedFd, time::Duration};
        // A pipe with data is always readable, and never a socket.
        let (reader, mut writer) = io::pipe().unwrap();
        writer.write_all(&[1]).unwrap();
        let socket = std::net::UdpSocket::from(OwnedFd::from(reader));
        socket.set_nonblocking(true).unwrap();
        let socket = wrap(socket, None).unwrap();
        let receiving = receive_packets(&*socket, 1);
        let outcome = tokio::time::timeout(Duration::from_millis(20), receiving).await;
        assert!(outcome.is_err());
    }
}
