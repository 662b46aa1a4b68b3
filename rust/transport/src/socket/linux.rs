//! A UDP socket for Linux that needs fewer system calls than quinn's own.
//!
//! quinn's socket watches for space in the send buffer, so each sent packet causes another event.
//! It also reads until it gets an error. This socket watches only for received packets, and stops
//! reading after a batch that is not full.

use std::{
    io::{self, IoSliceMut},
    net::{SocketAddr, UdpSocket},
    pin::Pin,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    task::{Context, Poll, ready},
};

use nix::sys::socket::{setsockopt, sockopt::UdpGroSegment};
use quinn::{
    AsyncUdpSocket, Side, UdpPoller,
    udp::{BATCH_SIZE, RecvMeta, Transmit, UdpSocketState},
};
use tokio::{
    io::{Interest, unix::AsyncFd},
    time::{self, Sleep},
};

use super::plain;
use crate::limits::SOCKET_RETRY_INTERVAL;

#[derive(Debug)]
struct LinuxSocket {
    socket: AsyncFd<UdpSocket>,
    state: UdpSocketState,
    receive_segments: usize,
    /// Whether a packet did not fit into the send buffer. Its connection polls next, and waits.
    was_full: AtomicBool,
}

/// Registers a socket with the runtime.
///
/// With generic receive offload (GRO), the system coalesces up to 64 packets from one sender, and
/// quinn allocates 2.4 MB of buffers. That pays off for a server's single socket. A client receives
/// few packets and has one socket per server, so it disables GRO.
#[expect(
    deprecated,
    reason = "the replacement is unsafe only for types that may close their descriptor, which \
        UdpSocket does not"
)]
pub(crate) fn wrap(socket: UdpSocket, side: Side) -> io::Result<Arc<dyn AsyncUdpSocket>> {
    let state = match UdpSocketState::new((&socket).into()) {
        Ok(state) => state,
        Err(error) => return plain::fall_back(socket, &error),
    };
    let has_gro = side.is_server() || setsockopt(&socket, UdpGroSegment, &false).is_err();
    Ok(Arc::new(LinuxSocket {
        socket: AsyncFd::with_interest(socket, Interest::READABLE)?,
        receive_segments: if has_gro { state.gro_segments() } else { 1 },
        state,
        was_full: AtomicBool::new(false),
    }))
}

impl AsyncUdpSocket for LinuxSocket {
    fn create_io_poller(self: Arc<Self>) -> Pin<Box<dyn UdpPoller>> {
        Box::pin(RetryPoller {
            socket: self,
            pause: None,
        })
    }

    fn try_send(&self, transmit: &Transmit<'_>) -> io::Result<()> {
        let sent = self.state.send(self.socket.get_ref().into(), transmit);
        // quinn treats all other errors as packet loss.
        sent.inspect_err(|_| self.was_full.store(true, Relaxed))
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

    fn max_transmit_segments(&self) -> usize {
        self.state.max_gso_segments()
    }

    fn max_receive_segments(&self) -> usize {
        self.receive_segments
    }

    fn may_fragment(&self) -> bool {
        self.state.may_fragment()
    }
}

/// Reports the socket as writable, except for a moment after its send buffer was full.
#[derive(Debug)]
struct RetryPoller {
    socket: Arc<LinuxSocket>,
    pause: Option<Pin<Box<Sleep>>>,
}

impl UdpPoller for RetryPoller {
    fn poll_writable(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        if self.socket.was_full.swap(false, Relaxed) {
            self.pause = Some(Box::pin(time::sleep(SOCKET_RETRY_INTERVAL)));
        }
        if let Some(pause) = &mut self.pause {
            ready!(pause.as_mut().poll(cx));
            self.pause = None;
        }
        Poll::Ready(Ok(()))
    }
}

#[cfg(test)]
mod tests {
    use std::future::poll_fn;

    use quinn::{Runtime as _, TokioRuntime};

    use super::*;
    use crate::socket::bound::bind;

    const PACKET_BYTES: usize = 100;

    /// Sends three packets at once and returns the sizes in which the system delivers them.
    async fn received(receiver: Arc<dyn AsyncUdpSocket>) -> Vec<usize> {
        let sender = TokioRuntime.wrap_udp_socket(socket()).unwrap();
        let transmit = Transmit {
            destination: receiver.local_addr().unwrap(),
            ecn: None,
            contents: &[7; 3 * PACKET_BYTES],
            segment_size: Some(PACKET_BYTES),
            src_ip: None,
        };
        let mut poller = sender.clone().create_io_poller();
        poll_fn(|cx| poller.as_mut().poll_writable(cx))
            .await
            .unwrap();
        sender.try_send(&transmit).unwrap();
        receive(&*receiver, 3).await
    }

    /// Returns the sizes in which the system delivers this many packets.
    async fn receive(receiver: &dyn AsyncUdpSocket, packets: usize) -> Vec<usize> {
        let mut lengths = Vec::new();
        while lengths.iter().sum::<usize>() < packets * PACKET_BYTES {
            let mut buffers = [[0; 4 * PACKET_BYTES]; 4];
            let mut metas = [RecvMeta::default(); 4];
            let count = poll_fn(|cx| {
                let mut slices = buffers.each_mut().map(|buffer| IoSliceMut::new(buffer));
                receiver.poll_recv(cx, &mut slices, &mut metas)
            });
            let count = count.await.unwrap();
            lengths.extend(metas[..count].iter().map(|meta| meta.len));
        }
        lengths
    }

    fn socket() -> UdpSocket {
        bind("127.0.0.1:0".parse().unwrap()).unwrap()
    }

    #[tokio::test]
    async fn packets_that_were_sent_together_are_received_separately() {
        let whole = wrap(socket(), Side::Server).unwrap();
        if whole.max_receive_segments() == 1 {
            eprintln!("this system does not coalesce packets");
            return;
        }
        assert_eq!(received(whole).await, [3 * PACKET_BYTES]);
        let apart = wrap(socket(), Side::Client).unwrap();
        assert_eq!(apart.max_receive_segments(), 1);
        assert_eq!(received(apart).await, [PACKET_BYTES; 3]);
    }

    #[tokio::test]
    async fn packets_are_received_after_full_and_after_partial_batches() {
        let receiver = wrap(socket(), Side::Client).unwrap();
        let (sender, address) = (socket(), receiver.local_addr().unwrap());
        for count in [1, 4, 9, 3] {
            for _ in 0..count {
                sender.send_to(&[7; PACKET_BYTES], address).unwrap();
            }
            assert_eq!(receive(&*receiver, count).await.len(), count);
        }
    }
}
