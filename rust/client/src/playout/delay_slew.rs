//! Slews the playout delay toward the recommended delay.

use synced_protocol::time::Micros;

/// Above each distance from the target, the delay changes by one part in this many of the elapsed
/// time. A small change is imperceptible, and a large one ends within a second.
const RATES: [(Micros, u64); 3] = [
    (Micros::from_millis(60), 2),
    (Micros::from_millis(10), 4),
    (Micros::ZERO, 20),
];

/// Changes the playout delay gradually, so that playout never jumps, stops or runs backwards.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DelaySlew {
    /// The start of the slew, on the clock that is passed to [`Self::shown_at`].
    from: Micros,
    delay: Micros,
    target: Micros,
}

impl DelaySlew {
    /// Creates a slew with this initial delay.
    #[must_use]
    pub const fn new(delay: Micros) -> Self {
        Self {
            from: Micros::ZERO,
            delay,
            target: delay,
        }
    }

    /// Starts slewing toward `delay` at `now`.
    pub fn aim(&mut self, now: Micros, delay: Micros) {
        if delay != self.target {
            self.delay = self.delay_at(now);
            self.from = now;
            self.target = delay;
        }
    }

    /// Sets the delay immediately. Use it before playout has started.
    pub const fn jump(&mut self, delay: Micros) {
        self.delay = delay;
        self.target = delay;
    }

    /// The playout delay at a time.
    #[must_use]
    pub fn delay_at(&self, now: Micros) -> Micros {
        let (mut elapsed, mut left) =
            (now.since(self.from).0, self.target.0.abs_diff(self.delay.0));
        for (floor, one_in) in RATES {
            let step = left.saturating_sub(floor.0).min(elapsed / one_in);
            (elapsed, left) = (elapsed - step * one_in, left - step);
        }
        if self.target > self.delay {
            self.target - Micros(left)
        } else {
            self.target + Micros(left)
        }
    }

    /// Returns the session time to show at `now`, which is `now` minus the delay.
    #[must_use]
    pub fn shown_at(&self, now: Micros) -> Micros {
        now - self.delay_at(now)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const START: Micros = Micros::from_secs(1_000_000);

    proptest! {
        #[test]
        fn playout_runs_at_real_time_within_the_slew_rate(
            steps in prop::collection::vec(
                (0..50_000_u64, 0..300_000_u64, prop::bool::weighted(0.1)),
                1..200,
            ),
        ) {
            let mut slew = DelaySlew::new(Micros::from_millis(50));
            let mut now = START;
            for (step, delay, changes) in steps {
                if changes {
                    slew.aim(now, Micros(delay));
                }
                let before = slew.shown_at(now);
                now = now + Micros(step);
                let way = slew.shown_at(now).offset_from(before);
                let max = (step / 2 + 2).cast_signed();
                prop_assert!((way - step.cast_signed()).abs() <= max, "{way} in {step}");
            }
        }
    }

    #[test]
    fn a_large_change_begins_quickly_and_ends_gently() {
        let mut slew = DelaySlew::new(Micros::from_millis(20));
        slew.aim(START, Micros::from_millis(120));
        let after = |ms| slew.delay_at(START + Micros::from_millis(ms));
        assert_eq!(after(80), Micros::from_millis(60));
        assert_eq!(after(280), Micros::from_millis(110));
        assert_eq!(after(480), Micros::from_millis(120));
        assert_eq!(after(9_000), Micros::from_millis(120));
        assert_eq!(slew.shown_at(START), START - Micros::from_millis(20));
    }

    #[test]
    fn setting_the_same_target_again_does_not_restart_the_slew() {
        let mut slew = DelaySlew::new(Micros::ZERO);
        for ms in 0..=1_000 {
            slew.aim(START + Micros::from_millis(ms), Micros::from_millis(50));
        }
        assert_eq!(
            slew.delay_at(START + Micros::from_secs(1)),
            Micros::from_millis(50)
        );
    }

    #[test]
    fn the_delay_can_jump_before_playout_starts() {
        let mut slew = DelaySlew::new(Micros::from_millis(50));
        slew.jump(Micros::from_millis(12));
        assert_eq!(slew.delay_at(START), Micros::from_millis(12));
    }
}
