//! Measures how quickly crates react to the local player's touch, and whether they jump.

use glam::Vec3;

use super::recording::{Recording, TICKS_HZ, Touch};

/// A crate that moves less than this between two ticks is stationary, in meters.
const REST_M: f32 = 1e-4;
/// A crate is at rest after this many stationary ticks.
const REST_TICKS: usize = 30;
/// A crate has reacted once it has moved this far, in meters.
const MOVED_M: f32 = 1e-3;

/// Returns the reaction time in ticks of each resting crate that the hand pushed. 0 means the step
/// of the contact, and infinity means never.
#[must_use]
pub fn answers(recording: &Recording) -> Vec<f64> {
    let firsts = first_touches(recording, |touch| touch.is_by_hand);
    let answered = |(body, touched): (usize, usize)| {
        let distance = |tick: usize| {
            let [now, then] = [tick, touched].map(|tick| recording.ticks[tick].crates[body]);
            now.position.distance(then.position)
        };
        let was_at_rest = touched >= REST_TICKS
            && (touched - REST_TICKS..touched).all(|tick| distance(tick) < REST_M);
        let moved = (touched + 1..recording.ticks.len()).find(|tick| distance(*tick) > MOVED_M);
        let answer = moved.map_or(f64::INFINITY, |tick| (tick - touched - 1) as f64);
        was_at_rest.then_some(answer)
    };
    firsts.filter_map(answered).collect()
}

/// Returns the jump in each tick of the crates that this player touched, in millimeters. Covers the
/// time from the touch until the crate rests or another player touches it.
#[must_use]
pub fn jumps(recording: &Recording, others: &[&Recording]) -> Vec<f64> {
    let jumps = first_touches(recording, |_| true).flat_map(|(body, touched)| {
        let touched_usec = recording.ticks[touched].at_usec;
        let taken_usec = touches_of(others, body)
            .filter(|at_usec| *at_usec > touched_usec)
            .fold(f64::MAX, f64::min);
        let taken = (recording.ticks).partition_point(|tick| tick.at_usec < taken_usec);
        let until = taken.min(end_of_motion(recording, body, touched));
        (touched..until).filter_map(move |tick| jump_mm(recording, body, tick))
    });
    jumps.collect()
}

/// Returns the part of a body's movement in one tick that its velocity does not explain, in
/// millimeters. A frozen body's velocity is estimated from the neighboring ticks.
#[must_use]
pub fn jump_mm(recording: &Recording, body: usize, tick: usize) -> Option<f64> {
    let ticks = recording.ticks.get(tick.checked_sub(1)?..tick + 3)?;
    let [before, from, to, after] = [0, 1, 2, 3].map(|index| ticks[index].crates[body]);
    let is_frozen = from.velocity == Vec3::ZERO && to.velocity == Vec3::ZERO;
    let explained = if is_frozen {
        [
            from.position - before.position,
            after.position - to.position,
        ]
    } else {
        [from.velocity / TICKS_HZ, to.velocity / TICKS_HZ]
    };
    let unexplained = distance_to_segment(to.position - from.position, explained);
    Some(f64::from(unexplained) * 1e3)
}

/// Returns each crate with a touch that satisfies `counts`, and the tick of the first such touch.
fn first_touches(
    recording: &Recording,
    counts: impl Fn(&Touch) -> bool,
) -> impl Iterator<Item = (usize, usize)> {
    let mut firsts = vec![None; recording.bodies()];
    for touch in recording.touches.iter().filter(|touch| counts(touch)) {
        firsts[touch.body].get_or_insert(touch.tick);
    }
    let firsts = firsts.into_iter().enumerate();
    firsts.filter_map(|(body, first)| Some((body, first?)))
}

/// Returns the times at which these players touched a crate.
fn touches_of(players: &[&Recording], body: usize) -> impl Iterator<Item = f64> {
    players.iter().flat_map(move |player| {
        let touches = player
            .touches
            .iter()
            .filter(move |touch| touch.body == body);
        touches.map(|touch| player.ticks[touch.tick].at_usec)
    })
}

fn end_of_motion(recording: &Recording, body: usize, from: usize) -> usize {
    let mut ticks_at_rest = 0;
    for (tick, pair) in recording.ticks.windows(2).enumerate().skip(from + 1) {
        let [before, after] = [&pair[0], &pair[1]].map(|tick| tick.crates[body].position);
        ticks_at_rest += 1;
        if before.distance(after) > REST_M {
            ticks_at_rest = 0;
        }
        if ticks_at_rest == REST_TICKS {
            return tick;
        }
    }
    recording.ticks.len()
}

fn distance_to_segment(point: Vec3, [from, to]: [Vec3; 2]) -> f32 {
    let along = to - from;
    let share = (point - from).dot(along) / along.length_squared().max(f32::MIN_POSITIVE);
    point.distance(from + along * share.clamp(0.0, 1.0))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::physics::recording::tests::recording;

    /// Returns the heights of a crate that rests and then falls with constant acceleration.
    fn heights(touched: usize, late: usize) -> Vec<f32> {
        let fallen = |tick: usize| tick.saturating_sub(touched + late) as f32;
        (0..80)
            .map(|tick| 5.0 - 0.01 * fallen(tick).powi(2))
            .collect()
    }

    fn largest(jumps: Vec<f64>) -> f64 {
        jumps.into_iter().fold(0.0, f64::max)
    }

    fn touch(tick: usize, body: usize) -> Touch {
        Touch {
            tick,
            body,
            is_by_hand: true,
        }
    }

    #[test]
    fn a_reaction_in_the_step_of_the_touch_takes_zero_ticks() {
        let mut found = recording(&[&heights(40, 0), &heights(40, 6), &heights(0, 0)]);
        found.touches = vec![touch(40, 0), touch(41, 0), touch(40, 1), touch(40, 2)];
        assert_eq!(answers(&found), [0.0, 6.0]);
    }

    #[test]
    fn movement_not_explained_by_velocity_is_a_jump() {
        let smooth = heights(40, 0);
        let mut jumping = smooth.clone();
        jumping[50..].iter_mut().for_each(|height| *height -= 0.03);
        let mut found = recording(&[&smooth, &jumping]);
        // Both crates report the velocities of the smooth fall.
        for tick in &mut found.ticks {
            tick.crates[1].velocity = tick.crates[0].velocity;
        }
        found.touches = vec![touch(40, 0)];
        assert!(largest(jumps(&found, &[])) < 0.1);
        found.touches = vec![touch(40, 1)];
        assert!((largest(jumps(&found, &[])) - 30.0).abs() < 0.1);
        let mut other = found.clone();
        other.touches = vec![touch(45, 1)];
        assert!(
            largest(jumps(&found, &[&other])) < 0.1,
            "another player has touched the crate"
        );
    }

    #[test]
    fn a_frozen_body_that_follows_smoothly_does_not_jump() {
        let mut found = recording(&[&heights(40, 0)]);
        for tick in &mut found.ticks {
            tick.crates[0].velocity = Vec3::ZERO;
        }
        found.touches = vec![touch(40, 0)];
        assert!(largest(jumps(&found, &[])) < 1.0);
    }
}
