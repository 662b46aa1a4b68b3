//! The packets that tunnels have received, until quinn reads them.

use std::{
    io::{self, IoSliceMut},
    net::{IpAddr, SocketAddr},
    sync::atomic::{AtomicBool, Ordering::Relaxed},
    task::{Context, Poll},
};

use bytes::Bytes;
use quinn::udp::RecvMeta;
use tokio::sync::mpsc;

use crate::{
    limits::TUNNEL_INBOX_PACKETS_MAX,
    socket::{queue::PacketQueue, udp::Socket},
};

/// The packets of all tunnels of one socket. While it is full, the tunnels wait in turn.
#[derive(Debug)]
pub(super) struct Inbox {
    sender: mpsc::Sender<(RecvMeta, Bytes)>,
    receiver: PacketQueue,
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
        let (sender, receiver) = PacketQueue::new(TUNNEL_INBOX_PACKETS_MAX);
        Self {
            sender,
            receiver,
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
        udp: &dyn Socket,
        cx: &mut Context<'_>,
        buffers: &mut [IoSliceMut<'_>],
        metas: &mut [RecvMeta],
    ) -> Poll<io::Result<usize>> {
        let goes_first = self.goes_first.fetch_xor(true, Relaxed);
        if !goes_first && let Poll::Ready(result) = udp.poll_recv(cx, buffers, metas) {
            return Poll::Ready(result);
        }
        match self.receiver.take(cx, buffers, metas) {
            0 if goes_first => udp.poll_recv(cx, buffers, metas),
            0 => Poll::Pending,
            count => Poll::Ready(Ok(count)),
        }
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
