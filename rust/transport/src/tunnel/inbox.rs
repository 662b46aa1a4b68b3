//! The packets that tunnels have received, until quinn reads them.

use std::{
    io::{self, IoSliceMut},
    net::{IpAddr, SocketAddr},
    sync::{
        Mutex, PoisonError,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    task::{Context, Poll},
};

use bytes::Bytes;
use quinn::{AsyncUdpSocket, udp::RecvMeta};
use tokio::sync::mpsc;

use crate::limits::TUNNEL_INBOX_PACKETS_MAX;

/// The packets of all tunnels of one socket. While it is full, the tunnels wait in turn.
#[derive(Debug)]
pub(super) struct Inbox {
    sender: mpsc::Sender<(RecvMeta, Bytes)>,
    receiver: Mutex<mpsc::Receiver<(RecvMeta, Bytes)>>,
    /// Alternates, so that neither UDP nor the tunnels can starve the other.
    goes_first: AtomicBool,
}

/// One tunnel's way into an [`Inbox`].
#[derive(Debug)]
pub(super) struct InboxSender {
    sender: mpsc::Sender<(RecvMeta, Bytes)>,
    from: SocketAddr,
    to: Option<IpAddr>,
}

impl Inbox {
    pub(super) fn new() -> Self {
        let (sender, receiver) = mpsc::channel(TUNNEL_INBOX_PACKETS_MAX);
        Self {
            sender,
            receiver: Mutex::new(receiver),
            goes_first: AtomicBool::new(false),
        }
    }

    /// Returns a sender whose packets have these addresses for quinn.
    pub(super) fn sender(&self, from: SocketAddr, to: Option<IpAddr>) -> InboxSender {
        let sender = self.sender.clone();
        InboxSender { sender, from, to }
    }

    /// Receives from the tunnels or from `udp`.
    pub(super) fn poll_with(
        &self,
        udp: &dyn AsyncUdpSocket,
        cx: &mut Context<'_>,
        buffers: &mut [IoSliceMut<'_>],
        metas: &mut [RecvMeta],
    ) -> Poll<io::Result<usize>> {
        let goes_first = self.goes_first.fetch_xor(true, Relaxed);
        if !goes_first && let Poll::Ready(result) = udp.poll_recv(cx, buffers, metas) {
            return Poll::Ready(result);
        }
        match self.take(cx, buffers, metas) {
            0 if goes_first => udp.poll_recv(cx, buffers, metas),
            0 => Poll::Pending,
            count => Poll::Ready(Ok(count)),
        }
    }

    fn take(
        &self,
        cx: &mut Context<'_>,
        buffers: &mut [IoSliceMut<'_>],
        metas: &mut [RecvMeta],
    ) -> usize {
        let mut receiver = self.receiver.lock().unwrap_or_else(PoisonError::into_inner);
        let mut count = 0;
        for (buffer, meta) in buffers.iter_mut().zip(metas) {
            let Poll::Ready(Some((received, packet))) = receiver.poll_recv(cx) else {
                break;
            };
            if let Some(buffer) = buffer.get_mut(..packet.len()) {
                buffer.copy_from_slice(&packet);
                *meta = received;
                count += 1;
            }
        }
        count
    }
}

impl InboxSender {
    pub(super) async fn send(&self, packet: Bytes) {
        let meta = RecvMeta {
            addr: self.from,
            len: packet.len(),
            stride: packet.len(),
            ecn: None,
            dst_ip: self.to,
        };
        // Fails only if the socket is gone, which also ends the tunnel.
        let _ = self.sender.send((meta, packet)).await;
    }
}
