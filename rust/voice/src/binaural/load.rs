//! Tells a device that is too slow for binaural rendering from one that is briefly busy.

use synced_protocol::time::Micros;

/// Rendering may take a quarter of the time. Decoding and the microphone need the rest.
const BUDGET_DIVISOR: u64 = 4;
/// The number by which slow ticks must outnumber the others.
const EXCESS_TICKS_MAX: u32 = 250;

/// Watches the time that rendering takes. It counts ticks instead of adding their times, because a
/// thread that is preempted makes a few ticks very long on any device.
#[derive(Debug, Default)]
pub struct RenderLoad {
    recorded_at: Micros,
    excess_ticks: u32,
}

impl RenderLoad {
    /// Records a tick that ends at `now`, in which rendering all speakers took `spent`.
    pub fn record(&mut self, now: Micros, spent: Micros) {
        let interval = now.since(std::mem::replace(&mut self.recorded_at, now));
        let change = if spent.0 > interval.0 / BUDGET_DIVISOR {
            1
        } else {
            -1
        };
        self.excess_ticks = self.excess_ticks.saturating_add_signed(change);
    }

    /// Whether most ticks have exceeded the budget, for about a second.
    #[must_use]
    pub const fn is_too_high(&self) -> bool {
        self.excess_ticks >= EXCESS_TICKS_MAX
    }
}
