//! Gives each copy of a flying body the time of the player that it approaches.
//!
//! This is the local perception filter of Sharkey, Ryan and Roberts (1998). A copy is in the
//! present when it reaches the local player, and as late as that player's answer when it reaches
//! another one. An engine cannot step one body alone, so the copy is shifted along its course
//! before each step. Collisions and scripts therefore always see its true velocity.

use glam::Vec3;
use synced_protocol::{curve::rotation, id::PlayerId, time::Micros, value::BodyState};

use super::{
    approach::{Anchor, Approach, Course},
    path::FlightPath,
};
use crate::{
    contacts::Contacts,
    correction::BodyOffset,
    thresholds::{
        ANSWER_TICKS, ASIDE_MAX_M, CORRECTED_SHARE, DEVIATION_MIN_M, DRIFT_MAX_M, FOLLOW_THROUGH_S,
        GAIN_MAX_SHARE, IDLE_SHIFT_SHARE, LAG_MAX_S, LEAD_MAX_S, LINGER_S, LOSS_MAX_SHARE, NEAR_M,
        NEAR_TICKS, REACTION_S, REWIND_MAX_S, SHIFT_MAX_M, STRAYS_MAX, SWING_S,
    },
};

/// What surrounds a body in one tick.
pub(crate) trait Airspace {
    /// The places of all players.
    fn anchors(&self) -> &[Anchor];
    /// Whether the body would collide on a straight way between two global positions.
    fn is_blocked(&self, from: Vec3, to: Vec3) -> bool;
    /// Whether the course meets another shared body within `seconds`. Both must then have the
    /// same time.
    fn meets_body(&self, course: Course, seconds: f32) -> bool;
}

/// The change to a copy before its next step.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct FlightStep {
    /// The state from which the step begins.
    pub(crate) state: BodyState,
    /// Whether the change is too large to be drawn as a movement.
    pub(crate) is_jump: bool,
}

/// What lies ahead of a copy.
#[derive(Debug, Default, Clone, Copy)]
pub(crate) struct Prospect {
    /// Whether other players can neither take the body over nor report a bounce. The copy then
    /// collides with their colliders, so it must have exactly their time.
    pub(crate) is_unanswerable: bool,
    /// Whether the body can hit players, who then keep all their time to react.
    pub(crate) is_threat: bool,
    /// The place at which the copy meets another body, and the seconds until it must be there.
    pub(crate) meeting: Option<(Vec3, f32)>,
}

/// One machine's copy of a flying body. All times are in seconds.
///
/// Each tick calls [`Self::observe`], then passes any received state, and ends with [`Self::step`].
#[derive(Debug, Default)]
pub(crate) struct Flight {
    tick_s: f32,
    /// The player whose copy is authoritative, which may be the local one.
    sender: PlayerId,
    state: BodyState,
    acceleration: Vec3,
    /// How far this copy and the sender's are behind the present.
    lag_s: f32,
    sender_lag_s: f32,
    /// The session time that the copy has shown up to this tick, on its current course.
    reached: Micros,
    /// The time of flight since the last stroke, and that of the last impact.
    flown_s: f32,
    impact_s: f32,
    /// The last player who could have intercepted the copy, and the time of flight until then.
    passed: Option<(PlayerId, f32)>,
    /// The part of the corrections that is still to be applied.
    error: BodyOffset,
    must_jump: bool,
    /// The time to gain in this tick, if a contact or an already received touch dictates it.
    fixed_gain_s: Option<f32>,
    path: FlightPath,
    strays: u8,
    /// Whether the local player is about to touch the copy, which is then not corrected.
    is_aimed_at: bool,
    prospect: Prospect,
}

impl Flight {
    /// Begins a flight in the present. `gravity` in m/s² serves until the forces are measured.
    pub(crate) fn new(sender: PlayerId, state: BodyState, gravity: Vec3, tick_s: f32) -> Self {
        Self {
            tick_s,
            sender,
            state,
            acceleration: gravity,
            ..Self::default()
        }
    }

