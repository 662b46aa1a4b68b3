//! Counters of an endpoint.

use std::{
    pin::pin,
    sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed},
};

use serde::{Deserialize, Serialize};
use tokio::time;

use crate::limits::STATS_INTERVAL;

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

    pub(crate) fn set_connections(&self, open: usize) {
        self.connections.store(open as u64, Relaxed);
    }

    pub(crate) fn count_refused(&self) {
        self.refused.fetch_add(1, Relaxed);
    }

    pub(crate) fn count_dropped_datagram(&self) {
        self.datagrams_dropped.fetch_add(1, Relaxed);
    }
}

/// Runs `task`, and adds the connection's counters to `totals` periodically and when the task ends.
pub(crate) async fn sample_while<R>(
    connection: &quinn::Connection,
    totals: &TransportStats,
    task: impl Future<Output = R>,
) -> R {
    let mut sampler = StatsSampler::default();
    let mut ticks = time::interval(STATS_INTERVAL);
    let mut task = pin!(task);
    let result = loop {
        tokio::select! {
            biased;
            result = &mut task => break result,
            _ = ticks.tick() => sampler.sample(connection, totals),
        }
    };
    sampler.sample(connection, totals);
    result
}

/// Accumulates the changes in a connection's counters since the previous sample.
#[derive(Debug, Default)]
struct StatsSampler {
    before: quinn::ConnectionStats,
}

impl StatsSampler {
    fn sample(&mut self, connection: &quinn::Connection, totals: &TransportStats) {
        let (now, before) = (connection.stats(), &self.before);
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
