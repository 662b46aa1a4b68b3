//! Sends less live data while the server cannot keep up, and then admits no more players.
//!
//! Most of a server's time is spent per packet, whatever its size. All senders therefore get
//! fewer packets first. Only then do the budgets fall, which makes distant players seconds old.

use std::mem;

use synced_protocol::time::Micros;

use crate::config::{OVERLOAD_BANDWIDTH_MIN, OVERLOAD_PERCENT, OVERLOAD_REPORTS, RELIEF_PERCENT};

/// The range of the interval between a player's packets under overload. The longest one leaves
/// some packets to spare beside trackers at 25 Hz.
const INTERVAL_MIN: Micros = Micros::from_millis(4);
const INTERVAL_MAX: Micros = Micros::from_millis(32);
/// The interval shrinks below this load in percent, at which twice the packets are affordable.
const SPARE_PERCENT: u8 = 50;
/// Each report shortens the interval by this part per percent below that load.
const SHRINK_PER_PERCENT: f32 = 0.005;
/// The number of reports within which a longer interval takes effect.
const SETTLING_REPORTS: u8 = 10;
/// The number of reports of overload after which players are refused, even if there is no live data
/// to reduce.
const REFUSAL_REPORTS: u8 = 100;
/// How many of those reports one report of spare time cancels. A real overload has short dips,
/// which must not restart the count.
const REPORTS_PER_DIP: u8 = 5;
/// The count is capped, so that a second of spare time admits players after any overload.
const COUNTED_REPORTS_MAX: u8 = REFUSAL_REPORTS + 8 * REPORTS_PER_DIP;
/// The number of reports for which players are refused after the ceiling was lowered.
const REFUSAL_AFTER_LOWERING_REPORTS: u16 = 300;
/// The factor by which each report of overload lowers the rate of packets, and then the ceiling.
const DECREASE: f32 = 0.85;
/// Each report of spare time raises the ceiling by this part per percent below [`RELIEF_PERCENT`].
const INCREASE_PER_PERCENT: f32 = 0.003;
/// The ceiling is lifted at this multiple of what players receive.
const LIFT_FACTOR: f32 = 4.0;

