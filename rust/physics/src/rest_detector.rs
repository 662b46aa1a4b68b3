//! Detects when a body has come to rest.

use glam::{Quat, Vec3};
use synced_protocol::{time::Micros, value::BodyState};

use crate::thresholds::{CALM, RATTLING, RestThreshold, STILL};

/// Measures how long a body has not moved.
#[derive(Debug, Default)]
pub(crate) struct RestDetector {
    still: RestTimer,
    calm: RestTimer,
    rattle: Rattle,
}

/// Recognizes a body that the engine rocks to and fro from one tick to the next.
#[derive(Debug, Default)]
struct Rattle {
    timer: RestTimer,
    rotation: Quat,
    turn: Vec3,
    /// By how much the squared changes of the turn exceed the squared turns, since the timer began.
    /// It is negative for a swing that takes more than six ticks.
    roughness: f32,
}

#[derive(Debug, Default)]
struct RestTimer {
    since: BodyState,
    time: Micros,
}

impl RestDetector {
    /// Updates the detector after physics has advanced by `time`, which is scaled in slow motion.
    /// Returns whether the body is at rest.
    pub(crate) fn is_at_rest(&mut self, state: &BodyState, time: Micros) -> bool {
        let is_still = self.still.count(state, time, STILL);
        let is_rattling = self.rattle.count(state, time);
        self.calm.count(state, time, CALM) || is_still || is_rattling
    }

    /// Records that the body was put to rest in this state.
    pub(crate) const fn begin_at(&mut self, state: &BodyState) {
        self.still = RestTimer {
            since: *state,
            time: STILL.time,
        };
        self.calm = RestTimer {
            since: *state,
            time: CALM.time,
        };
        self.rattle.timer.time = Micros::ZERO;
    }

    /// Restarts the timers.
    pub(crate) const fn restart(&mut self) {
        self.still.time = Micros::ZERO;
        self.calm.time = Micros::ZERO;
        self.rattle.timer.time = Micros::ZERO;
    }
}

impl Rattle {
    fn count(&mut self, state: &BodyState, time: Micros) -> bool {
        let rotation = Quat::from_array(state.rotation);
        let turn = rotation * self.rotation.conjugate();
        // An engine may report either of the two quaternions of a rotation.
        let turn = 2.0 * turn.xyz() * turn.w.signum();
        if self.timer.time == Micros::ZERO {
            self.roughness = 0.0;
        } else {
            self.roughness += turn.distance_squared(self.turn) - turn.length_squared();
        }
        (self.rotation, self.turn) = (rotation, turn);
        self.timer.count(state, time, RATTLING) && self.roughness > CALM.angle_rad.powi(2)
    }
}

impl RestTimer {
    fn count(&mut self, state: &BodyState, time: Micros, threshold: RestThreshold) -> bool {
        if self.has_left(state, threshold) {
            self.since = *state;
            self.time = Micros::ZERO;
        } else {
            self.time = self.time + time;
        }
        self.time >= threshold.time
    }

    fn has_left(&self, state: &BodyState, threshold: RestThreshold) -> bool {
        let distance = Vec3::from(state.position).distance(self.since.position.into());
        let [now, before] = [state, &self.since].map(|state| Quat::from_array(state.rotation));
        // Twice the sine of half the angle approximates the angle between the rotations.
        let angle = 2.0 * (before.conjugate() * now).xyz().length();
        distance > threshold.distance_m
            || angle > threshold.angle_rad
            || before.length_squared() < 0.5
    }
}

#[cfg(test)]
mod tests {
    use std::f32::consts::TAU;

    use super::*;

    fn at(y: f32) -> BodyState {
        BodyState {
            position: [0.0, y, 0.0],
            rotation: Quat::IDENTITY.to_array(),
            ..BodyState::default()
        }
    }

    /// Returns the tick in which the body comes to rest, at `hz` ticks per second.
    fn rests_at(hz: f32, mut state: impl FnMut(f32) -> BodyState) -> Option<u32> {
        let mut detector = RestDetector::default();
        let tick_length = Micros((1e6 / hz) as u64);
        (0..2_000).find(|tick| detector.is_at_rest(&state(*tick as f32), tick_length))
    }

    #[test]
    fn a_jittering_body_comes_to_rest() {
        for (hz, tick) in [(30.0, 13), (60.0, 26), (120.0, 52)] {
            assert_eq!(rests_at(hz, |tick| at(1e-3 * (tick % 2.0))), Some(tick));
        }
    }

    #[test]
    fn a_slightly_swaying_tower_comes_to_rest() {
        let sway = |tick: f32| at(5e-3 * (tick / 20.0).sin());
        assert!(rests_at(60.0, sway).is_some());
        assert_eq!(
            rests_at(60.0, |tick| at(3.0 * sway(tick).position[1])),
            None
        );
    }

    #[test]
    fn a_body_that_the_engine_rattles_comes_to_rest_but_not_one_that_swings() {
        let rocking = |ticks: f32| {
            move |tick: f32| {
                let tilt = Quat::from_rotation_x(0.04 * (TAU * tick / ticks).cos());
                let rotation = (Quat::from_rotation_y(1e-3 * tick) * tilt).to_array();
                BodyState {
                    rotation,
                    ..at(0.0)
                }
            }
        };
        for (ticks, rests) in [(2.0, true), (4.0, true), (8.0, false), (40.0, false)] {
            assert_eq!(rests_at(60.0, rocking(ticks)).is_some(), rests, "{ticks}");
        }
    }

    #[test]
    fn a_creeping_or_rotating_body_does_not_rest() {
        assert_eq!(rests_at(60.0, |tick| at(3e-4 * tick)), None);
        assert_eq!(
            rests_at(60.0, |tick| BodyState {
                rotation: Quat::from_rotation_y(1e-3 * tick).to_array(),
                ..at(0.0)
            }),
            None
        );
    }

    #[test]
    fn a_body_at_the_top_of_its_path_does_not_rest() {
        // This also holds with lunar gravity and high tick rates.
        for (hz, gravity) in [(60.0, 9.8), (120.0, 1.6), (1_000.0, 1.6)] {
            let fall = |tick: f32| (tick - 500.0) / hz;
            let height = |tick| 10.0 - 0.5 * gravity * fall(tick).powi(2);
            assert_eq!(rests_at(hz, |tick| at(height(tick))), None, "at {hz} Hz");
        }
    }
}
