//! Counters of an endpoint.

use std::{
    mem,
    sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed},
    time::{Duration, Instant},
};

use serde::{Deserialize, Serialize};
use synced_protocol::{link::PathStats, live::Loss, time::Micros};

use crate::limits::{PATH_STATS_INTERVAL, STATS_INTERVAL};

/// The counters of an endpoint, summed over its connections. Any thread can read them without
/// locking.
///
/// QUIC's counters are added every [`STATS_INTERVAL`](crate::limits::STATS_INTERVAL) and when a
/// connection ends.
#[derive(Debug, Default)]
pub struct TransportStats {
    connections: AtomicU64,
    bytes_sent: AtomicU64,
    bytes_received: AtomicU64,
    udp_sent: AtomicU64,
    udp_received: AtomicU64,
    packets_sent: AtomicU64,
    packets_lost: AtomicU64,
    datagrams_sent: AtomicU64,
    datagrams_received: AtomicU64,
    datagrams_dropped: AtomicU64,
    refused: AtomicU64,
    round_trip_us: AtomicU64,
    tunnels: AtomicU64,
    is_tunneled: AtomicBool,
}

/// The values of [`TransportStats`] at one moment.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct TransportCounters {
    /// Connections that are open now.
    pub connections: u64,
    /// Bytes of UDP payload sent.
    pub bytes_sent: u64,
    /// Bytes of UDP payload received.
    pub bytes_received: u64,
    /// UDP datagrams sent, each of which is an IP packet.
    pub udp_sent: u64,
    /// UDP datagrams received.
    pub udp_received: u64,
    /// QUIC packets sent.
    pub packets_sent: u64,
    /// QUIC packets sent and declared lost.
    pub packets_lost: u64,
    /// QUIC datagrams sent.
    pub datagrams_sent: u64,
    /// QUIC datagrams received.
    pub datagrams_received: u64,
    /// Outgoing datagrams that were dropped because they were too large or the send buffer was
    /// full.
    pub datagrams_dropped: u64,
    /// Incoming connections that were refused or failed.
    pub refused: u64,
    /// The round-trip time of the most recently sampled connection, in microseconds.
    pub round_trip_us: u64,
    /// The tunnels over TCP that are open at a server now.
    pub tunnels: u64,
}

impl TransportStats {
    /// Returns the current values. The counters are not read atomically as a group.
    #[must_use]
    pub fn counters(&self) -> TransportCounters {
        TransportCounters {
            connections: self.connections.load(Relaxed),
            bytes_sent: self.bytes_sent.load(Relaxed),
            bytes_received: self.bytes_received.load(Relaxed),
            udp_sent: self.udp_sent.load(Relaxed),
            udp_received: self.udp_received.load(Relaxed),
            packets_sent: self.packets_sent.load(Relaxed),
            packets_lost: self.packets_lost.load(Relaxed),
            datagrams_sent: self.datagrams_sent.load(Relaxed),
            datagrams_received: self.datagrams_received.load(Relaxed),
            datagrams_dropped: self.datagrams_dropped.load(Relaxed),
            refused: self.refused.load(Relaxed),
            round_trip_us: self.round_trip_us.load(Relaxed),
            tunnels: self.tunnels.load(Relaxed),
        }
    }

    /// Whether a client reaches its server over TCP instead of UDP. With several connections, the
    /// one that carried the latest datagram counts.
    #[must_use]
    pub fn is_tunneled(&self) -> bool {
        self.is_tunneled.load(Relaxed)
    }

    pub(crate) fn set_tunneled(&self, is_tunneled: bool) {
        self.is_tunneled.store(is_tunneled, Relaxed);
    }

    pub(crate) fn set_tunnels(&self, open: usize) {
        self.tunnels.store(open as u64, Relaxed);
    }

    pub(crate) fn count_opened(&self) {
        self.connections.fetch_add(1, Relaxed);
    }

    pub(crate) fn count_closed(&self, connections: usize) {
        self.connections.fetch_sub(connections as u64, Relaxed);
    }

    pub(crate) fn count_refused(&self) {
        self.refused.fetch_add(1, Relaxed);
    }

    pub(crate) fn count_dropped_datagram(&self) {
        self.datagrams_dropped.fetch_add(1, Relaxed);
    }
}

/// Accumulates the changes in a connection's counters since the previous sample.
#[derive(Debug)]
pub(crate) struct StatsSampler {
    before: quinn::ConnectionStats,
    path: PathMeter,
    /// The number of consecutive samples before which no packet has arrived.
    silent_samples: u32,
}

