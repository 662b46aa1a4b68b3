//! Lowers the budget of all players while the server cannot keep up.

use std::mem;

use crate::config::{OVERLOAD_BANDWIDTH_MIN, OVERLOAD_PERCENT, OVERLOAD_REPORTS, RELIEF_PERCENT};

/// The factor by which each report of overload lowers the ceiling.
const DECREASE: f32 = 0.85;
/// Each report of spare time raises the ceiling by this part per percent below [`RELIEF_PERCENT`].
const INCREASE_PER_PERCENT: f32 = 0.003;
/// The ceiling is lifted at this multiple of what players receive.
const LIFT_FACTOR: f32 = 4.0;

/// A ceiling for every player's budget. Those who receive the most lose detail first.
#[derive(Debug, Default)]
pub(super) struct Overload {
    busy_percent: u8,
    /// The number of consecutive reports of overload.
    reports: u8,
    /// In bytes per second.
    ceiling: Option<f32>,
    /// The bytes of live data since the last report, and the sum of their receivers' rates.
    sent: (f32, f32),
}

impl Overload {
    /// Records live data for a player who receives `rate` bytes per second.
    pub(super) fn on_sent(&mut self, bytes: usize, rate: f32) {
        self.sent.0 += bytes as f32;
        self.sent.1 += bytes as f32 * rate;
    }

    pub(super) fn on_load(&mut self, busy_percent: u8) {
        // The ceiling starts from what is in use, because the setting may be far above that.
        let (bytes, rates) = mem::take(&mut self.sent);
        let typical = rates / bytes.max(1.0);
        let was_limited = self.ceiling.is_some();
        self.busy_percent = busy_percent;
        self.reports = if busy_percent >= OVERLOAD_PERCENT {
            self.reports.saturating_add(1)
        } else {
            0
        };
        if self.reports >= OVERLOAD_REPORTS && bytes > 0.0 {
            let lowered = DECREASE * self.ceiling.map_or(typical, |ceiling| ceiling.min(typical));
            self.ceiling = Some(lowered.max(OVERLOAD_BANDWIDTH_MIN as f32));
        } else if let Some(spare) = RELIEF_PERCENT.checked_sub(busy_percent) {
            let factor = 1.0 + INCREASE_PER_PERCENT * f32::from(spare);
            let raised = self.ceiling.map(|ceiling| ceiling * factor);
            self.ceiling = raised.filter(|ceiling| *ceiling < LIFT_FACTOR * typical);
        }
        match (was_limited, self.ceiling.is_some()) {
            (false, true) => tracing::warn!(
                busy_percent,
                "the server is overloaded, so live data loses detail; \
                 add servers or lower player_bandwidth"
            ),
            (true, false) => tracing::info!("the server is no longer overloaded"),
            _ => {}
        }
    }

    /// Returns the limit for each player's live data in bytes per second, if there is one.
    pub(super) fn ceiling(&self) -> Option<u32> {
        self.ceiling.map(|ceiling| ceiling as u32)
    }

    pub(super) const fn busy_percent(&self) -> u8 {
        self.busy_percent
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Runs a server whose players want 100 kB/s and which is fully busy at `capacity`. Returns the
    /// last rate.
    fn run(overload: &mut Overload, capacity: u32, reports: u32) -> u32 {
        let rate = |overload: &Overload| overload.ceiling().unwrap_or(u32::MAX).min(100_000);
        for _ in 0..reports {
            let rate = rate(overload);
            overload.on_sent(1_000, rate as f32);
            overload.on_load((100 * rate / capacity).min(100) as u8);
        }
        rate(overload)
    }

    #[test]
    fn overload_lowers_the_ceiling_until_the_server_keeps_up_and_relief_lifts_it() {
        let mut overload = Overload::default();
        assert_eq!(
            run(&mut overload, 50_000, 2),
            100_000,
            "a stall is no overload"
        );
        for reports in [10, 100] {
            let rate = run(&mut overload, 50_000, reports);
            assert!((35_000..45_000).contains(&rate), "{rate}");
        }
        assert_eq!(run(&mut overload, 1_000, 20), OVERLOAD_BANDWIDTH_MIN);
        run(&mut overload, 500_000, 20);
        assert_eq!(overload.ceiling(), None);
    }
}
