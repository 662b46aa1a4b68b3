//! Packet and byte counters of a relay.

use std::sync::atomic::{AtomicU64, Ordering};

use crate::traffic::IP_UDP_HEADER_BYTES;

/// The traffic that one side sent through a relay, including lost packets.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct PacketCounts {
    /// The number of packets.
    pub packets: u64,
    /// The total size, including IP and UDP headers.
    pub bytes: u64,
    /// The number of lost packets.
    pub lost: u64,
    /// The size of the largest packet so far, including headers.
    pub largest_bytes: u64,
}

impl PacketCounts {
    /// Returns the traffic since `earlier`. `largest_bytes` still covers the relay's whole
    /// lifetime.
    #[must_use]
    pub const fn since(self, earlier: Self) -> Self {
        Self {
            packets: self.packets - earlier.packets,
            bytes: self.bytes - earlier.bytes,
            lost: self.lost - earlier.lost,
            largest_bytes: self.largest_bytes,
        }
    }
}

#[derive(Debug, Default)]
pub(super) struct PacketCounters {
    packets: AtomicU64,
    bytes: AtomicU64,
    lost: AtomicU64,
    largest_bytes: AtomicU64,
}

impl PacketCounters {
    pub(super) fn count(&self, payload_bytes: usize, is_lost: bool) {
        let bytes = payload_bytes as u64 + IP_UDP_HEADER_BYTES;
        self.packets.fetch_add(1, Ordering::Relaxed);
        self.bytes.fetch_add(bytes, Ordering::Relaxed);
        self.lost.fetch_add(is_lost.into(), Ordering::Relaxed);
        self.largest_bytes.fetch_max(bytes, Ordering::Relaxed);
    }

    pub(super) fn read(&self) -> PacketCounts {
        PacketCounts {
            packets: self.packets.load(Ordering::Relaxed),
            bytes: self.bytes.load(Ordering::Relaxed),
            lost: self.lost.load(Ordering::Relaxed),
            largest_bytes: self.largest_bytes.load(Ordering::Relaxed),
        }
    }
}