impl StatsSampler {
    pub(crate) fn new(now: Instant) -> Self {
        Self {
            before: quinn::ConnectionStats::default(),
            path: PathMeter::new(now),
            silent_samples: 0,
        }
    }

    /// How long nothing has arrived. A stall of this process counts as one interval.
    pub(crate) fn silence(&self) -> Duration {
        STATS_INTERVAL * self.silent_samples
    }

    /// Returns the path's statistics up to the last sample, once per [`PATH_STATS_INTERVAL`].
    pub(crate) fn poll_path(&mut self, now: Instant) -> Option<PathStats> {
        self.path.poll(now, &self.before)
    }

    pub(crate) fn sample(&mut self, connection: &quinn_proto::Connection, totals: &TransportStats) {
        let (now, before) = (connection.stats(), &self.before);
        let is_silent = now.udp_rx.bytes == before.udp_rx.bytes;
        self.silent_samples = if is_silent {
            self.silent_samples + 1
        } else {
            0
        };
        for (total, now, before) in [
            (&totals.bytes_sent, now.udp_tx.bytes, before.udp_tx.bytes),
            (
                &totals.bytes_received,
                now.udp_rx.bytes,
                before.udp_rx.bytes,
            ),
            (
                &totals.udp_sent,
                now.udp_tx.datagrams,
                before.udp_tx.datagrams,
            ),
            (
                &totals.udp_received,
                now.udp_rx.datagrams,
                before.udp_rx.datagrams,
            ),
            (
                &totals.packets_sent,
                now.path.sent_packets,
                before.path.sent_packets,
            ),
            (
                &totals.packets_lost,
                now.path.lost_packets,
                before.path.lost_packets,
            ),
            (
                &totals.datagrams_sent,
                now.frame_tx.datagram,
                before.frame_tx.datagram,
            ),
            (
                &totals.datagrams_received,
                now.frame_rx.datagram,
                before.frame_rx.datagram,
            ),
        ] {
            total.fetch_add(now.saturating_sub(before), Relaxed);
        }
        let round_trip_us = u64::try_from(now.path.rtt.as_micros()).unwrap_or(u64::MAX);
        totals.round_trip_us.store(round_trip_us, Relaxed);
        self.before = now;
    }
}

/// Turns a connection's counters into recent rates.
#[derive(Debug)]
struct PathMeter {
    measured_at: Instant,
    bytes_sent: u64,
    bytes_received: u64,
    packets_sent: u64,
    packets_lost: u64,
}

impl PathMeter {
    const fn new(now: Instant) -> Self {
        Self {
            measured_at: now,
            bytes_sent: 0,
            bytes_received: 0,
            packets_sent: 0,
            packets_lost: 0,
        }
    }

    fn poll(&mut self, now: Instant, totals: &quinn::ConnectionStats) -> Option<PathStats> {
        let elapsed = now.duration_since(self.measured_at);
        // The samples are not exactly periodic.
        if elapsed < PATH_STATS_INTERVAL - STATS_INTERVAL / 2 {
            return None;
        }
        self.measured_at = now;
        let growth = |known: &mut u64, total: u64| total.saturating_sub(mem::replace(known, total));
        let rate = |bytes: u64| (bytes as f64 / elapsed.as_secs_f64()) as u32;
        Some(PathStats {
            round_trip: Micros(u64::try_from(totals.path.rtt.as_micros()).unwrap_or(u64::MAX)),
            loss: Loss::of(
                growth(&mut self.packets_lost, totals.path.lost_packets),
                growth(&mut self.packets_sent, totals.path.sent_packets),
            ),
            send_rate: rate(growth(&mut self.bytes_sent, totals.udp_tx.bytes)),
            receive_rate: rate(growth(&mut self.bytes_received, totals.udp_rx.bytes)),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn path_statistics_cover_only_the_last_interval() {
        let start = Instant::now();
        let (mut meter, mut totals) = (PathMeter::new(start), quinn::ConnectionStats::default());
        (totals.udp_tx.bytes, totals.path.sent_packets) = (50_000, 100);
        assert_eq!(meter.poll(start + STATS_INTERVAL, &totals), None);
        assert!(meter.poll(start + PATH_STATS_INTERVAL, &totals).is_some());
        (totals.udp_tx.bytes, totals.udp_rx.bytes) = (56_000, 800);
        (totals.path.sent_packets, totals.path.lost_packets) = (120, 2);
        let stats = meter
            .poll(start + 3 * PATH_STATS_INTERVAL, &totals)
            .unwrap();
        assert_eq!((stats.send_rate, stats.receive_rate), (3_000, 400));
        assert_eq!(stats.loss, Loss::of(1, 10));
    }
}
