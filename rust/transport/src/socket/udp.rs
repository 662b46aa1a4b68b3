//! The interface between QUIC and whatever carries its packets.

use std::{
    fmt,
    io::{self, IoSliceMut},
    net::SocketAddr,
    task::{Context, Poll},
};

use futures_util::stream::BoxStream;
use quinn::udp::{RecvMeta, Transmit};

/// The maximum number of transmits in one call of [`Socket::send`].
pub(crate) const TRANSMITS_MAX: usize = 32;

/// Eight bytes of a packet's ciphertext, which only those on its path can know.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct PacketMark([u8; 8]);

impl PacketMark {
    /// The mark follows the longest short header, and lies within the shortest packet.
    pub(crate) const END: usize = 24;

    /// Returns `None` if the packet, or the quoted part of it, is too short.
    pub(crate) fn of(packet: &[u8]) -> Option<Self> {
        packet.get(..Self::END)?.last_chunk().copied().map(Self)
    }
}

/// One item for each ICMP error. It has the mark of the quoted packet if the port was closed.
pub(crate) type IcmpErrors = BoxStream<'static, Option<PacketMark>>;

/// A UDP socket of the system or of a simulation, or a layer above one. No method blocks.
pub(crate) trait Socket: fmt::Debug + Send + Sync {
    /// Sends the first of 1 to [`TRANSMITS_MAX`] transmits, and returns how many. Zero means that
    /// the send buffer is full. A packet that fails for another reason counts as sent and lost.
    fn send(&self, transmits: &[Transmit<'_>]) -> usize;

    /// Fills the first buffers with received packets, and returns how many.
    fn poll_recv(
        &self,
        cx: &mut Context<'_>,
        buffers: &mut [IoSliceMut<'_>],
        metas: &mut [RecvMeta],
    ) -> Poll<io::Result<usize>>;

    fn local_addr(&self) -> io::Result<SocketAddr>;

    /// Starts to collect ICMP errors, if the system reports them with the packet that they quote.
    fn icmp_errors(&self) -> Option<IcmpErrors> {
        None
    }

    /// The number of packets that one transmit may hold, by segmentation offload.
    fn max_transmit_segments(&self) -> usize {
        1
    }

    /// The number of packets that one buffer may receive.
    fn max_receive_segments(&self) -> usize {
        1
    }
}

/// Returns the transmit of a single packet.
pub(crate) const fn transmit(destination: SocketAddr, contents: &[u8]) -> Transmit<'_> {
    Transmit {
        destination,
        ecn: None,
        contents,
        segment_size: None,
        src_ip: None,
    }
}

/// Iterates over the packets of a transmit.
pub(crate) fn packets<'a>(transmit: &Transmit<'a>) -> impl Iterator<Item = &'a [u8]> {
    let size = transmit.segment_size.unwrap_or(transmit.contents.len());
    transmit.contents.chunks(size.max(1))
}
