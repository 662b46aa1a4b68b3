//! Corrects the own simulation of a body smoothly toward that of the player whose simulation counts.

use glam::{Quat, Vec3};
use synced_protocol::{time::Micros, value::BodyState};

/// After this time, a third of an error is left.
const SMOOTHING: Micros = Micros::from_millis(80);
/// Metres per second. A correction moves a body at most this much faster than its velocity.
const SPEED_MAX: f32 = 1.08;
/// Metres. A body that is further off jumps: on its way it would hit other bodies.
const TELEPORT_DISTANCE: f32 = 1.0;
/// Smaller errors are left to the confirmed values at rest.
const DISTANCE_MIN: f32 = 0.5e-3;
const ANGLE_MIN: f32 = 1e-3;

/// In metres and in radians per second.
const SLOW: f32 = 0.1;
/// 1 cm, and 1 degree.
const JUMP_DISTANCE: f32 = 0.01;
const JUMP_ANGLE: f32 = 0.0175;

/// Metres and radians. Physics may move a body this much further in a tick than its velocities
/// explain, when it separates the body from another.
const UNEXPLAINED_DISTANCE: f32 = 0.025;
const UNEXPLAINED_ANGLE: f32 = 0.1;
/// Metres. The assumed distance from a body's origin to its centre of mass, around which it turns.
const LEVER: f32 = 0.5;

/// A displacement and a rotation of a body about its origin.
#[derive(Debug, Clone, Copy, PartialEq, Default)]
pub struct BodyOffset {
    /// In metres.
    pub distance: Vec3,
    /// Applied after the body's own rotation.
    pub rotation: Quat,
}

/// What is left of the last error of a body.
#[derive(Debug, Default)]
pub struct BodyCorrection {
    left: BodyOffset,
}

impl BodyOffset {
    /// What moves a body from one state to another.
    #[must_use]
    pub fn between(from: &BodyState, to: &BodyState) -> Self {
        let rotation = |state: &BodyState| Quat::from_array(state.rotation).normalize();
        let turn = (rotation(to) * rotation(from).conjugate()).normalize();
        Self {
            distance: Vec3::from(to.position) - Vec3::from(from.position),
            // The shorter way round.
            rotation: if turn.w < 0.0 { -turn } else { turn },
        }
    }

    /// Whether nobody would see the difference.
    #[must_use]
    pub fn is_negligible(&self) -> bool {
        self.distance.length() < DISTANCE_MIN && self.angle() < ANGLE_MIN
    }

    /// Whether a body may jump by it, since it is small.
    #[must_use]
    pub fn is_unnoticed(&self) -> bool {
        self.distance.length() < JUMP_DISTANCE && self.angle() < JUMP_ANGLE
    }

    /// Whether a body has to jump by it, because it is too large to correct smoothly.
    #[must_use]
    pub fn is_far(&self) -> bool {
        self.distance.length() > TELEPORT_DISTANCE
    }

    /// In radians.
    #[must_use]
    pub fn angle(&self) -> f32 {
        2.0 * self.rotation.xyz().length().clamp(0.0, 1.0).asin()
    }

    fn scaled(&self, share: f32) -> Self {
        Self {
            distance: self.distance * share,
            rotation: Quat::IDENTITY.slerp(self.rotation, share),
        }
    }
}

impl BodyCorrection {
    /// Replaces the error: the body is in the state `here`, and has to be in the state `there`.
    pub fn aim(&mut self, here: &BodyState, there: &BodyState) {
        self.left = BodyOffset::between(here, there);
    }

    /// Forgets the error: this player's simulation counts now.
    pub fn clear(&mut self) {
        self.left = BodyOffset::default();
    }

    /// By how much to move the body in a physics tick of this length. `None` once nothing is left.
    pub fn step(&mut self, tick: Micros) -> Option<BodyOffset> {
        if self.left.is_negligible() {
            return None;
        }
        if self.left.is_far() {
            return Some(std::mem::take(&mut self.left));
        }
        let share = 1.0 - (-tick.as_secs_f64() / SMOOTHING.as_secs_f64()).exp() as f32;
        let step_max = SPEED_MAX * tick.as_secs_f64() as f32;
        let share = share.min(step_max / self.left.distance.length().max(step_max));
        let step = self.left.scaled(share);
        self.left = self.left.scaled(1.0 - share);
        Some(step)
    }
}

/// Whether a body is about to rest where it rests for another player, too. Correcting it would keep what it lies on or carries awake. Where
/// it rests is confirmed in the end.
#[must_use]
pub fn nearly_rests_alike(here: &BodyState, there: &BodyState) -> bool {
    let is_slow = |state: &BodyState| {
        let velocities = [state.linear_velocity, state.angular_velocity];
        velocities
            .iter()
            .all(|velocity| Vec3::from(*velocity).length() < SLOW)
    };
    is_slow(here) && is_slow(there) && BodyOffset::between(here, there).is_unnoticed()
}

