//! A carrier as a socket.

use std::{
    io::{self, IoSliceMut},
    net::{IpAddr, Ipv6Addr, SocketAddr},
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    task::{Context, Poll},
};

use quinn::udp::{RecvMeta, Transmit};

use super::{
    alias::is_alias,
    message::Packet,
    path::{Arrival, CARRIER_HOST_ID, CarrierEnd},
};
use crate::socket::udp::{self, Socket};

/// All of a host's carrier, or one connection's port on that of a guest.
#[derive(Debug)]
pub(crate) struct CarrierSocket {
    end: Arc<CarrierEnd>,
    /// `None` on a host.
    port: Option<u8>,
    lost: Mutex<Vec<IpAddr>>,
}

impl CarrierSocket {
    pub(crate) fn of_host(end: Arc<CarrierEnd>) -> Arc<Self> {
        Arc::new(Self {
            end,
            port: None,
            lost: Mutex::default(),
        })
    }

    /// Replaces the guest's previous socket. Also returns the address of the host.
    pub(crate) fn of_guest(end: Arc<CarrierEnd>) -> (Arc<Self>, SocketAddr) {
        let port = {
            let mut queues = end.queues();
            while queues.arrivals.try_recv().is_ok() {}
            queues.port = queues.port.wrapping_add(1);
            queues.port
        };
        let host = end.aliases.address(CARRIER_HOST_ID, port);
        (
            Arc::new(Self {
                end,
                port: Some(port),
                lost: Mutex::default(),
            }),
            host,
        )
    }

    /// Returns a peer that has left, and whose packets have all been read.
    pub(crate) fn take_lost(&self) -> Option<IpAddr> {
        self.lost().pop()
    }

    fn lost(&self) -> MutexGuard<'_, Vec<IpAddr>> {
        self.lost.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn has_port(&self, port: u8) -> bool {
        self.port.is_none_or(|own| own == port)
    }
}

impl Socket for CarrierSocket {
    fn send(&self, transmits: &[Transmit<'_>]) -> usize {
        let mut queues = self.end.queues();
        for transmit in transmits {
            let Some((peer, port)) = self.end.aliases.resolve(transmit.destination) else {
                continue;
            };
            for packet in udp::packets(transmit) {
                let bytes = queues.arena.join(&[packet]);
                // Waiting for a stalled game would hold up the players on UDP too.
                let _ = queues.departures.try_send(Packet { peer, port, bytes });
            }
        }
        transmits.len()
    }

    fn poll_recv(
        &self,
        cx: &mut Context<'_>,
        buffers: &mut [IoSliceMut<'_>],
        metas: &mut [RecvMeta],
    ) -> Poll<io::Result<usize>> {
        let (mut queues, aliases, mut count) = (self.end.queues(), self.end.aliases, 0);
        while count < buffers.len()
            && self.has_port(queues.port)
            && let Poll::Ready(Some(arrival)) = queues.arrivals.poll_recv(cx)
        {
            match arrival {
                Arrival::Packet(Packet { peer, port, bytes }) if self.has_port(port) => {
                    let (addr, len) = (aliases.address(peer, port), bytes.len());
                    buffers[count][..len].copy_from_slice(&bytes);
                    metas[count] = RecvMeta {
                        addr,
                        len,
                        stride: len,
                        ecn: None,
                        dst_ip: None,
                    };
                    count += 1;
                }
                Arrival::Packet(_) => {}
                Arrival::Lost(peer) => self.lost().push(aliases.address(peer, 0).ip()),
            }
        }
        match count {
            0 => Poll::Pending,
            count => Poll::Ready(Ok(count)),
        }
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        Ok((Ipv6Addr::UNSPECIFIED, 0).into())
    }
}

/// A host's own ports and its carrier, as one socket.
#[derive(Debug)]
pub(crate) struct HostSocket {
    direct: Arc<dyn Socket>,
    carrier: Arc<dyn Socket>,
    /// Alternates, so that neither can starve the other.
    carrier_goes_first: AtomicBool,
}

impl HostSocket {
    pub(crate) fn new(direct: Arc<dyn Socket>, carrier: Arc<CarrierSocket>) -> Arc<Self> {
        Arc::new(Self {
            direct,
            carrier,
            carrier_goes_first: AtomicBool::new(false),
        })
    }
}

impl Socket for HostSocket {
    fn send(&self, transmits: &[Transmit<'_>]) -> usize {
        match transmits
            .iter()
            .take_while(|transmit| !is_alias(transmit.destination))
            .count()
        {
            0 => self.carrier.send(&transmits[..1]),
            count => self.direct.send(&transmits[..count]),
        }
    }

    fn poll_recv(
        &self,
        cx: &mut Context<'_>,
        buffers: &mut [IoSliceMut<'_>],
        metas: &mut [RecvMeta],
    ) -> Poll<io::Result<usize>> {
        let mut sockets = [&self.direct, &self.carrier];
        if self.carrier_goes_first.fetch_xor(true, Relaxed) {
            sockets.reverse();
        }
        match sockets[0].poll_recv(cx, buffers, metas) {
            Poll::Pending => sockets[1].poll_recv(cx, buffers, metas),
            ready => ready,
        }
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        self.direct.local_addr()
    }

    fn max_transmit_segments(&self) -> usize {
        self.direct.max_transmit_segments()
    }

    fn max_receive_segments(&self) -> usize {
        self.direct.max_receive_segments()
    }
}
