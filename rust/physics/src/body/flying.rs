//! Begins and feeds the flight of a body. Each step takes the flight out of the body's state, and
//! puts it back only if it goes on.

use glam::Vec3;
use synced_protocol::{id::PlayerId, time::Micros, value::BodyState};

use super::{
    Body,
    states::Deflection,
    states::{Flying, Restraint},
};
use crate::{
    contacts::Party,
    correction::BodyOffset,
    engine::{Command, Mode, speed},
    flight::{Flight, FlightStep, Prospect},
    ownership::Mover,
    received_motion::BodyMotion,
    thresholds::{
        CREEP_M_S, FAST_M_S, LAUNCH_TIME, PASS_THROUGH_M, PASS_THROUGH_TIME, REWIND_MAX,
        THROW_ERROR_MAX_M,
    },
    tick::Step,
};

/// What a flight does with the stream in one tick.
enum Intake {
    /// No state is due, or the next one has to wait.
    Nothing,
    /// The state with this session time was applied.
    State(Micros, BodyState),
}

impl Body {
    /// Records whether this tick may give the body a course that this player has aimed.
    pub(super) fn note_launch(&mut self, step: &Step<'_>) {
        if self.mover_changed_at == step.tick.now
            || self
                .last_state()
                .is_none_or(|state| speed(state) < FAST_M_S)
            || step.contacts.has_stroke()
            || step.contacts.has_collision_with(Party::Me)
        {
            self.launched_at = Some(step.tick.now);
        }
    }

    /// Whether this player has just launched the body, which may still need a lead on its target.
    pub(crate) fn is_launching(&self, now: Micros) -> bool {
        self.mover == Mover::Me
            && self
                .launched_at
                .is_some_and(|at| now.since(at) < LAUNCH_TIME)
    }

    /// Paces a body that this player simulates, if it is in flight.
    pub(super) fn lead_flight(&mut self, flight: Option<Box<Flying>>, step: &mut Step<'_>) {
        if !self.can_fly(step) {
            return;
        }
        let Some(local) = self.sensed.state.filter(|state| speed(state) >= FAST_M_S) else {
            return;
        };
        // A stroke happens in the present. A bounce off a wall keeps the time that the body has.
        let is_touched = step.contacts.has_collision_with(Party::Me);
        let is_struck = |flying: &Flying| {
            (is_touched && step.contacts.has_impact())
                || (step.contacts.has_stroke() && flying.filter.is_aimed_at())
        };
        let flight = match flight.filter(|flying| !is_struck(flying)) {
            Some(flying) => Some(self.observe(flying, step)),
            None if !step.surroundings.allows_flights() || step.surroundings.has_escort(&local) => {
                None
            }
            None => begin(
                self.prospect(step),
                step.tick.me,
                &step.engine.state_for_step(),
                step,
            ),
        };
        let Some(mut flying) = flight else {
            return;
        };
        if is_touched {
            flying.filter.keep_pace();
        }
        let is_launched = self.launched_at.is_some_and(|at| at < step.tick.now);
        let lead = step.outlook.lead.filter(|_| is_launched);
        if let Some(change) = lead {
            flying.filter.turn(change);
        }
        self.restore_collisions(Some(&mut flying), step);
        self.apply_deflection(&mut flying, step);
        let change = flying
            .filter
            .step(0.0, &step.surroundings.around(step.engine));
        if let Some(change) = change {
            self.launched_at.take_if(|_| lead.is_some());
            self.continue_flight(flying, &local, change, step);
        }
    }

