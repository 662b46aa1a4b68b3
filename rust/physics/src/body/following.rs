//! The step of a body that another player moves.

use synced_protocol::value::BodyState;

use super::{
    Body,
    states::{Arrival, Motion, Restraint},
};
use crate::{
    correction::{BodyOffset, nearly_rests_alike},
    engine::{Command, Mode, Velocities, speed},
    ownership::Mover,
    received_motion::BodyMotion,
    tick::Step,
};

impl Body {
    /// Applies the stream. Returns `false` if the body rests, and there is nothing to apply.
    pub(super) fn follow(&mut self, step: &mut Step<'_>) -> bool {
        self.detect_ride(step);
        let is_arriving = self.arrival != Arrival::Complete;
        if self.ride_lead_s.is_none() && !is_arriving && self.follow_flight(step) {
            self.knows_motion = true;
            return true;
        }
        let time_scale = step.tick.simulated.as_secs_f64() / step.tick.length.as_secs_f64();
        // The next state may be from just before the same impact, and would undo it.
        let motion = if step.contacts.has_hard_impact() && matches!(self.mover, Mover::Simulator(_))
        {
            None
        } else {
            self.received.take_until(step.shown_at, time_scale)
        };
        let motion = match motion {
            // The joint may be freed or created a little earlier here.
            Some(BodyMotion::Anchored(state)) => {
                let anchor = step.engine.anchor();
                anchor.map(|anchor| BodyMotion::Simulated(anchor.to_world(&state)))
            }
            motion => motion,
        };
        if motion.is_some() {
            (self.arrival, self.knows_motion) = (Arrival::Complete, true);
        }
        match motion {
            Some(BodyMotion::Held) => {
                self.leave_rest();
                if !self.freeze(step.engine)
                    && Velocities::from(&step.engine.state()) != Velocities::default()
                {
                    // The body has reached the hand, and its node would keep the flight's velocity.
                    step.engine
                        .execute(Command::SetVelocities(Velocities::default()));
                }
                self.sensed.mode = Mode::Frozen;
            }
            Some(BodyMotion::Simulated(remote)) if !is_arriving => {
                let remote = self.ride(remote, step);
                let was_held =
                    self.restraint == Some(Restraint::Stream) && !self.correction.is_jointed();
                let local = self.accept(&remote, step);
                if was_held {
                    // The player has seen the body in the hand, so it must not jump.
                    self.correction.moved();
                }
                if !self.pushes.is_undecided() && !nearly_rests_alike(&local, &remote) {
                    self.correction.aim(&local, &remote);
                    self.set_velocities(&remote, step);
                }
            }
            Some(BodyMotion::Simulated(remote) | BodyMotion::Teleported(remote)) => {
                let remote = self.ride(remote, step);
                let local = self.accept(&remote, step);
                self.jump_to(&remote, BodyOffset::between(&local, &remote), step);
            }
            None if !self.motion.is_moving() && self.received.is_empty() => return false,
            Some(BodyMotion::Anchored(_)) | None => {}
        }
        self.correct(step);
        // Only now, because the first state may be far from where the body was.
        if motion.is_some() && self.is_dynamic() {
            self.correction.moved();
        }
        true
    }

    /// Enters the state `Following` for a received state. Returns the body's local state.
    pub(super) fn accept(&mut self, remote: &BodyState, step: &mut Step<'_>) -> BodyState {
        if self.unfreeze(step.engine) {
            self.read_mode(step.tick, step.engine);
        }
        self.motion = Motion::Following {
            flight: None,
            sent_speed_m_s: Some(speed(remote)),
        };
        self.pushes.shown(step.tick.now, remote);
        self.state(step.engine)
    }

    fn jump_to(&mut self, remote: &BodyState, offset: BodyOffset, step: &mut Step<'_>) {
        self.correction.clear();
        self.set_velocities(remote, step);
        self.jump = self.is_dynamic().then_some(offset);
        self.sensed.state = Some(*remote);
    }

    /// Also wakes the body, which would otherwise count as sleeping until the next tick.
    pub(super) fn set_velocities(&mut self, from: &BodyState, step: &mut Step<'_>) {
        let velocities = Velocities::from(from);
        step.engine.execute(Command::SetVelocities(velocities));
        self.sensed.state = self.sensed.state.map(|state| velocities.applied_to(state));
        self.wake(step);
    }

    /// Moves the body one step toward its target. Returns whether the correction is complete.
    pub(super) fn correct(&mut self, step: &mut Step<'_>) -> bool {
        if !self.is_dynamic() {
            return true;
        }
        if self.correction.is_jointed() {
            let Some(state) = self.correction.steer(step.tick.length) else {
                return true;
            };
            self.set_velocities(&state, step);
            return false;
        }
        let Some(offset) = self.correction.step(step.tick.length) else {
            return true;
        };
        if offset.is_far() {
            self.jump = Some(offset);
        } else {
            step.engine.execute(Command::Shift(offset));
        }
        // The offset must not look like a teleport if this player takes the body over next.
        self.sensed.state = self.sensed.state.map(|state| offset.applied_to(&state));
        false
    }
}
