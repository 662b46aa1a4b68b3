//! Endless hand motions, each given by a formula.
//!
//! A [`Motion`](super::Motion) turns about one axis at a time and pauses between its parts. These
//! curves never pause, and several turn about all axes, so they are harder to encode and predict.

use std::f64::consts::{FRAC_PI_2, TAU};

use glam::{DQuat, DVec3};
use synced_protocol::{input::InputFrame, time::Micros};

use super::hand_state::HandState;
use crate::{Purpose, Random};

/// The session time at which every curve begins.
pub const START: Micros = Micros::from_secs(1_000_000);
/// The time from the start of [`Curve::Throw`] to its release.
pub const THROW_RELEASE: Micros = Micros::from_millis(250);
/// Half of the time over which velocities are measured, in seconds.
const HALF_SPAN: f64 = 1e-6;

/// A hand's position in meters, and its orientation.
type Pose = (DVec3, DQuat);

/// An endless motion of a hand.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Curve {
    /// A hand that does not move.
    Rest,
    /// A circle with a radius of 25 cm around the shoulder. The wrist follows the rotation.
    Circle,
    /// A wave along and about all axes.
    Wave,
    /// Half a meter forward in 0.47 s and back in 0.73 s, each with minimum jerk.
    Push,
    /// Five light hits per second, each of which reverses the hand within 2 ms.
    Tap,
    /// A ball in the air: constant acceleration, which a cubic follows exactly.
    Ballistic,
    /// A repeated swing that reaches 5 m/s at its release, where the acceleration is zero.
    Throw,
    /// A level circle with a radius of 30 cm, once per second.
    Orbit,
    /// Four drum hits per second at 4 m/s, 100 ms after the start of each stroke. Each hit reverses
    /// the stick within 2 ms.
    Drum,
}

impl Curve {
    /// Everyday motions of at most 2 m/s and 10 rad/s, for which the codec's sizes are specified.
    pub const GENTLE: [Self; 4] = [Self::Circle, Self::Wave, Self::Push, Self::Tap];
    /// The motions for which the errors of the playout are specified.
    pub const LIVELY: [Self; 4] = [Self::Ballistic, Self::Throw, Self::Orbit, Self::Drum];

    /// Returns the exact sample at a session time after [`START`].
    #[must_use]
    pub fn at(self, time: Micros) -> InputFrame {
        self.state(time.since(START).as_secs_f64()).frame(time)
    }

    /// Returns exact samples at an interval, including both ends.
    #[must_use]
    pub fn samples(self, from: Micros, to: Micros, interval: Micros) -> Vec<InputFrame> {
        let count = to.since(from).0 / interval.0;
        (0..=count)
            .map(|index| self.at(from + Micros(index * interval.0)))
            .collect()
    }

    /// Returns `count` samples as a runtime delivers them: one per millisecond, each up to 0.2 ms
    /// late. They begin `begin` seconds into the curve, and their times count from `origin`.
    #[must_use]
    pub fn captured(self, begin: f64, count: usize, origin: Micros) -> Vec<InputFrame> {
        let mut random = Random::new(begin.to_bits(), Purpose::Players);
        let sample = |index: u64| {
            let offset = Micros(index * 1_000 + random.below(200));
            self.state(begin + offset.as_secs_f64())
                .frame(origin + offset)
        };
        (0..count as u64).map(sample).collect()
    }

    /// An upper bound of the speed within the first second, in meters per second.
    #[must_use]
    pub const fn speed_max(self) -> f32 {
        match self {
            Self::Rest => 0.0,
            Self::Orbit => 1.9,
            Self::Circle | Self::Wave | Self::Push | Self::Tap => 2.0,
            Self::Drum => 4.1,
            Self::Throw => 5.1,
            Self::Ballistic => 8.0,
        }
    }

    fn state(self, seconds: f64) -> HandState {
        let (position, orientation) = self.pose(seconds);
        let (position_before, orientation_before) = self.pose(seconds - HALF_SPAN);
        let (position_after, orientation_after) = self.pose(seconds + HALF_SPAN);
        // The sine of the half angle equals the half angle at this size.
        let turn = 2.0 * (orientation_after * orientation_before.inverse()).xyz();
        HandState {
            position,
            orientation,
            linear_velocity: (position_after - position_before) / (2.0 * HALF_SPAN),
            angular_velocity: turn / (2.0 * HALF_SPAN),
        }
    }

