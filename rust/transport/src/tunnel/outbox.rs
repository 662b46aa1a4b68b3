//! The packets that wait for one tunnel. Like a router, it drops what it cannot send in time.

use std::{
    collections::VecDeque,
    sync::{Mutex, MutexGuard, PoisonError},
};

use bytes::Bytes;
use quinn::udp::Transmit;
use tokio::{sync::Notify, time::Instant};

use crate::{
    limits::{TUNNEL_PACKET_AGE_MAX, TUNNEL_QUEUE_PACKETS_MAX},
    socket::udp,
};

/// A short queue. QUIC sends the reliable data of a dropped packet again, but not its datagrams.
#[derive(Debug, Default)]
pub(super) struct Outbox {
    packets: Mutex<VecDeque<(Instant, Bytes)>>,
    changed: Notify,
}

impl Outbox {
    /// Queues the packets of `transmit`. If the queue is full, its oldest packets are dropped.
    pub(super) fn push(&self, transmit: &Transmit<'_>) {
        let (mut packets, now) = (self.packets(), Instant::now());
        for packet in udp::packets(transmit) {
            if packets.len() == TUNNEL_QUEUE_PACKETS_MAX {
                packets.pop_front();
            }
            packets.push_back((now, Bytes::copy_from_slice(packet)));
        }
        self.wake();
    }

    /// Returns the oldest packet that is not stale.
    pub(super) fn pop(&self) -> Option<Bytes> {
        let mut packets = self.packets();
        std::iter::from_fn(|| packets.pop_front())
            .find(|(queued_at, _)| queued_at.elapsed() <= TUNNEL_PACKET_AGE_MAX)
            .map(|(_, packet)| packet)
    }

    /// Ends the current or the next wait in [`changed`](Self::changed).
    pub(super) fn wake(&self) {
        self.changed.notify_one();
    }

    pub(super) async fn changed(&self) {
        self.changed.notified().await;
    }

    fn packets(&self) -> MutexGuard<'_, VecDeque<(Instant, Bytes)>> {
        self.packets.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::socket::udp::transmit;

    #[tokio::test(start_paused = true)]
    async fn a_full_queue_drops_its_oldest_packets() {
        let outbox = Outbox::default();
        let contents = [&[1][..], &[2; TUNNEL_QUEUE_PACKETS_MAX]].concat();
        outbox.push(&Transmit {
            segment_size: Some(1),
            ..transmit(([0; 4], 0).into(), &contents)
        });
        let sent: Vec<_> = std::iter::from_fn(|| outbox.pop()).flatten().collect();
        assert_eq!(sent, [2; TUNNEL_QUEUE_PACKETS_MAX]);
    }
}
