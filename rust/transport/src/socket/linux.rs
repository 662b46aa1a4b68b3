//! A UDP socket for Linux that needs fewer system calls than quinn's own.
//!
//! quinn's socket watches for space in the send buffer, so each sent packet causes another event.
//! It also reads until it gets an error. This socket watches only for received packets, and stops
//! reading after a batch that is not full. It sends a batch with one call.

use std::{
    io::{self, IoSliceMut},
    net::{SocketAddr, UdpSocket},
    sync::Arc,
    task::{Context, Poll, ready},
};

use nix::sys::socket::{setsockopt, sockopt::UdpGroSegment};
use quinn::Side;
use quinn::udp::{BATCH_SIZE, RecvMeta, Transmit, UdpSocketState};
use tokio::io::{Interest, unix::AsyncFd};

use super::{
    error_queue, portable,
    sendmmsg::sendmmsg,
    udp::{IcmpErrors, Socket, packets},
};

/// Each ICMP error makes the socket's next system call fail, whichever packet that concerns.
const SEND_ATTEMPTS_MAX: usize = 4;

#[derive(Debug)]
struct LinuxSocket {
    socket: Arc<AsyncFd<UdpSocket>>,
    state: UdpSocketState,
    receive_segments: usize,
}

/// Registers a socket with the runtime.
///
/// With generic receive offload (GRO), the system coalesces up to 64 packets from one sender, and
/// the receive buffers take 2.4 MB. That pays off for a server's single socket. A client receives
/// few packets and has one socket per server, so it disables GRO.
#[expect(
    deprecated,
    reason = "the replacement is unsafe only for types that may close their descriptor, which \
        UdpSocket does not"
)]
pub(crate) fn wrap(socket: UdpSocket, side: Side) -> io::Result<Arc<dyn Socket>> {
    let Some(state) = portable::configure(&socket) else {
        return portable::wrap(socket, None);
    };
    let has_gro = side.is_server() || setsockopt(&socket, UdpGroSegment, &false).is_err();
    Ok(Arc::new(LinuxSocket {
        socket: Arc::new(AsyncFd::with_interest(socket, Interest::READABLE)?),
        receive_segments: if has_gro { state.gro_segments() } else { 1 },
        state,
    }))
}

impl LinuxSocket {
    /// Whether a packet fails even without options. One player with port 0 or behind a blackhole
    /// route would otherwise make quinn turn off segmentation offload for all.
    fn has_invalid_destination(&self, transmit: &Transmit<'_>) -> bool {
        let packet = packets(transmit).next().unwrap_or_default();
        self.state.max_gso_segments() > 1
            && self
                .socket
                .get_ref()
                .send_to(packet, transmit.destination)
                .is_err()
    }
}

