//! The time of a physics tick.

use synced_protocol::time::Micros;

use crate::thresholds::TICK_ERROR_PARTS;

/// Provides the timestamp for the state of bodies in a physics tick.
///
/// An engine may run several ticks or none in a frame. Each is dated when it was due, and never
/// later than it runs, so that a grab or a release is younger than the states from before it.
#[derive(Debug, Default)]
pub(crate) struct TickClock(Micros);

impl TickClock {
    /// Returns the time of a tick of the given `length` that runs at `now`. The engine runs at most
    /// `burst_max` ticks in a frame, and drops earlier ones. The result always increases.
    pub(crate) fn tick(&mut self, now: Micros, length: Micros, burst_max: u64) -> Micros {
        let expected = self.0 + length;
        let lag = now.since(expected);
        let due = if lag.0 > length.0 * burst_max {
            now.since(Micros(length.0 * burst_max.saturating_sub(1)))
        } else {
            // The earlier ticks of a burst are late without any error of this clock.
            expected + Micros(lag.min(length).0 / TICK_ERROR_PARTS)
        };
        self.0 = due.min(now).max(self.0 + Micros(1));
        self.0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LENGTH: Micros = Micros(11_111);
    const BURST_MAX: u64 = 8;

    /// Plays frames of these lengths in microseconds. Returns when each tick has run, and its date.
    fn play(frames: impl IntoIterator<Item = u64>) -> Vec<(Micros, Micros)> {
        let (mut clock, mut now, mut owed) = (TickClock::default(), Micros::from_secs(9), 0);
        let mut ticks = Vec::new();
        for length in [1_000_000].into_iter().chain(frames) {
            (now, owed) = (now + Micros(length), owed % LENGTH.0 + length);
            let count = (owed / LENGTH.0).min(BURST_MAX);
            ticks.extend((0..count).map(|_| (now, clock.tick(now, LENGTH, BURST_MAX))));
        }
        ticks
    }

    #[test]
    fn the_ticks_of_one_frame_are_dated_one_tick_apart() {
        for pair in play([27_778; 100])[100..].windows(2) {
            let apart = pair[1].1 - pair[0].1;
            assert!(apart.offset_from(LENGTH).abs() < 2_500, "{apart:?}");
        }
    }

    #[test]
    fn no_tick_is_dated_after_it_runs_and_the_last_of_a_frame_is_recent() {
        for usual in [11_111, 13_889, 27_778] {
            for long in (50_000..=300_000).step_by(7_000) {
                let ticks = play([usual; 20].into_iter().chain([long]).chain([usual; 20]));
                assert!(ticks.is_sorted_by(|one, next| one.1 < next.1));
                for frame in ticks.chunk_by(|one, next| one.0 == next.0) {
                    let (now, last) = frame[frame.len() - 1];
                    assert!(last <= now && now - last <= LENGTH, "{usual}, {long}");
                }
            }
        }
    }
}
