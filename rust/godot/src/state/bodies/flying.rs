//! Begins, feeds and ends the [`Flight`] of one shared body.

use glam::Vec3;
use godot::prelude::*;
use synced_client::physics::{BodyMotion, FLIGHT_SPEED_MIN, Flight, FlightStep, ReceivedMotion};
use synced_protocol::{id::PlayerId, time::Micros, value::BodyState};

use super::surroundings::Surroundings;
use crate::engine::rigid_body::RigidBody;

/// The stream shows what the sender's paddle has done. The copy of that paddle is never quite in
/// the same place, so colliders within this many meters of a touch are ignored for a while.
const IGNORED_M: f32 = 0.75;
const IGNORED_TIME: Micros = Micros::from_millis(200);
/// An impact within this many meters of this player is a new stroke.
const STROKE_M: f32 = 1.0;

/// The inputs of a flight in one tick.
#[derive(Debug, Clone, Copy)]
pub(super) struct FlightTick<'a> {
    pub(super) body: &'a RigidBody,
    pub(super) surroundings: &'a Surroundings,
    /// The player who moves the body, which may be this one.
    pub(super) sender: PlayerId,
    /// The session time, and the sender's playout time.
    pub(super) now: Micros,
    pub(super) shown_at: Micros,
    pub(super) length: Micros,
}

#[derive(Debug, Default)]
pub(super) struct Flying {
    flight: Option<Box<Flight>>,
    /// The shared position at which another player holds the body that is still flying here.
    caught_at: Option<Vec3>,
    /// The colliders that the body passes through, and the session time since which it does.
    ignored: Vec<Rid>,
    ignored_since: Micros,
}

impl Flying {
    pub(super) fn lag(&self) -> Option<Micros> {
        Some(Micros((self.flight.as_ref()?.lag_s() * 1e6) as u64))
    }

    /// Whether the body is in flight, and near enough to a position to have been touched there.
    pub(super) fn passes(&self, body: &RigidBody, position: Vec3) -> bool {
        self.flight.as_ref().is_some_and(|flight| {
            let state = body.state();
            let ahead_m = Vec3::from(state.linear_velocity).length() * flight.lag_s();
            position.distance(state.position.into()) < STROKE_M + ahead_m
        })
    }

    pub(super) const fn set_caught_at(&mut self, position: Vec3) {
        self.caught_at = Some(position);
    }

    pub(super) fn end(&mut self, body: &RigidBody) {
        (self.flight, self.caught_at) = (None, None);
        self.restore_collisions(body);
    }

    /// Paces a body that this player simulates. Returns `None` if it is not in flight.
    pub(super) fn lead(&mut self, tick: FlightTick<'_>) -> Option<FlightStep> {
        let state = tick.body.state_for_step();
        if let Some(flight) = &mut self.flight {
            flight.observe(state);
            if flight.is_hit()
                && tick
                    .surroundings
                    .is_in_reach(state.position.into(), STROKE_M)
            {
                self.flight = None;
            }
        }
        if self.flight.is_none() && tick.begins_flight(&state) {
            self.flight = Some(Box::new(tick.flight(state)));
        }
        let flight = self.flight.as_mut().filter(|_| is_fast(&state))?;
        flight.step(0.0, &tick.surroundings.around(tick.body))
    }

    /// Paces and corrects a body that another player moves. Returns the change and the state that
    /// was taken from the stream, or `None` if the body is to follow its stream directly.
    pub(super) fn follow(
        &mut self,
        received: &mut ReceivedMotion,
        is_held: bool,
        tick: FlightTick<'_>,
    ) -> Option<(FlightStep, Option<BodyState>)> {
        if tick.now.0.abs_diff(self.ignored_since.0) > IGNORED_TIME.0 {
            self.restore_collisions(tick.body);
        }
        let taken = match self.flight.as_mut() {
            None => Some(self.begin(received, is_held, tick)?),
            Some(flight) => {
                flight.observe(tick.body.state_for_step());
                self.take_next(received, tick)?
            }
        };
        let (flight, space) = (self.flight.as_mut()?, tick.surroundings.around(tick.body));
        let step = flight.step(tick.age_s(tick.shown_at), &space)?;
        let remote = taken.map(|(stamp, remote)| {
            received.take_until(stamp, 0.0);
            remote
        });
        Some((step, remote))
    }

