//! A smoothed session time for physics ticks, used for motion that is a function of time.

use synced_protocol::time::Micros;

/// The clock jumps if its error is larger than this, such as after loading a scene or joining a new
/// session.
const ERROR_MAX: Micros = Micros::from_millis(500);
/// The time in seconds over which the clock aims to remove its error.
const CORRECTION_SECONDS: f64 = 1.0;
/// The time constant of rate changes, in seconds. It is a quarter of the correction time, so that
/// the clock does not overshoot.
const RATE_SECONDS: f64 = CORRECTION_SECONDS / 4.0;
/// The clock runs faster or slower by at most this fraction.
const RATE_MAX: f64 = 0.2;

/// Assigns a time to each physics tick, in even steps.
///
/// A physics engine derives a platform's velocity from its movement in one tick, so an uneven step
/// throws off the cargo. The clock that stamps bodies corrects itself immediately after a hitch,
/// while this clock changes its rate gradually.
#[derive(Debug, Default)]
pub struct SmoothTickClock {
    /// The number of the last tick that was measured, and its time.
    last: Option<(u64, Micros)>,
    length: Micros,
    /// The fraction by which the clock runs faster than the ticks.
    rate: f64,
}

impl SmoothTickClock {
    /// Returns the time of the given tick, or `None` before the first measurement.
    #[must_use]
    pub fn time(&self, tick: u64) -> Option<Micros> {
        let (last, time) = self.last?;
        let passed = tick.saturating_sub(last) as f64 * self.length.0 as f64 * (1.0 + self.rate);
        Some(time + Micros(passed.round() as u64))
    }

    /// Adjusts the clock. Call it once per frame. `tick` is the number of the last tick, `measured`
    /// is the time at which it was due, and `length` is its duration.
    pub fn measure(&mut self, tick: u64, measured: Micros, length: Micros) {
        let time = self.time(tick);
        let time = time.filter(|time| measured.offset_from(*time).unsigned_abs() <= ERROR_MAX.0);
        self.length = length;
        let Some(((last, _), time)) = self.last.zip(time) else {
            self.last = Some((tick, measured));
            self.rate = 0.0;
            return;
        };
        self.last = Some((tick, time));
        if tick > last {
            let error = measured.offset_from(time) as f64 / 1e6;
            let wanted = (error / CORRECTION_SECONDS).clamp(-RATE_MAX, RATE_MAX);
            self.rate += (wanted - self.rate) * (length.as_secs_f64() / RATE_SECONDS).min(1.0);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const START: Micros = Micros::from_secs(1_000_000);
    const LENGTH: Micros = Micros(16_667);

    /// Returns the time and error of each tick, when each measurement is late by `lateness`
    /// microseconds.
    fn run(lateness: impl Fn(u64) -> u64) -> Vec<(Micros, i64)> {
        let mut clock = SmoothTickClock::default();
        clock.measure(0, START, LENGTH);
        let times = (1..600).map(|tick| {
            let time = clock.time(tick).unwrap();
            let measured = START + Micros(tick * LENGTH.0 + lateness(tick));
            clock.measure(tick, measured, LENGTH);
            (time, measured.offset_from(time))
        });
        times.collect()
    }

    fn largest_change_of_step(times: &[(Micros, i64)]) -> u64 {
        let steps = times.windows(3);
        let changes =
            steps.map(|ticks| (ticks[2].0 - ticks[1].0).offset_from(ticks[1].0 - ticks[0].0));
        changes.map(i64::unsigned_abs).max().unwrap()
    }

    #[test]
    fn uneven_frames_do_not_make_uneven_steps() {
        let times = run(|tick| tick % 5 * 3_000);
        assert!(largest_change_of_step(&times) < LENGTH.0 / 500);
    }

    #[test]
    fn dropped_engine_ticks_are_caught_up_gradually() {
        let times = run(|tick| if tick < 100 { 0 } else { 300_000 });
        assert!(largest_change_of_step(&times) < LENGTH.0 / 50);
        assert!(times.last().unwrap().1.abs() < 1_000);
    }

    #[test]
    fn the_clock_jumps_after_a_long_stall() {
        let times = run(|tick| if tick < 100 { 0 } else { 3_000_000 });
        assert_eq!(times[100].1, 0);
    }
}
