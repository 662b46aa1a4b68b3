//! Smoothly corrects the local simulation of a body toward the authoritative simulation.

use glam::{Quat, Vec3};
use synced_protocol::{curve::rotation, time::Micros, value::BodyState};

use crate::thresholds::{
    CORRECTION_M_S, CORRECTION_MAX_M_S, CORRECTION_SPEED_SHARE, CORRECTION_TIME, CREEP_M_S,
    DRIFT_MAX_M, DRIFT_TIME_MAX, FAR_M, GLIDE_RAD_S, JOINTED_GLIDE_RAD_S, LEVER_M, LOST_STEPS_MAX,
    NEGLIGIBLE_M, NEGLIGIBLE_RAD, PENETRATION_M, SEPARATION_M, SEPARATION_RAD, UNNOTICED_M,
    UNNOTICED_RAD,
};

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
pub(crate) struct BodyCorrection {
    left: BodyOffset,
    /// The speed of the authoritative body, in meters per second.
    body_speed: f32,
    /// Whether the body has moved locally since it last rested, so that a large error is drift.
    has_moved: bool,
    /// How long the error has been above [`FAR_M`].
    far_for: Micros,
    /// Whether the body is on a joint, which a straight way to its target would leave.
    is_jointed: bool,
    /// The authoritative state, while a body on a joint is steered toward it.
    target: Option<BodyState>,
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
    pub(crate) fn is_negligible(&self) -> bool {
        self.distance.length() < NEGLIGIBLE_M && self.angle() < NEGLIGIBLE_RAD
    }

    /// Whether the offset is small enough to apply in one step.
    #[must_use]
    pub fn is_unnoticed(&self) -> bool {
        self.distance.length() < UNNOTICED_M && self.angle() < UNNOTICED_RAD
    }

    /// Whether the offset is too large to correct smoothly, unless it is drift.
    pub(crate) fn is_far(&self) -> bool {
        self.distance.length() > FAR_M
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
    pub(crate) fn angle(&self) -> f32 {
        2.0 * self.rotation.xyz().length().clamp(0.0, 1.0).asin()
    }

    pub(crate) fn scaled(&self, share: f32) -> Self {
        Self {
            distance: self.distance * share,
            rotation: Quat::IDENTITY.slerp(self.rotation, share),
        }
    }

    /// Returns a part of the screw motion that makes this offset. That is the way on a hinge or a
    /// slider.
    fn along_arc(&self, share: f32) -> Self {
        let (half, straight) = (self.angle() / 2.0, self.scaled(share));
        if half < NEGLIGIBLE_RAD {
            return straight;
        }
        let axis = self.rotation.xyz().normalize();
        let along = axis * self.distance.dot(axis);
        let chord = Quat::from_axis_angle(axis, (share - 1.0) * half) * (self.distance - along);
        Self {
            distance: along * share + chord * (share * half).sin() / half.sin(),
            ..straight
        }
    }
}

impl BodyCorrection {
    /// Sets the error to the difference between the local state `here` and the authoritative state
    /// `there`.
    pub(crate) fn aim(&mut self, here: &BodyState, there: &BodyState) {
        self.left = BodyOffset::between(here, there);
        self.body_speed = Vec3::from(there.linear_velocity).length();
        self.target = self.is_jointed.then_some(*there);
    }

    /// Clears the error, because the local simulation has become authoritative.
    pub(crate) fn clear(&mut self) {
        (self.left, self.target) = Default::default();
    }

    /// Records that the body moves locally, so that this player may be watching or touching it.
    pub(crate) const fn moved(&mut self) {
        self.has_moved = true;
    }

    /// Records that the body's pose no longer results from local motion, because it has come to
    /// rest or is about to be teleported.
    pub(crate) fn reset(&mut self) {
        *self = Self {
            is_jointed: self.is_jointed,
            ..Self::default()
        };
    }

    pub(crate) const fn set_jointed(&mut self, is_jointed: bool) {
        self.is_jointed = is_jointed;
    }

    pub(crate) const fn is_jointed(&self) -> bool {
        self.is_jointed
    }

    /// Returns one tick's step of a body that ignores obstacles on the way to its resting pose, or
    /// `None` if it must be moved by the whole `offset`.
    pub(crate) fn glide(&self, offset: &BodyOffset, tick: Micros) -> Option<BodyOffset> {
        let distance = offset.distance.length();
        let seconds = if self.is_jointed && offset.angle() > UNNOTICED_RAD {
            // A door and its knob must take the same time.
            offset.angle() / JOINTED_GLIDE_RAD_S
        } else {
            (distance / speed_max(distance)).max(offset.angle() / GLIDE_RAD_S)
        };
        let share = tick.as_secs_f64() as f32 / seconds;
        let part = if self.is_jointed {
            BodyOffset::along_arc
        } else {
            BodyOffset::scaled
        };
        (self.has_moved && distance <= DRIFT_MAX_M && share < 1.0).then(|| part(offset, share))
    }

    /// Returns the target of a body on a joint, with the velocities that approach it in this tick,
    /// or `None` once the body has got the target's own. A shift would tear the body from a part
    /// whose state is older or newer, whereas the engine keeps velocities within the joints.
    pub(crate) fn steer(&mut self, tick: Micros) -> Option<BodyState> {
        if self.left.is_negligible() {
            return self.stop_steering();
        }
        let seconds = tick.as_secs_f64() as f32;
        let share = (1.0 - (-seconds / CORRECTION_TIME.as_secs_f64() as f32).exp())
            .min(CORRECTION_MAX_M_S * seconds / self.left.distance.length())
            .min(GLIDE_RAD_S * seconds / self.left.angle());
        let (step, target) = (self.left.along_arc(share), self.target?);
        self.left = BodyOffset {
            distance: self.left.distance - step.distance,
            ..self.left.scaled(1.0 - share)
        };
        let spin = step.rotation.to_scaled_axis() / seconds;
        Some(BodyState {
            linear_velocity: (Vec3::from(target.linear_velocity) + step.distance / seconds).into(),
            angular_velocity: (Vec3::from(target.angular_velocity) + spin).into(),
            ..target
        })
    }

