//! Detects falling crates that stop in mid-air.

use super::recording::{Recording, TICKS_HZ};

/// A crate above this height has not landed, in meters.
const LANDED_M: f32 = 3.0;
/// A crate that falls less than this in one tick is stationary, in meters. After 0.1 s of free fall
/// it moves eight times as far.
const STILL_M: f32 = 2e-3;

/// Returns the longest time that any of `bodies` hung in mid-air after it had started to fall, in
/// milliseconds.
#[must_use]
pub fn longest_stop_msec(recording: &Recording, bodies: &[usize], from_usec: f64) -> f64 {
    let first = recording
        .ticks
        .partition_point(|tick| tick.at_usec < from_usec);
    let stops = bodies.iter().map(|&body| {
        let (mut longest, mut still) = (0, 0);
        for pair in recording.ticks[first..].windows(2) {
            let [before, after] = [&pair[0], &pair[1]].map(|tick| tick.crates[body].position.y);
            still = if after > LANDED_M && (before - after).abs() < STILL_M {
                still + 1
            } else {
                0
            };
            longest = longest.max(still);
        }
        longest
    });
    stops.max().unwrap_or(0) as f64 * 1e3 / f64::from(TICKS_HZ)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::physics::recording::tests::recording;

    #[test]
    fn only_a_stop_in_midair_is_counted() {
        let fall = |stops: usize| -> Vec<f32> {
            let fallen = |tick: usize| {
                if tick < 30 {
                    tick
                } else {
                    tick.saturating_sub(stops).max(30)
                }
            };
            (0..120)
                .map(|tick| (15.0 - 0.2 * fallen(tick) as f32).max(0.5))
                .collect()
        };
        let recording = recording(&[&fall(0), &fall(6)]);
        assert!(longest_stop_msec(&recording, &[0], 0.0) < 0.1);
        assert!((longest_stop_msec(&recording, &[0, 1], 0.0) - 100.0).abs() < 17.0);
    }
}
