//! Measures the recent loss of one player's datagrams.

use synced_protocol::{live::Loss, time::Micros};

/// The length and number of the time slots in the window.
const SLOT: Micros = Micros::from_millis(500);
const SLOTS: usize = 8;
/// The minimum number of datagrams needed to compute a loss rate.
const DATAGRAMS_MIN: u32 = 100;
/// Larger gaps do not count as loss. The sender was disconnected, or had nothing to send to this
/// player.
const GAP_MAX: u32 = 250;

/// Counts datagrams in a sliding window of time slots.
#[derive(Debug, Default)]
pub(super) struct LossMeter {
    slots: [LossSlot; SLOTS],
    /// The number of the current slot.
    current: u64,
}

#[derive(Debug, Clone, Copy, Default)]
struct LossSlot {
    sent: u32,
    lost: u32,
}

impl LossMeter {
    /// Records how many datagrams were sent and how many of them were lost.
    pub(super) fn record(&mut self, now: Micros, sent: u32, lost: u32) {
        if lost <= GAP_MAX {
            let slot = self.slot(now);
            slot.sent = slot.sent.saturating_add(sent);
            slot.lost = slot.lost.saturating_add(lost);
        }
    }

    /// Returns the loss rate up to `now`, if enough datagrams were sent.
    pub(super) fn loss(&mut self, now: Micros) -> Option<Loss> {
        self.slot(now);
        let sum = |part: fn(&LossSlot) -> u32| self.slots.iter().map(part).map(u64::from).sum();
        let (lost, sent): (u64, u64) = (sum(|slot| slot.lost), sum(|slot| slot.sent));
        (sent >= DATAGRAMS_MIN.into()).then(|| Loss::of(lost, sent))
    }

    fn slot(&mut self, now: Micros) -> &mut LossSlot {
        let current = (now.0 / SLOT.0).max(self.current);
        let passed = (current - self.current).min(SLOTS as u64);
        for back in 0..passed {
            self.slots[slot_index(current - back)] = LossSlot::default();
        }
        self.current = current;
        &mut self.slots[slot_index(current)]
    }
}

const fn slot_index(slot: u64) -> usize {
    (slot % SLOTS as u64) as usize
}

#[cfg(test)]
mod tests {
    use super::*;

    const START: Micros = Micros::from_secs(1_000);

    /// 250 datagrams per second, of which every `nth` is lost.
    fn run(meter: &mut LossMeter, from_ms: u64, to_ms: u64, nth: u64) {
        for (number, ms) in (from_ms..to_ms).step_by(4).enumerate() {
            let lost = u32::from(number as u64 % nth == nth - 1);
            meter.record(START + Micros::from_millis(ms), 1, lost);
        }
    }

    fn loss(meter: &mut LossMeter, ms: u64) -> Option<u16> {
        meter
            .loss(START + Micros::from_millis(ms))
            .map(|loss| loss.0)
    }

    #[test]
    fn the_loss_rate_covers_the_last_four_seconds() {
        let mut meter = LossMeter::default();
        run(&mut meter, 0, 6_000, 10);
        assert!(loss(&mut meter, 6_000).unwrap().abs_diff(1_000) < 30);
        run(&mut meter, 6_000, 10_500, u64::MAX);
        assert_eq!(loss(&mut meter, 10_500), Some(0));
    }

    #[test]
    fn the_loss_rate_needs_enough_datagrams_and_ignores_long_gaps() {
        let mut meter = LossMeter::default();
        assert_eq!(loss(&mut meter, 0), None);
        run(&mut meter, 0, 4 * (u64::from(DATAGRAMS_MIN) - 1), u64::MAX);
        assert_eq!(loss(&mut meter, 400), None);
        let now = START + Micros::from_millis(400);
        meter.record(now, GAP_MAX + 2, GAP_MAX + 1);
        meter.record(now, 1, 0);
        assert_eq!(loss(&mut meter, 400), Some(0));
        assert_eq!(
            loss(&mut meter, 9_000),
            None,
            "all measurements have expired"
        );
    }
}
