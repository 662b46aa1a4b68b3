//! A link with a limited rate and a queue in front of it.

use synced_protocol::time::Micros;

/// The IPv4 and UDP headers of a packet.
const HEADER_BYTES: u64 = 28;

/// Transmits packets one after the other, and drops those that would wait too long.
#[derive(Debug, Clone, Copy)]
pub struct Bottleneck {
    bits_per_second: u64,
    wait_max: Micros,
    busy_until: Micros,
}

impl Bottleneck {
    /// An idle link. The rate includes IP and UDP headers, and must not be zero.
    #[must_use]
    pub const fn new(bits_per_second: u64, wait_max: Micros) -> Self {
        Self {
            bits_per_second,
            wait_max,
            busy_until: Micros::ZERO,
        }
    }

    /// Returns the time at which a UDP payload has left the link, or `None` if it is dropped.
    pub fn transmit(&mut self, now: Micros, bytes: usize) -> Option<Micros> {
        (self.busy_until.since(now) <= self.wait_max).then(|| {
            let bits = 8 * (bytes as u64 + HEADER_BYTES);
            self.busy_until =
                self.busy_until.max(now) + Micros(bits * 1_000_000 / self.bits_per_second);
            self.busy_until
        })
    }
}