    /// How far the copy is behind the present.
    pub(crate) const fn lag(&self) -> Micros {
        Micros((self.lag_s * 1e6) as u64)
    }

    /// The session time that the copy shows in a frame at the session time `now`. A tick can add
    /// more lag than a frame lasts, and the time then waits instead of going back.
    pub(crate) fn shown_at(&self, now: Micros) -> Micros {
        (now - self.lag()).max(self.reached)
    }

    /// Records that the copy has been shown until the session time `now`.
    pub(crate) fn mark_shown(&mut self, now: Micros) {
        self.reached = self.shown_at(now);
    }

    /// The player whose stream the copy follows, or the local player.
    pub(crate) const fn sender(&self) -> PlayerId {
        self.sender
    }

    pub(crate) const fn is_aimed_at(&self) -> bool {
        self.is_aimed_at
    }

    /// Sets the state of a copy that has yet to [join](Self::join) its sender's course.
    pub(crate) const fn start_from(&mut self, state: BodyState) {
        self.state = state;
    }

    /// Sets what lies ahead in this tick.
    pub(crate) const fn set_prospect(&mut self, prospect: Prospect) {
        self.prospect = prospect;
    }

    /// Returns the time to gain in this tick, if the copy is on its way to a meeting.
    pub(crate) fn shift_to_meeting(&self) -> Option<f32> {
        let (place, due_s) = self.prospect.meeting?;
        let seconds = self
            .course()
            .seconds_to_reach(place)
            .filter(|seconds| *seconds > 0.0)?;
        let gain_s = (seconds - due_s)
            .max(self.lag_s - LAG_MAX_S)
            .min(self.lag_s);
        Some(gain_s * self.tick_s / (due_s - self.near_s()).max(self.tick_s))
    }

    /// Changes the velocity, in m/s.
    pub(crate) fn turn(&mut self, change: Vec3) {
        self.state.linear_velocity = (self.course().velocity + change).into();
    }

    /// Leaves the copy its natural speed in this tick.
    pub(crate) const fn keep_pace(&mut self) {
        self.fixed_gain_s = Some(0.0);
    }

    /// Takes the result of a physics step. `steady_change` is the change of the velocity in it, if
    /// only steady forces have acted.
    pub(crate) fn observe(
        &mut self,
        state: BodyState,
        steady_change: Option<Vec3>,
        contacts: Contacts<'_>,
    ) {
        self.acceleration = steady_change.map_or(self.acceleration, |change| change / self.tick_s);
        (self.state, self.fixed_gain_s) = (state, None);
        self.flown_s += self.tick_s;
        if contacts.has_impact() {
            (self.impact_s, self.error) = (self.flown_s, BodyOffset::default());
            self.keep_pace();
        }
        let mut course = self.course();
        course.position += self.error.distance;
        self.path.push(self.flown_s, course);
    }

    /// Returns where a player has touched the body. The first state that arrives of the new course
    /// is up to two steps past the hand.
    pub(crate) fn place_of_touch(
        &self,
        player: PlayerId,
        first: &BodyState,
        space: &impl Airspace,
    ) -> Vec3 {
        let course = self.course_of(first);
        let hands = space
            .anchors()
            .iter()
            .filter(|anchor| anchor.player == player)
            .map(|anchor| anchor.position);
        let nearest = hands.min_by_key(|hand| hand.distance(course.position).to_bits());
        let seconds = nearest.map_or(0.0, |hand| course.seconds_to(hand) + self.tick_s / 2.0);
        course
            .after(seconds.clamp(-2.0 * self.tick_s, 0.0))
            .position
    }

    /// Returns whether the copy has still to fly to the place of a received touch, and then hurries
    /// it. It has arrived when `steps` of its steps remain.
    pub(crate) fn flies_to(&mut self, place: Vec3, steps: f32) -> bool {
        let (course, seconds) = (self.course(), self.course().seconds_to(place));
        let aside = place - course.after(seconds).position;
        let is_ahead =
            seconds > steps * self.tick_s && seconds < self.lag_s && aside.length() < ASIDE_MAX_M;
        if is_ahead {
            // The last step ends at the place, and not inside the collider.
            let last_s = (seconds - self.tick_s).min(0.0);
            let gain_s = seconds - (steps + 1.0) * self.tick_s;
            self.fixed_gain_s.get_or_insert(gain_s.max(0.0) + last_s);
        }
        is_ahead
    }

