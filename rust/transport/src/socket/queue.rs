//! Received packets on their way from one task to another.

use std::{
    io::IoSliceMut,
    sync::{Mutex, PoisonError},
    task::{Context, Poll},
};

use bytes::Bytes;
use quinn::udp::RecvMeta;
use tokio::sync::mpsc;

#[derive(Debug)]
pub(crate) struct PacketQueue(Mutex<mpsc::Receiver<(RecvMeta, Bytes)>>);

impl PacketQueue {
    pub(crate) fn new(packets_max: usize) -> (mpsc::Sender<(RecvMeta, Bytes)>, Self) {
        let (sender, receiver) = mpsc::channel(packets_max);
        (sender, Self(Mutex::new(receiver)))
    }

    /// Fills the first buffers, and returns how many. If that is none, `cx` is woken later.
    pub(crate) fn take(
        &self,
        cx: &mut Context<'_>,
        buffers: &mut [IoSliceMut<'_>],
        metas: &mut [RecvMeta],
    ) -> usize {
        let mut receiver = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let mut count = 0;
        while count < buffers.len()
            && let Poll::Ready(Some((meta, packet))) = receiver.poll_recv(cx)
        {
            if let Some(buffer) = buffers[count].get_mut(..packet.len()) {
                buffer.copy_from_slice(&packet);
                metas[count] = meta;
                count += 1;
            }
        }
        count
    }
}
