//! Chooses between UDP and a tunnel for one connection.

use std::{
    future::pending,
    io::{self, IoSliceMut},
    sync::{
        Arc, Mutex, PoisonError,
        atomic::{AtomicBool, AtomicU64, Ordering::Relaxed},
    },
    task::{Context, Poll, ready},
    time::Duration,
};

use quinn::udp::{RecvMeta, Transmit};
use synced_protocol::limits::MAX_UDP_PAYLOAD_BYTES;
use tokio::{sync::Notify, task::JoinSet, time};

use super::dialer::{Dialer, OpenTunnel};
use crate::{
    clock,
    limits::{PATH_SILENCE_MAX, UDP_PROBE_INTERVAL_MAX, UDP_PROBE_INTERVAL_MIN, UDP_RETURNS_MAX},
    socket::udp::{Socket, transmit},
    tunnel::{inbox::Inbox, outbox::Outbox, pump},
};

/// The start of a QUIC packet with a reserved version and two connection IDs of 8 bytes. A server
/// answers it with a list of its versions, and keeps no state (RFC 9000 section 6).
const PROBE_HEADER: &[u8] = b"\xc0\x0a\x0a\x0a\x0a\x08UDPprobe\x08UDPprobe";

/// The two paths to a server. Packets are sent on one of them, and received on both.
#[derive(Debug)]
pub(super) struct Paths {
    udp: Arc<dyn Socket>,
    dialer: Dialer,
    inbox: Inbox,
    outbox: Arc<Outbox>,
    /// The task of the tunnel, if there is one.
    tunnel: Mutex<JoinSet<()>>,
    is_tunneled: AtomicBool,
    /// When the last packet arrived, in microseconds.
    heard_at: AtomicU64,
    probe_answered: Notify,
}

impl Paths {
    pub(super) fn new(udp: Arc<dyn Socket>, dialer: Dialer) -> Self {
        Self {
            udp,
            dialer,
            inbox: Inbox::new(),
            outbox: Arc::default(),
            tunnel: Mutex::default(),
            is_tunneled: AtomicBool::new(false),
            heard_at: AtomicU64::new(clock::now().0),
            probe_answered: Notify::new(),
        }
    }

    pub(super) const fn udp(&self) -> &Arc<dyn Socket> {
        &self.udp
    }

    pub(super) fn is_tunneled(&self) -> bool {
        self.is_tunneled.load(Relaxed)
    }

    pub(super) fn send(&self, transmits: &[Transmit<'_>]) -> usize {
        if !self.is_tunneled() {
            return self.udp.send(transmits);
        }
        for transmit in transmits {
            self.outbox.push(transmit);
        }
        transmits.len()
    }

    pub(super) fn poll_receive(
        &self,
        cx: &mut Context<'_>,
        buffers: &mut [IoSliceMut<'_>],
        metas: &mut [RecvMeta],
    ) -> Poll<io::Result<usize>> {
        let count = ready!(self.inbox.poll_with(&*self.udp, cx, buffers, metas))?;
        for (buffer, meta) in buffers.iter().zip(&metas[..count]) {
            if meta.addr != self.dialer.server() {
                continue;
            }
            // A list of versions has a long header and the version 0. quinn ignores it.
            if let [0x80..=0xff, 0, 0, 0, 0, ..] = buffer[..meta.len] {
                self.probe_answered.notify_waiters();
            } else {
                self.heard_at.store(clock::now().0, Relaxed);
            }
        }
        Poll::Ready(Ok(count))
    }

    /// Closes the current tunnel, and sends through `tunnel` from now on, or else over UDP.
    pub(super) fn switch_to(&self, tunnel: Option<OpenTunnel>) {
        let (server, mut task) = (self.dialer.server(), JoinSet::new());
        tracing::debug!(%server, is_tunneled = tunnel.is_some(), "chose a path");
        self.is_tunneled.store(tunnel.is_some(), Relaxed);
        self.heard_at.store(clock::now().0, Relaxed);
        if let Some(OpenTunnel(socket)) = tunnel {
            let (outbox, inbox) = (self.outbox.clone(), self.inbox.sender(server, None));
            task.spawn(async move {
                let end = pump::run(socket, &outbox, inbox).await;
                tracing::debug!(%server, "the tunnel ended: {end}");
            });
        }
        *self.tunnel.lock().unwrap_or_else(PoisonError::into_inner) = task;
    }

    /// Replaces a path that has fallen silent, and returns to UDP when it works. Never ends.
    pub(super) async fn supervise(&self) {
        let mut returns = 0;
        // When a probe last led to UDP.
        let mut returned_at = None;
        loop {
            let may_return = self.is_tunneled.load(Relaxed) && returns < UDP_RETURNS_MAX;
            let udp_works = async {
                if !may_return {
                    return pending().await;
                }
                self.probe(PATH_SILENCE_MAX, UDP_PROBE_INTERVAL_MAX).await;
            };
            let takes_udp = tokio::select! {
                biased;
                () = self.until_silent() => {
                    // A filter may pass the probe, but not the packets of a connection.
                    let is_filtered = returned_at == Some(self.heard_at.load(Relaxed));
                    if is_filtered {
                        returns = UDP_RETURNS_MAX;
                    }
                    self.recover(!is_filtered).await
                }
                () = udp_works => {
                    returns += 1;
                    true
                }
            };
            if takes_udp {
                self.switch_to(None);
                returned_at = Some(self.heard_at.load(Relaxed));
            }
        }
    }

    /// Takes the first path that works: the current one, UDP, or a new tunnel. Returns `true` for
    /// UDP, to which the caller must switch.
    async fn recover(&self, may_probe: bool) -> bool {
        let heard_again = async {
            while self.silence() >= PATH_SILENCE_MAX {
                time::sleep(UDP_PROBE_INTERVAL_MIN).await;
            }
        };
        tokio::select! {
            biased;
            () = self.probe(
                UDP_PROBE_INTERVAL_MIN,
                UDP_PROBE_INTERVAL_MIN,
            ), if may_probe => return true,
            () = heard_again => {}
            tunnel = self.dialer.open() => self.switch_to(Some(tunnel)),
        }
        false
    }

    /// Probes at doubling intervals, until the server answers over UDP.
    async fn probe(&self, mut interval: Duration, interval_max: Duration) {
        let mut probe = vec![0; MAX_UDP_PAYLOAD_BYTES];
        probe[..PROBE_HEADER.len()].copy_from_slice(PROBE_HEADER);
        let answered = self.probe_answered.notified();
        let probing = async {
            loop {
                self.udp.send(&[transmit(self.dialer.server(), &probe)]);
                time::sleep(interval).await;
                interval = interval_max.min(2 * interval);
            }
        };
        tokio::select! {
            biased;
            () = answered => {}
            () = probing => {}
        }
    }

    pub(super) async fn until_silent(&self) {
        while let Some(left) = PATH_SILENCE_MAX.checked_sub(self.silence()) {
            time::sleep(left).await;
        }
    }

    fn silence(&self) -> Duration {
        Duration::from_micros(clock::now().0.saturating_sub(self.heard_at.load(Relaxed)))
    }
}