    /// Puts the copy on the course of a received state that is `age_s` old, at its nearest point.
    pub(crate) fn join(
        &mut self,
        sender: PlayerId,
        remote: &BodyState,
        age_s: f32,
        space: &impl Airspace,
    ) {
        if std::mem::replace(&mut self.sender, sender) != sender {
            (self.sender_lag_s, self.flown_s, self.passed) = Default::default();
        }
        let (here, course) = (self.course().position, self.course_of(remote));
        let age_s = age_s + self.sender_lag_s;
        let nearest_s = course
            .seconds_to(here)
            .min(age_s.min(LEAD_MAX_S))
            .min(course.seconds_to_stop())
            .max(-REWIND_MAX_S);
        let is_free =
            |seconds: &f32| !space.is_blocked(course.position, course.after(*seconds).position);
        let mut seconds = [nearest_s, nearest_s / 2.0]
            .into_iter()
            .find(is_free)
            .unwrap_or(0.0);
        let target = course.after(seconds).position;
        let distance = here.distance(target);
        self.must_jump =
            distance > DRIFT_MAX_M || (distance > NEAR_M && space.is_blocked(here, target));
        if self.must_jump {
            seconds = seconds.max(0.0);
        }
        let target = self.advanced(remote, seconds);
        self.error = BodyOffset::between(&self.state, &target);
        self.state.linear_velocity = target.linear_velocity;
        self.state.angular_velocity = target.angular_velocity;
        (self.lag_s, self.impact_s) = (age_s - seconds, self.flown_s - seconds);
        (self.fixed_gain_s, self.strays, self.reached) = (None, 0, Micros::ZERO);
        self.path.clear();
        for tick in 0..=(seconds / self.tick_s) as u16 {
            let after_s = f32::from(tick) * self.tick_s;
            self.path
                .push(self.impact_s + after_s, course.after(after_s));
        }
    }

    /// Corrects the copy by a state of its sender that is `age_s` old. Returns `false` if the copy
    /// has gone another way, and must [join](Self::join) that state.
    pub(crate) fn compare(&mut self, remote: &BodyState, age_s: f32) -> bool {
        if self.is_aimed_at {
            return true;
        }
        let (own, remote) = (self.course(), self.course_of(remote));
        let Some(deviation) = self.path.find(remote, self.tick_s) else {
            self.strays += 1;
            // The sender's copy may bounce a tick later, and deeper in the wall.
            let has_bounced = self.flown_s - self.impact_s < NEAR_TICKS * self.tick_s;
            return self.strays < STRAYS_MAX
                && (has_bounced || own.position.distance(remote.position) > NEAR_M);
        };
        self.strays = 0;
        self.sender_lag_s =
            (self.lag_s + self.flown_s - deviation.at_s - age_s).clamp(0.0, LAG_MAX_S);
        // A deviation from before a bounce has another direction after it.
        if deviation.at_s > self.impact_s && deviation.size_m() > DEVIATION_MIN_M {
            self.error.distance += deviation.position_at(self.flown_s);
            self.state.linear_velocity = (own.velocity + deviation.velocity).into();
            self.path.correct(&deviation);
        }
        true
    }