    fn pose(self, t: f64) -> Pose {
        let spinning = |position| (position, DQuat::from_rotation_y(3.0 * t));
        match self {
            Self::Rest => wave(0.3),
            Self::Circle => circle(t),
            Self::Wave => wave(t),
            Self::Push => push(t),
            Self::Tap => tap(t),
            Self::Throw => throw(t),
            Self::Ballistic => spinning(DVec3::new(3.0 * t, 4.0 * t - 9.81 / 2.0 * t * t, -t)),
            Self::Orbit => spinning(0.3 * DVec3::new((TAU * t).cos(), 0.0, (TAU * t).sin())),
            Self::Drum => spinning(DVec3::Y * drum_height(t)),
        }
    }
}

fn circle(t: f64) -> Pose {
    let angle = 7.8 * t;
    let position = DVec3::new(0.25 * angle.cos(), 1.2 + 0.25 * angle.sin(), -0.4);
    let quat = DQuat::from_rotation_z(angle) * DQuat::from_rotation_x(0.4 * (5.0 * t).sin());
    (position, quat)
}

fn wave(t: f64) -> Pose {
    let position = DVec3::new(
        0.12 * (7.0 * t).sin() + 0.03 * (17.0 * t).sin(),
        1.1 + 0.1 * (9.0 * t + 1.0).sin() + 0.02 * (23.0 * t).cos(),
        -0.35 + 0.08 * (5.0 * t + 2.0).sin(),
    );
    let quat = DQuat::from_rotation_y(0.8 * (6.0 * t).sin() + 0.1 * (19.0 * t).sin())
        * DQuat::from_rotation_x(0.5 * (8.0 * t + 0.5).sin())
        * DQuat::from_rotation_z(0.3 * (11.0 * t).cos());
    (position, quat)
}

fn push(t: f64) -> Pose {
    let minimum_jerk = |t: f64| t * t * t * (10.0 + t * (6.0 * t - 15.0));
    let t = t.rem_euclid(1.2);
    let way = if t < 0.47 {
        minimum_jerk(t / 0.47)
    } else {
        1.0 - minimum_jerk((t - 0.47) / 0.73)
    };
    let angle = 2.4 * way - 1.2;
    let position = DVec3::new(0.2, 1.3 + 0.1 * angle.cos(), 0.05 - 0.5 * way);
    let quat = DQuat::from_rotation_x(-angle) * DQuat::from_rotation_y(0.2 * way);
    (position, quat)
}

fn tap(t: f64) -> Pose {
    let phase = (TAU * 2.5 * t).sin();
    let height = (phase * phase + 1e-4).sqrt();
    let position = DVec3::new(0.15, 0.9 + 0.12 * height, -0.4 + 0.02 * (3.0 * t).sin());
    let quat = DQuat::from_rotation_x(0.6 * height) * DQuat::from_rotation_y(0.3);
    (position, quat)
}

fn throw(t: f64) -> Pose {
    let frequency = FRAC_PI_2 / THROW_RELEASE.as_secs_f64();
    let way = 1.0 - (frequency * t).cos();
    let position = DVec3::new(0.0, 0.6, -0.8) * (5.0 / frequency * way);
    let axis = DVec3::new(1.0, 0.0, 0.5).normalize();
    (position, DQuat::from_axis_angle(axis, 1.2 * way))
}

/// The stick falls from rest with constant acceleration, rises in the same way, and then rests.
fn drum_height(t: f64) -> f64 {
    const TOP_M: f64 = 0.2;
    const FALL_S: f64 = 0.1;
    const HALF_HIT_S: f64 = 0.001;
    const ACCELERATION: f64 = 4.0 / FALL_S;
    let fallen = |seconds: f64| TOP_M - ACCELERATION * seconds * seconds / 2.0;
    let from_hit = (t.rem_euclid(0.25) - FALL_S).abs();
    if from_hit >= HALF_HIT_S {
        return fallen((FALL_S - from_hit).max(0.0));
    }
    let touches_at = FALL_S - HALF_HIT_S;
    let braking = ACCELERATION * touches_at / HALF_HIT_S;
    fallen(touches_at) - braking * (HALF_HIT_S * HALF_HIT_S - from_hit * from_hit) / 2.0
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_curve_nearly_reaches_its_speed_bound_and_never_exceeds_it() {
        for curve in Curve::GENTLE.into_iter().chain(Curve::LIVELY) {
            let samples = curve.samples(START, START + Micros::from_secs(1), Micros(100));
            let speeds = samples.iter().map(|sample| sample.linear_velocity.length());
            let share = speeds.fold(0.0, f32::max) / curve.speed_max();
            assert!((0.75..=1.0).contains(&share), "{curve:?}: {share}");
        }
    }
}
