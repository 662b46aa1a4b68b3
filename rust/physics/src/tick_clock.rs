//! The time of a physics tick.

use synced_protocol::time::Micros;

use crate::thresholds::{TICK_ERROR_MAX, TICK_ERROR_PARTS};

/// Provides the timestamp for the state of bodies in a physics tick. An engine may run several
/// ticks or none in a frame, so the time at which a tick runs is off by up to a frame.
#[derive(Debug, Default)]
pub(crate) struct TickClock(Micros);

impl TickClock {
    /// Returns the time of a tick of the given `length` that runs at `now`. The result always
    /// increases.
    pub(crate) fn tick(&mut self, now: Micros, length: Micros) -> Micros {
        let expected = self.0 + length;
        let error = now.offset_from(expected);
        self.0 = if error.unsigned_abs() > TICK_ERROR_MAX.0 {
            now.max(self.0 + Micros(1))
        } else {
            expected.shifted(error / TICK_ERROR_PARTS)
        };
        self.0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LENGTH: Micros = Micros(16_667);

    #[test]
    fn two_ticks_in_one_frame_are_stamped_one_tick_apart() {
        let mut clock = TickClock::default();
        let begin = Micros::from_secs(9);
        let times = (0..200_u64).map(|tick| clock.tick(begin + Micros(tick / 2 * 33_334), LENGTH));
        let times: Vec<_> = times.collect();
        for pair in times[100..].windows(2) {
            let apart = pair[1] - pair[0];
            assert!(apart.offset_from(LENGTH).abs() < 1_500, "{apart:?}");
        }
    }

    #[test]
    fn the_clock_recovers_immediately_from_a_hitch_and_never_goes_back() {
        let mut clock = TickClock::default();
        let mut before = clock.tick(Micros::from_secs(9), LENGTH);
        for late in [200, 201, 202, 203, 204, 205, 206, 220, 235] {
            let now = Micros::from_secs(9) + Micros::from_millis(late);
            let tick = clock.tick(now, LENGTH);
            assert!(tick > before && tick.offset_from(now).abs() <= 67_000);
            before = tick;
        }
    }
}