    /// Returns the next possible touch. A player who must react to the body, to dodge it or to
    /// intercept it, loses no time for that.
    pub(crate) fn approach(&self, space: &impl Airspace) -> Option<Approach> {
        let sender_delay_s = space
            .anchors()
            .iter()
            .find(|anchor| anchor.player == self.sender)
            .and_then(|anchor| anchor.delay_s);
        let find = |must_react: bool| {
            let lag_at = |anchor: &Anchor, seconds| {
                let kept_s = sender_delay_s.or(anchor.delay_s).filter(|_| must_react);
                self.lag_at(anchor, seconds, kept_s.unwrap_or(0.0))
            };
            self.course()
                .approach(space.anchors(), REACTION_S - self.flown_s, lag_at)
        };
        let approach = find(self.prospect.is_threat)?;
        let approach = if approach.is_interception {
            find(true)?
        } else {
            approach
        };
        (!space.meets_body(self.course(), approach.seconds)).then_some(approach)
    }

    /// Returns the lag that is due at an anchor after so many `seconds`, if that player's own copy
    /// keeps a lag of `kept_s`. Returns `None` for a hand that only swings on.
    fn lag_at(&self, anchor: &Anchor, seconds: f32, kept_s: f32) -> Option<f32> {
        let ticks = if self.prospect.is_unanswerable {
            0.0
        } else {
            ANSWER_TICKS
        };
        let answer_s = anchor
            .delay_s
            .map_or(0.0, |delay_s| delay_s + ticks * self.tick_s);
        if anchor.player == self.sender {
            return (self.flown_s > FOLLOW_THROUGH_S && seconds > 0.0).then_some(answer_s);
        }
        // The other player's copy began as late, or has waited for an interceptor. It may not reach
        // the present in the rest of a short flight, which delays the answer.
        let (since_s, late_s) = match self.passed {
            Some((player, at_s)) if player != anchor.player => {
                (at_s, answer_s + anchor.delay_s.unwrap_or(0.0))
            }
            _ => (0.0, answer_s),
        };
        let way_s = (self.flown_s + seconds - since_s - self.near_s()).max(0.0);
        let gained_s = way_s * self.gain_max() / (1.0 + self.gain_max());
        Some((answer_s + (late_s - gained_s).max(kept_s)).min(LAG_MAX_S))
    }

    /// Returns the change to the copy, or `None` if the flight has ended. It ends when no touch is
    /// ahead and the copy is back at its stream, whose playout delay is `delay_s`.
    pub(crate) fn step(&mut self, delay_s: f32, space: &impl Airspace) -> Option<FlightStep> {
        // Such a lag comes from a stall or a wrong timestamp, and would hold back the stream.
        if self.lag_s > LEAD_MAX_S {
            return None;
        }

        let approach = self.approach(space);
        self.is_aimed_at = self.prospect.meeting.is_none()
            && approach.is_some_and(|approach| !approach.is_remote && approach.seconds < SWING_S);
        if let Some(first) = approach.filter(|approach| approach.is_interception) {
            self.passed = Some((first.player, self.flown_s + first.seconds));
        }
        self.fixed_gain_s = self.fixed_gain_s.or_else(|| self.shift_to_meeting());
        let wanted_s = match approach {
            _ if self.fixed_gain_s.is_some() => self.fixed_gain_s.unwrap_or_default(),
            // A body that its mover carries or pushes along must stay with that player.
            Some(approach) if self.is_escorted(space) => self.shift_toward(approach).max(0.0),
            Some(approach) => self.shift_toward(approach),
            None => {
                let excess_s = self.lag_s - delay_s - self.sender_lag_s;
                let limit_s = IDLE_SHIFT_SHARE * self.tick_s;
                if excess_s.abs() < limit_s && self.error.distance.length() < DEVIATION_MIN_M {
                    return None;
                }
                excess_s.clamp(-limit_s, limit_s)
            }
        };
        let is_jump = std::mem::take(&mut self.must_jump);
        let correction = self.take_correction(is_jump);
        let spare = (1.0 - correction.distance.length() / SHIFT_MAX_M).max(0.0);
        // Behind its start, the body would meet the hand or the bow that has launched it.
        let seconds = wanted_s.clamp(
            -self.flown_s.clamp(0.0, LOSS_MAX_SHARE * self.tick_s),
            spare * self.gain_max() * self.tick_s,
        );
        self.state = correction.applied_to(&self.state);
        let shifted = self.advanced(&self.state, seconds);
        if !space.is_blocked(self.state.position.into(), shifted.position.into()) {
            self.state = shifted;
            (self.lag_s, self.flown_s) = (self.lag_s - seconds, self.flown_s + seconds);
        }
        Some(FlightStep {
            state: self.state,
            is_jump,
        })
    }

