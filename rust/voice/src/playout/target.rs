//! Estimates how long after their capture frames should be decoded.

use synced_protocol::time::Micros;

/// Arrivals are grouped into periods, so that the burst after a stall counts only once.
const PERIOD: Micros = Micros::from_millis(200);
/// The estimate covers the last 12 s in which frames arrived, because a busy machine hitches only
/// now and then.
const PERIODS: usize = 60;
/// It exceeds that of the last 3 s by at most this much, so that it falls soon after congestion.
const RECENT_PERIODS: usize = 15;
const HITCH_MAX: Micros = Micros::from_millis(25);
/// The number of slowest periods that are ignored.
const OUTLIERS: usize = 2;
const MARGIN_US: i64 = 2_000;
/// A lost frame is restored from the next one, which arrives 20 ms later.
const MARGIN_WITH_LOSS_US: i64 = 21_000;
/// For how many frames after a loss the larger margin applies: 5 s of speech.
const LOSS_MEMORY_FRAMES: u32 = 250;

pub(super) struct Target {
    /// The longest time from capture to arrival in each period, newest first.
    transits: [Micros; PERIODS],
    periods: usize,
    period_end: Micros,
    transit: Micros,
    lossy_frames: u32,
}

impl Target {
    pub(super) const fn new() -> Self {
        Self {
            transits: [Micros::ZERO; PERIODS],
            periods: 0,
            period_end: Micros::ZERO,
            transit: Micros::ZERO,
            lossy_frames: 0,
        }
    }

    pub(super) fn record_arrival(&mut self, time: Micros, received_at: Micros) {
        if self.periods == 0 || received_at >= self.period_end {
            self.transits.rotate_right(1);
            self.transits[0] = Micros::ZERO;
            self.periods = PERIODS.min(self.periods + 1);
            self.period_end = received_at + PERIOD;
        }
        self.transits[0] = self.transits[0].max(received_at - time);
        let slow = |periods: usize| {
            let mut sorted = self.transits;
            sorted[..periods].sort_unstable();
            sorted[periods - 1 - OUTLIERS.min((self.periods - 1) / 3)]
        };
        self.transit = slow(PERIODS).min(slow(RECENT_PERIODS) + HITCH_MAX);
        self.lossy_frames = self.lossy_frames.saturating_sub(1);
    }

    pub(super) fn record_loss(&mut self) {
        self.lossy_frames = LOSS_MEMORY_FRAMES;
    }

    /// When a frame with this capture time should be decoded.
    pub(super) fn due(&self, time: Micros) -> Micros {
        let margin_us = if self.lossy_frames > 0 {
            MARGIN_WITH_LOSS_US
        } else {
            MARGIN_US
        };
        (time + self.transit).shifted(margin_us)
    }
}
