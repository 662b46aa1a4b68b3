//! Lets another player's game decide how a flying body bounces off that player's things.

use glam::Vec3;
use synced_protocol::{
    id::{NodeId, PlayerId},
    services::TouchNotice,
    time::Micros,
    value::Value,
};

use super::{
    Body, flying,
    states::{Deflection, Flying},
};
use crate::{
    engine::{Command, ObjectId, speed},
    flight::{Course, Prospect},
    ownership::Mover,
    thresholds::{CONTACT_PAUSE, FAST_M_S, NOTICE_AGE_MAX, PASS_THROUGH_TIME, REACH_M},
    tick::{Step, Tick},
};

impl Body {
    pub(super) fn prospect(&self, step: &Step<'_>) -> Prospect {
        let takes_deflections = self.mover == Mover::Me && self.config.confirms_contacts;
        Prospect {
            is_unanswerable: step.outlook.is_reserved && !takes_deflections,
            is_threat: step.outlook.is_threat,
            meeting: step
                .outlook
                .meeting
                .map(|(meeting, due_s)| (meeting.place, due_s)),
        }
    }

    /// The course of a body that may have a flight to a meeting.
    pub(crate) fn course(&self, tick: &Tick, gravity: impl FnOnce() -> Vec3) -> Option<Course> {
        let state = self.last_state().filter(|state| {
            self.hides_latency()
                && !self.config.is_vehicle
                && self.mover != Mover::Nobody
                && speed(state) >= FAST_M_S
        })?;
        let acceleration = self
            .sensed
            .impacts
            .measured_change()
            .map_or_else(gravity, |change| change / tick.length.as_secs_f64() as f32);
        Some(Course {
            position: state.position.into(),
            velocity: state.linear_velocity.into(),
            acceleration,
        })
    }

    /// Lets a flying body pass through the colliders for which another game decides: those of
    /// `defenders`, and its partner in a meeting.
    pub(crate) fn leave_to_others(&mut self, defenders: &[ObjectId], step: &mut Step<'_>) {
        let partner = step
            .outlook
            .meeting
            .filter(|(meeting, due_s)| meeting.leader != step.tick.me && *due_s > 0.0)
            .map(|(meeting, _)| meeting.partner);
        let Some(Some(flying)) = self.motion.flight_mut() else {
            return;
        };
        for root in defenders.iter().copied().chain(partner) {
            flying.passes_until = step.tick.now + PASS_THROUGH_TIME;
            step.engine.execute(Command::PassThrough {
                root,
                center: Vec3::ZERO,
                radius_m: f32::INFINITY,
            });
        }
    }

    /// Returns the notice for the owner if the body has just bounced off this player's collider.
    pub(crate) fn take_deflection(&mut self, node: NodeId, step: &Step<'_>) -> Option<TouchNotice> {
        let Mover::Owner(former) = self.mover else {
            return None;
        };
        let (flying, at) = (self.motion.flight_mut()?.as_mut()?, step.tick.session_time);
        let is_new =
            at.since(flying.deflection.time()) >= CONTACT_PAUSE || step.contacts.has_hard_impact();
        ((self.config.confirms_contacts || step.outlook.meeting.is_some())
            && is_new
            && step.contacts.has_impact()
            && step.is_touched())
        .then(|| {
            flying.deflection = Deflection::Applied(at);
            TouchNotice {
                node,
                former,
                at,
                motion: Value::Body(step.engine.state_for_step()),
            }
        })
    }

    /// Records another player's notice for an owned body, at the session time `now`.
    pub(crate) fn accept_deflection(&mut self, from: PlayerId, notice: &TouchNotice, now: Micros) {
        if let (Mover::Me | Mover::Owner(_), Value::Body(state), Some(Some(flying))) =
            (self.mover, &notice.motion, self.motion.flight_mut())
            && state.is_plausible()
            && now.0.abs_diff(notice.at.0) < NOTICE_AGE_MAX.0
            && notice.at > flying.deflection.time()
        {
            flying.deflection = Deflection::Received(from, notice.at, *state);
        }
    }

    /// Puts the copy on the reported course, once it has reached the place of the bounce.
    pub(super) fn apply_deflection(&self, flying: &mut Flying, step: &mut Step<'_>) {
        let Deflection::Received(player, at, remote) = flying.deflection else {
            return;
        };
        let (local, position) = (self.state(step.engine), Vec3::from(remote.position));
        let could_touch = self.config.confirms_contacts
            && step.surroundings.is_near_player(player, position)
            || step.outlook.meeting.is_some_and(|(meeting, _)| {
                meeting.leader == player && meeting.place.distance(position) < REACH_M
            });
        if could_touch
            && position.distance(local.position.into())
                < REACH_M
                    + speed(&local)
                        * step
                            .tick
                            .age_s(at)
                            .max(flying.filter.lag().as_secs_f64() as f32)
        {
            flying::pass_through(flying, player, position, step);
            // The rest of the way is a jump if the body stops there.
            if flying.filter.flies_to(position, 0.25) {
                return;
            }
            flying.filter.join(
                flying.filter.sender(),
                &remote,
                step.tick.age_s(at),
                &step.surroundings.around(step.engine),
            );
        }
        flying.deflection = if could_touch {
            Deflection::Applied(at)
        } else {
            Deflection::None
        };
    }
}