/// Limits for every player's packets and bytes. Those who receive the most lose detail first.
#[derive(Debug, Default)]
pub(super) struct Overload {
    busy_percent: u8,
    /// The number of consecutive reports of overload.
    reports: u8,
    /// The reports of overload that no report of spare time has cancelled.
    counted_reports: u8,
    /// The interval between a player's packets, and the reports until it has taken effect.
    interval: Micros,
    settling: u8,
    /// In bytes per second.
    ceiling: Option<f32>,
    /// The reports until the last lowering of the ceiling no longer keeps players out.
    refusing: u16,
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
        let was_active = self.is_active();
        self.busy_percent = busy_percent;
        self.settling = self.settling.saturating_sub(1);
        self.refusing = self.refusing.saturating_sub(1);
        self.reports = if busy_percent >= OVERLOAD_PERCENT {
            self.reports.saturating_add(1)
        } else {
            0
        };
        self.counted_reports = match busy_percent {
            OVERLOAD_PERCENT.. => (self.counted_reports + 1).min(COUNTED_REPORTS_MAX),
            RELIEF_PERCENT.. => self.counted_reports.saturating_sub(1),
            _ => self.counted_reports.saturating_sub(REPORTS_PER_DIP),
        };
        // Live data is reduced before players are refused, also if the load often dips.
        let has_lasted = self.reports > 0 && self.counted_reports >= REFUSAL_REPORTS / 2;
        let is_overloaded = (self.reports >= OVERLOAD_REPORTS || has_lasted) && bytes > 0.0;
        let interval_times = |factor: f32| Micros((self.interval.0 as f32 * factor) as u64);
        if self.ceiling.is_none() && busy_percent < SPARE_PERCENT {
            let shorter =
                interval_times(1.0 - SHRINK_PER_PERCENT * f32::from(SPARE_PERCENT - busy_percent));
            self.interval = if shorter < INTERVAL_MIN {
                Micros::ZERO
            } else {
                shorter
            };
        } else if is_overloaded && self.interval < INTERVAL_MAX {
            self.interval = interval_times(DECREASE.recip()).clamp(INTERVAL_MIN, INTERVAL_MAX);
            self.settling = SETTLING_REPORTS;
        } else if is_overloaded && self.settling == 0 {
            let lowered = DECREASE * self.ceiling.map_or(typical, |ceiling| ceiling.min(typical));
            self.ceiling = Some(lowered.max(OVERLOAD_BANDWIDTH_MIN as f32));
            self.refusing = REFUSAL_AFTER_LOWERING_REPORTS;
        } else if let Some(spare) = RELIEF_PERCENT.checked_sub(busy_percent) {
            let factor = 1.0 + INCREASE_PER_PERCENT * f32::from(spare);
            let raised = self.ceiling.map(|ceiling| ceiling * factor);
            self.ceiling = raised.filter(|ceiling| *ceiling < LIFT_FACTOR * typical);
        }
        match (was_active, self.is_active()) {
            (false, true) => tracing::warn!(
                busy_percent,
                "the server is overloaded, so live data is sent less often, and new players may be \
                 refused; add servers or lower player_bandwidth"
            ),
            (true, false) => tracing::info!("the server is no longer overloaded"),
            _ => {}
        }
    }

    pub(super) const fn is_active(&self) -> bool {
        self.interval.0 > 0 || self.refuses_players()
    }

    /// Whether another player would make it worse for everyone: fewer packets have not ended the
    /// overload, or it has lasted for about ten seconds.
    pub(super) const fn refuses_players(&self) -> bool {
        self.ceiling.is_some() && self.refusing > 0 || self.counted_reports >= REFUSAL_REPORTS
    }

    /// The shortest interval between the packets for one player.
    pub(super) const fn packet_interval(&self) -> Micros {
        self.interval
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
    fn a_server_whose_cost_is_per_packet_sends_fewer_packets_and_keeps_the_budgets() {
        let mut overload = Overload::default();
        // The load at 250 packets per second and player, and the intervals that keep it in range.
        for (percent, intervals_ms) in [
            (85, 0..=0),
            (120, 5..=6),
            (400, 17..=21),
            (120, 9..=11),
            (40, 0..=0),
        ] {
            for _ in 0..50 {
                let before = overload.packet_interval().max(INTERVAL_MIN).0;
                overload.on_sent(1_000, 50_000.0);
                overload.on_load((percent * INTERVAL_MIN.0 / before).min(100) as u8);
                assert!(
                    overload.packet_interval().0 < before * 5 / 4 && overload.ceiling().is_none()
                );
            }
            let interval_ms = overload.packet_interval().0 / 1_000;
            assert!(intervals_ms.contains(&interval_ms), "{interval_ms} ms");
        }
    }

    #[test]
    fn overload_lowers_the_ceiling_until_the_server_keeps_up_and_relief_lifts_it() {
        let mut overload = Overload::default();
        assert_eq!(
            run(&mut overload, 50_000, 2),
            100_000,
            "a stall is no overload"
        );
        for reports in [35, 100] {
            let rate = run(&mut overload, 50_000, reports);
            assert!((35_000..45_000).contains(&rate), "{rate}");
        }
        assert_eq!(run(&mut overload, 1_000, 20), OVERLOAD_BANDWIDTH_MIN);
        assert!(overload.refuses_players());
        (0..REFUSAL_AFTER_LOWERING_REPORTS).for_each(|_| overload.on_load(85));
        assert!(!overload.refuses_players());
        run(&mut overload, 500_000, 20);
        assert_eq!(overload.ceiling(), None);
    }
}
