//! Tells one receiver's sender when its records are due.
//!
//! Streams plan with only a part of the sender's packets, so that other data rarely has to wait.
//! Within that part, each update is due at once. Beyond it, a bundle is due as soon as it has an
//! update of each of the fastest senders. Those time their datagrams to arrive together, so the
//! wait is short.

use synced_protocol::{
    input::Lod, limits::PACKET_OVERHEAD_BYTES, live::BundleWriter, time::Micros,
};

use crate::{config::PACKET_INTERVAL_PER_PLAYER, gateway::Gateway};

/// The shortest mean time between the bundles for one receiver.
const GAP_MIN: Micros = Micros::from_millis(4);
/// The same per receiver of the room, which limits a room to 5,000 bundles per second.
const GAP_PER_RECEIVER: Micros = Micros(5 * PACKET_INTERVAL_PER_PLAYER.0);
/// The size of the headers of a bundle, and the share of the bytes that they may take.
const HEADER_BYTES: f32 = (PACKET_OVERHEAD_BYTES + BundleWriter::HEADER_BYTES) as f32;
const HEADER_SHARE: f32 = 0.125;

/// Returns the mean time between the bundles for a receiver with `rate` bytes per second.
pub(super) fn bundle_gap(rate: f32, gateway: &Gateway<'_>) -> Micros {
    let for_bytes = (1e6 * HEADER_BYTES / (rate * HEADER_SHARE)) as u64;
    let gap = Micros(for_bytes.max(GAP_PER_RECEIVER.0 * gateway.player_count() as u64));
    gap.clamp(GAP_MIN, Lod::HALF_RATE.interval())
        .max(gateway.packet_interval())
}

/// Returns the bytes per second that the headers of bundles with this gap take.
pub(super) fn header_rate(gap: Micros) -> f32 {
    HEADER_BYTES / gap.as_secs_f64() as f32
}

/// Returns the finest LOD whose updates are at least `interval` apart.
pub(super) fn finest_lod(interval: Micros) -> Lod {
    Lod::all()
        .find(|lod| lod.interval() >= interval)
        .unwrap_or(Lod::COARSEST)
}

#[derive(Debug, Default)]
pub(super) struct Schedule {
    /// The interval of the fastest senders, their number, and their updates since the last bundle.
    interval: Micros,
    awaited: usize,
    arrived: usize,
    /// How long one of those updates waits for the others. It is zero while packets are not short.
    wait_max: Micros,
    due_at: Option<Micros>,
}

impl Schedule {
    /// Adapts to the LODs of the senders that are streaming.
    pub(super) fn plan(&mut self, lods: impl Iterator<Item = Lod>, gap: Micros) {
        (self.interval, self.awaited) = (finest_lod(gap).max(Lod::HALF_RATE).interval(), 0);
        let (mut used, mut has_exact) = (0.0, false);
        for lod in lods {
            let interval = lod.interval();
            has_exact |= lod == Lod::EXACT;
            used += gap.0 as f32 / interval.max(GAP_MIN).0 as f32;
            if lod != Lod::EXACT && interval < self.interval {
                (self.interval, self.awaited) = (interval, 0);
            }
            self.awaited += usize::from(interval == self.interval);
        }
        // The datagrams of an exact sender are so frequent that bundles can share their packets.
        if has_exact {
            self.awaited = usize::MAX;
        }
        // An update that has missed its bundle must leave before the next ones arrive. It would
        // otherwise take the place of one of them in every later bundle.
        let wait_max = gap.min(Micros(self.interval.0 * 2 / 3));
        self.wait_max = if used > 1.0 { wait_max } else { Micros::ZERO };
    }

    pub(super) const fn due_at(&self) -> Option<Micros> {
        self.due_at
    }

    /// Schedules a sender's update.
    pub(super) fn on_update(&mut self, now: Micros, lod: Lod) {
        if self.wait_max > Micros::ZERO && lod.interval() > self.interval {
            return self.defer(now);
        }
        self.arrived += 1;
        self.send_by(if self.arrived < self.awaited {
            now + self.wait_max
        } else {
            now
        });
    }

    /// Schedules what can share the next bundle of the fastest senders.
    pub(super) fn defer(&mut self, now: Micros) {
        self.send_by(now + self.interval + self.wait_max);
    }

    /// Returns whether a packet that leaves now takes a bundle, and then begins the next one. An
    /// early bundle would split those of the fastest senders, and spend their bytes on others.
    pub(super) fn take_turn(&mut self, now: Micros) -> bool {
        let shares_packets = self.awaited == usize::MAX;
        let has_turn = self
            .due_at
            .take_if(|at| *at <= now || shares_packets)
            .is_some();
        if has_turn {
            self.arrived = 0;
        }
        has_turn
    }

    /// Schedules a bundle for this time at the latest.
    fn send_by(&mut self, at: Micros) {
        self.due_at = Some(self.due_at.map_or(at, |earlier| earlier.min(at)));
    }
}
