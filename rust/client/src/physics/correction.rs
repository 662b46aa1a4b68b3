//! Smoothly corrects the local simulation of a body toward the authoritative simulation.

use glam::{Quat, Vec3};
use synced_protocol::{curve::rotation, time::Micros, value::BodyState};

/// The time constant of a slow body's correction. About a third of the error remains after it.
const SMOOTHING: Micros = Micros::from_millis(80);
/// The maximum speed that a correction adds to a slow body, in meters per second.
const SPEED_MAX: f32 = 1.08;
/// Copies of a fast body diverge sooner, and its motion hides a correction. The correction may
/// therefore add this share of the body's speed, up to [`DRIFT_SPEED`].
const SPEED_SHARE: f32 = 0.7;
/// A body with a larger error, in meters, is teleported. Moving it there could hit other bodies.
const TELEPORT_DISTANCE: f32 = 1.0;
/// The same limit for a body that has been moving locally. Copies of a tumbling body drift apart,
/// and a fast body falls behind by the playout delay when another player takes it over.
const DRIFT_DISTANCE_MAX: f32 = 5.0;
/// The speed at which drift beyond [`TELEPORT_DISTANCE`] is removed, in meters per second.
const DRIFT_SPEED: f32 = 3.0;
/// A body that stays beyond [`TELEPORT_DISTANCE`] for this long is blocked, and is teleported.
const DRIFT_TIME_MAX: Micros = Micros::from_secs(3);
/// The speed at which a blocked body rotates into its resting pose, in radians per second.
const GLIDE_ANGULAR_SPEED: f32 = 6.0;
/// Smaller errors are not corrected until the body's resting pose is confirmed.
const DISTANCE_MIN: f32 = 0.5e-3;
const ANGLE_MIN: f32 = 1e-3;

/// The speed below which a body is almost at rest, in meters per second and radians per second.
const SLOW: f32 = 0.1;
/// The largest error that may be corrected in one step: 1 cm and 1 degree.
const JUMP_DISTANCE: f32 = 0.01;
const JUMP_ANGLE: f32 = 0.0175;

/// The extra movement per tick, in meters and radians, that physics may apply when it separates
/// overlapping bodies.
const UNEXPLAINED_DISTANCE: f32 = 0.025;
const UNEXPLAINED_ANGLE: f32 = 0.1;
/// The assumed distance from a body's origin to its center of mass, in meters.
const LEVER: f32 = 0.5;
/// The most that physics moves a body in one step to separate it from bodies deep inside it.
const SEPARATION_DISTANCE: f32 = 0.25;

/// A displacement and a rotation of a body about its origin.
#[derive(Debug, Clone, Copy, PartialEq, Default)]
pub struct BodyOffset {
    /// The displacement in meters.
    pub distance: Vec3,
    /// The rotation, applied after the body's own rotation.
    pub rotation: Quat,
}

/// The remaining error of a body.
#[derive(Debug, Default)]
pub struct BodyCorrection {
    left: BodyOffset,
    /// The speed of the authoritative body, in meters per second.
    body_speed: f32,
    /// Whether the body has moved locally since it last rested, so that a large error is drift.
    has_moved: bool,
    /// How long the error has been above [`TELEPORT_DISTANCE`].
    far_for: Micros,
}

impl BodyOffset {
    /// Returns the offset that moves a body from one state to another.
    #[must_use]
    pub fn between(from: &BodyState, to: &BodyState) -> Self {
        let rotation = |state: &BodyState| Quat::from_array(state.rotation).normalize();
        let spin = (rotation(to) * rotation(from).conjugate()).normalize();
        Self {
            distance: Vec3::from(to.position) - Vec3::from(from.position),
            // Take the shortest path.
            rotation: if spin.w < 0.0 { -spin } else { spin },
        }
    }

    /// Whether the offset is too small to be visible.
    #[must_use]
    pub fn is_negligible(&self) -> bool {
        self.distance.length() < DISTANCE_MIN && self.angle() < ANGLE_MIN
    }

    /// Whether the offset is small enough to apply in one step.
    #[must_use]
    pub fn is_unnoticed(&self) -> bool {
        self.distance.length() < JUMP_DISTANCE && self.angle() < JUMP_ANGLE
    }

    /// Whether the offset is too large to correct smoothly, unless it is drift.
    #[must_use]
    pub fn is_far(&self) -> bool {
        self.distance.length() > TELEPORT_DISTANCE
    }

