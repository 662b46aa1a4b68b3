//! Decides when a body needs no further ticks, and what has woken it afterwards.

use synced_protocol::time::Micros;

use super::{
    Baseline, Body,
    states::{Motion, Restraint},
};
use crate::{
    contacts::PushContext,
    engine::{EngineBody, Mode, Velocities},
    ownership::{Mover, NodeOwnership},
    thresholds::{CONTACT_LEAD_MAX, DORMANCY_DELAY, WAKING_PUSH_M_S},
    tick::{Step, Tick},
};

impl Body {
    /// Ends a step. Returns whether the body becomes dormant. `is_needy` tells whether the step has
    /// asked for anything.
    pub(crate) fn falls_dormant(&mut self, step: &Step<'_>, is_needy: bool) -> bool {
        let is_idle = !is_needy && step.contacts.0.is_empty() && self.is_idle(step.ownership);
        self.idle = if is_idle {
            self.idle + step.tick.simulated
        } else {
            Micros::ZERO
        };
        let delay = if self.config.confirms_contacts {
            CONTACT_LEAD_MAX
        } else {
            DORMANCY_DELAY
        };
        if self.idle < delay {
            return false;
        }
        self.idle = Micros::ZERO;
        if self.sensed.baseline != Baseline::Unwatched {
            self.sensed.baseline = Baseline::Dormant;
        }
        true
    }

    /// Whether only an event or the engine can give the next step something to do.
    fn is_idle(&self, ownership: &NodeOwnership) -> bool {
        let is_in_place = match self.sensed.mode {
            Mode::Awake => false,
            Mode::Asleep => matches!(self.motion, Motion::AtRest) && !ownership.is_interrupted(),
            Mode::Frozen | Mode::Pinned | Mode::Stopped => !self.motion.is_misplaced(),
        };
        let is_held_up = match self.restraint {
            // A throw must not wait for the engine's notification.
            Some(Restraint::Hand) => true,
            // The body is taken over if its simulator falls silent.
            Some(Restraint::Stream) => matches!(self.mover, Mover::Simulator(_)),
            Some(Restraint::Seat) | None => false,
        };
        (is_in_place || self.restraint == Some(Restraint::Seat))
            && !is_held_up
            && (self.received.is_empty() || self.mover == Mover::Me)
            && self.motion.flight().is_none()
            && self.displacement.is_none()
            && !self.pushes.is_undecided()
            && ownership.announcer().is_none()
    }

    /// Returns `true` once if a step of the engine has woken the body, whose pushes were not
    /// watched before that step.
    pub(crate) fn take_unwatched_step(&mut self, engine: &dyn EngineBody) -> bool {
        let has_stepped = self.sensed.baseline == Baseline::Dormant && engine.mode() == Mode::Awake;
        if has_stepped {
            self.sensed.baseline = Baseline::Stepped;
        }
        has_stepped
    }

    /// Takes the velocity with which the body has woken for a script's push, apart from its fall.
    pub(crate) fn detect_waking_push(
        &mut self,
        engine: &dyn EngineBody,
        tick: &Tick,
        context: PushContext,
    ) {
        let mut after = engine.assigned_velocities();
        let fall = engine.gravity() * tick.simulated.as_secs_f64() as f32;
        let down = fall.normalize_or_zero();
        after.linear -= down * after.linear.dot(down).max(0.0).min(fall.length());
        if after.speed() >= WAKING_PUSH_M_S {
            self.note_push([Velocities::default(), after], engine, context);
            // The push has preceded the collisions of that step.
            self.sensed.early_action = self.sensed.action.take();
        }
    }
}
