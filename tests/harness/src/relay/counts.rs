//! Packet and byte counters of a relay.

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

    pub(super) fn add(&mut self, payload_bytes: usize) {
        let bytes = payload_bytes as u64 + IP_UDP_HEADER_BYTES;
        self.packets += 1;
        self.bytes += bytes;
        self.largest_bytes = self.largest_bytes.max(bytes);
    }
}

/// The traffic through a relay, by direction.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Traffic {
    /// Sent by the client.
    pub up: PacketCounts,
    /// Sent by the server.
    pub down: PacketCounts,
}

impl Traffic {
    /// The traffic since an earlier reading.
    #[must_use]
    pub const fn since(self, earlier: Self) -> Self {
        Self {
            up: self.up.since(earlier.up),
            down: self.down.since(earlier.down),
        }
    }

    /// The number of packets in both directions.
    #[must_use]
    pub const fn packets(self) -> u64 {
        self.up.packets + self.down.packets
    }

    /// The size of the largest UDP payload in either direction, in bytes.
    #[must_use]
    pub fn largest_payload_bytes(self) -> usize {
        let largest = self.up.largest_bytes.max(self.down.largest_bytes);
        largest.saturating_sub(IP_UDP_HEADER_BYTES) as usize
    }
}