/// Whether the velocities of a body cannot explain its movement in a physics step of this length,
/// so that a script must have moved it.
#[must_use]
pub fn is_discontinuous(before: &BodyState, after: &BodyState, step: Micros) -> bool {
    let seconds = step.as_secs_f64() as f32;
    let [from, to] = [before, after].map(|state| Vec3::from(state.linear_velocity) * seconds);
    let turns = [before, after].map(|state| Vec3::from(state.angular_velocity).length() * seconds);
    let turn = turns[0].max(turns[1]);
    let moved = BodyOffset::between(before, after);
    // A collision may change the velocity at any moment of the step.
    let tolerance = UNEXPLAINED_DISTANCE + from.distance(to) / 2.0 + turn * LEVER;
    moved.distance.distance(from.midpoint(to)) > tolerance
        || moved.angle() > UNEXPLAINED_ANGLE + turn
}

/// Where a body is some time after a state, moving on in a straight line.
#[must_use]
pub fn extrapolated(state: &BodyState, after: Micros) -> BodyState {
    let seconds = after.as_secs_f64() as f32;
    let position = Vec3::from(state.position) + Vec3::from(state.linear_velocity) * seconds;
    let turn = Quat::from_scaled_axis(Vec3::from(state.angular_velocity) * seconds);
    BodyState {
        position: position.into(),
        rotation: (turn * Quat::from_array(state.rotation))
            .normalize()
            .to_array(),
        ..*state
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TICK: Micros = Micros(16_667);

    fn at(x: f32, angle: f32) -> BodyState {
        BodyState {
            position: [x, 1.0, 0.0],
            rotation: Quat::from_rotation_y(angle).to_array(),
            ..BodyState::default()
        }
    }

    /// The offsets until nothing is left.
    fn steps(here: &BodyState, there: &BodyState) -> Vec<BodyOffset> {
        let mut correction = BodyCorrection::default();
        correction.aim(here, there);
        std::iter::from_fn(|| correction.step(TICK)).collect()
    }

    #[test]
    fn an_error_vanishes_in_ever_smaller_steps() {
        let steps = steps(&at(0.0, 0.0), &at(0.1, -0.5));
        let distances: Vec<_> = steps.iter().map(|step| step.distance.x).collect();
        assert!(distances.is_sorted_by(|one, next| one > next));
        assert!(distances[0] < 0.02, "less than 2 cm in a tick");
        assert!((distances.iter().sum::<f32>() - 0.1).abs() < 1e-3);
        let turned = steps
            .iter()
            .fold(Quat::IDENTITY, |all, step| step.rotation * all);
        assert!(turned.angle_between(Quat::from_rotation_y(-0.5)) < 2e-3);
        assert!(steps.len() < 60, "within a second");
    }

    #[test]
    fn a_teleported_body_is_teleported_here_too() {
        let steps = steps(&at(0.0, 0.0), &at(10.0, 1.0));
        assert_eq!(steps.len(), 1);
        assert_eq!(steps[0].distance.x, 10.0);
    }

    #[test]
    fn only_movement_that_the_velocities_do_not_explain_is_discontinuous() {
        let moving = |x, speed| BodyState {
            linear_velocity: [speed, 0.0, 0.0],
            ..at(x, 0.0)
        };
        for (before, after, expected) in [
            (moving(0.0, 60.0), moving(1.0, 60.0), false),
            (moving(0.0, 60.0), moving(0.3, -20.0), false),
            (moving(0.0, 0.0), moving(0.1, 0.0), true),
            (moving(0.0, 3.0), moving(-0.1, 0.0), true),
            (at(0.0, 0.0), at(0.0, 0.5), true),
        ] {
            assert_eq!(
                is_discontinuous(&before, &after, TICK),
                expected,
                "{after:?}"
            );
        }
    }

    #[test]
    fn a_correction_is_equally_fast_at_each_tick_rate() {
        for ticks in [30, 60, 240] {
            let mut correction = BodyCorrection::default();
            correction.aim(&at(0.0, 0.0), &at(0.9, 0.0));
            let steps = (0..ticks / 2).filter_map(|_| correction.step(Micros(1_000_000 / ticks)));
            let moved: f32 = steps.map(|step| step.distance.x).sum();
            assert!((moved - SPEED_MAX / 2.0).abs() < 1e-3, "{moved} at {ticks}");
        }
    }

    #[test]
    fn a_body_turns_the_shorter_way() {
        let offset = BodyOffset::between(&at(0.0, 3.0), &at(0.0, -3.0));
        assert!((offset.angle() - (std::f32::consts::TAU - 6.0)).abs() < 1e-3);
    }

    #[test]
    fn a_state_is_extrapolated_by_its_velocities() {
        let state = BodyState {
            linear_velocity: [2.0, 0.0, 0.0],
            angular_velocity: [0.0, 1.0, 0.0],
            ..at(1.0, 0.0)
        };
        let later = extrapolated(&state, Micros::from_millis(500));
        assert!(BodyOffset::between(&later, &at(2.0, 0.5)).is_negligible());
    }
}