    fn begin(
        &mut self,
        received: &ReceivedMotion,
        is_held: bool,
        tick: FlightTick<'_>,
    ) -> Option<(Micros, BodyState)> {
        let (stamp, remote) = match received.newest_until(tick.shown_at)? {
            (stamp, BodyMotion::Simulated(remote)) => (stamp, remote),
            // The stream of the held body has already shown the teleport.
            (stamp, BodyMotion::Teleported(remote)) if is_held => (stamp, remote),
            _ => return None,
        };
        tick.begins_flight(&remote).then(|| {
            self.flight = Some(Box::new(tick.flight(tick.body.state())));
            self.join(stamp, &remote, tick);
            (stamp, remote)
        })
    }

    /// Applies the state that is due, and returns it. The outer `None` ends the flight.
    fn take_next(
        &mut self,
        received: &ReceivedMotion,
        tick: FlightTick<'_>,
    ) -> Option<Option<(Micros, BodyState)>> {
        let (own_time, flight) = (tick.now - self.lag()?, self.flight.as_mut()?);
        let is_answer = flight.sender() != tick.sender;
        let next = if is_answer {
            received.oldest()
        } else {
            received.newest_until(own_time)
        };
        let (stamp, remote) = match next {
            None => return Some(None),
            Some((_, BodyMotion::Teleported(_))) => return None,
            Some((_, BodyMotion::Held)) => {
                return flight.flies_to(self.caught_at?, 1.0).then_some(None);
            }
            Some((stamp, BodyMotion::Simulated(remote))) => (stamp, remote),
        };
        let space = tick.surroundings.around(tick.body);
        if is_answer && flight.flies_to(flight.place_of_touch(tick.sender, &remote, &space), 0.5) {
            self.ignore_colliders(remote.position.into(), tick);
            return Some(None);
        }
        // An impact may claim the body at the end of this tick, and the stream would undo it first.
        if !is_answer && flight.is_hit() {
            return Some(None);
        }
        if is_answer || !flight.compare(&remote, tick.age_s(stamp)) {
            self.join(stamp, &remote, tick);
        }
        (is_answer || is_fast(&remote) || is_fast(&tick.body.state()))
            .then_some(Some((stamp, remote)))
    }

    fn join(&mut self, stamp: Micros, remote: &BodyState, tick: FlightTick<'_>) {
        self.ignore_colliders(remote.position.into(), tick);
        if let Some(flight) = &mut self.flight {
            let space = tick.surroundings.around(tick.body);
            flight.join(tick.sender, remote, tick.age_s(stamp), &space);
        }
    }

    fn ignore_colliders(&mut self, place: Vec3, tick: FlightTick<'_>) {
        if self.ignored.is_empty() {
            self.ignored_since = tick.now;
            let roots = tick.surroundings.roots_of(tick.sender);
            tick.body
                .ignore_colliders(roots, (place, IGNORED_M), &mut self.ignored);
        }
    }

    pub(super) fn restore_collisions(&mut self, body: &RigidBody) {
        while let Some(other) = self.ignored.pop() {
            if body.is_alive() {
                body.set_ignored(other, false);
            }
        }
    }
}

impl FlightTick<'_> {
    fn age_s(&self, stamp: Micros) -> f32 {
        self.now.since(stamp).as_secs_f64() as f32
    }

    fn flight(&self, state: BodyState) -> Flight {
        Flight::new(
            self.sender,
            state,
            self.body.gravity(),
            self.length.as_secs_f64() as f32,
        )
    }

    fn begins_flight(&self, state: &BodyState) -> bool {
        let (body, surroundings) = (self.body, self.surroundings);
        surroundings.allows_flights()
            && is_fast(state)
            && self.flight(*state).approach(&surroundings.around(body)).is_some()
            && !body.is_carried()
            // A player's own avatar or vehicle must keep its pace.
            && !surroundings.roots_of(self.sender).any(|it| body.contains(it))
    }
}

pub(super) fn is_fast(state: &BodyState) -> bool {
    Vec3::from(state.linear_velocity).length() >= FLIGHT_SPEED_MIN
}
