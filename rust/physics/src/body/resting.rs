//! The step of a body that nobody streams, which belongs at its confirmed pose.

use synced_protocol::{time::Micros, value::BodyState};

use super::{
    Body, Displacement, Need, Placement,
    states::{Arrival, Motion},
};
use crate::{
    correction::BodyOffset,
    engine::{Velocities, speed},
    ownership::Mover,
    thresholds::{
        LOCAL_FORCE_TIME, SCRIPTED_TURN_MIN_RAD, SEPARATION_M, SETTLING_ATTEMPTS, SLIP_TIME_MAX,
        SLOW_M_S,
    },
    tick::{Step, Tick},
};

impl Body {
    pub(super) fn rest(&mut self, step: &mut Step<'_>) -> Option<Need> {
        let tick = step.tick;
        // Putting the body to sleep at its confirmed pose would cancel a push.
        let is_pushed = self.mover == Mover::Nobody && self.pushes.is_new(tick.now);
        if self.is_awake() && self.is_taken_along(step) {
            // The anchor has left the confirmed pose behind.
            self.leave_rest();
            return Some(Need::Simulator);
        }
        if self.motion.is_misplaced() {
            if is_pushed && self.is_dynamic() {
                return Some(Need::Simulator);
            }
            return self.correct(step).then_some(Need::Placement);
        }
        if !self.is_dynamic() || (matches!(self.motion, Motion::AtRest) && !self.is_awake()) {
            return None;
        }
        let is_still = self
            .rest
            .is_at_rest(&self.state(step.engine), tick.simulated);
        if self.motion.is_resting() {
            let is_due = if is_still {
                tick.puts_to_sleep || !self.is_awake()
            } else {
                // The body keeps sliding, perhaps because its support lies differently here.
                tick.puts_to_sleep && self.motion.awake() >= SLIP_TIME_MAX
            };
            let need = self.stir(tick, is_due && !is_pushed);
            if is_still || need.is_some() {
                return need;
            }
        } else if is_still {
            self.motion = Motion::SETTLING;
            return None;
        }
        self.correction.moved();
        Some(Need::Simulator)
    }

    fn is_taken_along(&self, step: &mut Step<'_>) -> bool {
        let anchor = step.engine.anchor();
        anchor.is_some_and(|anchor| anchor.moves(self.state(step.engine).position.into()))
    }

    /// Lets a resting body be awake for a tick, or gives it its exact pose if it `may_sleep`. An
    /// earlier placement would disturb the bodies below and on top of it.
    pub(super) fn stir(&mut self, tick: &Tick, may_sleep: bool) -> Option<Need> {
        self.motion = if may_sleep {
            Motion::PLACING
        } else {
            Motion::Stirring {
                awake: self.motion.awake() + tick.length,
            }
        };
        may_sleep.then_some(Need::Placement)
    }

