//! Measures how much the players disagree about the crates' positions.

use std::ops::Range;

use glam::Vec3;

use crate::distribution::Distribution;

use super::recording::Recording;

/// The interval between two comparisons.
const STEP_USEC: f64 = 50_000.0;
/// Crates that move less than this between two comparisons are ignored, in meters.
const MOVING_M: f32 = 5e-3;

/// Returns the distances between a moving crate's positions for every pair of players and every
/// time, in millimeters. `position` looks up a crate at a time.
#[must_use]
pub fn distances_mm(
    recordings: &[&Recording],
    between_usec: Range<f64>,
    position: fn(&Recording, f64, usize) -> Option<Vec3>,
) -> Distribution {
    let looks = ((between_usec.end - between_usec.start) / STEP_USEC).max(0.0) as usize;
    let times = (0..looks).map(|look| between_usec.start + look as f64 * STEP_USEC);
    let bodies = recordings.first().map_or(0, |first| first.bodies());
    let mut found = Vec::new();
    for (at_usec, body) in times.flat_map(|at_usec| (0..bodies).map(move |body| (at_usec, body))) {
        let seen = |later_usec: f64| -> Option<Vec<_>> {
            let see = |player: &&Recording| position(player, at_usec + later_usec, body);
            recordings.iter().map(see).collect()
        };
        let (Some(now), Some(then)) = (seen(0.0), seen(STEP_USEC)) else {
            continue;
        };
        if !now
            .iter()
            .zip(&then)
            .any(|(now, then)| now.distance(*then) > MOVING_M)
        {
            continue;
        }
        for (index, one) in now.iter().enumerate() {
            found.extend(
                now[index + 1..]
                    .iter()
                    .map(|other| f64::from(one.distance(*other)) * 1e3),
            );
        }
    }
    found.into_iter().collect()
}

/// Returns the time span that all recordings cover.
#[must_use]
pub fn common_span_usec(recordings: &[&Recording]) -> Range<f64> {
    let first = recordings
        .iter()
        .filter_map(|recording| recording.ticks.first());
    let last = recordings
        .iter()
        .filter_map(|recording| recording.ticks.last());
    first.map(|tick| tick.at_usec).fold(0.0, f64::max)
        ..last.map(|tick| tick.at_usec).fold(f64::MAX, f64::min)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::physics::recording::tests::recording;

    #[test]
    fn only_the_intended_part_of_a_delay_is_forgiven() {
        let fall = |from: f32| -> Vec<_> { (0..60).map(|tick| from - 0.1 * tick as f32).collect() };
        let [one, mut late] = [9.0, 9.4].map(|from| recording(&[&fall(from)]));
        for tick in &mut late.ticks {
            tick.crates[0].delay_usec = 50_000.0;
        }
        let both = [&one, &late];
        let found = distances_mm(
            &both,
            common_span_usec(&both),
            Recording::position_meant_for,
        );
        assert!((found.median() - 100.0).abs() < 0.1, "one of four ticks");
    }

    #[test]
    fn only_crates_that_move_are_compared() {
        let falling: Vec<f32> = (0..60).map(|tick| 9.0 - 0.1 * tick as f32).collect();
        let late: Vec<f32> = falling.iter().map(|height| height + 0.2).collect();
        let standing = vec![1.0; 60];
        let [one, other] = [&falling, &late].map(|heights| recording(&[heights, &standing]));
        let both = [&one, &other];
        let found = distances_mm(&both, common_span_usec(&both), Recording::position_at);
        assert!(found.count() > 10);
        assert!(
            (found.quantile(0.0) - 200.0).abs() < 0.1 && (found.quantile(1.0) - 200.0).abs() < 0.1
        );
    }
}
