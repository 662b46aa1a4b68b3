//! A clock shared by all processes of a machine, so that latencies between them can be measured.

use synced_protocol::time::Micros;
use synced_transport::clock;

const READINGS: usize = 8;

/// Converts the process's monotonic time to the machine's wall-clock time.
#[derive(Debug, Clone, Copy)]
pub(crate) struct MachineClock {
    /// Wall-clock time minus monotonic time, in microseconds.
    offset_us: i64,
}

impl MachineClock {
    /// Reads both clocks several times and keeps the fastest reading, since the scheduler may have
    /// interrupted the others.
    pub(crate) fn read() -> Self {
        let reading = || {
            let before = clock::now();
            let machine = clock::unix_now();
            let after = clock::now();
            (after.since(before), machine.offset_from(before))
        };
        let readings = (0..READINGS).map(|_| reading());
        let closest = readings.min_by_key(|(took, _)| *took);
        Self {
            offset_us: closest.map_or(0, |(_, offset_us)| offset_us),
        }
    }

    /// The current machine time.
    pub(crate) fn now(self) -> Micros {
        self.at(clock::now())
    }

    /// Converts a local time to machine time.
    pub(crate) const fn at(self, local: Micros) -> Micros {
        local.shifted(self.offset_us)
    }
}
