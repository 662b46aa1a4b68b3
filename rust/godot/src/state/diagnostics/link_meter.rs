//! The recent bandwidth, loss and round-trip time of the connection.

use synced_protocol::time::Micros;
use synced_transport::TransportCounters;

/// The weight of earlier packets after one update. A second alone has too few for a loss rate.
const LOSS_DECAY: f64 = 0.8;

/// Turns the transport's counters into rates.
#[derive(Debug, Default)]
pub(crate) struct LinkMeter {
    before: Option<(Micros, TransportCounters)>,
    /// The bytes per second that were sent and received.
    rates: (f64, f64),
    /// The decaying numbers of lost and of sent packets.
    packets: (f64, f64),
}

impl LinkMeter {
    /// Call this about once a second.
    pub(in crate::state) fn update(&mut self, now: Micros, counters: TransportCounters) {
        let Some((then, before)) = self.before.replace((now, counters)) else {
            return;
        };
        // After a stall, the statistics of several seconds arrive in one frame.
        let seconds = now.since(then).as_secs_f64().max(0.5);
        let added = |count: fn(&TransportCounters) -> u64| {
            count(&counters).saturating_sub(count(&before)) as f64
        };
        self.rates = (
            added(|counters| counters.bytes_sent) / seconds,
            added(|counters| counters.bytes_received) / seconds,
        );
        self.packets = (
            LOSS_DECAY * self.packets.0 + added(|counters| counters.packets_lost),
            LOSS_DECAY * self.packets.1 + added(|counters| counters.packets_sent),
        );
    }

    /// The bytes of UDP payload per second that this game sends.
    pub(crate) const fn sent(&self) -> f64 {
        self.rates.0
    }

    /// The bytes of UDP payload per second that this game receives.
    pub(crate) const fn received(&self) -> f64 {
        self.rates.1
    }

    /// The share of this game's recent packets that were lost.
    pub(crate) fn loss(&self) -> f64 {
        (self.packets.0 / self.packets.1.max(1.0)).min(1.0)
    }

    /// QUIC's smoothed round-trip time, or zero without a network.
    pub(crate) fn round_trip(&self) -> Micros {
        Micros(
            self.before
                .map_or(0, |(_, counters)| counters.round_trip_us),
        )
    }
}
