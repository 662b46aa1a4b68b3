//! Reads the engine, and lists what has acted on the body.

use glam::Vec3;
use synced_protocol::{time::Micros, value::BodyState};

use super::{
    Baseline, Body, BodyEvent,
    states::{Motion, Restraint},
};
use crate::{
    contacts::{Action, Contact, Impact, ImpactMeter, Party, PushContext},
    correction::{BodyOffset, is_discontinuous},
    engine::{AreaEntry, Command, EngineBody, Mode, ObjectId, Velocities},
    ownership::{Mover, NodeOwnership},
    tick::Tick,
};

impl Body {
    /// Begins a tick, and appends the body's contacts. The caller fills in their parties. Returns
    /// `false` if the engine's state is implausible.
    pub(crate) fn sense(
        &mut self,
        tick: &Tick,
        engine: &mut dyn EngineBody,
        ownership: &NodeOwnership,
        areas: &[AreaEntry],
        contacts: &mut Vec<Contact>,
    ) -> bool {
        let (was_awake, mut before) = (self.is_awake(), None);
        self.is_governed = ownership.stands_in();
        if self.restraint == Some(Restraint::Seat) {
            self.motion.take_flight();
            if self.is_pulled() {
                // The players take their turns to resume the body from the end of the pull.
                self.mover_changed_at = tick.now;
            }
        } else {
            let mover = ownership.mover(tick.me);
            if mover != self.mover {
                self.change_mover(mover, tick.now, engine);
            }
            if !matches!(self.motion, Motion::Invalid) {
                self.drop_stale_motion(tick.now);
                before = self.read(tick, engine);
            }
        }
        if matches!(self.motion, Motion::Invalid) {
            return false;
        }
        let states = before.zip(self.sensed.state);
        if let Some((before, after)) = states.as_ref().filter(|_| self.is_placed()) {
            self.detect_displacement(before, after, tick);
        }
        let impact = self.measure_impact(states.as_ref());

        contacts.extend(self.sensed.early_action.take().map(Contact::Action));
        if self.config.confirms_contacts {
            let entered = areas
                .iter()
                .filter(|entry| entry.body == engine.id() && !engine.contains(entry.area));
            contacts.extend(entered.map(|entry| Contact::AreaEntry(entry.area)));
        }
        // Most collisions of this player's own bodies decide nothing, and reading them is costly.
        let is_decisive = match self.mover {
            Mover::Nobody | Mover::Simulator(_) => true,
            Mover::Me => impact == Some(Impact::Hard) || self.motion.flight().is_some(),
            Mover::Owner(_) => impact.is_some() && self.motion.flight().is_some(),
        };
        let (is_awake, is_reported) = (self.is_awake(), self.config.confirms_contacts);
        let is_listed = (is_awake && (is_decisive || is_reported)) || (was_awake && is_reported);
        let swept = self.sensed.swept.take();
        let listed = is_listed.then(|| list_collisions(engine, swept, contacts));
        if let Some((before, after)) = states.filter(|_| self.mover == Mover::Me) {
            let is_touching = || {
                is_awake && listed.unwrap_or_else(|| list_collisions(engine, swept, contacts)) > 0
            };
            self.detect_teleport(&before, &after, tick, is_touching);
        }
        contacts.extend(self.sensed.action.take().map(Contact::Action));
        contacts.extend(impact.map(Contact::Impact));
        true
    }

    /// Reads the mode and the state. Returns the previous state if there is a new one.
    fn read(&mut self, tick: &Tick, engine: &dyn EngineBody) -> Option<BodyState> {
        let was_dynamic = self.is_dynamic();
        self.read_mode(tick, engine);
        let is_own = self.mover == Mover::Me;
        if was_dynamic && self.is_pinned() && !is_own && self.motion.is_resting() {
            // A body gets its exact pose when it falls asleep, which this one no longer does.
            self.motion = Motion::SETTLING;
            if self.is_governed {
                // The script may have frozen the body in order to move it.
                self.note_displacement(tick.now);
            }
        }
        match self.sensed.mode {
            Mode::Asleep if !is_own && self.sensed.state.is_some() => None,
            Mode::Awake | Mode::Asleep => {
                let mut state = engine.regular_state();
                if self.motion.flight().is_some() {
                    // A flight sets the velocities in each tick, which must not undo an impulse.
                    state = state.map(|state| engine.velocities().applied_to(state));
                }
                if state.is_none_or(|state| !state.is_plausible()) {
                    self.handle(BodyEvent::Invalid);
                    return None;
                }
                std::mem::replace(&mut self.sensed.state, state)
            }
            Mode::Frozen | Mode::Pinned | Mode::Stopped => {
                self.sensed.state = None;
                None
            }
        }
    }

    pub(super) fn read_mode(&mut self, tick: &Tick, engine: &dyn EngineBody) {
        self.sensed.mode = if tick.simulated == Micros::ZERO {
            Mode::Stopped
        } else {
            engine.mode()
        };
    }

    /// The state in this tick. That of a sleeping or frozen body is read only on demand.
    pub(super) fn state(&self, engine: &dyn EngineBody) -> BodyState {
        let is_current = self.is_awake() || self.mover == Mover::Me;
        self.sensed
            .state
            .filter(|_| is_current)
            .unwrap_or_else(|| engine.state())
    }

    pub(super) fn is_pinned(&self) -> bool {
        self.sensed.mode == Mode::Pinned && !self.is_held_locally()
    }