    /// Paces and corrects a body that another player moves. Returns `false` if the body has to
    /// follow its stream directly.
    pub(super) fn follow_flight(&mut self, step: &mut Step<'_>) -> bool {
        let mut flight = self.motion.take_flight();
        if !self.can_fly(step) {
            return false;
        }
        self.restore_collisions(flight.as_deref_mut(), step);
        let fed = match flight {
            Some(flying) => {
                let mut flying = self.observe(flying, step);
                self.apply_deflection(&mut flying, step);
                self.take_next(&mut flying, step)
                    .map(|intake| (intake, flying))
            }
            None => self.begin_from_stream(step),
        };
        let Some((intake, mut flying)) = fed else {
            return false;
        };
        let delay_s = step.tick.age_s(step.shown_at);
        let Some(change) = flying
            .filter
            .step(delay_s, &step.surroundings.around(step.engine))
        else {
            return false;
        };
        let local = match intake {
            Intake::Nothing => self.state(step.engine),
            Intake::State(stamp, remote) => {
                self.received.take_until(stamp, 0.0);
                self.accept(&remote, step)
            }
        };
        self.continue_flight(flying, &local, change, step)
    }

    /// Ends the passing through colliders, unless a flight or a swept collision still needs it.
    pub(super) fn restore_collisions(&self, flying: Option<&mut Flying>, step: &mut Step<'_>) {
        match flying {
            _ if self.passing > Micros::ZERO => return,
            Some(flying) if step.tick.now <= flying.passes_until => return,
            Some(flying) => flying.passed = None,
            None => {}
        }
        step.engine.execute(Command::RestoreCollisions);
    }

    fn can_fly(&self, step: &Step<'_>) -> bool {
        let can_be_thrown =
            self.restraint == Some(Restraint::Stream) && self.sensed.mode == Mode::Frozen;
        self.hides_latency()
            && !self.config.is_vehicle
            && step.tick.is_real_time()
            && !self.pushes.is_undecided()
            && (self.is_dynamic() || can_be_thrown)
    }

    fn observe(&self, mut flying: Box<Flying>, step: &Step<'_>) -> Box<Flying> {
        flying.filter.mark_shown(step.tick.ran_at);
        flying.filter.set_prospect(self.prospect(step));
        flying.filter.observe(
            self.state(step.engine),
            self.sensed.impacts.steady_change(),
            step.contacts,
        );
        flying
    }

    fn begin_from_stream(&self, step: &mut Step<'_>) -> Option<(Intake, Box<Flying>)> {
        if !step.surroundings.allows_flights() {
            return None;
        }
        let is_released = self.restraint == Some(Restraint::Stream);
        let (stamp, remote) = match self.received.newest_until(step.shown_at)? {
            (stamp, BodyMotion::Simulated(remote)) => (stamp, remote),
            // The stream of the held body has already shown the teleport.
            (stamp, BodyMotion::Teleported(remote)) if is_released => (stamp, remote),
            _ => return None,
        };
        // A hand that has just thrown the body only swings on.
        if speed(&remote) < FAST_M_S || (!is_released && step.surroundings.has_escort(&remote)) {
            return None;
        }
        let mut flying = begin(self.prospect(step), self.mover.sender(), &remote, step)?;
        flying.filter.start_from(self.state(step.engine));
        self.join(&mut flying, stamp, &remote, step);
        Some((Intake::State(stamp, remote), flying))
    }

    /// Applies the state that is due. Returns `None` if that ends the flight.
    fn take_next(&self, flying: &mut Flying, step: &mut Step<'_>) -> Option<Intake> {
        let (sender, filter) = (self.mover.sender(), &mut flying.filter);
        let is_answer = filter.sender() != sender;
        let own_time = step.tick.session_time - filter.lag();
        // The sender's copy may wait for a meeting too, so its states are due earlier.
        let own_time = step
            .outlook
            .meeting
            .map_or(own_time, |_| own_time.max(step.shown_at));
        let is_slow = |state: &BodyState| speed(state) < FAST_M_S;
        if let Some((_, BodyMotion::Simulated(remote))) =
            self.received.newest_until(step.shown_at.max(own_time))
            && !is_answer
            && is_slow(&remote)
            && is_slow(&self.state(step.engine))
        {
            return None;
        }
        let next = if is_answer {
            self.received.oldest()
        } else {
            self.received.newest_until(own_time)
        };
        let (stamp, remote) = match next {
            None => return Some(Intake::Nothing),
            Some((_, BodyMotion::Teleported(_) | BodyMotion::Anchored(_))) => return None,
            Some((_, BodyMotion::Held)) => {
                return filter
                    .flies_to(flying.caught_at?, 1.0)
                    .then_some(Intake::Nothing);
            }
            Some((stamp, BodyMotion::Simulated(remote))) => (stamp, remote),
        };
        let space = step.surroundings.around(step.engine);
        if is_answer && filter.flies_to(filter.place_of_touch(sender, &remote, &space), 0.5) {
            pass_through(flying, self.mover.sender(), remote.position.into(), step);
            return Some(Intake::Nothing);
        }
        // The state may be from just before the same impact, and would undo it.
        if !is_answer && step.contacts.has_impact() {
            return Some(Intake::Nothing);
        }
        // The owner's copy may have flown on until a deflection has reached it.
        let is_outdated = stamp < flying.deflection.time() + REWIND_MAX;
        if is_answer || !(filter.compare(&remote, step.tick.age_s(stamp)) || is_outdated) {
            self.join(flying, stamp, &remote, step);
        }
        Some(Intake::State(stamp, remote))
    }