    /// Returns the pose of `state` moved by this offset, with the same velocities.
    #[must_use]
    pub fn applied_to(&self, state: &BodyState) -> BodyState {
        BodyState {
            position: (Vec3::from(state.position) + self.distance).into(),
            rotation: (self.rotation * Quat::from_array(state.rotation))
                .normalize()
                .to_array(),
            ..*state
        }
    }

    /// The rotation angle in radians.
    #[must_use]
    pub fn angle(&self) -> f32 {
        2.0 * self.rotation.xyz().length().clamp(0.0, 1.0).asin()
    }

    pub(super) fn scaled(&self, share: f32) -> Self {
        Self {
            distance: self.distance * share,
            rotation: Quat::IDENTITY.slerp(self.rotation, share),
        }
    }
}

impl BodyCorrection {
    /// Sets the error to the difference between the local state `here` and the authoritative state
    /// `there`.
    pub fn aim(&mut self, here: &BodyState, there: &BodyState) {
        self.left = BodyOffset::between(here, there);
        self.body_speed = Vec3::from(there.linear_velocity).length();
    }

    /// Clears the error, because the local simulation has become authoritative.
    pub fn clear(&mut self) {
        self.left = BodyOffset::default();
    }

    /// Records that the body moves locally, so that this player may be watching or touching it.
    pub const fn moved(&mut self) {
        self.has_moved = true;
    }

    /// Records that the body's pose no longer results from local motion, because it has come to
    /// rest or is about to be teleported.
    pub fn reset(&mut self) {
        *self = Self::default();
    }

    /// Returns one tick's step of a body that ignores obstacles on the way to its resting pose, or
    /// `None` if it must be moved by the whole `offset`.
    #[must_use]
    pub fn glide(&self, offset: &BodyOffset, tick: Micros) -> Option<BodyOffset> {
        let distance = offset.distance.length();
        let seconds = (distance / speed_max(distance)).max(offset.angle() / GLIDE_ANGULAR_SPEED);
        let share = tick.as_secs_f64() as f32 / seconds;
        (self.has_moved && distance <= DRIFT_DISTANCE_MAX && share < 1.0)
            .then(|| offset.scaled(share))
    }

    /// Returns the offset to apply in a physics tick of this length, or `None` if no error remains.
    pub fn step(&mut self, tick: Micros) -> Option<BodyOffset> {
        if self.left.is_negligible() {
            return None;
        }
        let distance = self.left.distance.length();
        self.far_for = if self.left.is_far() {
            self.far_for + tick
        } else {
            Micros::ZERO
        };
        let is_drift =
            self.has_moved && distance <= DRIFT_DISTANCE_MAX && self.far_for < DRIFT_TIME_MAX;
        if self.left.is_far() && !is_drift {
            self.far_for = Micros::ZERO;
            return Some(std::mem::take(&mut self.left));
        }
        let seconds = tick.as_secs_f64() as f32;
        let speed = (SPEED_MAX + SPEED_SHARE * self.body_speed).min(DRIFT_SPEED);
        let smoothing = SMOOTHING.as_secs_f64() as f32 * (SPEED_MAX / speed).sqrt();
        let share = 1.0 - (-seconds / smoothing).exp();
        let step_max = speed_max(distance).max(speed) * seconds;
        let share = share.min(step_max / distance.max(step_max));
        let step = self.left.scaled(share);
        self.left = self.left.scaled(1.0 - share);
        Some(step)
    }
}

/// The speed at which an error of `distance` meters is removed at most.
fn speed_max(distance: f32) -> f32 {
    if distance > TELEPORT_DISTANCE {
        DRIFT_SPEED
    } else {
        SPEED_MAX
    }
}

/// Whether a body is about to come to rest in nearly the same pose locally and remotely. A
/// correction would keep adjacent bodies awake, and the resting pose will be confirmed anyway.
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

