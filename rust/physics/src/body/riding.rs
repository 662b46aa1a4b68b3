//! Keeps a body in its place in a vehicle: one on a joint, and one that a passenger has released.
//!
//! The passenger's game shows the vehicle late, and its stream arrives later still. Other games
//! therefore add the way that the vehicle makes in that time.

use glam::Vec3;
use synced_protocol::value::BodyState;

use super::{Body, Restraint};
use crate::{
    correction::BodyOffset,
    engine::Command,
    received_motion::BodyMotion,
    thresholds::{FAST_M_S, LEAD_MAX_S, NEAR_M},
    tick::Step,
};

impl Body {
    /// Returns a part of a mechanism to its place if its anchor has stopped or leaped.
    pub(super) fn undo_jolt(&mut self, step: &mut Step<'_>) {
        let anchor = (self.is_awake() || self.is_pulled()).then(|| step.engine.anchor());
        let now = anchor.flatten().map(|anchor| (anchor, step.engine.state()));
        if let Some((restored, (_, state))) = self.jolts.check(now).zip(now) {
            step.engine
                .execute(Command::SetVelocities((&restored).into()));
            self.jump = Some(BodyOffset::between(&state, &restored));
            self.sensed.state = self.sensed.state.map(|_| restored);
        }
    }

    /// Measures how far the first state of a released body is behind the hand on this screen.
    pub(super) fn detect_ride(&mut self, step: &Step<'_>) {
        if self.restraint == Some(Restraint::Stream)
            && let Some((_, BodyMotion::Simulated(remote) | BodyMotion::Teleported(remote))) =
                self.received.newest_until(step.shown_at)
        {
            let drift = step.surroundings.drift_of(self.mover.sender());
            let behind = Vec3::from(step.engine.state().position) - Vec3::from(remote.position);
            let lead_s = behind.dot(drift) / drift.length_squared();
            let is_riding = drift.length() > FAST_M_S
                && (0.0..LEAD_MAX_S).contains(&lead_s)
                && behind.length() > NEAR_M
                && behind.distance(drift * lead_s) < NEAR_M;
            self.ride_lead_s = is_riding.then_some(lead_s);
        }
    }

    /// Moves a received state ahead, as far as the body still moves with the vehicle.
    pub(super) fn ride(&mut self, mut remote: BodyState, step: &Step<'_>) -> BodyState {
        if let Some(lead_s) = self.ride_lead_s {
            let drift = step.surroundings.drift_of(self.mover.sender());
            let share = Vec3::from(remote.linear_velocity).dot(drift) / drift.length_squared();
            if share > 0.0 {
                remote.position =
                    (Vec3::from(remote.position) + drift * lead_s * share.min(1.0)).into();
            } else {
                self.ride_lead_s = None;
            }
        }
        remote
    }
}