    fn join(&self, flying: &mut Flying, stamp: Micros, remote: &BodyState, step: &mut Step<'_>) {
        pass_through(flying, self.mover.sender(), remote.position.into(), step);
        let space = step.surroundings.around(step.engine);
        flying
            .filter
            .join(self.mover.sender(), remote, step.tick.age_s(stamp), &space);
    }

    /// Returns `false` if the body's state has no flight.
    fn continue_flight(
        &mut self,
        flying: Box<Flying>,
        local: &BodyState,
        change: FlightStep,
        step: &mut Step<'_>,
    ) -> bool {
        let Some(flight) = self.motion.flight_mut() else {
            return false;
        };
        *flight = Some(flying);
        let offset = BodyOffset::between(local, &change.state);
        if change.is_jump {
            self.jump = Some(offset);
        } else if !offset.is_negligible() {
            step.engine.execute(Command::Shift(offset));
        }
        self.set_velocities(&change.state, step);
        self.sensed.state = Some(change.state);
        self.correction.clear();
        self.correction.moved();
        true
    }
}

/// Returns a flight if a body in this state moves freely toward a player or a meeting.
fn begin(
    prospect: Prospect,
    sender: PlayerId,
    state: &BodyState,
    step: &Step<'_>,
) -> Option<Box<Flying>> {
    let (engine, surroundings) = (&*step.engine, step.surroundings);
    let mut filter = Flight::new(
        sender,
        *state,
        engine.gravity(),
        step.tick.length.as_secs_f64() as f32,
    );
    filter.set_prospect(prospect);
    // A copy that has missed the start of a throw catches up, instead of jumping.
    let local = engine.state();
    let is_late = speed(&local) < FAST_M_S
        && BodyOffset::between(&local, state).distance.length() > THROW_ERROR_MAX_M;
    let is_needed = is_late
        || filter.shift_to_meeting().is_some()
        || filter.approach(&surroundings.around(engine)).is_some();
    let is_free = is_needed
        && !engine.touches_moving(CREEP_M_S, &|_| true)
        // A player's own avatar or vehicle must keep its pace.
        && !surroundings.objects_of(sender).any(|object| engine.contains(object));
    is_free.then(|| {
        Box::new(Flying {
            filter,
            caught_at: None,
            passes_until: Micros::ZERO,
            passed: None,
            deflection: Deflection::None,
        })
    })
}

/// Lets the body pass through a player's colliders around a touch.
pub(super) fn pass_through(
    flying: &mut Flying,
    player: PlayerId,
    center: Vec3,
    step: &mut Step<'_>,
) {
    if flying.passed.replace(player) != Some(player) || !step.engine.passes_through() {
        flying.passes_until = step.tick.now + PASS_THROUGH_TIME;
        for root in step.surroundings.objects_of(player) {
            step.engine.execute(Command::PassThrough {
                root,
                center,
                radius_m: PASS_THROUGH_M,
            });
        }
    }
}