/// Whether a body moved further in one physics step than its velocities can explain, which means
/// that a script moved it. `is_touching` tells whether the body had contacts in that step, and is
/// only called if that matters.
#[must_use]
pub fn is_discontinuous(
    before: &BodyState,
    after: &BodyState,
    step: Micros,
    is_touching: impl FnOnce() -> bool,
) -> bool {
    let seconds = step.as_secs_f64() as f32;
    let [from, to] = [before, after].map(|state| Vec3::from(state.linear_velocity) * seconds);
    let spins = [before, after].map(|state| Vec3::from(state.angular_velocity).length() * seconds);
    let spin = spins[0].max(spins[1]);
    let moved = BodyOffset::between(before, after);
    // A collision may change the velocity at any moment of the step.
    let tolerance = UNEXPLAINED_DISTANCE + from.distance(to) / 2.0 + spin * LEVER;
    let excess = moved.distance.distance(from.midpoint(to)) - tolerance;
    let excess_angle = moved.angle() - UNEXPLAINED_ANGLE - spin;
    // Continuous collision detection ends a step at the contact.
    let limit = SEPARATION_DISTANCE.max(from.length());
    let is_separation = || excess.max(excess_angle * LEVER) < limit && is_touching();
    (excess > 0.0 || excess_angle > 0.0) && !is_separation()
}

/// Extrapolates a body's state linearly by the duration `after`.
#[must_use]
pub fn extrapolated(state: &BodyState, after: Micros) -> BodyState {
    let seconds = after.as_secs_f64() as f32;
    let offset = BodyOffset {
        distance: Vec3::from(state.linear_velocity) * seconds,
        rotation: rotation::exp(Vec3::from(state.angular_velocity) * seconds),
    };
    offset.applied_to(state)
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

    /// Returns the correction steps until no error remains.
    fn steps(here: &BodyState, there: &BodyState) -> Vec<BodyOffset> {
        let mut correction = BodyCorrection::default();
        correction.aim(here, there);
        std::iter::from_fn(|| correction.step(TICK)).collect()
    }

    #[test]
    fn a_spin_that_has_almost_decayed_does_not_rotate_the_body() {
        let state = BodyState {
            angular_velocity: [3e-21, 5e-21, 0.0],
            ..at(0.0, 0.0)
        };
        assert_eq!(extrapolated(&state, TICK).rotation, state.rotation);
    }

    #[test]
    fn an_error_decays_in_decreasing_steps() {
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
    fn a_fast_body_is_corrected_sooner_in_steps_of_at_most_5_cm() {
        let (here, slow) = (at(0.0, 0.0), at(0.5, 0.0));
        let fast = BodyState {
            linear_velocity: [0.0, -9.0, 0.0],
            ..slow
        };
        let [slow, fast] = [slow, fast].map(|there| steps(&here, &there));
        assert!(fast.len() * 3 < slow.len() * 2);
        assert!(fast.iter().all(|step| step.distance.x < 0.051));
    }

    #[test]
    fn a_large_error_is_corrected_by_teleporting() {
        let steps = steps(&at(0.0, 0.0), &at(10.0, 1.0));
        assert_eq!(steps.len(), 1);
        assert_eq!(steps[0].distance.x, 10.0);
    }

    #[test]
    fn drift_is_corrected_in_small_steps_unless_the_body_is_blocked() {
        let (here, there) = (at(0.0, 0.0), at(2.0, 0.0));
        let mut correction = BodyCorrection::default();
        correction.moved();
        correction.aim(&here, &there);
        let steps: Vec<_> = std::iter::from_fn(|| correction.step(TICK))
            .map(|step| step.distance.x)
            .collect();
        assert!(steps.iter().all(|step| *step < 0.051), "{steps:?}");
        assert!((steps.iter().sum::<f32>() - 2.0).abs() < 1e-3);

        let mut blocked = (0..200).map(|_| {
            correction.aim(&here, &there);
            correction.step(TICK).unwrap()
        });
        assert_eq!(blocked.position(|step| step.is_far()), Some(179));
    }

    #[test]
    fn only_a_body_that_has_moved_glides_to_its_resting_pose() {
        let (mut here, there) = (at(0.0, 0.0), at(1.5, 2.0));
        let mut correction = BodyCorrection::default();
        assert_eq!(
            correction.glide(&BodyOffset::between(&here, &there), TICK),
            None
        );
        correction.moved();
        while let Some(step) = correction.glide(&BodyOffset::between(&here, &there), TICK) {
            assert!(step.distance.length() < 0.051 && step.angle() < 0.101);
            here = step.applied_to(&here);
        }
        assert!(BodyOffset::between(&here, &there).distance.length() < 0.02);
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
                is_discontinuous(&before, &after, TICK, || false),
                expected,
                "{after:?}"
            );
        }
        let touching = |x| is_discontinuous(&at(0.0, 0.0), &at(x, 0.0), TICK, || true);
        assert!(!touching(0.1) && touching(0.5));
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
    fn a_correction_rotates_along_the_shortest_path() {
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