    fn is_escorted(&self, space: &impl Airspace) -> bool {
        space
            .anchors()
            .iter()
            .any(|anchor| anchor.player == self.sender && anchor.escorts(&self.state))
    }

    /// Returns the time to gain in this tick, so that the lag changes evenly until the touch.
    fn shift_toward(&self, approach: Approach) -> f32 {
        let is_at_hand = !self.prospect.is_unanswerable
            && approach.is_remote
            && approach.seconds < self.tick_s
            && approach.miss_m < NEAR_M;
        let excess_s = self.lag_s - approach.lag_s - if is_at_hand { LINGER_S } else { 0.0 };
        let way_s = approach.seconds - self.near_s();
        if way_s > 0.0 {
            excess_s * self.tick_s / (way_s - excess_s).max(self.tick_s)
        } else if approach.is_remote {
            excess_s.min(0.0)
        } else {
            0.0
        }
    }

    fn take_correction(&mut self, is_whole: bool) -> BodyOffset {
        let error = self.error;
        let share = if is_whole {
            1.0
        } else {
            CORRECTED_SHARE.min(SHIFT_MAX_M / error.distance.length())
        };
        self.error = error.scaled(1.0 - share);
        error.scaled(share)
    }

    fn advanced(&self, state: &BodyState, seconds: f32) -> BodyState {
        let (from, to) = (self.course_of(state), self.course_of(state).after(seconds));
        // Engines move a body with its velocity at the end of each step.
        let bias = self.acceleration * (self.tick_s * seconds / 2.0);
        let offset = BodyOffset {
            distance: to.position - from.position + bias,
            rotation: rotation::exp(Vec3::from(state.angular_velocity) * seconds),
        };
        BodyState {
            linear_velocity: to.velocity.into(),
            ..offset.applied_to(state)
        }
    }

    fn gain_max(&self) -> f32 {
        GAIN_MAX_SHARE.min(SHIFT_MAX_M / (self.course().velocity.length() * self.tick_s))
    }

    fn near_s(&self) -> f32 {
        (NEAR_M / self.course().velocity.length()).max(NEAR_TICKS * self.tick_s)
    }

    fn course(&self) -> Course {
        self.course_of(&self.state)
    }

