//! Lets a sweep review the engine's last step of a body, before the body is sensed.

use glam::Vec3;
use synced_protocol::{time::Micros, value::BodyState};

use super::{Baseline, Body};
use crate::{
    correction::is_discontinuous,
    engine::{Command, EngineBody, Mode, ObjectId, Velocities, speed},
    flight::Course,
    ownership::Mover,
    thresholds::{LAG_MAX_S, PASS_THROUGH_TIME, PUSH_MIN_M_S, SWEPT_M_S},
};

impl Body {
    /// Whether the body will soon pass a position in meters, on its present course.
    #[must_use]
    pub fn flies_to(&self, position: Vec3) -> bool {
        self.last_state().is_some_and(|state| {
            let course = Course {
                position: state.position.into(),
                velocity: state.linear_velocity.into(),
                acceleration: Vec3::ZERO,
            };
            speed(state) >= SWEPT_M_S
                && course
                    .seconds_to_reach(position)
                    .is_some_and(|seconds| (0.0..LAG_MAX_S).contains(&seconds))
        })
    }

    /// Stops this player's stale copy if it has yet to reach the `place` of a hit. Other games have
    /// continued its flight during this game's stall, and it would hit a second time.
    pub(crate) fn stop_before(&mut self, place: Vec3, engine: &mut dyn EngineBody) {
        let is_ahead = self.last_state().is_some_and(|state| {
            (place - Vec3::from(state.position)).dot(state.linear_velocity.into()) > 0.0
        });
        if is_ahead && self.is_stale && self.mover == Mover::Me && engine.is_alive() {
            engine.execute(Command::SetVelocities(Velocities::default()));
            self.sensed.baseline = Baseline::Known(engine.velocities());
        }
    }

    /// Returns the states before and after a step of this `length`, if only the engine has moved
    /// the body. A script that changes the course has the last word.
    pub(crate) fn last_step(
        &self,
        engine: &dyn EngineBody,
        length: Micros,
    ) -> Option<[BodyState; 2]> {
        let before = self.sensed.state.filter(|_| {
            self.is_awake()
                && self.sensed.early_action.is_none()
                && !(self.config.is_vehicle || self.correction.is_jointed())
                && engine.is_alive()
                && engine.mode() == Mode::Awake
        })?;
        let after = engine.regular_state().filter(BodyState::is_plausible)?;
        let stepped = match self.sensed.baseline {
            Baseline::Known(velocities) => velocities.linear,
            _ => after.linear_velocity.into(),
        };
        let is_pushed = stepped.distance(engine.velocities().linear) > PUSH_MIN_M_S;
        (!is_pushed && !is_discontinuous(&before, &after, length, || true))
            .then_some([before, after])
    }

    /// Lets the body pass through a bat that has struck it. The engine has the bat a step ahead,
    /// and would let the body hit it again from behind.
    pub(crate) fn leave_bat(&mut self, bat: ObjectId, engine: &mut dyn EngineBody) {
        engine.execute(Command::PassThrough {
            root: bat,
            center: Vec3::ZERO,
            radius_m: f32::INFINITY,
        });
        self.passing = PASS_THROUGH_TIME;
    }

    /// Replaces the result of that step by the `state` after a collision with `other`. The caller
    /// moves the body there.
    pub(crate) fn collide(
        &mut self,
        other: ObjectId,
        state: &BodyState,
        length: Micros,
        engine: &mut dyn EngineBody,
    ) {
        engine.execute(Command::SetVelocities(state.into()));
        self.sensed.baseline = Baseline::Known(engine.velocities());
        self.sensed.swept = Some(other);
        // The next reading must find an impact, but no teleport.
        let way = Vec3::from(state.linear_velocity) * length.as_secs_f64() as f32;
        self.sensed.state = self.sensed.state.map(|before| BodyState {
            position: (Vec3::from(state.position) - way).into(),
            ..Velocities::from(&before).applied_to(*state)
        });
    }
}
