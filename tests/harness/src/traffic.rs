//! Traffic counters of UDP sockets, and rates from them.

use std::ops::{AddAssign, Sub};

use serde::{Deserialize, Serialize};
use synced_transport::TransportCounters;

/// The size of the IPv4 header (without options) and the UDP header of a datagram, in bytes.
pub const IP_UDP_HEADER_BYTES: u64 = 20 + 8;

/// The traffic of one socket, or the sum of several.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Traffic {
    /// Bytes of UDP payload sent.
    pub bytes_sent: u64,
    /// Bytes of UDP payload received.
    pub bytes_received: u64,
    /// UDP datagrams sent.
    pub datagrams_sent: u64,
    /// UDP datagrams received.
    pub datagrams_received: u64,
}

/// Traffic per second.
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct TrafficRates {
    /// Bytes of UDP payload sent.
    pub bytes_sent_per_s: f64,
    /// Bytes of UDP payload received.
    pub bytes_received_per_s: f64,
    /// UDP datagrams sent.
    pub datagrams_sent_per_s: f64,
    /// UDP datagrams received.
    pub datagrams_received_per_s: f64,
    /// Bytes sent including UDP and IP headers, [`IP_UDP_HEADER_BYTES`] per datagram.
    pub ip_bytes_sent_per_s: f64,
    /// Bytes received including UDP and IP headers.
    pub ip_bytes_received_per_s: f64,
}

impl Traffic {
    /// The rates of traffic that took `span_s` seconds; 0 for an empty span.
    #[must_use]
    pub fn rates(&self, span_s: f64) -> TrafficRates {
        let rate = |count: u64| {
            if span_s > 0.0 {
                count as f64 / span_s
            } else {
                0.0
            }
        };
        let with_headers = |bytes, datagrams| rate(bytes + datagrams * IP_UDP_HEADER_BYTES);
        TrafficRates {
            bytes_sent_per_s: rate(self.bytes_sent),
            bytes_received_per_s: rate(self.bytes_received),
            datagrams_sent_per_s: rate(self.datagrams_sent),
            datagrams_received_per_s: rate(self.datagrams_received),
            ip_bytes_sent_per_s: with_headers(self.bytes_sent, self.datagrams_sent),
            ip_bytes_received_per_s: with_headers(self.bytes_received, self.datagrams_received),
        }
    }
}

impl From<TransportCounters> for Traffic {
    fn from(counters: TransportCounters) -> Self {
        Self {
            bytes_sent: counters.bytes_sent,
            bytes_received: counters.bytes_received,
            datagrams_sent: counters.udp_sent,
            datagrams_received: counters.udp_received,
        }
    }
}

impl AddAssign for Traffic {
    fn add_assign(&mut self, other: Self) {
        self.bytes_sent += other.bytes_sent;
        self.bytes_received += other.bytes_received;
        self.datagrams_sent += other.datagrams_sent;
        self.datagrams_received += other.datagrams_received;
    }
}

/// Computes the traffic since `before`. The difference saturates at 0, since a new socket restarts
/// its counters.
impl Sub for Traffic {
    type Output = Self;

    fn sub(self, before: Self) -> Self {
        Self {
            bytes_sent: self.bytes_sent.saturating_sub(before.bytes_sent),
            bytes_received: self.bytes_received.saturating_sub(before.bytes_received),
            datagrams_sent: self.datagrams_sent.saturating_sub(before.datagrams_sent),
            datagrams_received: self
                .datagrams_received
                .saturating_sub(before.datagrams_received),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const BEFORE: Traffic = Traffic {
        bytes_sent: 100,
        bytes_received: 200,
        datagrams_sent: 1,
        datagrams_received: 2,
    };

    #[test]
    fn rates_are_the_difference_over_time_and_include_headers() {
        let mut now = BEFORE;
        now += Traffic {
            bytes_sent: 2_000,
            bytes_received: 4_000,
            datagrams_sent: 20,
            datagrams_received: 40,
        };
        let rates = (now - BEFORE).rates(2.0);
        let actual = [
            rates.bytes_sent_per_s,
            rates.bytes_received_per_s,
            rates.datagrams_sent_per_s,
            rates.datagrams_received_per_s,
            rates.ip_bytes_sent_per_s,
            rates.ip_bytes_received_per_s,
        ];
        let expected = [1_000.0, 2_000.0, 10.0, 20.0, 1_280.0, 2_560.0];
        assert!(
            actual
                .iter()
                .zip(expected)
                .all(|(actual, expected)| (actual - expected).abs() < 1e-9),
            "{actual:?}"
        );
    }

    #[test]
    fn an_empty_span_and_restarted_counters_give_rates_of_zero() {
        assert_eq!((Traffic::default() - BEFORE).rates(1.0), BEFORE.rates(0.0));
    }
}