    /// Returns the target of [`Self::steer`], if that has not ended yet.
    pub(crate) const fn stop_steering(&mut self) -> Option<BodyState> {
        self.target.take()
    }

    /// Returns the offset to apply in a physics tick of this length, or `None` if no error remains.
    pub(crate) fn step(&mut self, tick: Micros) -> Option<BodyOffset> {
        if self.left.is_negligible() {
            return None;
        }
        let distance = self.left.distance.length();
        self.far_for = if self.left.is_far() {
            self.far_for + tick
        } else {
            Micros::ZERO
        };
        let is_drift = self.has_moved && distance <= DRIFT_MAX_M && self.far_for < DRIFT_TIME_MAX;
        if self.left.is_far() && !is_drift {
            self.far_for = Micros::ZERO;
            return Some(std::mem::take(&mut self.left));
        }
        let seconds = tick.as_secs_f64() as f32;
        let speed =
            (CORRECTION_M_S + CORRECTION_SPEED_SHARE * self.body_speed).min(CORRECTION_MAX_M_S);
        let smoothing = CORRECTION_TIME.as_secs_f64() as f32 * (CORRECTION_M_S / speed).sqrt();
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
    if distance > FAR_M {
        CORRECTION_MAX_M_S
    } else {
        CORRECTION_M_S
    }
}

/// Whether a body is about to come to rest in nearly the same pose locally and remotely. A
/// correction would keep adjacent bodies awake, and the resting pose will be confirmed anyway.
pub(crate) fn nearly_rests_alike(here: &BodyState, there: &BodyState) -> bool {
    let is_slow = |state: &BodyState| {
        let velocities = [state.linear_velocity, state.angular_velocity];
        velocities
            .iter()
            .all(|velocity| Vec3::from(*velocity).length() < CREEP_M_S)
    };
    is_slow(here) && is_slow(there) && BodyOffset::between(here, there).is_unnoticed()
}

/// Whether a body moved further in one physics step than its velocities can explain, which means
/// that a script moved it. `is_touching` tells whether the body had contacts in that step, and is
/// only called if that matters.
pub(crate) fn is_discontinuous(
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
    let tolerance = PENETRATION_M + from.distance(to) / 2.0 + spin * LEVER_M;
    let excess = moved.distance.distance(from.midpoint(to)) - tolerance;
    let excess_angle = moved.angle() - SEPARATION_RAD - spin;
    // Continuous collision detection ends a step at the contact.
    let limit = SEPARATION_M.max(from.length());
    let is_separation = || excess.max(excess_angle * LEVER_M) < limit && is_touching();
    (excess > 0.0 || excess_angle > 0.0) && !is_separation()
}

/// Extrapolates a body's state linearly by the duration `after`.
pub(crate) fn extrapolated(state: &BodyState, after: Micros) -> BodyState {
    let seconds = after.as_secs_f64() as f32;
    let offset = BodyOffset {
        distance: Vec3::from(state.linear_velocity) * seconds,
        rotation: rotation::exp(Vec3::from(state.angular_velocity) * seconds),
    };
    offset.applied_to(state)
}

/// Returns the offset that puts a body back on its course after a shift of the world has cost it a
/// step of the given `length`, or `None` if nothing is lost or a script has moved the body.
///
/// `last` is the state in the previous tick. `shifted` is the present `state` shifted once more,
/// for the case that the engine has put the body back to its old global pose.
#[must_use]
pub fn lost_motion(
    last: &BodyState,
    state: &BodyState,
    shifted: &BodyState,
    length: Micros,
) -> Option<BodyOffset> {
    let start = BodyState {
        position: last.position,
        rotation: last.rotation,
        ..*state
    };
    let expected = extrapolated(&start, length);
    let distance = |from| BodyOffset::between(from, &expected).distance.length();
    let is_explained =
        distance(state).min(distance(shifted)) < LOST_STEPS_MAX * distance(&start) + UNNOTICED_M;
    Some(BodyOffset::between(state, &expected))
        .filter(|offset| is_explained && !offset.is_negligible())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_door_that_glides_to_its_resting_pose_stays_on_its_hinge() {
        let door = |angle: f32| BodyState {
            position: (Quat::from_rotation_y(angle) * Vec3::X * 0.5).into(),
            rotation: Quat::from_rotation_y(angle).to_array(),
            ..BodyState::default()
        };
        let (mut correction, mut state) = (BodyCorrection::default(), door(0.0));
        correction.set_jointed(true);
        correction.moved();
        let tick = Micros::from_millis(16);
        while let Some(step) = correction.glide(&BodyOffset::between(&state, &door(1.5)), tick) {
            state = step.applied_to(&state);
            let hinge =
                Vec3::from(state.position) - Quat::from_array(state.rotation) * Vec3::X * 0.5;
            assert!(hinge.length() < 0.001, "{hinge}");
        }
        assert!(BodyOffset::between(&state, &door(1.5)).angle() < 0.05);
    }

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
            assert!(
                (moved - CORRECTION_M_S / 2.0).abs() < 1e-3,
                "{moved} at {ticks}"
            );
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