    /// Decides how a [misplaced](crate::Deferred::misplaced) body gets from its `local` state to
    /// the `confirmed` one, in a tick of the given `length`.
    pub fn place(&mut self, local: &BodyState, confirmed: &BodyState, length: Micros) -> Placement {
        let offset = BodyOffset::between(local, confirmed);
        // A body that has moved with its parent is still at its confirmed pose, and one that the
        // engine has pushed out of an obstacle is near it.
        let is_scripted =
            offset.distance.length() > SEPARATION_M || offset.angle() > SCRIPTED_TURN_MIN_RAD;
        if self.is_governed && self.displacement.take().is_some() {
            // No engine pushes a frozen body out of an obstacle.
            if is_scripted || (self.is_pinned() && !offset.is_unnoticed()) {
                return Placement::Kept;
            }
        }
        self.displacement = self
            .displacement
            .filter(|moved| moved.is_undone || is_scripted)
            .map(|moved| Displacement {
                is_undone: true,
                ..moved
            });
        let is_first = self.arrival.place(self.mover);
        let from = match self.motion {
            Motion::Settling { .. } if is_first => *confirmed,
            // Nothing but damping would stop a body on a hinge there.
            Motion::Settling { .. } if self.correction.is_jointed() => *local,
            // A long correction would push other bodies out of their resting poses.
            Motion::Settling { attempts }
                if self.is_dynamic() && attempts < SETTLING_ATTEMPTS && !offset.is_far() =>
            {
                if offset.is_unnoticed() {
                    self.motion = Motion::Stirring {
                        awake: Micros::ZERO,
                    };
                    self.rest.begin_at(local);
                } else {
                    self.motion = Motion::Settling {
                        attempts: attempts + 1,
                    };
                    self.correction.aim(local, confirmed);
                }
                return Placement::Later;
            }
            Motion::Invalid if self.mover == Mover::Me => {
                self.motion = Motion::Reset;
                return Placement::Exact;
            }
            Motion::Settling { .. } | Motion::Invalid | Motion::Reset => *local,
            // Physics may have pushed the body away from its glide.
            Motion::Placing { glide } => glide.unwrap_or(*local),
            _ => return Placement::Exact,
        };
        // The simulator would stream a glide as new motion.
        if self.is_dynamic()
            && self.mover != Mover::Me
            && let Some(part) = self
                .correction
                .glide(&BodyOffset::between(&from, confirmed), length)
        {
            let to = part.applied_to(&from);
            (self.motion, self.sensed.state) = (Motion::Placing { glide: Some(to) }, Some(to));
            return Placement::Glides(BodyOffset::between(local, &to));
        }
        self.motion = Motion::AtRest;
        self.sensed.state = Some(Velocities::default().applied_to(*confirmed));
        self.rest.begin_at(confirmed);
        self.correction.reset();
        Placement::Exact
    }

    /// Whether this copy has shown none of the motion that the last mover has given the body. One
    /// that `is_attached` has moved with its holder instead, unless it is new.
    #[must_use]
    pub fn has_missed_motion(&self, is_attached: bool) -> bool {
        !self.knows_motion && (!is_attached || self.arrival != Arrival::Complete)
    }

    /// Whether the body was put at its confirmed pose, and this player has no right to move it.
    #[must_use]
    pub fn is_placed(&self) -> bool {
        matches!(self.motion, Motion::AtRest) && self.mover != Mover::Me && !self.is_held_locally()
    }

    pub(super) fn detect_displacement(
        &mut self,
        before: &BodyState,
        after: &BodyState,
        tick: &Tick,
    ) {
        let explained_m = 2.0 * speed(after) * tick.simulated.as_secs_f64() as f32;
        if BodyOffset::between(before, after).distance.length() > SEPARATION_M + explained_m {
            self.note_displacement(tick.now);
            if self.is_governed {
                // The other players should not wait until the body falls asleep.
                self.put_back();
            }
        }
    }

    pub(super) fn note_displacement(&mut self, at: Micros) {
        self.displacement.get_or_insert(Displacement {
            at,
            is_undone: false,
        });
    }

    /// Returns `true` once if a script's move was undone, and no other player has moved the body
    /// within `grace`. The script may run in every game.
    pub fn take_undone_move(&mut self, now: Micros, grace: Micros) -> bool {
        self.displacement
            .take_if(|moved| moved.is_undone && now.since(moved.at) > grace)
            .is_some()
    }

    /// Lets the body return to its confirmed pose through any obstacle.
    pub(crate) fn put_back(&mut self) {
        self.motion = Motion::PLACING;
    }

    /// Whether the body has left its confirmed pose without a script's impulse.
    pub(crate) fn has_slipped(&self, now: Micros) -> bool {
        self.motion.is_resting() && !self.pushes.is_recent(now)
    }

    /// Whether a script has pushed the body. An impulse is detected directly. A force can only be
    /// inferred from significant motion that no other player sees.
    pub(crate) fn is_pushed_here(&self, now: Micros) -> bool {
        let is_moving = self
            .last_state()
            .is_some_and(|state| speed(state) > SLOW_M_S);
        self.pushes.is_recent(now) || (is_moving && self.motion.awake() >= LOCAL_FORCE_TIME)
    }
}

