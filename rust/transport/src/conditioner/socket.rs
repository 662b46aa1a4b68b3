//! A client's UDP socket whose packets pass through the emulated network.

use std::{
    io::{self, IoSliceMut},
    net::SocketAddr,
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    task::{Context, Poll, Waker},
};

use quinn::udp::{RecvMeta, Transmit};
use synced_protocol::time::Micros;
use tokio::sync::Notify;

use super::{control::NetworkConditioner, link::Link};
use crate::{
    clock::{self, NEVER},
    limits::CONDITIONER_READS_MAX,
    socket::udp::{IcmpErrors, Socket, packets, transmit},
    timer::PreciseTimer,
};

/// Passes packets straight through while the conditioner is inactive.
#[derive(Debug)]
pub(crate) struct ConditionedSocket {
    conditioner: NetworkConditioner,
    /// Whether received packets are still being delayed, which can be the case after the conditions
    /// were reset.
    has_incoming: AtomicBool,
    shared: Arc<Shared>,
}

/// The state that the socket shares with its delivery task.
#[derive(Debug)]
struct Shared {
    socket: Arc<dyn Socket>,
    queues: Mutex<Queues>,
    changed: Notify,
}

#[derive(Debug)]
struct Queues {
    outgoing: Link<SocketAddr>,
    incoming: Link<RecvMeta>,
    /// The waker of the driver while it waits for an incoming packet.
    receiver: Option<Waker>,
    has_delivery_task: bool,
    is_closed: bool,
}

impl ConditionedSocket {
    pub(crate) fn new(socket: Arc<dyn Socket>, conditioner: NetworkConditioner) -> Self {
        let queues = Queues {
            outgoing: Link::new(conditioner.next_seed()),
            incoming: Link::new(conditioner.next_seed()),
            receiver: None,
            has_delivery_task: false,
            is_closed: false,
        };
        Self {
            conditioner,
            has_incoming: AtomicBool::new(false),
            shared: Arc::new(Shared {
                socket,
                queues: Mutex::new(queues),
                changed: Notify::new(),
            }),
        }
    }

    /// Notifies the delivery task of new arrival times. The task and its timer are created on first
    /// use.
    fn notify_delivery(&self, queues: &mut Queues) -> io::Result<()> {
        if !queues.has_delivery_task {
            let timer = PreciseTimer::new().map_err(io::Error::other)?;
            tokio::spawn(self.shared.clone().deliver(timer));
            queues.has_delivery_task = true;
        }
        self.shared.changed.notify_one();
        Ok(())
    }

    /// Moves received packets from the system's socket into `incoming`, using `buffers` as
    /// scratch space.
    fn read_into(
        &self,
        incoming: &mut Link<RecvMeta>,
        cx: &mut Context<'_>,
        buffers: &mut [IoSliceMut<'_>],
        metas: &mut [RecvMeta],
    ) -> io::Result<()> {
        for _ in 0..CONDITIONER_READS_MAX {
            let Poll::Ready(count) = self.shared.socket.poll_recv(cx, buffers, metas)? else {
                return Ok(());
            };
            let now = clock::now();
            let conditions = self.conditioner.conditions_at(now);
            for (buffer, meta) in buffers.iter().zip(&metas[..count]) {
                for packet in buffer[..meta.len].chunks(meta.stride.max(1)) {
                    incoming.push(now, &conditions, *meta, packet);
                }
            }
        }
        // More packets are waiting, and the system will not wake the task for them, so wake it
        // here.
        cx.waker().wake_by_ref();
        Ok(())
    }
}

impl Shared {
    /// Delivers packets at their arrival times, until the socket is dropped and its remaining
    /// packets are sent.
    async fn deliver(self: Arc<Self>, mut timer: PreciseTimer) {
        while let Some(next) = self.deliver_arrived() {
            tokio::select! {
                biased;
                () = timer.until(next) => {}
                () = self.changed.notified() => {}
            }
        }
    }

    /// Returns the time of the next delivery, or `None` if the task is done.
    fn deliver_arrived(&self) -> Option<Micros> {
        let (mut queues, now) = (self.queues(), clock::now());
        while let Some((destination, packet)) = queues.outgoing.pop(now) {
            // A packet that cannot be sent is lost, as on any network.
            self.socket.send(&[transmit(destination, &packet)]);
        }
        let outgoing = queues.outgoing.next_arrival();
        if queues.is_closed {
            return outgoing;
        }
        let mut incoming = queues.incoming.next_arrival().unwrap_or(NEVER);
        if incoming <= now {
            if let Some(receiver) = queues.receiver.take() {
                receiver.wake();
            }
            // The packets are due. The receiving task notifies this task after it has taken them.
            incoming = NEVER;
        }
        Some(incoming.min(outgoing.unwrap_or(NEVER)))
    }

