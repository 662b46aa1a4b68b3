//! Moves packets through an open tunnel, in the same way on both sides.

use std::sync::{Mutex, MutexGuard, PoisonError};

use bytes::Bytes;
use futures_util::{Sink, SinkExt, Stream, StreamExt};
use synced_protocol::{limits::MAX_UDP_PAYLOAD_BYTES, rate_limit::TokenBucket};
use tokio::time::{self, Instant, error::Elapsed};
use tokio_websockets::{Error, Limits, Message, WebSocketStream};

use super::{
    inbox::InboxSender,
    outbox::Outbox,
    stall::StallDetector,
    stream::{Meter, MeteredStream},
};
use crate::{
    clock,
    limits::{TUNNEL_CONTROL_MESSAGES, TUNNEL_IDLE_TIMEOUT},
};

/// A tunnel whose handshake is complete.
pub(super) type WebSocket = WebSocketStream<MeteredStream>;

/// Why a tunnel ended.
#[derive(Debug, thiserror::Error)]
pub(super) enum TunnelEnd {
    #[error("closed by the remote side")]
    Closed,
    #[error("idle or stalled for too long")]
    TimedOut(#[from] Elapsed),
    #[error("no connection uses it")]
    Unused,
    #[error("too many messages that are not packets")]
    Flooded,
    #[error(transparent)]
    Failed(#[from] Error),
}

struct Pump<'a> {
    outbox: &'a Outbox,
    stall: Mutex<StallDetector>,
}

/// Runs until the tunnel ends.
pub(super) async fn run(mut socket: WebSocket, outbox: &Outbox, inbox: InboxSender) -> TunnelEnd {
    *socket.limits_mut() = Limits::default().max_payload_len(Some(MAX_UDP_PAYLOAD_BYTES));
    let meter = socket.get_ref().meter();
    let (sink, stream) = socket.split();
    let stall = Mutex::default();
    let pump = Pump { outbox, stall };
    // Reading comes first, so that a pong that has already arrived is not taken for a stall.
    let ended = tokio::select! {
        biased;
        ended = pump.read(stream, meter, inbox) => ended,
        ended = pump.write(sink) => ended,
    };
    ended.err().unwrap_or(TunnelEnd::Closed)
}

impl Pump<'_> {
    async fn read(
        &self,
        mut stream: impl Stream<Item = Result<Message, Error>> + Unpin,
        meter: Meter,
        inbox: InboxSender,
    ) -> Result<(), TunnelEnd> {
        let mut control = TokenBucket::new(TUNNEL_CONTROL_MESSAGES, clock::now());
        let mut deadline = Instant::now() + TUNNEL_IDLE_TIMEOUT;
        while let Some(message) = time::timeout_at(deadline, stream.next()).await? {
            let message = message?;
            meter.on_message(message.as_payload().len());
            if message.is_binary() && !message.as_payload().is_empty() {
                inbox.send(message.into_payload().into()).await;
                deadline = Instant::now() + TUNNEL_IDLE_TIMEOUT;
                continue;
            }
            if !control.take(clock::now(), 1) {
                return Err(TunnelEnd::Flooded);
            }
            if message.is_pong() {
                self.stall().on_pong(Instant::now());
            }
            // The library queues a pong for each ping. The writer's timeout bounds that queue.
            self.outbox.wake();
        }
        Ok(())
    }

    async fn write(
        &self,
        mut sink: impl Sink<Message, Error = Error> + Unpin,
    ) -> Result<(), TunnelEnd> {
        loop {
            time::timeout(TUNNEL_IDLE_TIMEOUT, self.outbox.changed()).await?;
            time::timeout(TUNNEL_IDLE_TIMEOUT, self.write_queued(&mut sink)).await??;
        }
    }

    async fn write_queued(
        &self,
        sink: &mut (impl Sink<Message, Error = Error> + Unpin),
    ) -> Result<(), Error> {
        while let Some(packet) = self.next_packet() {
            if self.stall().poll_ping(Instant::now()) {
                sink.feed(Message::ping(Bytes::new())).await?;
            }
            sink.feed(Message::binary(packet)).await?;
        }
        sink.flush().await
    }

    fn next_packet(&self) -> Option<Bytes> {
        if self.stall().is_stalled(Instant::now()) {
            return None;
        }
        self.outbox.pop()
    }

    fn stall(&self) -> MutexGuard<'_, StallDetector> {
        self.stall.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use std::{sync::Arc, time::Duration};

    use tokio::{io::AsyncWriteExt as _, task::JoinHandle};
    use tokio_websockets::{ClientBuilder, ServerBuilder};

    use super::*;
    use crate::{socket::udp::transmit, tunnel::inbox::Inbox};

    /// Runs a pump behind a buffer that never fills, and returns the other side.
    fn start(outbox: Arc<Outbox>) -> (JoinHandle<TunnelEnd>, WebSocket) {
        let (near, far) = tokio::io::duplex(1 << 20);
        let near: WebSocket = ServerBuilder::new().serve(MeteredStream::new(Box::new(near)));
        let inbox = Inbox::new().sender(([0; 4], 0).into(), None);
        let pump = tokio::spawn(async move { run(near, &outbox, inbox).await });
        (
            pump,
            ClientBuilder::new().take_over(MeteredStream::new(Box::new(far))),
        )
    }

    #[tokio::test(start_paused = true)]
    async fn a_stall_drops_stale_packets_instead_of_queueing_them() {
        const STEP: Duration = Duration::from_millis(10);
        let outbox = Arc::new(Outbox::default());
        let (_pump, mut far) = start(outbox.clone());
        let mut received = Vec::new();
        for number in 0..250_u8 {
            outbox.push(&transmit(([0; 4], 0).into(), &[number]));
            if (20..220).contains(&number) {
                time::sleep(STEP).await;
                continue;
            }
            while let Ok(message) = time::timeout(STEP, far.next()).await {
                received.extend_from_slice(message.unwrap().unwrap().as_payload());
            }
        }
        let kept = (0..20).chain(215..250);
        assert!(kept.into_iter().all(|number| received.contains(&number)));
        assert!(!received.iter().any(|number| (45..205).contains(number)));
    }

    #[tokio::test(start_paused = true)]
    async fn silence_floods_and_oversized_messages_end_a_tunnel() {
        let end_after = async |message: Message, count| {
            let (pump, mut far) = start(Arc::default());
            for _ in 0..count {
                let _ = far.send(message.clone()).await;
            }
            pump.await.unwrap()
        };
        let packet = |bytes| Message::binary(vec![0; bytes]);
        let largest = end_after(packet(MAX_UDP_PAYLOAD_BYTES), 1).await;
        assert!(matches!(largest, TunnelEnd::TimedOut(_)), "{largest}");
        let larger = end_after(packet(MAX_UDP_PAYLOAD_BYTES + 1), 1).await;
        assert!(matches!(larger, TunnelEnd::Failed(_)), "{larger}");
        let pings = end_after(Message::ping("x"), 5_000).await;
        assert!(matches!(pings, TunnelEnd::Flooded), "{pings}");
    }

    #[tokio::test(start_paused = true)]
    async fn an_endless_message_of_empty_fragments_ends_a_tunnel() {
        let (pump, mut far) = start(Arc::default());
        let (first, next) = ([0x02, 0x80, 0, 0, 0, 0], [0x00, 0x80, 0, 0, 0, 0]);
        let frames = [&first[..], &next.repeat(10_000)].concat();
        far.get_mut().write_all(&frames).await.unwrap();
        let end = pump.await.unwrap();
        assert!(matches!(end, TunnelEnd::Failed(_)), "{end}");
    }
}