    fn measure_impact(&mut self, states: Option<&(BodyState, BodyState)>) -> Option<Impact> {
        let Some((before, after)) = states else {
            self.sensed.impacts = ImpactMeter::default();
            return None;
        };
        self.sensed
            .impacts
            .measure(Vec3::from(after.linear_velocity) - Vec3::from(before.linear_velocity))
    }

    /// Treats any move by a script as a teleport, even without a call to `teleport()`.
    fn detect_teleport(
        &mut self,
        before: &BodyState,
        after: &BodyState,
        tick: &Tick,
        is_touching: impl FnOnce() -> bool,
    ) {
        if is_discontinuous(before, after, tick.simulated, is_touching) {
            self.motion.take_flight();
            self.mark = self.mark.next();
        }
        // Godot Physics does not wake a body when a script moves it.
        if !self.is_awake() && !BodyOffset::between(before, after).is_unnoticed() {
            self.leave_rest();
        }
    }

    /// Records that this game is behind the session.
    pub(crate) fn mark_stale(&mut self, engine: &dyn EngineBody) {
        self.is_stale |= engine.mode() == Mode::Awake
            || self.restraint == Some(Restraint::Stream)
            || self.is_pulled();
    }

    /// Drops the states up to a session time, which a stall has outdated. The copy would jump to
    /// the last of them, and again when the news arrives.
    pub(crate) fn drop_states_until(&mut self, at: Micros) {
        self.received.skip_until(at);
    }

    /// Replaces stale motion, without smoothing, once a confirmed pose or a stream is available.
    fn drop_stale_motion(&mut self, now: Micros) {
        if !self.is_stale || self.mover == Mover::Me {
            return;
        }
        if self.motion.is_misplaced() || self.has_slipped(now) {
            self.put_back();
        } else if self.received.is_empty() {
            return;
        }
        self.is_stale = false;
        self.forget_local_motion();
    }
}

// Pushes by scripts, which appear only as a change of velocity between two steps.
impl Body {
    /// Takes the baseline before the scripts of a tick, and after all commands.
    pub(crate) fn watch_pushes(&mut self, engine: &dyn EngineBody) {
        let matters = self.mover.can_be_claimed()
            || self.config.confirms_contacts
            || (self.mover == Mover::Me && self.motion.flight().is_some());
        let can_be_pushed =
            self.is_dynamic() && self.restraint != Some(Restraint::Seat) && !self.config.is_vehicle;
        self.sensed.baseline = if matters && can_be_pushed && engine.is_alive() {
            Baseline::Known(engine.velocities())
        } else {
            Baseline::Unwatched
        };
    }

    /// Takes the baseline after a step, before the scripts of a frame.
    pub(crate) fn after_step(&mut self, engine: &dyn EngineBody) {
        if self.sensed.baseline == Baseline::Stepped && engine.is_alive() {
            self.sensed.baseline = Baseline::Known(engine.velocities());
        }
    }

    /// Compares the velocities with the baseline.
    pub(crate) fn detect_push(&mut self, engine: &dyn EngineBody, context: PushContext) {
        let before = match self.sensed.baseline {
            Baseline::Unwatched => return,
            Baseline::Stepped => engine.assigned_velocities(),
            Baseline::Known(velocities) => velocities,
            Baseline::Dormant => Velocities::default(),
        };
        self.sensed.baseline = Baseline::Stepped;
        self.note_push([before, engine.velocities()], engine, context);
    }

    pub(super) fn note_push(
        &mut self,
        [before, after]: [Velocities; 2],
        engine: &dyn EngineBody,
        context: PushContext,
    ) {
        match self.pushes.compare(before, after, context) {
            // This may be a script's drag, so it counts only if it can take the body over.
            Some(Action::Push) if self.mover == Mover::Me => {}
            // Freezing a body also changes its velocity.
            Some(action) if !engine.is_frozen() => self.add_action(action),
            _ => {}
        }
    }

    /// Runs after the scripts of a tick, whose actions precede the collisions of the next step.
    pub(crate) fn after_scripts(&mut self, engine: &mut dyn EngineBody, context: PushContext) {
        let is_watched = self.sensed.baseline != Baseline::Unwatched;
        if (is_watched || self.is_simulated_by_me()) && engine.is_alive() {
            self.detect_push(engine, context);
            // The step would pass an invalid velocity on to the bodies that touch this one.
            if (!is_watched || self.pushes.is_recent(context.now))
                && !engine.assigned_velocities().is_plausible()
            {
                engine.execute(Command::SetVelocities(Velocities::default()));
                self.handle(BodyEvent::Invalid);
            }
        }
        self.sensed.early_action = self.sensed.early_action.max(self.sensed.action.take());
    }

    pub(super) fn add_action(&mut self, action: Action) {
        self.sensed.action = self.sensed.action.max(Some(action));
    }
}

/// Appends each collider once, and returns their number.
fn list_collisions(
    engine: &dyn EngineBody,
    swept: Option<ObjectId>,
    contacts: &mut Vec<Contact>,
) -> usize {
    let first = contacts.len();
    contacts.extend(swept.map(|object| Contact::Collision(object, Party::Nobody)));
    engine.colliders(&mut |object| {
        let collision = Contact::Collision(object, Party::Nobody);
        if !contacts[first..].contains(&collision) {
            contacts.push(collision);
        }
    });
    contacts.len() - first
}