#[cfg(test)]
mod tests {
    use glam::Quat;
    use synced_protocol::id::PropertyId;

    use super::*;
    use crate::{BodyConfig, BodyEvent, Mode};

    const TICK: Micros = Micros::from_millis(16);

    fn pose(x: f32, angle: f32) -> BodyState {
        BodyState {
            position: [x, 0.0, 0.0],
            rotation: Quat::from_rotation_y(angle).to_array(),
            ..BodyState::default()
        }
    }

    fn sleeping_body() -> Body {
        let config = BodyConfig {
            property: PropertyId(0),
            is_vehicle: false,
            hides_latency: false,
            confirms_contacts: false,
        };
        Body::new(config, Mode::Asleep)
    }

    #[test]
    fn only_the_first_pose_of_a_body_that_has_arrived_is_placed_at_once() {
        let mut body = sleeping_body();
        body.handle(BodyEvent::Arrived);
        for expected in [Placement::Exact, Placement::Later] {
            body.handle(BodyEvent::Confirmed);
            assert_eq!(body.place(&pose(0.6, 0.0), &pose(0.0, 0.0), TICK), expected);
        }
    }

    #[test]
    fn a_copy_that_has_not_seen_an_interrupted_motion_waits_longer_for_a_mover() {
        let (mut old, mut new) = (sleeping_body(), sleeping_body());
        new.handle(BodyEvent::ArrivedInterrupted { at: Micros::ZERO });
        for body in [&mut old, &mut new] {
            body.handle(BodyEvent::Confirmed);
            body.place(&pose(0.0, 0.0), &pose(0.0, 0.0), TICK);
        }
        let now = Micros::from_secs(1);
        assert_eq!(old.time_without_mover(now, true), now);
        assert_eq!(new.time_without_mover(now, true), Micros::ZERO);
        assert_eq!(new.time_without_mover(now, false), now, "alone");
    }

    #[test]
    fn a_move_by_the_authority_is_kept_unless_a_separation_explains_it() {
        for (distance, expected) in [(0.5, Placement::Kept), (0.07, Placement::Exact)] {
            let mut body = sleeping_body();
            body.is_governed = true;
            body.handle(BodyEvent::MovedInSleep { at: Micros::ZERO });
            let placement = body.place(&pose(distance, 0.0), &pose(0.0, 0.0), TICK);
            assert_eq!(placement, expected);
            assert!(!body.take_undone_move(TICK, Micros::ZERO));
        }
    }

    #[test]
    fn a_move_by_the_authority_is_kept_if_its_former_pose_is_confirmed_before_the_next_tick() {
        let mut body = sleeping_body();
        (body.is_governed, body.sensed.mode, body.motion) = (true, Mode::Pinned, Motion::Stopping);
        body.handle(BodyEvent::OwnPoseConfirmed);
        let placement = body.place(&pose(0.1, 0.0), &pose(0.0, 0.0), TICK);
        assert_eq!(placement, Placement::Kept);
    }

    /// Whether a script is blamed for a body that has moved in its sleep, in meters and radians.
    fn is_blamed(distance: f32, angle: f32) -> bool {
        let mut body = sleeping_body();
        body.handle(BodyEvent::MovedInSleep { at: Micros::ZERO });
        let placement = body.place(&pose(distance, angle), &pose(0.0, 0.0), TICK);
        assert_eq!(placement, Placement::Exact);
        body.take_undone_move(TICK, Micros::ZERO)
    }

    #[test]
    fn a_move_in_sleep_is_undone_and_reported_unless_a_separation_explains_it() {
        assert!(!is_blamed(0.07, 0.2));
        assert!(is_blamed(0.5, 0.0));
        assert!(is_blamed(0.0, 1.5));
    }
}