impl Socket for LinuxSocket {
    fn send(&self, transmits: &[Transmit<'_>]) -> usize {
        let (socket, first) = (self.socket.get_ref(), &transmits[0]);
        let mut result = sendmmsg(socket, transmits);
        for _ in 1..SEND_ATTEMPTS_MAX {
            result = result.or_else(|error| match error.kind() {
                io::ErrorKind::WouldBlock | io::ErrorKind::InvalidInput => Err(error),
                _ => sendmmsg(socket, transmits),
            });
        }
        match result {
            Ok(sent) => sent,
            Err(error)
                if error.kind() == io::ErrorKind::InvalidInput
                    && self.has_invalid_destination(first) =>
            {
                1
            }
            // After an error, quinn turns off the options that the system does not support.
            Err(_) => usize::from(self.state.send(socket.into(), first).is_ok()),
        }
    }

    fn poll_recv(
        &self,
        cx: &mut Context<'_>,
        buffers: &mut [IoSliceMut<'_>],
        metas: &mut [RecvMeta],
    ) -> Poll<io::Result<usize>> {
        loop {
            let mut readiness = ready!(self.socket.poll_read_ready(cx))?;
            match (self.state).recv(self.socket.get_ref().into(), buffers, metas) {
                Ok(count) => {
                    if count < buffers.len().min(BATCH_SIZE) {
                        readiness.clear_ready();
                    }
                    return Poll::Ready(Ok(count));
                }
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => readiness.clear_ready(),
                // An error concerns one packet, and anyone can cause one.
                Err(_) => {}
            }
        }
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        self.socket.get_ref().local_addr()
    }

    fn icmp_errors(&self) -> Option<IcmpErrors> {
        error_queue::enable(self.socket.clone())
    }

    fn max_transmit_segments(&self) -> usize {
        self.state.max_gso_segments()
    }

    fn max_receive_segments(&self) -> usize {
        self.receive_segments
    }
}

#[cfg(test)]
mod tests {
    use std::net::IpAddr;

    use futures_util::StreamExt;
    use quinn::udp::EcnCodepoint;

    use super::*;
    use crate::socket::{
        bound::bind,
        testing::{loopback_socket, receive_packets},
        udp::{PacketMark, transmit},
    };

    const PACKET_BYTES: usize = 100;

    #[tokio::test]
    async fn each_transmit_of_a_batch_keeps_its_destination_and_options() {
        for (local, prefix) in [("0.0.0.0:0", ""), ("[::]:0", "::ffff:")] {
            let Ok(sender) = bind(local.parse().unwrap()) else {
                assert_ne!(prefix, "", "only IPv6 may be missing");
                continue;
            };
            let ip = |host: u8| format!("{prefix}127.0.0.{host}").parse::<IpAddr>().unwrap();
            let [one, other] = [(); 2].map(|()| wrap(loopback_socket(), Side::Client).unwrap());
            let to = |socket: &dyn Socket| (ip(1), socket.local_addr().unwrap().port()).into();
            let segmented = Transmit {
                ecn: Some(EcnCodepoint::Ect0),
                segment_size: Some(PACKET_BYTES),
                src_ip: Some(ip(9)),
                ..transmit(to(&*one), &[7; 3 * PACKET_BYTES])
            };
            let whole = transmit(to(&*other), &[7; 3 * PACKET_BYTES]);
            assert_eq!(sendmmsg(&sender, &[segmented, whole]).unwrap(), 2);

            let parts = |meta: &RecvMeta| (meta.len, meta.ecn, meta.addr.ip());
            let expected = (PACKET_BYTES, Some(EcnCodepoint::Ect0), ip(9).to_canonical());
            let received = receive_packets(&*one, 3 * PACKET_BYTES).await;
            assert!(received.iter().map(parts).eq([expected; 3]), "{received:?}");
            let received = receive_packets(&*other, 3 * PACKET_BYTES).await;
            assert_eq!(
                parts(&received[0]),
                (3 * PACKET_BYTES, None, ip(1).to_canonical())
            );
        }
    }

    #[tokio::test]
    async fn a_transmit_that_fails_counts_as_lost_and_turns_nothing_off() {
        let socket = wrap(loopback_socket(), Side::Server).unwrap();
        let to = ["127.0.0.1:0".parse().unwrap(), socket.local_addr().unwrap()];
        let segments = socket.max_transmit_segments();
        assert_eq!(socket.send(&to.map(|address| transmit(address, &[7]))), 1);
        assert_eq!(socket.max_transmit_segments(), segments);
    }

    #[tokio::test]
    async fn a_closed_port_is_reported_with_its_packet_and_costs_no_other_packet() {
        for (local, remote) in [("0.0.0.0:0", "127.0.0.1"), ("[::]:0", "::ffff:127.0.0.1")] {
            let Ok(sender) = bind(local.parse().unwrap()) else {
                assert_ne!(remote, "127.0.0.1", "only IPv6 may be missing");
                continue;
            };
            let sender = wrap(sender, Side::Client).unwrap();
            let mut errors = sender.icmp_errors().unwrap();
            // A connected socket reserves its port, and is closed to every other sender.
            let closed = loopback_socket();
            closed.connect(closed.local_addr().unwrap()).unwrap();
            let open = wrap(loopback_socket(), Side::Client).unwrap();
            let [closed_port, open_port] = [closed.local_addr(), open.local_addr()]
                .map(|address| SocketAddr::new(remote.parse().unwrap(), address.unwrap().port()));

            let packet: Vec<u8> = (0..PACKET_BYTES as u8).collect();
            assert_eq!(sender.send(&[transmit(closed_port, &packet)]), 1);
            assert_eq!(sender.send(&[transmit(open_port, &packet)]), 1);
            assert_eq!(sender.send(&[transmit(closed_port, &packet[..8])]), 1);
            assert_eq!(errors.next().await, Some(PacketMark::of(&packet)));
            assert_eq!(errors.next().await, Some(None), "the quote is too short");
            receive_packets(&*open, PACKET_BYTES).await;
        }
    }

    #[tokio::test]
    async fn a_flood_of_errors_disables_the_queue_for_a_while() {
        let sender = wrap(loopback_socket(), Side::Client).unwrap();
        let mut errors = sender.icmp_errors().unwrap();
        let closed = loopback_socket();
        closed.connect(closed.local_addr().unwrap()).unwrap();
        let send = |byte| sender.send(&[transmit(closed.local_addr().unwrap(), &[byte; 40])]);
        tokio::time::pause();
        for _ in 0..crate::limits::ICMP_ERRORS_PER_SECOND {
            send(1);
            errors.next().await;
        }
        send(2);
        let silence = tokio::time::timeout(std::time::Duration::from_secs(2), errors.next());
        assert!(silence.await.is_err(), "the queue was emptied");
        send(3);
        assert_eq!(errors.next().await, Some(PacketMark::of(&[3; 40])));
    }

    #[tokio::test]
    async fn packets_are_received_after_full_and_after_partial_batches() {
        let receiver = wrap(loopback_socket(), Side::Client).unwrap();
        let (sender, address) = (loopback_socket(), receiver.local_addr().unwrap());
        for count in [1, 4, 9, 3] {
            for _ in 0..count {
                sender.send_to(&[7; PACKET_BYTES], address).unwrap();
            }
            assert_eq!(
                receive_packets(&*receiver, count * PACKET_BYTES)
                    .await
                    .len(),
                count
            );
        }
    }
}
