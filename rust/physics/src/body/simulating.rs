//! The step of a body that this player moves.

use synced_protocol::value::BodyState;

use super::{Body, BodyEvent, Need, states::Motion};
use crate::{
    engine::{Command, EngineBody, Mode, Velocities, speed},
    ownership::Mover,
    thresholds::SLOW_M_S,
    tick::Step,
};

impl Body {
    pub(super) fn simulate(&mut self, step: &mut Step<'_>) -> Option<Need> {
        self.pushes.simulated(step.tick.now, step.tick.log_index);
        self.received.skip_until(step.shown_at);
        if matches!(self.motion, Motion::Reset) {
            // The other copies must follow, and the confirmed pose may be in mid-air.
            self.handle(BodyEvent::Teleported);
            self.rest.restart();
            self.wake(step);
        }
        let flight = self.motion.take_flight();
        // An unowned body that the game has frozen counts as resting, unless a script moves it.
        let (ownership, me) = (step.ownership, step.tick.me);
        let is_stuck = self.is_pinned() && !ownership.is_claimed_by(me) && !ownership.carries(me);
        if !self.is_dynamic() && !is_stuck {
            self.leave_rest();
            return None;
        }
        if self.config.is_vehicle {
            // Neither engine force nor releasing the brake would wake it.
            self.wake(step);
        }
        let is_asleep = self.sensed.mode == Mode::Asleep;
        if is_asleep && matches!(self.motion, Motion::Stopping | Motion::AtRest) {
            return None;
        }
        let mut state = self.state(step.engine);
        if is_stuck {
            state = Velocities::default().applied_to(state);
            if !state.is_plausible() {
                self.handle(BodyEvent::Invalid);
                return None;
            }
        }
        if !self.rest.is_at_rest(&state, step.tick.simulated) {
            self.leave_rest();
            self.correction.moved();
            self.lead_flight(flight, step);
            // A sleeping body is streamed too, because a silent simulator counts as disconnected.
            return Some(Need::Stream(state));
        }
        match self.motion {
            Motion::Stopping => None,
            Motion::Settling { .. } | Motion::Placing { .. } | Motion::Invalid | Motion::Reset => {
                Some(Need::Placement)
            }
            Motion::AtRest | Motion::Stirring { .. } => {
                self.stir(step.tick, is_asleep || step.tick.puts_to_sleep)
            }
            Motion::Unattended | Motion::Simulating { .. } | Motion::Following { .. } => {
                if self.correction.is_jointed() {
                    // The other parts must come to rest in a pose that fits this one.
                    step.engine
                        .execute(Command::SetVelocities(Velocities::default()));
                }
                self.motion = Motion::Stopping;
                Some(Need::ConfirmRest)
            }
        }
    }

    /// Returns the state of a body that this player's hand has released, if it is slow. The body
    /// then counts as simulated before the next tick, so that no plain pose replaces that state.
    pub(crate) fn put_down(&mut self, engine: &dyn EngineBody) -> Option<BodyState> {
        let state = engine.state();
        let is_free = self.mover == Mover::Me && engine.mode() == Mode::Awake;
        (is_free && state.is_plausible() && speed(&state) < SLOW_M_S).then(|| {
            self.sensed.mode = Mode::Awake;
            state
        })
    }

    /// Whether a hand has pulled the body on a joint.
    #[must_use]
    pub const fn is_jointed(&self) -> bool {
        self.correction.is_jointed()
    }

    /// Whether this player moves the body, and has not found it at rest.
    #[must_use]
    pub const fn is_simulating(&self) -> bool {
        matches!(self.motion, Motion::Simulating { .. })
    }

    pub(super) fn wake(&mut self, step: &mut Step<'_>) {
        if self.sensed.mode == Mode::Asleep {
            step.engine.execute(Command::Wake);
            self.sensed.mode = Mode::Awake;
        }
    }
}
