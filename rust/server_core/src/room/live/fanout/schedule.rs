//! Decides when one receiver's records leave.
//!
//! A packet costs airtime and CPU time whatever its size, so a receiver has a budget of packets
//! too. Within it, each update leaves at once. Beyond it, a bundle leaves as soon as it has an
//! update of each of the fastest senders. Those time their datagrams to arrive together, so the
//! wait is short.

use synced_protocol::{
    input::Level, limits::PACKET_OVERHEAD_BYTES, live::BundleWriter, time::Micros,
};

/// The shortest mean time between the bundles for one receiver.
const GAP_MIN: Micros = Micros::from_millis(4);
/// The same per receiver of the room, which limits a room to 5,000 bundles per second.
const GAP_PER_RECEIVER: Micros = Micros(200);
/// The size of the headers of a bundle, and the share of the bytes that they may take.
const HEADER_BYTES: f32 = (PACKET_OVERHEAD_BYTES + BundleWriter::HEADER_BYTES) as f32;
const HEADER_SHARE: f32 = 0.125;

/// The mean time between two bundles that a receiver and its server can afford.
#[derive(Debug, Clone, Copy)]
pub(super) struct PacketBudget(Micros);

impl PacketBudget {
    /// `rate` is the receiver's budget in bytes per second, and `for_load` the gap that the
    /// server's load demands.
    pub(super) fn new(rate: f32, receivers: usize, for_load: Micros) -> Self {
        let for_bytes = (1e6 * HEADER_BYTES / (rate * HEADER_SHARE)) as u64;
        let gap = Micros(for_bytes.max(GAP_PER_RECEIVER.0 * receivers as u64));
        Self(
            gap.clamp(GAP_MIN, Level::HALF_RATE.interval())
                .max(for_load),
        )
    }

    /// The bytes per second that the headers take.
    pub(super) fn header_rate(self) -> f32 {
        HEADER_BYTES / self.0.as_secs_f64() as f32
    }

    /// The finest reduced level for whose updates the packets suffice.
    pub(super) fn finest(self) -> Level {
        finest_level(self.0)
    }
}

/// Returns the finest level whose updates are at least `interval` apart.
pub(super) fn finest_level(interval: Micros) -> Level {
    Level::all()
        .find(|it| it.interval() >= interval)
        .unwrap_or(Level::COARSEST)
}

#[derive(Debug, Default)]
pub(super) struct Schedule {
    /// The interval of the fastest senders, their number, and their updates since the last bundle.
    interval: Micros,
    awaited: usize,
    arrived: usize,
    /// How long one of those updates waits for the others. It is zero while packets are not short.
    wait_max: Micros,
    send_at: Option<Micros>,
}

impl Schedule {
    /// Adapts to the levels of the senders that are streaming.
    pub(super) fn plan(&mut self, levels: impl Iterator<Item = Level>, budget: PacketBudget) {
        (self.interval, self.awaited) = (Level::HALF_RATE.interval().max(budget.0), 0);
        let (mut used, mut has_exact) = (0.0, false);
        for level in levels {
            let interval = level.interval();
            has_exact |= level == Level::EXACT;
            used += budget.0.0 as f32 / interval.max(GAP_MIN).0 as f32;
            if level != Level::EXACT && interval < self.interval {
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
        let wait_max = budget.0.min(Micros(self.interval.0 * 2 / 3));
        self.wait_max = if used > 1.0 { wait_max } else { Micros::ZERO };
    }

    pub(super) const fn send_at(&self) -> Option<Micros> {
        self.send_at
    }

    /// Schedules a sender's update.
    pub(super) fn on_update(&mut self, now: Micros, level: Level) {
        if self.wait_max > Micros::ZERO && level.interval() > self.interval {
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

    /// Returns whether a bundle is due, and then begins the next one.
    pub(super) fn take_due(&mut self, now: Micros) -> bool {
        let is_due = self.send_at.take_if(|at| *at <= now).is_some();
        if is_due {
            self.arrived = 0;
        }
        is_due
    }

    /// Schedules a bundle for this time at the latest.
    pub(super) fn send_by(&mut self, at: Micros) {
        self.send_at = Some(self.send_at.map_or(at, |earlier| earlier.min(at)));
    }
}