    fn course_of(&self, state: &BodyState) -> Course {
        Course {
            position: state.position.into(),
            velocity: state.linear_velocity.into(),
            acceleration: self.acceleration,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TICK_S: f32 = 1.0 / 90.0;
    const GRAVITY: Vec3 = Vec3::new(0.0, -9.8, 0.0);
    const THROWER: PlayerId = PlayerId(1);
    const CATCHER: PlayerId = PlayerId(2);
    const DISTANCE_M: f32 = 5.0;
    const DELAY_S: f32 = 0.08;

    struct OpenAir(Vec<Anchor>);

    impl Airspace for OpenAir {
        fn anchors(&self) -> &[Anchor] {
            &self.0
        }
        fn is_blocked(&self, _: Vec3, _: Vec3) -> bool {
            false
        }
        fn meets_body(&self, _: Course, _: f32) -> bool {
            false
        }
    }

    /// The thrower, the catcher, and an onlooker beside the middle, as `me` sees them.
    fn seen_by(me: PlayerId) -> OpenAir {
        let places = [Vec3::ZERO, Vec3::X * DISTANCE_M, Vec3::new(2.5, 0.0, 1.5)];
        let anchors = (1..)
            .map(PlayerId)
            .zip(places)
            .map(|(player, position)| Anchor {
                player,
                position,
                object: Default::default(),
                velocity: Vec3::ZERO,
                drift: Vec3::ZERO,
                delay_s: (player != me).then_some(DELAY_S),
            });
        OpenAir(anchors.collect())
    }

    fn thrown(speed: f32) -> BodyState {
        BodyState {
            position: [0.0; 3],
            rotation: [0.0, 0.0, 0.0, 1.0],
            linear_velocity: [speed, 4.9 * DISTANCE_M / speed, 0.0],
            angular_velocity: [0.0; 3],
        }
    }

    /// One step of an engine, with drag and a wind of which the flight is not told.
    fn simulate(state: BodyState) -> BodyState {
        let before = Vec3::from(state.linear_velocity);
        let velocity = before + (GRAVITY + Vec3::Z * 0.5 - 0.2 * before) * TICK_S;
        BodyState {
            position: (Vec3::from(state.position) + velocity * TICK_S).into(),
            linear_velocity: velocity.into(),
            ..state
        }
    }

    fn observe(flight: &mut Flight, state: BodyState) {
        let change = Vec3::from(state.linear_velocity) - flight.course().velocity;
        flight.observe(state, Some(change), Contacts(&[]));
    }

    /// Flies until the catcher is near. Returns the seconds that it took, and the last state.
    fn fly(flight: &mut Flight, space: &OpenAir) -> (f32, BodyState) {
        let (mut seconds, mut state) = (0.0, flight.state);
        while state.position[0] < DISTANCE_M - NEAR_M {
            let step = flight.step(DELAY_S, space).unwrap();
            let shift_m = BodyOffset::between(&state, &step.state).distance.length();
            assert!(!step.is_jump && shift_m < 0.1, "{shift_m} m");
            (seconds, state) = (seconds + TICK_S, simulate(step.state));
            observe(flight, state);
        }
        (seconds, state)
    }

    #[test]
    fn every_copy_keeps_its_path_and_arrives_at_the_time_of_the_catcher() {
        let answer_s = DELAY_S + ANSWER_TICKS * TICK_S;
        for speed in [5.0, 10.0] {
            for (me, start_s, lag_s) in [
                (THROWER, 0.0, answer_s),
                (CATCHER, DELAY_S, 0.0),
                (PlayerId(3), DELAY_S, answer_s),
            ] {
                let (space, start) = (seen_by(me), thrown(speed));
                let mut flight = Flight::new(THROWER, start, GRAVITY, TICK_S);
                flight.join(THROWER, &start, start_s, &space);
                let (seconds, end) = fly(&mut flight, &space);

                let (mut offline, mut offline_s) = (start, 0.0);
                while offline.position[0] < end.position[0] {
                    (offline, offline_s) = (simulate(offline), offline_s + TICK_S);
                }
                let course = flight.course_of(&offline);
                let back_s = course.seconds_to(end.position.into());
                let aside_m = course.after(back_s).position.distance(end.position.into());
                let late_s = start_s + seconds - (offline_s + back_s);
                assert!(
                    aside_m < 0.01 && (late_s - lag_s).abs() < TICK_S,
                    "{me:?} at {speed} m/s: {aside_m} m, {late_s} s"
                );
            }
        }
    }

    #[test]
    fn a_copy_that_must_lose_time_never_moves_behind_its_start() {
        let start = thrown(60.0);
        let mut flight = Flight::new(THROWER, start, GRAVITY, TICK_S);
        let step = flight.step(0.0, &seen_by(THROWER)).unwrap();
        assert_eq!(step.state.position, start.position);
    }

    #[test]
    fn the_shown_time_of_a_slowed_copy_goes_back_only_on_a_new_course() {
        const FRAMES_PER_TICK: u64 = 4;
        let frame = Micros((TICK_S * 1e6) as u64 / FRAMES_PER_TICK);
        let (space, start) = (seen_by(THROWER), thrown(20.0));
        let mut flight = Flight::new(THROWER, start, GRAVITY, TICK_S);
        let (mut now, mut shown) = (Micros::from_secs(9), Vec::new());
        while flight.state.position[0] < DISTANCE_M - NEAR_M {
            let step = flight.step(DELAY_S, &space).unwrap();
            for _ in 0..FRAMES_PER_TICK {
                shown.push(flight.shown_at(now));
                now = now + frame;
            }
            assert_eq!(flight.shown_at(now), now - flight.lag());
            flight.mark_shown(now);
            observe(&mut flight, simulate(step.state));
        }
        assert!(shown.is_sorted(), "{shown:?}");
        assert!(shown.array_windows().any(|[one, next]| one == next));

        let (before, state) = (flight.shown_at(now), flight.state);
        flight.join(CATCHER, &state, 0.3, &space);
        assert!(flight.shown_at(now) < before);
    }

    #[test]
    fn the_catchers_copy_waits_for_the_answer_of_a_player_in_the_way() {
        let (mut space, start) = (seen_by(CATCHER), thrown(8.0));
        space.0[2].position = Vec3::new(3.5, 0.0, 0.6);
        let mut flight = Flight::new(THROWER, start, GRAVITY, TICK_S);
        flight.join(THROWER, &start, DELAY_S, &space);
        while flight.state.position[0] < 3.5 {
            let step = flight.step(DELAY_S, &space).unwrap();
            observe(&mut flight, simulate(step.state));
        }
        assert!(flight.lag_s > DELAY_S + TICK_S, "{}", flight.lag_s);
    }

    #[test]
    fn a_late_answer_turns_the_copy_smoothly_and_a_very_late_one_moves_it_once() {
        for (past_m, jumps) in [(0.8, 0), (3.0, 0), (7.0, 1)] {
            let at = |x, speed| BodyState {
                position: [x, 0.0, 0.0],
                linear_velocity: [speed, 0.0, 0.0],
                ..thrown(1.0)
            };
            let space = seen_by(THROWER);
            let mut flight = Flight::new(THROWER, at(DISTANCE_M + past_m, 10.0), GRAVITY, TICK_S);
            flight.join(CATCHER, &at(DISTANCE_M, -10.0), 0.2, &space);
            let steps = (0..30).filter(|_| {
                let step = flight.step(DELAY_S, &space).unwrap();
                observe(&mut flight, simulate(step.state));
                step.is_jump
            });
            assert_eq!(steps.count(), jumps);
            assert!(flight.state.position[0] < DISTANCE_M - 1.0);
        }
    }

    #[test]
    fn a_copy_that_is_ahead_accepts_states_on_its_path_and_gives_up_after_others() {
        let (space, start) = (seen_by(PlayerId(3)), thrown(10.0));
        let mut flight = Flight::new(THROWER, start, GRAVITY, TICK_S);
        fly(&mut flight, &space);
        let earlier = simulate(simulate(start));
        assert_eq!([(); 3].map(|()| flight.compare(&earlier, 0.1)), [true; 3]);
        let deflected = BodyState {
            linear_velocity: [5.0, 0.0, 5.0],
            ..earlier
        };
        assert_eq!(
            [(); 3].map(|()| flight.compare(&deflected, 0.1)),
            [true, true, false]
        );
    }

    #[test]
    fn a_body_is_not_slowed_while_its_mover_keeps_up_with_it() {
        for (hand_m_s, is_slowed) in [(1.0, true), (9.0, false)] {
            let (mut space, mut flight) = (
                seen_by(THROWER),
                Flight::new(THROWER, thrown(10.0), GRAVITY, TICK_S),
            );
            space.0[0].velocity = Vec3::X * hand_m_s;
            observe(&mut flight, simulate(thrown(10.0)));
            flight.step(0.0, &space).unwrap();
            assert_eq!(flight.lag() > Micros::ZERO, is_slowed);
        }
    }

    #[test]
    fn a_throw_on_a_vehicle_has_no_time_of_its_own() {
        let (mut space, flight) = (
            seen_by(THROWER),
            Flight::new(THROWER, thrown(15.0), GRAVITY, TICK_S),
        );
        assert!(flight.approach(&space).is_some());
        space
            .0
            .iter_mut()
            .for_each(|anchor| anchor.drift = Vec3::X * 10.0);
        assert_eq!(flight.approach(&space), None);
    }
}