    fn queues(&self) -> MutexGuard<'_, Queues> {
        self.queues.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for ConditionedSocket {
    fn drop(&mut self) {
        self.shared.queues().is_closed = true;
        self.shared.changed.notify_one();
    }
}

impl Socket for ConditionedSocket {
    fn send(&self, transmits: &[Transmit<'_>]) -> usize {
        if !self.conditioner.is_active() {
            return self.shared.socket.send(transmits);
        }
        let (mut queues, now) = (self.shared.queues(), clock::now());
        let conditions = self.conditioner.conditions_at(now);
        for transmit in transmits {
            for packet in packets(transmit) {
                queues
                    .outgoing
                    .push(now, &conditions, transmit.destination, packet);
            }
        }
        if let Err(error) = self.notify_delivery(&mut queues) {
            tracing::debug!("cannot delay packets: {error}");
        }
        transmits.len()
    }

    fn poll_recv(
        &self,
        cx: &mut Context<'_>,
        buffers: &mut [IoSliceMut<'_>],
        metas: &mut [RecvMeta],
    ) -> Poll<io::Result<usize>> {
        if !self.conditioner.is_active() && !self.has_incoming.load(Relaxed) {
            return self.shared.socket.poll_recv(cx, buffers, metas);
        }
        let mut queues = self.shared.queues();
        // Set the flag first, since an error can leave packets in the queue.
        self.has_incoming.store(true, Relaxed);
        self.read_into(&mut queues.incoming, cx, buffers, metas)?;
        let (now, mut count) = (clock::now(), 0);
        for (buffer, meta) in buffers.iter_mut().zip(metas) {
            let Some((received, packet)) = queues.incoming.pop(now) else {
                break;
            };
            let len = packet.len().min(buffer.len());
            buffer[..len].copy_from_slice(&packet[..len]);
            *meta = RecvMeta {
                len,
                stride: len,
                ..received
            };
            count += 1;
        }
        let has_incoming = queues.incoming.next_arrival().is_some();
        self.has_incoming.store(has_incoming, Relaxed);
        if count > 0 {
            return Poll::Ready(Ok(count));
        }
        if has_incoming {
            queues.receiver = Some(cx.waker().clone());
            self.notify_delivery(&mut queues)?;
        }
        Poll::Pending
    }

    fn icmp_errors(&self) -> Option<IcmpErrors> {
        self.shared.socket.icmp_errors()
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        self.shared.socket.local_addr()
    }

    fn max_transmit_segments(&self) -> usize {
        self.shared.socket.max_transmit_segments()
    }

    fn max_receive_segments(&self) -> usize {
        self.shared.socket.max_receive_segments()
    }
}

#[cfg(test)]
mod tests {
    use std::future::poll_fn;

    use tokio::net::UdpSocket;

    use super::*;
    use crate::{
        NetworkConditions,
        socket::{bound::bind, portable},
    };

    /// A conditioned socket and a plain peer.
    struct Pair {
        conditioner: NetworkConditioner,
        socket: Arc<ConditionedSocket>,
        peer: UdpSocket,
    }

    impl Pair {
        async fn new() -> Self {
            let system = bind("127.0.0.1:0".parse().unwrap()).unwrap();
            let system = portable::wrap(system, None).unwrap();
            let conditioner = NetworkConditioner::new(1);
            let socket = Arc::new(ConditionedSocket::new(system, conditioner.clone()));
            let peer = UdpSocket::bind("127.0.0.1:0").await.unwrap();
            peer.connect(socket.local_addr().unwrap()).await.unwrap();
            Self {
                conditioner,
                socket,
                peer,
            }
        }

        /// Sends each byte as a separate packet.
        fn send(&self, packets: &[u8]) {
            let transmit = Transmit {
                destination: self.peer.local_addr().unwrap(),
                ecn: None,
                contents: packets,
                segment_size: (packets.len() > 1).then_some(1),
                src_ip: None,
            };
            assert_eq!(self.socket.send(&[transmit]), 1);
        }

        async fn receive(&self) -> u8 {
            let (mut buffer, mut metas) = ([0; 8], [RecvMeta::default()]);
            let received = poll_fn(|cx| {
                let buffers = &mut [IoSliceMut::new(&mut buffer)];
                self.socket.poll_recv(cx, buffers, &mut metas)
            });
            received.await.unwrap();
            buffer[0]
        }
    }

    async fn receive(peer: &UdpSocket) -> u8 {
        let mut buffer = [0; 8];
        peer.recv(&mut buffer).await.unwrap();
        buffer[0]
    }

    fn round_trip(millis: u64) -> NetworkConditions {
        NetworkConditions {
            round_trip: Micros::from_millis(millis),
            ..NetworkConditions::default()
        }
    }

    #[tokio::test]
    async fn an_inactive_conditioner_starts_no_task() {
        let pair = Pair::new().await;
        pair.send(&[1]);
        assert_eq!(receive(&pair.peer).await, 1);
        pair.peer.send(&[2]).await.unwrap();
        assert_eq!(pair.receive().await, 2);
        assert!(!pair.socket.shared.queues().has_delivery_task);
    }

    #[tokio::test]
    async fn packets_are_never_early_in_either_direction() {
        let pair = Pair::new().await;
        pair.conditioner.set(round_trip(40));
        let sent_at = clock::now();
        pair.send(&[1]);
        assert_eq!(receive(&pair.peer).await, 1);
        let answered_at = clock::now();
        pair.peer.send(&[2]).await.unwrap();
        assert_eq!(pair.receive().await, 2);
        let delays = [answered_at - sent_at, clock::now() - answered_at];
        assert!(delays.iter().all(|delay| *delay >= Micros::from_millis(20)));
    }

    #[tokio::test]
    async fn packets_in_flight_survive_a_change_of_conditions_and_a_dropped_socket() {
        let pair = Pair::new().await;
        pair.conditioner.set(round_trip(40));
        pair.send(&[1, 2]);
        pair.conditioner.set(NetworkConditions::default());
        pair.send(&[3]);
        drop(pair.socket);
        for expected in [3, 1, 2] {
            assert_eq!(receive(&pair.peer).await, expected);
        }
    }

    #[tokio::test]
    async fn an_outage_drops_packets_until_it_ends() {
        let pair = Pair::new().await;
        pair.conditioner.begin_outage(Micros::from_secs(3_600));
        pair.send(&[1]);
        tokio::task::yield_now().await;
        pair.conditioner.begin_outage(Micros::ZERO);
        assert!(!pair.conditioner.is_active());
        pair.send(&[2]);
        assert_eq!(receive(&pair.peer).await, 2);
    }
}
